package attributes

import (
	"context"
	"log/slog"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"paceline/agent/api"
)

// recordingCarrier notes the changes that it carries.
type recordingCarrier struct{ carried *[]string }

func (c *recordingCarrier) Carry(_ context.Context, r api.AttributesRequest) error {
	for _, change := range r.Changes {
		*c.carried = append(*c.carried, change.Scope+" "+*change.Value)
	}
	if r.Delay != nil {
		return api.Errorf(api.CodeUsage, "", "a member must not dampen")
	}
	return nil
}

// The member may change during the delay, so the remote node itself keeps a dampened value.
func TestARemoteNodeDampensItsOwnChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		remote := NewRemote(t.Context(), "far", func() bool { return false }, slog.New(slog.DiscardHandler))
		go remote.Run()
		var carried []string
		set := func(name, scope, value string, delay *api.Duration) {
			r := api.AttributesRequest{Changes: []api.AttributeChange{{Scope: scope, Name: name, Value: &value}}, Delay: delay}
			if err := remote.Set(t.Context(), r, &recordingCarrier{&carried}); err != nil {
				t.Fatal(err)
			}
		}
		set("a", api.ScopeTransient, "1", new(api.Duration(5*time.Second)))
		set("a", api.ScopeTransient, "2", nil)
		set("lsn", api.ScopePrivate, "3", nil)
		for _, scope := range []string{api.ScopeTransient, api.ScopePrivate} {
			if list, queued := remote.Queued(api.Attribute{Scope: scope, Name: "a"}); !queued || first(list) != "2" {
				t.Errorf("a %s query during the delay returns %v", scope, list)
			}
		}
		time.Sleep(6 * time.Second)
		synctest.Wait()
		if want := []string{"private 3", "transient 2"}; !slices.Equal(carried, want) {
			t.Errorf("the members carried %q, want %q", carried, want)
		}
	})
}
