package api

import (
	"context"
	"net/url"
)

// Scopes of an Attribute: where it is kept, and so how long it lives.
const (
	ScopeTransient = "transient" // of a node, in the status: gone when the node leaves, is fenced or boots
	ScopePermanent = "permanent" // of a node, in the configuration
	ScopeOption    = "option"    // of the cluster, in the configuration
	ScopePrivate   = "private"   // of a node, which keeps it itself: as long as a transient one, in no CIB, and no transition begins
)

// Attribute is one named value of a node or of the cluster.
type Attribute struct {
	Scope string `json:"scope"`
	Node  string `json:"node,omitempty"` // name; of an option empty
	Set   string `json:"set,omitempty"`  // of an option: the set that holds it
	Name  string `json:"name"`
	Value string `json:"value"`
}

// AttributeChange sets an attribute. A nil value deletes it, which is no error where there is none.
type AttributeChange struct {
	Scope string `json:"scope"`
	Node  string `json:"node,omitempty"` // empty: the node that was asked
	Set   string `json:"set,omitempty"`  // of an option: the set that is to hold it
	Name  string `json:"name"`
	// Value is the new value. "++" and "+=N" at its end, after the attribute's name or the word "value", add to the number that
	// is there (none counts as 0).
	Value *string `json:"value"`
}

// AttributesRequest sets attributes, on behalf of a resource agent most often.
type AttributesRequest struct {
	Changes []AttributeChange `json:"changes"`
	// Delay dampens transient attributes: the request returns at once, and what is known when this time has passed since the
	// first change is committed. It is remembered for the attribute, as long as the daemon runs.
	Delay *Duration `json:"delay,omitempty"`
	// NewDelay takes Delay for attributes that have one already, too.
	NewDelay bool `json:"new_delay,omitempty"`
	// Origin says who asks, for the history: "resource db".
	Origin string `json:"origin,omitempty"`
	// RemoteNode is the remote node that asks. The member that relays the request sets it.
	RemoteNode string `json:"-"`
	// Nonce orders the requests of that node. It is empty if the node runs release 852a561.
	Nonce string `json:"-"`
}

// AttributesReply lists attributes.
type AttributesReply struct {
	Schema     int         `json:"schema"`
	Attributes []Attribute `json:"attributes"`
}

// Attributes returns attributes of one scope; see AttributeKeeper.
func (c *Client) Attributes(ctx context.Context, want Attribute) (*AttributesReply, error) {
	return get[AttributesReply](ctx, c, "/v1/attributes", url.Values{
		"scope": {want.Scope}, "node": {want.Node}, "set": {want.Set}, "name": {want.Name},
	})
}

// SetAttributes sets attributes; see AttributeKeeper.
func (c *Client) SetAttributes(ctx context.Context, r AttributesRequest) error {
	_, err := post[AttributesReply](ctx, c, "/v1/attributes", r, RequestMax)
	return err
}
