package broker

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/metadata"
)

// Connection describes a client's connection in any protocol. All protocols report it as JSON.
type Connection struct {
	Node        string   `json:"node"`
	ID          uint32   `json:"id,omitempty"` // unique at its node; an HTTP connection has none
	Protocol    string   `json:"protocol"`
	Transport   string   `json:"transport"`
	Name        string   `json:"name,omitempty"` // what the client calls itself
	UserID      *uint32  `json:"user_id,omitempty"`
	User        string   `json:"user,omitempty"` // empty if the caller may not see it
	Address     string   `json:"address"`
	ConnectedAt Time     `json:"connected_at"`
	Groups      []string `json:"groups"`                // those that the caller may see
	Memberships int      `json:"memberships,omitempty"` // in native groups, one for each topic, also those that the caller may not see
}

// reportedConnection is a Connection between nodes.
type reportedConnection struct {
	Connection
	Session uint64 `json:"session,omitempty"` // tells which member of a native group the connection is
}

func (c reportedConnection) key() Cursor {
	return Cursor(fmt.Sprintf("%s\x00%08x%s", c.Node, c.ID, c.Address))
}

// ConnectionsRequest selects connections.
type ConnectionsRequest struct {
	PageRequest
	AllNodes bool   `json:"all_nodes,omitempty"`
	Group    string `json:"group,omitempty"` // only members of the group with this name
}

// ConnectionPage is a part of the list of connections, by node and id.
type ConnectionPage struct {
	Clients []Connection    `json:"clients"`
	Next    Cursor          `json:"cursor,omitempty"`
	Nodes   []ReportingNode `json:"nodes"`
}

// connectionSize is the estimated size of a Connection in a response, in bytes.
const connectionSize = 512

// Connections lists the connections that have sent a request. An HTTP connection is listed with the first user that it has
// authenticated.
func (q *Query) Connections(r ConnectionsRequest) (ConnectionPage, galgo.Code) {
	if !q.allows(metadata.RuleServerInfo, 0, 0) {
		return ConnectionPage{}, galgo.CodeUnauthorized
	}
	if !q.reserve(r.limit() * connectionSize) {
		return ConnectionPage{}, galgo.CodeTransientNotAccepted
	}
	all, nodes, code := q.gather(reportRequest{Connections: &r}, r.AllNodes)
	if code != galgo.CodeOK {
		return ConnectionPage{}, code
	}
	rows, next := pageOf(all.Connections, reportedConnection.key, r.PageRequest)
	page := ConnectionPage{Clients: []Connection{}, Next: next, Nodes: nodes}
	for _, row := range rows {
		page.Clients = append(page.Clients, row.Connection)
	}
	return page, galgo.CodeOK
}

// The protocols in reports.
const (
	protocolNative      = "iggy"
	protocolCoordinated = "kafka"
	protocolHTTP        = "http"
)

var transportNames = map[Transport]string{TransportTCP: "tcp", TransportQUIC: "quic", TransportHTTP: "http", TransportWebSocket: "websocket"}

func (b *Broker) reportConnections(node string, view *metadata.View, by metadata.Actor, r *ConnectionsRequest) []reportedConnection {
	d := connectionDescriber{view: view, by: by}
	d.indexSubscribers()
	var all []reportedConnection
	for _, c := range b.registry.active() {
		all = append(all, d.describe(c))
	}
	for _, slot := range b.slots.HTTPClients() {
		c := Connection{Protocol: protocolHTTP, Transport: transportNames[TransportHTTP], Address: slot.Address, ConnectedAt: Time{slot.Since}, Groups: []string{}}
		d.setUser(&c, slot.User)
		all = append(all, reportedConnection{Connection: c})
	}
	matches := r.matcher()
	all = slices.DeleteFunc(all, func(c reportedConnection) bool {
		return r.Group != "" && !slices.Contains(c.Groups, r.Group) || !matches(c.Protocol, c.Name, c.User, c.Address) && !matches(c.Groups...)
	})
	for i := range all {
		all[i].Node = node
	}
	return firstAfter(all, reportedConnection.key, r.After, r.limit()+1)
}

// connectionDescriber describes connections with the names that a user may see.
type connectionDescriber struct {
	view *metadata.View
	by   metadata.Actor
	// subscribed has the coordinated groups by the address of the connection over which a member has joined.
	subscribed map[string][]string
}

func (d *connectionDescriber) indexSubscribers() {
	d.subscribed = map[string][]string{}
	for g := range d.view.AllConsumerGroups() {
		if len(g.Subscribers()) > 0 && d.view.MayDescribeGroup(d.by, g) {
			for _, m := range g.Subscribers() {
				d.subscribed[m.Address] = append(d.subscribed[m.Address], g.Name)
			}
		}
	}
}

func (d *connectionDescriber) describe(c *Conn) reportedConnection {
	out := reportedConnection{Connection: Connection{
		ID: c.ID, Protocol: cmp.Or(c.Protocol, protocolNative), Transport: transportNames[c.Transport], Address: c.Address,
		ConnectedAt: Time{c.liveness.began}, Groups: []string{},
	}}
	if name := c.name.Load(); name != nil {
		out.Name = *name
	}
	if s := c.sessionless.Load(); s != nil {
		d.setUser(&out.Connection, s.Actor)
		out.Groups = append(out.Groups, d.subscribed[c.Address]...)
	} else if s := c.Session(); s != nil {
		d.setUser(&out.Connection, s.Actor)
		out.Session = s.Epoch
		for g := range d.view.Memberships(s.Client) {
			out.Memberships++
			if d.view.MayDescribeGroup(d.by, g) {
				out.Groups = append(out.Groups, g.Name)
			}
		}
	}
	slices.Sort(out.Groups)
	out.Groups = slices.Compact(out.Groups)
	return out
}

func (d *connectionDescriber) setUser(c *Connection, who metadata.Actor) {
	c.UserID = &who.User
	u, ok := d.view.User(galgo.NumericID(who.User))
	if ok && u.Actor() == who && (who == d.by || d.view.Allows(d.by, metadata.RuleReadUsers, 0, 0)) {
		c.User = u.Name
	}
}

// clientName returns what a client has said about itself, in a form that lists can show.
func clientName(words ...string) *string {
	return new(strings.ToValidUTF8(fmt.Sprintf("%.100s", strings.TrimSpace(strings.Join(words, " "))), ""))
}
