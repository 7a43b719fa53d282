package alerts

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"
	"time"

	"paceline/agent/cib"
	"paceline/agent/sys/lists"
	"paceline/resources/host/output"
)

// notification has the format of Alertmanager's webhook payload, version 4, so that existing receivers accept it.
type notification struct {
	Version           string            `json:"version"`
	GroupKey          string            `json:"groupKey"`
	TruncatedAlerts   int               `json:"truncatedAlerts"` // dropped events
	Status            string            `json:"status"`
	Receiver          string            `json:"receiver"`
	GroupLabels       map[string]string `json:"groupLabels"`
	CommonLabels      map[string]string `json:"commonLabels"`
	CommonAnnotations map[string]string `json:"commonAnnotations"`
	ExternalURL       string            `json:"externalURL"`
	Alerts            []notified        `json:"alerts"`
}

type notified struct {
	Status       string            `json:"status"` // firing, or resolved: the labels are those of what it ends
	Labels       map[string]string `json:"labels"`
	Annotations  map[string]string `json:"annotations"`
	StartsAt     time.Time         `json:"startsAt"`
	EndsAt       time.Time         `json:"endsAt"`
	GeneratorURL string            `json:"generatorURL"`
	Fingerprint  string            `json:"fingerprint"` // of the labels
}

const (
	firing   = "firing"
	resolved = "resolved"
)

func notify(cluster, receiver string, lines []line, lost int) notification {
	group := map[string]string{"cluster": cluster}
	n := notification{
		Version: "4", GroupKey: fmt.Sprintf("{}:{cluster=%q}", cluster), TruncatedAlerts: lost, Status: resolved, Receiver: receiver,
		GroupLabels: group, CommonLabels: maps.Clone(group), CommonAnnotations: map[string]string{},
	}
	for i, l := range lines {
		a := alertOf(cluster, l)
		if a.Status == firing {
			n.Status = firing
		}
		if i == 0 {
			n.CommonLabels, n.CommonAnnotations = maps.Clone(a.Labels), maps.Clone(a.Annotations)
		}
		maps.DeleteFunc(n.CommonLabels, func(name, value string) bool { return a.Labels[name] != value })
		maps.DeleteFunc(n.CommonAnnotations, func(name, value string) bool { return a.Annotations[name] != value })
		n.Alerts = append(n.Alerts, a)
	}
	return n
}

func alertOf(cluster string, l line) notified {
	a := notified{Status: firing, Labels: labels(cluster, l.Event), StartsAt: l.Time, Annotations: map[string]string{"summary": l.text(), "event": l.At.String()}}
	if l.Hint != "" {
		a.Annotations["description"] = plain(l.Hint)
	}
	if l.Output != "" {
		a.Annotations["output"] = l.Output
	}
	if !l.Since.IsZero() && l.Since.Before(l.Until) { // the clock of an earlier coordinator may have been ahead
		a.StartsAt = l.Since
	}
	if l.resolves() {
		a.Status, a.EndsAt = resolved, l.Until
	}
	a.Fingerprint = fingerprint(a.Labels)
	return a
}

// names of alerts, by kind of event.
var names = map[Kind]string{
	KindNode: "PacelineNodeLost", KindFencing: "PacelineNodeFenced", KindResource: "PacelineResourceFailed", KindAttribute: "PacelineAttributeChanged",
	KindFinding: "PacelineProblem", KindTest: "PacelineTest",
}

// labels are the same for an alert and its resolution.
func labels(cluster string, e Event) map[string]string {
	out := map[string]string{"alertname": names[e.Kind], "cluster": cluster}
	for name, value := range map[string]string{
		"node": e.Node, "resource": e.Resource, "operation": e.Operation, "attribute": e.Attribute, "problem": e.Finding, "object": e.Object,
	} {
		if value != "" {
			out[name] = value
		}
	}
	out["severity"] = cmp.Or(e.Was, e.Severity)
	switch e.Kind { // the resolving event has a lower severity
	case KindNode, KindResource:
		out["severity"] = SeverityError
	}
	return out
}

func fingerprint(labels map[string]string) string {
	h := sha256.New()
	for _, name := range lists.SortedKeys(labels) {
		fmt.Fprintf(h, "%s\xff%s\xff", name, labels[name])
	}
	return hex.EncodeToString(h.Sum(nil)[:8])
}

// webhooks uses no cookies and follows no redirects.
var webhooks = &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}

// webhook posts one message with all events. final means that the receiver rejected it permanently.
func (w *dispatcher) webhook(ctx context.Context, to *Receiver, events []Event, lost int) (final bool, err error) {
	bodies, err := to.format().bodies(message{w.c.Cluster, to, digest(events), lost})
	if err != nil {
		return false, err
	}
	id := fmt.Sprintf("%s-%s-%s", w.c.Cluster, events[0].At, events[len(events)-1].At)
	if events[0].Kind == KindTest { // a test has no position of its own, but needs a unique ID
		id = fmt.Sprintf("%s-test-%d", w.c.Cluster, events[0].Time.UnixNano())
	}
	var rejected error // one rejected request does not keep the others from being sent
	for i, text := range bodies {
		key := id
		if i > 0 {
			key = fmt.Sprintf("%s-%d", id, i)
		}
		switch final, err := w.post(ctx, to, key, text); {
		case final:
			rejected = err
		case err != nil:
			return false, err
		}
	}
	return rejected != nil, rejected
}

func (w *dispatcher) post(ctx context.Context, to *Receiver, id string, text []byte) (final bool, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, to.Recipient, bytes.NewReader(text))
	if err != nil || req.URL.Host == "" || req.URL.Scheme != "http" && req.URL.Scheme != "https" {
		return false, errors.New("invalid recipient URL: it must begin with http:// or https://")
	}
	req.Header.Set("Content-Type", "application/json")
	req.Header.Set("User-Agent", "paceline/"+w.c.Version)
	req.Header.Set("Idempotency-Key", id)
	if token := to.Params["token"]; token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	} else if user := to.Params["username"]; user != "" {
		req.SetBasicAuth(user, to.Params["password"])
	}
	resp, err := webhooks.Do(req)
	if err != nil {
		if u, ok := errors.AsType[*url.Error](err); ok {
			err = u.Err // without the whole URL
		}
		return false, fmt.Errorf("reach %s: %w", to.displayName(), err)
	}
	defer resp.Body.Close()
	response, _ := io.ReadAll(io.LimitReader(resp.Body, outputMax)) //nolint:errcheck // it is only shown
	switch resp.StatusCode {
	case http.StatusBadRequest, http.StatusRequestEntityTooLarge, http.StatusUnsupportedMediaType, http.StatusUnprocessableEntity:
		final = true
	}
	if resp.StatusCode/100 != 2 {
		answer := output.Hide(ctx, string(response), to.secrets...) // before it is cut
		for _, credential := range []string{req.URL.RawQuery, req.URL.Path, to.Params["token"], to.Params["routing_key"]} {
			if len(credential) > 1 { // the masker spares short values
				answer = strings.ReplaceAll(answer, credential, cib.Mask)
			}
		}
		return final, fmt.Errorf("%s returned %s", to.displayName(), strings.TrimSpace(resp.Status+" "+short(plain(answer), 200)))
	}
	return false, nil
}
