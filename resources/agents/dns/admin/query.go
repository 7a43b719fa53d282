package admin

import (
	"cmp"
	"fmt"
	"strings"

	"paceline/agent/api"
	"paceline/resources/extension"
)

var queryCommand = extension.Command{
	Path: "dns query", Short: "query the cluster's DNS as a client would", Run: runDNSQuery,
	Long: "Queries a node that serves the zone, preferring this one, and shows which node answered and why any addresses were\n" +
		"omitted. NAME is a fully qualified name, or a name as written in the records parameter. Without TYPE (A, AAAA, SRV,\n" +
		"...), queries address records. Exits with status 1 if there are no records.",
	Args:     []extension.Arg{{Name: "NAME"}, {Name: "TYPE", Optional: true}},
	Flags:    []extension.Flag{{Name: "from", Kind: extension.FlagText, Usage: "show the answer for a client at this `ADDRESS` instead of this node"}},
	JSON:     true,
	Examples: []string{"paceline dns query www", "paceline dns query _http._tcp.www.ha.example.com SRV", "paceline dns query www --from 192.0.2.7"},
	Complete: completeNames,
}

func runDNSQuery(in *extension.Call) error {
	r, err := in.API.AskName(in.Ctx, in.Arg(0), in.Arg(1), in.Flags.String("from"))
	if err != nil {
		return err
	}
	if in.JSON() {
		err = in.WriteJSON(r)
	} else {
		writeAnswer(in, r)
	}
	if err == nil && len(r.Records) == 0 {
		return extension.ErrFailed
	}
	return err
}

func writeAnswer(in *extension.Call, r *api.NameReply) {
	w := extension.Table(in.Out)
	for _, x := range r.Records {
		_, _ = fmt.Fprintf(w, "%s\t%d\t%s\t%s\n", x.Name, x.TTL, x.Type, x.Data)
	}
	_ = w.Flush()
	if len(r.Records) == 0 {
		what := "has no such record"
		if r.Status != "NOERROR" {
			what = "was not found (" + r.Status + ")"
		}
		in.Printf("%s %s\n", r.Name, what)
	}
	by, whom := r.Server, ""
	if r.Node != "" {
		by = r.Node + " (" + r.Server + ")"
	}
	if r.From != "" {
		whom = " for a client at " + r.From
	}
	in.Printf("\nAnswered by %s%s.\n", by, whom)
	for _, x := range r.Silent {
		in.Printf("No answer from %s\n", x)
	}
	if len(r.Missing) > 0 {
		in.Printf("Missing:\n")
	}
	for _, x := range r.Missing {
		in.Printf("  * %s: %s\n", strings.TrimSpace(x.Address+" "+cmp.Or(x.Node, x.Site)), x.Why)
	}
}

func completeNames(st *api.Status) (out []extension.Candidate) {
	for _, z := range st.Zones {
		for _, n := range z.Names {
			out = append(out, extension.Candidate{Word: n.Name, Text: n.Resource})
		}
	}
	return out
}
