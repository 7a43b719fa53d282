package keepalived

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/ctl/crm"
)

type param struct{ name, value string }

// params are parameters in the order in which they are printed. One with an empty value is not set.
type params []param

func (p params) get(name string) string {
	for _, x := range p {
		if x.name == name {
			return x.value
		}
	}
	return ""
}

var crmEscaper = strings.NewReplacer(`\`, `\\`, `"`, `\"`)

func (p params) String() string {
	var b strings.Builder
	for _, x := range p {
		if x.value != "" {
			fmt.Fprintf(&b, ` %s="%s"`, x.name, crmEscaper.Replace(x.value))
		}
	}
	return b.String()
}

// primitive is a resource with its parameters on each node whose file has it.
type primitive struct {
	id, agent string
	cloned    bool
	nodes     []string
	params    map[string]params
}

type mail struct {
	attributes params
	recipients string
}

// output is the configuration that the files of all nodes make together.
type output struct {
	nodes       []string
	ids         map[string]string // by what they identify
	taken       map[string]bool
	primitives  []*primitive
	units       []*unit
	mail        *mail
	nodeTimeout time.Duration
}

var invalidInID = regexp.MustCompile(`[^\w.-]+`)

// id returns the ID of the object that key identifies. A new one is as close to wish as possible.
func (o *output) id(key, wish string) string {
	if o.ids == nil {
		o.ids, o.taken = map[string]string{}, map[string]bool{}
	}
	if o.ids[key] == "" {
		wish = invalidInID.ReplaceAllString(wish, "-")
		wish = wish[:min(len(wish), 56)]
		id := wish
		for n := len(o.ids); o.taken[id]; n++ {
			id = fmt.Sprintf("%s-%d", wish, n)
		}
		o.ids[key], o.taken[id] = id, true
	}
	return o.ids[key]
}

func (o *output) cloneID(id string) string { return o.id("clone "+id, id+"-clone") }

// define sets the parameters of a primitive on the node that is being converted.
func (c *converter) define(p primitive, values params) {
	i := slices.IndexFunc(c.primitives, func(x *primitive) bool { return x.id == p.id })
	if i < 0 {
		p.params = map[string]params{}
		i, c.primitives = len(c.primitives), append(c.primitives, &p)
	}
	known := c.primitives[i]
	if known.params[c.node] == nil {
		known.nodes, known.params[c.node] = append(known.nodes, c.node), values
	}
	known.cloned = known.cloned && p.cloned
}

// full refuses the conversion if it has too many resources.
func (im *importer) full(at Place) bool {
	if len(im.primitives) > resourcesMax && !im.refused {
		im.add(Refused, at, fmt.Sprintf("the configuration needs more than %d resources", resourcesMax))
	}
	return len(im.primitives) > resourcesMax
}

// text returns the configuration, or "" if it is refused. Notes on the whole go to at.
func (im *importer) text(at Place) string {
	if !im.refused && len(im.primitives) == 0 {
		im.add(Refused, at, "there is no vrrp_instance with a virtual IP and no virtual_server that can be converted")
		for _, n := range im.notes {
			if n.Kind == Lost {
				n.Kind = Refused
				im.put(n)
			}
		}
	}
	if im.refused {
		return ""
	}
	lines := []string{"property stonith-enabled=false"}
	im.add(Review, at, "the output disables fencing, as keepalived has none; remove its property statement if the cluster has fence devices")
	if len(im.units) > 0 {
		lines[0] += " node-timeout=" + cib.FormatDuration(im.nodeTimeout)
		im.add(Review, at, "a node that loses the network of an address but keeps its carrier and another cluster link is replaced only if a gateway, "+
			"a third node or a client responds on that network")
		im.add(Review, at, "an address can return to a repaired node a few seconds later than with keepalived; the backup serves it meanwhile")
		if len(im.nodes) > 7 {
			im.add(Lost, at, "only seven nodes vote, and the others hold addresses only while there is a quorum")
		}
	}
	for _, p := range im.primitives {
		lines = append(lines, im.primitiveLines(p)...)
	}
	for _, u := range im.units {
		lines = append(lines, im.groupLines(u)...)
	}
	if im.mail != nil {
		lines = append(lines, fmt.Sprintf(`alert %s mail attributes%s to "%s"`, im.id("mail", "keepalived-mail"), im.mail.attributes, im.mail.recipients))
	}
	if im.refused {
		return ""
	}
	conf, err := crm.Parse(strings.Join(lines, "\n"))
	if err != nil { // not quoted: it may show a value
		im.add(Refused, at, invalidOutput)
		return ""
	}
	return crm.Print(conf)
}

const invalidOutput = "the result is not valid in the crm language; use simpler names for instances, scripts and nodes"

func (o *output) primitiveLines(p *primitive) []string {
	// What all nodes set goes into the last set with the first node's values, so that required parameters do not depend on a rule.
	common := slices.DeleteFunc(slices.Clone(p.params[p.nodes[0]]), func(x param) bool {
		return slices.ContainsFunc(p.nodes, func(node string) bool { return p.params[node].get(x.name) == "" })
	})
	line, score := "primitive "+p.id+" "+p.agent, ""
	for _, node := range p.nodes {
		own := slices.DeleteFunc(slices.Clone(p.params[node]), func(x param) bool { return x.value == common.get(x.name) })
		if len(own) > 0 {
			line, score = line+" params 2: rule #uname eq "+node+own.String(), " 1:"
		}
	}
	line += " params" + score + common.String() + " op monitor interval=10s"
	if !p.cloned {
		return []string{line}
	}
	clone := o.cloneID(p.id)
	return append([]string{line, "clone " + clone + " " + p.id + " meta safe-to-duplicate=true"}, o.onlyOn(clone, p.nodes)...)
}

// onlyOn returns the constraint that keeps a resource off the nodes whose files do not have it.
func (o *output) onlyOn(id string, nodes []string) []string {
	if len(nodes) == len(o.nodes) {
		return nil
	}
	return []string{o.location(id, "only", "rule -inf: #uname ne "+strings.Join(nodes, " and #uname ne "))}
}

func (o *output) location(id, suffix, rest string) string {
	return "location " + o.id(fmt.Sprint("location ", len(o.ids)), id+"-"+suffix) + " " + id + " " + rest
}
