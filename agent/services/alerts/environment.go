package alerts

import (
	"errors"
	"strconv"
	"strings"

	"paceline/agent/sys/lists"
)

// environment returns the variables that Pacemaker documents for alert agents. sequence increases with every call on this node.
func environment(r *Receiver, e Event, version string, sequence int64) (map[string]string, error) {
	out := map[string]string{}
	for name, value := range r.Params {
		if name == "" || strings.ContainsAny(name, "=\x00") {
			return nil, errors.New("attribute " + strconv.Quote(name) + " is not a valid environment variable name")
		}
		out[name] = value
	}
	when := e.Time.Local()
	vars := map[string]string{
		"kind": string(e.Kind), "version": version, "recipient": r.Recipient, "node": e.Node, "desc": e.Detail, "node_sequence": strconv.FormatInt(sequence, 10),
		"timestamp": timestamp(r.Timestamp, when), "timestamp_epoch": strconv.FormatInt(when.Unix(), 10), "timestamp_usec": strconv.Itoa(when.Nanosecond() / 1000),
	}
	switch e.Kind {
	case KindNode:
		vars["nodeid"] = e.NodeID
	case KindFencing:
		vars["task"], vars["rc"] = e.Operation, strconv.Itoa(e.RC)
	case KindResource:
		vars["task"], vars["rc"], vars["rsc"], vars["interval"] = e.Operation, strconv.Itoa(e.RC), e.Resource, e.IntervalMS
		vars["target_rc"], vars["status"], vars["exec_time"] = strconv.Itoa(e.TargetRC), strconv.Itoa(e.Status), e.TookMS
		if e.Output != "" {
			vars["output"] = e.Output
		}
	case KindAttribute:
		vars["nodeid"], vars["attribute_name"], vars["attribute_value"] = e.NodeID, e.Attribute, e.Value
	default: // only for agents that opt in to findings
		vars["finding"], vars["object"], vars["severity"], vars["gone"] = e.Finding, e.Object, e.Severity, strconv.FormatBool(e.Gone)
		vars["desc"] = e.Text
	}
	for name, value := range vars {
		out["CRM_alert_"+name] = value
		out["CRM_notify_"+name] = value // for scripts written for cluster monitoring resources
	}
	for _, name := range lists.SortedKeys(out) {
		if strings.ContainsRune(out[name], 0) {
			return nil, errors.New(name + " contains a NUL byte, which cannot be passed to a program")
		}
	}
	return out, nil
}
