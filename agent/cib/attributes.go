package cib

import (
	"reflect"
	"strings"
)

// visit is called by XMLAttributes for each attribute of an object's element, in the order of writing, with the field that holds it. One
// table for both directions keeps reading and writing each other's inverse.
type visit = func(name string, field *string)

// visitStrings visits the string fields of an object under their JSON names, except for its comment. The codec itself writes numbers.
func visitStrings[T any](object *T, v visit) {
	for field, value := range reflect.ValueOf(object).Elem().Fields() {
		if text, ok := value.Addr().Interface().(*string); ok && field.Name != "Comment" {
			name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
			v(name, text)
		}
	}
}

func (h *Header) XMLAttributes(v visit)         { visitStrings(h, v) }
func (x *AttributeExpr) XMLAttributes(v visit)  { visitStrings(x, v) }
func (x *DateExpr) XMLAttributes(v visit)       { visitStrings(x, v) }
func (x *ResourceExpr) XMLAttributes(v visit)   { visitStrings(x, v) }
func (x *OperationExpr) XMLAttributes(v visit)  { visitStrings(x, v) }
func (n *Node) XMLAttributes(v visit)           { visitStrings(n, v) }
func (p *PortMap) XMLAttributes(v visit)        { visitStrings(p, v) }
func (s *StorageMap) XMLAttributes(v visit)     { visitStrings(s, v) }
func (t *RscTicket) XMLAttributes(v visit)      { visitStrings(t, v) }
func (s *ResourceSet) XMLAttributes(v visit)    { visitStrings(s, v) }
func (l *FencingLevel) XMLAttributes(v visit)   { visitStrings(l, v) }
func (t *ACLTarget) XMLAttributes(v visit)      { visitStrings(t, v) }
func (r *ACLRole) XMLAttributes(v visit)        { visitStrings(r, v) }
func (p *ACLPermission) XMLAttributes(v visit)  { visitStrings(p, v) }
func (a *Alert) XMLAttributes(v visit)          { visitStrings(a, v) }
func (r *AlertRecipient) XMLAttributes(v visit) { visitStrings(r, v) }
func (n *NodeState) XMLAttributes(v visit)      { visitStrings(n, v) }
func (t *TicketState) XMLAttributes(v visit)    { visitStrings(t, v) }
func (f *FenceEvent) XMLAttributes(v visit)     { visitStrings(f, v) }
func (t *AccessToken) XMLAttributes(v visit)    { visitStrings(t, v) }

// The following objects have their attributes in another order than their fields, or are too numerous for reflection.

func (s *NVSet) XMLAttributes(v visit) {
	v("id", &s.ID)
	v("id-ref", &s.IDRef)
	v("score", &s.Score)
}

func (r *Rule) XMLAttributes(v visit) {
	v("id", &r.ID)
	v("id-ref", &r.IDRef)
	v("role", &r.Role)
	v("score", &r.Score)
	v("score-attribute", &r.ScoreAttribute)
	v("boolean-op", &r.BooleanOp)
}

func (a *Agent) XMLAttributes(v visit) {
	v("class", &a.Class)
	v("provider", &a.Provider)
	v("type", &a.Type)
}

func (r *Resource) XMLAttributes(v visit) {
	v("id", &r.ID)
	switch r.Kind {
	case KindPrimitive:
		r.Agent.XMLAttributes(v)
		v("template", &r.Template)
	case KindTemplate:
		r.Agent.XMLAttributes(v)
	}
	v("description", &r.Description)
}

func (o *Operations) XMLAttributes(v visit) {
	v("id", &o.ID)
	v("id-ref", &o.IDRef)
}

func (o *Op) XMLAttributes(v visit) {
	v("id", &o.ID)
	v("id-ref", &o.IDRef)
	v("name", &o.Name)
	v("interval", &o.Interval)
	v("timeout", &o.Timeout)
	v("role", &o.Role)
	v("on-fail", &o.OnFail)
	v("requires", &o.Requires)
	v("enabled", &o.Enabled)
	v("record-pending", &o.RecordPending)
	v("start-delay", &o.StartDelay)
	v("interval-origin", &o.IntervalOrigin)
	v("description", &o.Description)
}

func (l *Location) XMLAttributes(v visit) {
	v("id", &l.ID)
	v("rsc", &l.Resource)
	v("rsc-pattern", &l.Pattern)
	v("role", &l.Role)
	v("node", &l.Node)
	v("score", &l.Score)
	v("resource-discovery", &l.Discovery)
}

func (c *Colocation) XMLAttributes(v visit) {
	v("id", &c.ID)
	v("score", &c.Score)
	v("rsc", &c.Resource)
	v("rsc-role", &c.Role)
	v("rsc-instance", &c.ResourceInstance)
	v("with-rsc", &c.With)
	v("with-rsc-role", &c.WithRole)
	v("with-rsc-instance", &c.WithInstance)
	v("node-attribute", &c.NodeAttribute)
	v("influence", &c.Influence)
}

func (o *Order) XMLAttributes(v visit) {
	v("id", &o.ID)
	v("kind", &o.Kind)
	v("score", &o.Score)
	v("first", &o.First)
	v("first-action", &o.FirstAction)
	v("first-instance", &o.FirstInstance)
	v("then", &o.Then)
	v("then-action", &o.ThenAction)
	v("then-instance", &o.ThenInstance)
	v("symmetrical", &o.Symmetrical)
	v("require-all", &o.RequireAll)
}

func (h *ResourceHistory) XMLAttributes(v visit) {
	v("id", &h.ID)
	h.Agent.XMLAttributes(v)
	v("container", &h.Container)
	v("shutdown-lock", &h.ShutdownLock)
}

func (r *OpRecord) XMLAttributes(v visit) {
	v("id", &r.ID)
	v("operation_key", &r.Key)
	v("operation", &r.Operation)
	v("interval", &r.IntervalMS)
	v("call-id", &r.CallID)
	v("rc-code", &r.RC)
	v("op-status", &r.OpStatus)
	v("transition-key", &r.TransitionKey)
	v("transition-magic", &r.TransitionMagic)
	v("exit-reason", &r.ExitReason)
	v("on_node", &r.OnNode)
	v("last-run", &r.LastRun)
	v("last-rc-change", &r.LastRCChange)
	v("exec-time", &r.ExecTime)
	v("queue-time", &r.QueueTime)
	v("op-digest", &r.OpDigest)
	v("op-restart-digest", &r.RestartDigest)
	v("op-secure-digest", &r.SecureDigest)
	v("op-force-restart", &r.ForceRestart)
	v("op-secure-params", &r.SecureParams)
	v("migrate_source", &r.MigrateSource)
	v("migrate_target", &r.MigrateTarget)
	v("crm_feature_set", &r.FeatureSet)
	v("crm-debug-origin", &r.DebugOrigin)
}

func (p *NVPair) XMLAttributes(v visit) {
	v("id", &p.ID)
	v("id-ref", &p.IDRef)
	v("name", &p.Name)
	v("value", &p.Value)
}
