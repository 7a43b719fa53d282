package cib

import (
	"net/mail"
	"slices"
	"strings"

	"paceline/agent/sys/lists"
)

// alertParams are the parameters of the built-in alert transports. Those of alert agents are not checked.
var alertParams = map[string][]string{
	AlertMail:    {"server", "from", "tls", "username", "password"},
	AlertWebhook: {"format", "token", "username", "password", "routing_key"},
}

// The values of a webhook's attribute format.
const (
	FormatGeneric      = "generic" // the default: what Alertmanager sends to webhooks
	FormatSlack        = "slack"
	FormatTeams        = "teams"
	FormatPagerDuty    = "pagerduty"
	FormatAlertmanager = "alertmanager" // what Alertmanager accepts
)

// alertValues lists the values of the attributes that have only a few.
var alertValues = map[string][]string{
	"format": {FormatGeneric, FormatSlack, FormatTeams, FormatPagerDuty, FormatAlertmanager},
	"tls":    {"if-offered", "required", "starttls", "from-start", "no"},
}

// MailAddresses splits an email recipient at unquoted commas and semicolons, and returns each address once.
func MailAddresses(recipient string) []string {
	quoted, escaped := false, false
	var out []string
	for _, address := range strings.FieldsFunc(recipient, func(r rune) bool {
		if r == '"' && !escaped {
			quoted = !quoted
		}
		escaped = r == '\\' && !escaped
		return !quoted && (r == ',' || r == ';')
	}) {
		if address = strings.TrimSpace(address); address != "" {
			out = lists.AppendNew(out, address)
		}
	}
	return out
}

// QualifiedAddress turns a user name, such as root, into an address local to the mail server.
func QualifiedAddress(address string) string {
	if strings.Contains(address, "@") {
		return address
	}
	return address + "@localhost"
}

// hasPair reports whether one of the sets has a pair of that name, and with that value unless it is empty.
func hasPair(sets []NVSet, name, value string) bool {
	return anyPair(sets, func(p NVPair) bool { return p.Name == name && (value == "" || p.Value == value) })
}

func (j *judge) alertParams(path, where string, sets []NVSet) {
	known, native := alertParams[path]
	for _, s := range sets {
		for _, p := range s.Pairs {
			if !native || p.IDRef != "" {
				continue
			}
			if !slices.Contains(known, p.Name) {
				j.warn(where+p.Name, "%s has no such attribute, only %s%s", path, strings.Join(known, ", "), didYouMean(p.Name, known))
			} else if values := alertValues[p.Name]; values != nil && !slices.Contains(values, p.Value) {
				j.warn(where+p.Name, "%q is not one of %s%s", p.Value, strings.Join(values, ", "), didYouMean(p.Value, values))
			}
		}
	}
}

func isWebURL(text string) bool {
	scheme, _, found := strings.Cut(strings.ToLower(text), "://")
	return found && (scheme == "http" || scheme == "https")
}

func (j *judge) alerts() {
	for _, a := range j.c.Alerts {
		j.on("alert", a.ID)
		j.required("id", a.ID, "the alert has no ID")
		if a.Path == "" {
			j.error("path", "the alert has no program path")
		} else if native := a.Path == AlertMail || a.Path == AlertWebhook; !native && !strings.HasPrefix(a.Path, "/") {
			j.warn("path", "invalid path %q, expected an absolute program path, %s or %s: no alerts are sent", a.Path, AlertMail, AlertWebhook)
		} else if native && len(a.Recipients) == 0 {
			j.warn("path", "%s has no recipient: no alerts are sent", a.Path)
		}
		j.freeSets("meta ", a.Meta)
		j.freeSets("params ", a.Params)
		j.alertParams(a.Path, "params ", a.Params)
		for _, r := range a.Recipients {
			j.alertParams(a.Path, "recipient params ", r.Params)
			if r.Value == "" {
				j.error("recipient "+r.ID, "the recipient has no value")
			} else if a.Path == AlertWebhook && !isWebURL(r.Value) && !strings.HasPrefix(r.Value, "secret:") {
				j.warn("recipient "+r.ID, "invalid webhook URL %q, expected http:// or https://: this recipient gets no alerts", r.Value)
			} else if a.Path == AlertMail {
				for _, address := range MailAddresses(r.Value) {
					if _, err := mail.ParseAddress(QualifiedAddress(address)); err != nil {
						j.warn("recipient "+r.ID, "invalid email address %q: this recipient gets no alerts", address)
					}
				}
			}
			if sets := slices.Concat(r.Params, a.Params); a.Path == AlertWebhook && hasPair(sets, "format", FormatPagerDuty) && !hasPair(sets, "routing_key", "") {
				j.warn("recipient "+r.ID, "format=pagerduty requires the routing_key attribute")
			}
			j.freeSets("recipient meta ", r.Meta)
			j.freeSets("recipient params ", r.Params)
		}
	}
}
