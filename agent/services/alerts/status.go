package alerts

import (
	"net/url"

	"paceline/agent/api"
	"paceline/agent/cib"
	"paceline/resources/host/secret"
)

// Receivers returns the delivery state of each receiver; nil unless this node is the coordinator.
func (a *Alerts) Receivers() []api.AlertReceiver {
	a.mu.Lock()
	defer a.mu.Unlock()
	if !a.leads {
		return nil
	}
	waiting := map[string]int{}
	for _, e := range a.q.Waiting {
		for _, key := range e.For {
			waiting[key]++
		}
	}
	var out []api.AlertReceiver
	for _, r := range a.receivers {
		x := api.AlertReceiver{Alert: r.Alert, ID: r.ID, Recipient: r.displayName(), Waiting: waiting[r.Key], Delivered: a.q.Marks[r.Key].When}
		if s := a.senders[r.Key]; s != nil {
			x.Failure = s.failure
		}
		out = append(out, x)
	}
	return out
}

// displayName omits a webhook's path, which is often a credential.
func (r *Receiver) displayName() string {
	if secret.Is(r.Recipient) {
		return r.Recipient
	}
	if r.Path != cib.AlertWebhook { // a program may be given such a URL too
		return cib.MaskRecipient(r.Recipient)
	}
	u, err := url.Parse(r.Recipient)
	if err != nil || u.Host == "" {
		return "(invalid URL)"
	}
	return u.Host
}
