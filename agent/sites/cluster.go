package sites

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
	"paceline/agent/sites/register"
	"paceline/agent/store"
)

// stateAttribute is the attribute of a pseudo-ticket that holds the JSON value.
const stateAttribute = "paceline-kept"

// Pseudo-tickets in the CIB that store a site's membership, its sealed key and, with the ticket's name appended, each acceptor record.
const (
	selfTicket   = cib.SitesTicket
	keyTicket    = cib.SitesTicket + "-key"
	recordTicket = cib.SitesTicket + "."
)

// loadValue decodes the value of a pseudo-ticket, and reports whether it exists.
func loadValue(c *cib.CIB, id string, into any) (bool, error) {
	if c == nil {
		return false, nil
	}
	for _, a := range settings.Ticket(c, id).Extra {
		if a.Name == stateAttribute {
			if err := json.Unmarshal([]byte(a.Value), into); err != nil {
				return false, fmt.Errorf("read %s from the cluster status: %w", id, err)
			}
			return true, nil
		}
	}
	return false, nil
}

// storeValue returns the change that stores a value in a pseudo-ticket; nil deletes it.
func storeValue(id string, what any) cib.Change {
	if what == nil {
		return cib.Change{SetTicket: &cib.SetTicket{ID: id}}
	}
	text, _ := json.Marshal(what) // strings and numbers always encode
	return cib.Change{SetTicket: &cib.SetTicket{ID: id, State: &cib.TicketState{
		Granted: "false", Extra: []cib.Attr{{Name: stateAttribute, Value: string(text)}},
	}}}
}

// loadState returns the site state in a CIB. Unreadable state is treated as empty, so that the site casts no votes.
func loadState(c *cib.CIB) PersistentState {
	var k PersistentState
	if ok, err := loadValue(c, selfTicket, &k); !ok || err != nil {
		return PersistentState{}
	}
	k.Records = map[string]register.Record{}
	for _, t := range c.Status.Tickets {
		name, ok := strings.CutPrefix(t.ID, recordTicket)
		if !ok {
			continue
		}
		var r register.Record
		if ok, err := loadValue(c, t.ID, &r); !ok || err != nil {
			return PersistentState{}
		}
		k.Records[name] = r
	}
	return k
}

// cibStorage stores a site's state in the CIB on behalf of the coordinator of one term.
type cibStorage struct {
	node Node
	term uint64
}

func (k cibStorage) Load() PersistentState { return loadState(k.node.State()) }

func (k cibStorage) commit(ctx context.Context, changes ...cib.Change) error {
	_, err := k.node.Commit(ctx, store.Command{Change: cib.Change{Batch: changes}, User: "sites", Term: k.term})
	return err
}

func (k cibStorage) SaveRecord(ctx context.Context, ticket string, r register.Record) error {
	return k.commit(ctx, storeValue(recordTicket+ticket, r))
}

func (k cibStorage) SaveRoster(ctx context.Context, r Roster) error {
	kept := k.Load()
	return k.commit(ctx, storeValue(selfTicket, PersistentState{Self: kept.Self, Group: kept.Group, Roster: r}))
}

func (k cibStorage) Confirm(ctx context.Context) error { return k.node.Verify(ctx, k.term) }
