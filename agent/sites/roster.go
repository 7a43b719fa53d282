package sites

import (
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"paceline/agent/sites/register"
	"paceline/agent/sys/lists"
)

// MembersMax bounds a roster. Nine members tolerate four failures.
const MembersMax = 9

// Member is a site, or an arbitrator.
type Member struct {
	ID         string   `json:"id"`
	Name       string   `json:"name"`
	Arbitrator bool     `json:"arbitrator,omitempty"`
	Addresses  []string `json:"addresses"` // host:port of the peer ports at which it answers
	// Given means that the operator set the addresses. Otherwise they track the site's nodes.
	Given bool `json:"given,omitempty"`
}

// Roster lists the voting members and their timings. Rosters are numbered, and consecutive ones differ in one member.
type Roster struct {
	Number  uint64        `json:"number"`
	Members []Member      `json:"members"`
	Lease   time.Duration `json:"lease"`
	Quiet   time.Duration `json:"quiet"`
	// Records is the ticket state at the time of the change, so that a new member knows as much as one that leaves.
	Records map[string]register.Record `json:"records,omitempty"`
	// Protocol is 0. A release that changes the safety rules increases it, which stops this release from voting.
	Protocol int `json:"protocol,omitempty"`
}

// checkProtocol rejects a roster whose protocol this release does not support.
func (r Roster) checkProtocol() error {
	if r.Protocol != 0 {
		return fmt.Errorf("the sites use protocol %d, which the older paceline version among them does not support: upgrade it", r.Protocol)
	}
	return nil
}

// Find returns a member by its ID or name.
func (r *Roster) Find(who string) *Member {
	i := slices.IndexFunc(r.Members, func(m Member) bool { return m.ID == who || m.Name == who })
	if i < 0 {
		return nil
	}
	return &r.Members[i]
}

// With returns the roster with m added, or replacing the member with the same ID.
func (r Roster) With(m Member) (Roster, error) {
	if m.ID == "" || m.Name == "" || m.Name == register.Nobody || len(m.Addresses) == 0 {
		return r, fmt.Errorf("a site or arbitrator needs an ID, a name and addresses: %+v", m)
	}
	r.Number++
	r.Members = slices.Clone(r.Members)
	for i, known := range r.Members {
		switch {
		case known.ID == m.ID:
			r.Members[i] = m
			return r, nil
		case known.Name == m.Name:
			return r, fmt.Errorf("%s already exists at %s: give the new one another name", m.Name, known.Addresses[0])
		}
	}
	if len(r.Members) >= MembersMax {
		return r, fmt.Errorf("the limit of %d sites and arbitrators has been reached", len(r.Members))
	}
	r.Members = append(r.Members, m)
	return r, nil
}

// Without returns the roster without a member.
func (r Roster) Without(id string) (Roster, error) {
	m := r.Find(id)
	switch {
	case m == nil:
		return r, fmt.Errorf("unknown site or arbitrator %s", id)
	case len(r.Members) == 1:
		return r, fmt.Errorf("%s is the only remaining site or arbitrator", m.Name)
	}
	gone := m.ID
	r.Number++
	r.Members = lists.WithoutFunc(r.Members, func(m Member) bool { return m.ID == gone })
	return r, nil
}

// encode returns the roster as the value of its register.
func (r Roster) encode() string {
	text, _ := json.Marshal(r) // strings and numbers always encode
	return string(text)
}

func decodeRoster(text string) (Roster, error) {
	var r Roster
	if text == "" {
		return r, nil
	}
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		return r, fmt.Errorf("read the site list: %w", err)
	}
	return r, nil
}

// mergeRecords returns the newest record of each ticket.
func mergeRecords(all ...map[string]register.Record) map[string]register.Record {
	out := map[string]register.Record{}
	for _, records := range all {
		for ticket, r := range records {
			if have, ok := out[ticket]; ticket != "" && (!ok || have.Before(r) || have.Accepted == r.Accepted && r.Lease.Free) {
				out[ticket] = r
			}
		}
	}
	return out
}
