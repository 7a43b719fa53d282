package encoding

import (
	"errors"
	"strings"
	"testing"
)

type document struct {
	Name  string `json:"name"`
	Parts []struct {
		Port int `json:"port"`
	} `json:"parts"`
}

func TestJSONErrorsHaveAPosition(t *testing.T) {
	for text, want := range map[string]string{
		"{\"name\": \"a\"}\n":                  "",
		"{\"name\": \"a\"}\n\"parts\": []":     "line 2, column 1: text after the end",
		"{\"name\": \"a\"}}":                   "line 1, column 14: text after the end",
		"{\"name\": \"ä\"\n \"parts\": []}":    "line 2, column 2: invalid character '\"' after object key:value pair; check for a missing comma",
		"{\"name\": \"a\",\n}":                 "line 2, column 1: invalid character '}' looking for beginning of object key string; remove the comma",
		"// mine\n{}":                          "line 1, column 1: invalid character '/' looking for beginning of value; JSON has no comments",
		"{\n\"name\": \"a\"\n":                 "line 2, column 12: unexpected end",
		"":                                     "line 1, column 1: unexpected end",
		"{\"parts\": [\n{\"port\": \"80\"}]}":  `line 2, column 13: "parts.0.port" has the wrong type (string); it must be a whole number`,
		"{\"name\": \"port\",\n \"port\" : 1}": `line 2, column 2: unknown field "port"`,
		"{\"parts\": [{\"port\": 1}],\n\"port\": 2,\n\"parts\": [{\"port\": 3}]}": `line 2, column 1: unknown field "port"`,
	} {
		got := ""
		if err := JSON([]byte(text), new(document)); err != nil {
			got = err.Error()
		}
		if !strings.HasPrefix(got, want) || want == "" && got != "" {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

func TestIsJSON(t *testing.T) {
	for text, want := range map[string]bool{" {": true, "// a\n/* b\n*/ {}": true, "# a\nprimitive p Dummy": false, "// {": false, "": false} {
		if IsJSON([]byte(text)) != want {
			t.Errorf("%q: want %v", text, want)
		}
	}
}

func FuzzJSON(f *testing.F) {
	for _, seed := range []string{`{"name":"a"} x`, `{"parts":[{"port":"1"}],"port":1}`, `{"\u0070":1,"":2}`, "/*", `[1,]`} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		IsJSON(text)
		err := JSON(text, new(document))
		if at, ok := errors.AsType[*Error](err); err != nil && (!ok || at.Line < 1 || at.Column < 1) {
			t.Fatalf("%q: %v", text, err)
		}
	})
}
