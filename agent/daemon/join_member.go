package daemon

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"slices"
	"strconv"
	"time"

	"paceline/agent/api"
	"paceline/agent/coordinator"
	"paceline/agent/network/membership"
	"paceline/agent/network/peer"
)

// joinBodyMax bounds a join request, which is not authenticated yet.
const joinBodyMax = 64 << 10

// serveJoins serves join requests, which are authenticated only by a token's secret.
func (n *node) serveJoins(l net.Listener) {
	mux := http.NewServeMux()
	mux.HandleFunc("POST "+peer.JoinPath, n.admit)
	srv := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 10 * time.Second, WriteTimeout: 10 * time.Second}
	context.AfterFunc(n.ctx, func() { srv.Close() })
	logEnd(n.ctx, n.log, "the join listener", srv.Serve(l))
}

func (n *node) admit(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Content-Type", "application/json")
	refuse := func(status int, e *api.Error) {
		n.log.Warn("join refused", "from", r.RemoteAddr, "cause", e.Why)
		e.Where = n.file.Node
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(e)
	}
	var req peer.JoinRequest
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, joinBodyMax)).Decode(&req); err != nil {
		refuse(http.StatusBadRequest, api.Errorf(api.CodeUsage, "join", "invalid request: %v", err))
		return
	}
	if why, hint := n.joinConflict(req); why != "" {
		refuse(http.StatusConflict, api.Errorf(api.CodeRefused, "join", "%s", why).WithHint("%s", hint))
		return
	}
	ok, err := n.tokens.Redeem(peer.HashSecret(req.Secret))
	if err != nil {
		refuse(http.StatusInternalServerError, api.Errorf(api.CodeFailed, "join", "cannot mark the token as used: %v", err))
		return
	}
	if !ok {
		refuse(http.StatusForbidden, api.Errorf(api.CodeForbidden, "join", "the token was not issued by %s, has already been used, or has expired", n.file.Node).
			WithHint("run `paceline cluster token` on a cluster node to get a new token"))
		return
	}
	gossip := append(n.addressesWithPort(n.file.GossipPort), n.contact.Known()...)
	n.log.Info("join accepted", "name", req.Name, "id", req.ID, "address", req.Address)
	n.contact.Expect(req.ID, req.Name, net.JoinHostPort(req.Address, strconv.Itoa(req.GossipPort)))
	_ = json.NewEncoder(w).Encode(peer.JoinReply{
		Cluster: n.file.Cluster, Key: n.keys.Current().Current.Hex(), Profile: n.file.Profile, Gossip: gossip, Node: n.file.Node,
	})
}

// joinConflict says why the ID, the name or an address of a new node is not available; "" if all are.
func (n *node) joinConflict(req peer.JoinRequest) (why, hint string) {
	const newID = "delete the file node-id in its data directory, restart pacelined, and join again with the same token"
	if n.isRemoved(req.ID) {
		return "the node with ID " + req.ID + " was removed from the cluster", newID
	}
	c := n.currentState()
	if c.NumberTaken(req.ID) {
		return "the node number that ID " + req.ID + " results in belongs to another node", newID
	}
	if req.Role == membership.RoleWitness && c.NodeByName(req.Name) != nil {
		return req.Name + " is the name of a node: give the witness another name (--node), or remove that node first", ""
	}
	if why := coordinator.NameTaken(c, req.ID, req.Name); why != "" {
		return why, ""
	}
	for _, m := range n.alive() {
		if m.Name == req.Name && m.ID != req.ID {
			return fmt.Sprintf("node %s already exists with ID %s at %s; the joining node has ID %s at %s", m.Name, m.ID, m.Addr, req.ID, req.Address),
				"give the new node another name (--node), or remove the old node from the cluster first"
		}
		for _, at := range append([]string{req.Address}, req.Links...) {
			if slices.Contains(m.Addresses(), at) && m.PeerPort == req.PeerPort && m.Name != req.Name {
				return fmt.Sprintf("address %s is already used by %s, so %s cannot use it", at, m.Name, req.Name), ""
			}
		}
	}
	return "", ""
}

// addressesWithPort returns one address for each of this node's links.
func (n *node) addressesWithPort(port int) []string {
	var out []string
	for _, a := range n.file.Addresses() {
		out = append(out, net.JoinHostPort(a, strconv.Itoa(port)))
	}
	return out
}

func (n *node) token(ttl time.Duration) (peer.Token, error) {
	t, err := peer.NewToken(n.addressesWithPort(n.file.PeerPort), n.keys.Current().Current, time.Now().Add(ttl))
	if err != nil {
		return t, err
	}
	return t, n.tokens.Add(t.SecretHash(), t.Expires)
}
