package server

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"paceline/agent/api"
)

var updateOpenAPI = flag.Bool("update-openapi", false, "regenerate openapi.json and docs/reference/http-routes.md")

const descriptionsFile = "testdata/openapi_descriptions.txt"

// ErrorReply is what writeError sends.
type ErrorReply struct {
	Schema int       `json:"schema"`
	Error  api.Error `json:"error"`
}

// object is a part of the OpenAPI document.
type object = map[string]any

// The description that the daemon serves and the manual's list of routes are what the tables and types generate.
func TestOpenAPIIsCurrent(t *testing.T) {
	jsonReference := readText(t, "../../docs/reference/json.md")
	inJSONReference := func(name string) bool { return strings.Contains(jsonReference, "\n### "+name+"\n") }
	g := &generator{paths: map[string]object{}, schemas: schemas{
		t: t, descriptions: readDescriptions(t, "../../ctl/command/testdata/json_reference.txt", descriptionsFile),
		named: map[string]*schema{}, types: map[string]reflect.Type{},
		link: func(name string) string {
			if inJSONReference(name) {
				return "[" + name + "](json.md#" + strings.ToLower(name) + ")"
			}
			return "[" + name + "](#" + strings.ToLower(name) + ")"
		},
	}}
	for _, op := range operations { // first, because a type that is also in responses must have no required fields
		g.content(op.request, true)
	}
	g.page.WriteString(routesHead)
	for _, e := range endpoints {
		g.route(e)
	}
	if len(operations) != len(endpoints) {
		t.Errorf("operations has %d rows for %d routes", len(operations), len(endpoints))
	}
	description, err := json.MarshalIndent(g.document(), "", " ")
	if err != nil {
		t.Fatal(err)
	}
	g.page.WriteString("\n## Types\n")
	for _, name := range slices.Sorted(maps.Keys(g.named)) {
		if !strings.Contains(name, ".") && !inJSONReference(name) {
			g.table(name)
		}
	}
	for file, want := range map[string]string{"openapi.json": string(description) + "\n", "../../docs/reference/http-routes.md": g.page.String()} {
		if *updateOpenAPI {
			if err := os.WriteFile(file, []byte(want), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		if readText(t, file) != want {
			t.Errorf("%s is out of date: run `make docs`", file)
		}
	}
}

const routesHead = "<!-- Generated from the table of routes by `make docs`. Do not edit. -->\n" + `# HTTP routes

This page shows the daemon's OpenAPI description. [HTTP API](http-api.md) explains authentication and errors. Types with a dot in their name, such as
the parts of the configuration, are defined only in the description.

## Routes
`

// generator builds the OpenAPI description and its page of the manual together.
type generator struct {
	schemas
	paths map[string]object
	page  strings.Builder
}

func (g *generator) document() object {
	failure, _ := g.content(ErrorReply{}, false)
	var codes []string
	for _, row := range errorRows(g.t) {
		codes = append(codes, fmt.Sprintf("* `%s` (%s): %s", row[1], row[2], row[3]))
	}
	return object{
		"openapi": "3.1.0",
		"info": object{
			"title": "paceline", "version": strconv.Itoa(api.Schema),
			"description": "The API of a paceline cluster. Send requests to any node: with an access token to the port of the web UI, or without one to the control socket, " +
				"`" + api.SocketDefault + "`. Later releases can add fields to responses. A `go-duration` is a string such as `1m30s`.",
		},
		"servers": []object{{"url": "https://{node}:{port}", "variables": object{
			"node": object{"default": "localhost", "description": "any cluster node"},
			"port": object{"default": "8443", "description": "as set with `paceline cluster web --listen`"},
		}}},
		"security": []object{{"accessToken": []string{}}},
		"paths":    g.paths,
		"components": object{
			"schemas":         g.named,
			"responses":       object{"Error": object{"description": "The request failed. The codes, with their HTTP status:\n\n" + strings.Join(codes, "\n"), "content": failure}},
			"securitySchemes": object{"accessToken": object{"type": "http", "scheme": "bearer", "description": "a token from `paceline access token create`"}},
		},
	}
}

// content describes a request or response body, for the document and for the manual.
func (g *generator) content(v any, request bool) (object, string) {
	switch v := v.(type) {
	case nil:
		return nil, "empty"
	case body:
		media, text := object{}, "`"+v.mediaType+"`, "+v.description
		if v.line != nil {
			line := g.of(reflect.TypeOf(v.line), request)
			media["schema"], text = line, text+": "+line.label
		}
		return object{v.mediaType: media}, text
	}
	s := g.of(reflect.TypeOf(v), request)
	return object{"application/json": object{"schema": s}}, s.label
}

var pathParameter = regexp.MustCompile(`\{(\w+)\}`)

func (g *generator) route(e endpoint) {
	route := e.route
	method, path, _ := strings.Cut(route, " ")
	op, ok := operations[route]
	if !ok {
		g.t.Fatalf("route %q has no row in the table operations", route)
	}
	if permission(e) == "" {
		g.t.Errorf("permission does not describe the right of %q", route)
	}
	fmt.Fprintf(&g.page, "\n### %s\n\n%s.\n\n* Permission: %s\n", route, op.summary, permission(e))
	out := object{"operationId": op.id, "summary": op.summary, "description": "Permission: " + permission(e) + "."}
	if e.right == rightLocal {
		out["security"] = []object{}
	}
	if parameters := g.parameters(path, op.query); len(parameters) > 0 {
		out["parameters"] = parameters
	}
	if content, text := g.content(op.request, true); content != nil {
		out["requestBody"] = object{"content": content}
		fmt.Fprintf(&g.page, "* Request: %s\n", text)
	}
	success := object{"description": "Success."}
	if b, ok := op.reply.(body); ok {
		success["description"] = "Success: " + b.description + "."
	}
	content, text := g.content(op.reply, false)
	if content != nil {
		success["content"] = content
	}
	fmt.Fprintf(&g.page, "* Response: %s\n", text)
	out["responses"] = object{"200": success, "default": object{"$ref": "#/components/responses/Error"}}
	if g.paths[path] == nil {
		g.paths[path] = object{}
	}
	g.paths[path][strings.ToLower(method)] = out
}

func (g *generator) parameters(path string, query []parameter) (out []object) {
	for _, m := range pathParameter.FindAllStringSubmatch(path, -1) {
		out = append(out, object{"name": m[1], "in": "path", "required": true, "schema": schema{Type: "string"}})
	}
	for _, p := range query {
		s, note := schema{Type: p.kind}, ""
		if p.kind == "array" {
			s.Items = &schema{Type: "string"}
		}
		if p.required {
			note = " (required)"
		}
		out = append(out, object{"name": p.name, "in": "query", "required": p.required, "description": p.description, "schema": s})
		fmt.Fprintf(&g.page, "* Query parameter `%s`%s: %s\n", p.name, note, p.description)
	}
	return out
}

// table writes the manual's section on a type.
func (g *generator) table(name string) {
	s := g.named[name]
	fmt.Fprintf(&g.page, "\n### %s\n\n%s\n\n| Field | Type | Description |\n| --- | --- | --- |\n", name, s.Description)
	for _, key := range s.fields {
		label := s.Properties[key].label
		if len(s.Required) > 0 && !slices.Contains(s.Required, key) {
			label += ", *optional*"
		}
		fmt.Fprintf(&g.page, "| `%s` | %s | %s |\n", key, label, s.Properties[key].Description)
	}
}
