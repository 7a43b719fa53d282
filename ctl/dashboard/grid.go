package dashboard

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"paceline/agent/api"
)

// grid is one page of the table of resources by nodes. Only that page has cells, so the work is linear in the size of the cluster.
type grid struct {
	Query           string
	Columns         []link
	Dense           bool // there are so many columns that cells have no text
	Rows            []gridRow
	From, To, Total int
	Previous, Next  string // URLs
}

type gridRow struct {
	link
	Agent, Address string
	Depth          int
	State          mark
	Notes          []string
	Places         []place
	Cells          []gridCell
}

// gridCell is empty if the resource is neither active nor failed on the node.
type gridCell struct {
	mark
	Node string
}

// line is a resource that has a row.
type line struct {
	*api.Resource
	service *api.Resource
	depth   int
}

// lines lists the resources with their members. A clone of a single primitive is one line.
func (v *live) lines() []line {
	var out []line
	var add func(r, service *api.Resource, depth int)
	add = func(r, service *api.Resource, depth int) {
		out = append(out, line{r, service, depth})
		if onlyPrimitive(r) == r {
			for i := range r.Children {
				add(&r.Children[i], service, depth+1)
			}
		}
	}
	for _, devices := range []bool{false, true} {
		for i := range v.Resources {
			if r := &v.Resources[i]; strings.HasPrefix(onlyPrimitive(r).Agent, "stonith:") == devices {
				add(r, r, 0)
			}
		}
	}
	return out
}

// search keeps the lines that match every word, each below its service. A node's name matches the resources that are active on it.
func (v *live) search(lines []line, query string) []line {
	words := strings.Fields(query)
	if len(words) == 0 {
		return lines
	}
	var out []line
	for _, l := range lines {
		text := strings.ToLower(strings.Join([]string{
			l.ID, l.service.ID, agentOf(l.Resource), v.outline.Addresses[onlyPrimitive(l.Resource).ID],
			v.stateOf(l.Resource, l.service.Health).Word, string(l.service.Health),
		}, " "))
		if slices.ContainsFunc(words, func(w string) bool {
			if _, isNode := v.unclean[w]; isNode {
				return !slices.Contains(l.Nodes, w) && l.ID != w
			}
			return !strings.Contains(text, strings.ToLower(w))
		}) {
			continue
		}
		if l.depth > 0 && (len(out) == 0 || out[len(out)-1].service != l.service) {
			out = append(out, line{l.service, l.service, 0})
		}
		out = append(out, l)
	}
	return out
}

// impairedFirst moves the services in trouble to the front, each with its members.
func impairedFirst(lines []line) {
	rank := func(l line) int {
		return slices.Index([]bool{l.service.Health == api.HealthOutage, l.service.Health == api.HealthDegraded, l.service.Failed, true}, true)
	}
	slices.SortStableFunc(lines, func(a, b line) int { return cmp.Compare(rank(a), rank(b)) })
}

// Grid is the first page of all resources.
func (v *live) Grid() grid { return v.grid("", 0) }

// grid returns a page, counted from 0. If there are several, services in trouble come first.
func (v *live) grid(query string, page int) grid {
	lines := v.search(v.lines(), query)
	if len(lines) > gridRows {
		impairedFirst(lines)
	}
	page = max(0, min(page, (len(lines)-1)/gridRows))
	g := grid{Query: query, Total: len(lines), From: page*gridRows + 1}
	lines = first(lines[page*gridRows:], gridRows)
	g.To = page*gridRows + len(lines)
	at := func(page int) string {
		return v.Base + "/resources?" + url.Values{"q": {query}, "page": {strconv.Itoa(page + 1)}}.Encode()
	}
	if page > 0 {
		g.Previous = at(page - 1)
	}
	if g.To < g.Total {
		g.Next = at(page + 1)
	}
	v.fill(&g, lines)
	return g
}

// fill makes the rows and columns. A large cluster gets columns only for the nodes that the rows use.
func (v *live) fill(g *grid, lines []line) {
	causes := map[string]string{}
	for _, i := range v.Health.Impaired {
		causes[i.Resource] = i.Cause
	}
	failed := map[string][]string{}
	for _, f := range v.Failures {
		failed[f.Resource] = append(failed[f.Resource], f.Node)
	}
	used := map[string]bool{}
	marks := make([]map[string]mark, len(lines))
	for i, l := range lines {
		marks[i] = v.cellsOf(l.Resource, failed[onlyPrimitive(l.Resource).ID])
		for node := range marks[i] {
			used[node] = true
		}
	}
	for _, n := range v.Nodes {
		if used[n.Name] || len(v.Nodes) <= gridColumns && n.Role != api.RoleWitness {
			g.Columns = append(g.Columns, v.linkTo("node", n.Name))
		}
	}
	g.Dense = len(g.Columns) > gridColumns
	for i, l := range lines {
		p := onlyPrimitive(l.Resource)
		row := gridRow{
			link: v.linkTo("resource", l.ID), Agent: agentOf(l.Resource), Address: v.outline.Addresses[p.ID], Depth: min(l.depth, 3),
			State: v.stateOf(l.Resource, l.service.Health), Notes: modesOf(l.Resource), Places: v.placesOf(l.Resource),
		}
		switch cause := causes[l.service.ID]; {
		case cause == "":
			row.Notes = append(row.Notes, reasonsOf(p)...)
		case l.depth == 0:
			row.Notes = append(row.Notes, cause)
		}
		for _, c := range g.Columns {
			row.Cells = append(row.Cells, gridCell{marks[i][c.Text], c.Text})
		}
		g.Rows = append(g.Rows, row)
	}
}

// cellsOf labels a resource on each node where it is active or has failed.
func (v *live) cellsOf(r *api.Resource, failedOn []string) map[string]mark {
	out := map[string]mark{}
	for _, node := range failedOn {
		out[node] = mark{bad, "Failed"}
	}
	for node, i := range instancesByNode(r) {
		switch {
		case v.unclean[node]:
			out[node] = mark{bad, "Unknown"}
		case i.Pending != "":
			out[node] = mark{busy, i.State()}
		case i.Role == "Stopped":
			out[node] = mark{bad, "Failed"}
		case i.Failed:
			out[node] = mark{warn, i.Role}
		case i.Role == "Promoted":
			out[node] = mark{good + " promoted", i.Role}
		default:
			out[node] = mark{good, i.Role}
		}
	}
	return out
}

func (s *Server) resources(w http.ResponseWriter, r *http.Request, p *session) {
	v := s.liveView(r.Context(), p)
	page, _ := strconv.Atoi(r.URL.Query().Get("page")) // an invalid number selects the first page
	s.show(w, "resources", "Resources", "search", v, v.grid(queryOf(r), max(page, 1)-1))
}

// queryOf returns a request's search text.
func queryOf(r *http.Request) string {
	return string(first([]rune(strings.TrimSpace(r.URL.Query().Get("q"))), queryMax))
}
