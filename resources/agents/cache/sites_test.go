package cache

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"paceline/resources"
	"paceline/resources/cluster"
	"paceline/resources/cluster/purge"
)

// A cache starts only when other sites had their say, and is emptied where none could say what was purged.
func TestAStartAmongSites(t *testing.T) {
	const page = "http://x/1"
	edge, plain, lost := cluster.Site{Purged: map[string]purge.Seen{"purges": nil}}, cluster.Site{}, cluster.Site{Silent: true}
	for what, c := range map[string]struct {
		sites      []cluster.Site
		alone, has string
		code       resources.ExitCode
	}{
		"one is awaited":        {sites: []cluster.Site{edge, {Silent: true, Awaited: true}}, has: page, code: resources.GenericError},
		"another edge is heard": {sites: []cluster.Site{lost, edge}, has: page},
		"no other is an edge":   {sites: []cluster.Site{plain}, has: page},
		"no edge is heard":      {sites: []cluster.Site{lost, plain}},
		"told to keep":          {sites: []cluster.Site{lost}, alone: "keep", has: page},
		"a slip of the pen":     {sites: []cluster.Site{lost}, alone: "kepe", has: page, code: resources.NotConfigured},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newScene(t)
			s.page(page)
			s.board.Set(cluster.State{Fresh: true, Sites: c.sites, Resources: []cluster.Resource{{Name: "purges", Purges: &purge.Orders{}}}})
			r := New(cluster.Config{RunDir: s.run, Host: boardHost{board: &s.board}})
			defer r.Close()
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			res := r.Run(ctx, resources.Request{
				Agent: Agent, Resource: "purges:0", Operation: resources.Start, Timeout: time.Second, Params: map[string]string{"path": s.folder, "alone": c.alone},
			})
			if res.Code != c.code {
				t.Errorf("%s: %+v, want %d", what, res, c.code)
			}
			s.wants(what, c.has)
		})
	}
}
