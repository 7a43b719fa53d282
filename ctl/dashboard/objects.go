package dashboard

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sync"

	"paceline/agent/api"
	"paceline/agent/sys/lists"
	"paceline/ctl/templates"
	"paceline/resources/extension"
)

// object is the detail page of a node or a resource.
type object struct {
	Base, Kind, Name string
	State            mark
	Notes            []string
	Places           []place
	Agent            string
	Facts            []fact
	Meters           []meter
	Related          []link // a node's resources, or the members of a collection
	Links            []link // logs and dependencies
	Failures         []failure
	Tables           []table
	Buttons          []button
	Settings         []api.AgentParameter // of a service that the user may edit
	Why              *api.Explanation
	WhyNot           error
	Past             past
	Text             string // of the configuration

	members map[string]bool // the resource and everything in it
}

type fact struct{ Name, Value string }

func (s *Server) object(kind string) sessionHandler {
	return func(w http.ResponseWriter, r *http.Request, p *session) {
		ctx, name := r.Context(), r.PathValue("name")
		v := s.liveView(ctx, p)
		o := object{Base: s.Base, Kind: kind, Name: name}
		if kind == "node" && !o.findNode(v) || kind == "resource" && !o.findResource(v) {
			w.WriteHeader(http.StatusNotFound)
			s.show(w, "-", name, "gone", v, o)
			return
		}
		var asked sync.WaitGroup
		asked.Go(func() { o.Why, o.WhyNot = p.api.Explain(ctx, name, "") })
		asked.Go(func() { o.addActions(ctx, p, v) })
		asked.Go(func() {
			node, resource := name, ""
			if kind == "resource" {
				node, resource = "", name
			}
			o.Past = s.past(ctx, p, objectEvents, node, resource)
		})
		asked.Go(func() { o.Text = s.Shell(ctx, p.api, []string{"configure", "show", name}, "").Out })
		asked.Wait()
		s.show(w, "-", name, "object", v, o)
	}
}

// addActions adds the buttons and the tables, which depend on the user's rights.
func (o *object) addActions(ctx context.Context, p *session, v *live) {
	subjects := []subject{{o.Kind, o.Name}}
	var runs []table
	for _, j := range v.Jobs {
		if !o.members[j.ID] {
			continue
		}
		subjects = append(subjects, subject{"resource", j.ID})
		if j.ID == o.Name {
			if reply, err := p.api.Job(ctx, j.ID); err == nil {
				runs = append(runs, v.runs(reply))
			}
		}
	}
	v.loadRights(ctx, p, subjects...)
	o.Buttons = v.buttons(v.rightsOn(o.Kind, o.Name), o.Kind, o.Name)
	if len(o.members) > 1 && slices.ContainsFunc(o.Buttons, func(b button) bool { return b.Act == "remove" }) {
		o.Settings = templates.Settings.Fields
	}
	o.Tables = filled(detailRows, append(v.serviceTables(func(id string) bool { return o.members[id] }), runs...))
}

// findNode fills in a node from the status, and reports whether it exists.
func (o *object) findNode(v *live) bool {
	n := extension.FindNode(v.Nodes, o.Name)
	if n == nil {
		return false
	}
	state, note := stateOfNode(*n)
	o.State, o.Notes, o.Agent = state, notes(note), roleOf(*n)
	o.Facts = []fact{{"Address", n.Address}, {"Version", n.Version}}
	o.Meters = meters(v.utilization()[n.Name], v.outline.Capacity[n.Name])
	for _, r := range v.Resources {
		if slices.Contains(r.Nodes, n.Name) {
			o.Related = append(o.Related, v.linkTo("resource", r.ID))
		}
	}
	return true
}

// findResource fills in a resource from the status, and reports whether it exists.
func (o *object) findResource(v *live) bool {
	at := slices.IndexFunc(v.Resources, func(r api.Resource) bool { return extension.FindResource([]api.Resource{r}, o.Name) != nil })
	if at < 0 {
		return false
	}
	service := &v.Resources[at]
	r := *extension.FindResource(v.Resources[at:at+1], o.Name)
	o.State, o.Places, o.Agent = v.stateOf(&r, service.Health), v.placesOf(&r), agentOf(&r)
	o.members = map[string]bool{}
	for m := range extension.Walk(r) {
		o.members[m.ID] = true
	}
	o.Failures = first(v.failuresOf(lists.WithoutFunc(v.Failures, func(f api.Failure) bool { return !o.members[f.Resource] })), findingsShown)
	if o.Notes = modesOf(&r); len(o.Failures) == 0 {
		o.Notes = append(o.Notes, reasonsOf(&r)...)
	}
	for _, m := range extension.Primitives(r.Children...) {
		o.Related = append(o.Related, v.linkTo("resource", m.ID))
	}
	primitive := onlyPrimitive(&r)
	o.Facts = []fact{{"Address", v.outline.Addresses[primitive.ID]}}
	needs := v.outline.Needs[primitive.ID]
	for _, name := range lists.SortedKeys(needs) {
		o.Facts = append(o.Facts, fact{"Needs " + name, fmt.Sprint(needs[name])})
	}
	if o.members[r.ID+"-service"] || primitive.Kind == "primitive" && !slices.ContainsFunc(v.Jobs, func(j api.Job) bool { return j.ID == primitive.ID }) {
		o.Links = append(o.Links, link{"Log", v.linkTo("resource", primitive.ID).URL + "/logs"})
	}
	o.Links = append(o.Links, link{"Dependencies", v.Base + "/graph?q=" + url.QueryEscape(service.ID)})
	return true
}
