package alerts

import (
	"slices"
	"time"

	"paceline/agent/cib"
	"paceline/agent/cib/settings"
)

const (
	// timeoutDefault is Pacemaker's default timeout of one delivery.
	timeoutDefault = 30 * time.Second
	// timeoutMax caps a configured timeout, so that later events get their turn.
	timeoutMax = 10 * time.Minute
	// timestampDefault is Pacemaker's default timestamp-format.
	timestampDefault = "%H:%M:%S.%06N"
)

// Receiver is one recipient of one alert, or an alert without recipients.
type Receiver struct {
	Alert     string
	ID        string // of the recipient; the addresses of a list share it
	Key       string // identifies the receiver between nodes
	Path      string // of the alert agent, or cib.AlertMail or cib.AlertWebhook
	Recipient string // address or URL; may be empty
	Params    map[string]string
	Timeout   time.Duration
	Timestamp string // time format, as for date(1)

	selected *cib.AlertSelect
	findings bool
	secrets  []string // the credentials of the delivery in progress
}

// IsAgent reports whether the receiver is an alert agent.
func (r *Receiver) IsAgent() bool { return r.Path != cib.AlertMail && r.Path != cib.AlertWebhook }

// Receivers returns the enabled receivers in configuration order.
func Receivers(c *cib.Configuration) []Receiver {
	s := settings.Of(c)
	var out []Receiver
	for _, a := range c.Alerts {
		list := a.Recipients
		if len(list) == 0 {
			list = []cib.AlertRecipient{{}}
		}
		for _, to := range list {
			meta := s.Values(to.Meta, a.Meta)
			if !settings.True(meta["enabled"], true) {
				continue
			}
			r := Receiver{
				Alert: a.ID, ID: to.ID, Key: a.ID + "/" + to.ID, Path: a.Path, Recipient: to.Value, Params: s.Values(to.Params, a.Params),
				Timeout: timeoutDefault, Timestamp: timestampDefault, selected: a.Select,
			}
			if ms, err := cib.ParseMilliseconds(meta["timeout"]); err == nil && ms > 0 {
				r.Timeout = min(time.Duration(ms)*time.Millisecond, timeoutMax)
			}
			if f, ok := meta["timestamp-format"]; ok {
				r.Timestamp = f
			}
			r.findings = settings.True(meta["findings"], !r.IsAgent())
			out = append(out, r.byAddress()...)
		}
	}
	return out
}

// byAddress splits a list of mail addresses into one receiver each, so that an address that the server refuses holds up no other.
// The first keeps the key under which earlier releases know the list.
func (r Receiver) byAddress() []Receiver {
	addresses := cib.MailAddresses(r.Recipient)
	if r.Path != cib.AlertMail || len(addresses) == 0 {
		return []Receiver{r}
	}
	out := make([]Receiver, len(addresses))
	for i, address := range addresses {
		if out[i] = r; i > 0 {
			out[i].Key += "/" + address
		}
		out[i].Recipient = address
	}
	return out
}

// Wants reports whether the receiver gets an event. The default is everything but attributes; of resource events, mail and webhooks then
// get only failures.
func (r *Receiver) Wants(e Event) bool {
	s := r.selected
	if e.Gone && e.Kind != KindFinding && r.Path != cib.AlertWebhook {
		return false // only webhooks keep alerts open; others get the event that ended it, if they select it
	}
	switch e.Kind {
	case KindFinding:
		return r.findings
	case KindNode:
		return s == nil || s.Nodes
	case KindFencing:
		return s == nil || s.Fencing
	case KindResource:
		return s == nil && (r.IsAgent() || e.Failed) || s != nil && s.Resources
	case KindAttribute:
		return s != nil && s.HasAttributes && (len(s.Attributes) == 0 || slices.ContainsFunc(s.Attributes, func(a cib.Attr) bool { return a.Value == e.Attribute }))
	}
	return false
}
