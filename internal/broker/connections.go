package broker

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// reportedConnection is a Connection between nodes.
type reportedConnection struct {
	adminapi.Connection
	Session uint64 `json:"session,omitempty"` // tells which member of a native group the connection is
}

func (c reportedConnection) key() adminapi.Cursor {
	return adminapi.Cursor(fmt.Sprintf("%s\x00%08x%s", c.Node, c.ID, c.Address))
}

// connectionSize is the estimated size of a Connection in a response, in bytes.
const connectionSize = 512

// Connections lists the connections that have sent a request. An HTTP connection is listed with the first user that it has
// authenticated.
func (q *Query) Connections(r adminapi.ConnectionsRequest) (adminapi.ConnectionPage, galgo.Code) {
	if !q.allows(metadata.RuleServerInfo, 0, 0) {
		return adminapi.ConnectionPage{}, galgo.CodeUnauthorized
	}
	if !q.Reserve(r.Rows() * connectionSize) {
		return adminapi.ConnectionPage{}, galgo.CodeTransientNotAccepted
	}
	all, nodes, code := q.gather(reportRequest{Connections: &r}, r.AllNodes)
	if code != galgo.CodeOK {
		return adminapi.ConnectionPage{}, code
	}
	rows, next := adminapi.PageOf(all.Connections, reportedConnection.key, r.PageRequest)
	page := adminapi.ConnectionPage{Clients: []adminapi.Connection{}, Next: next, Nodes: nodes}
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

func (b *Broker) reportConnections(node string, view *metadata.View, by schema.Actor, r *adminapi.ConnectionsRequest) []reportedConnection {
	d := connectionDescriber{view: view, by: by}
	d.indexSubscribers()
	var all []reportedConnection
	for _, c := range b.registry.active() {
		all = append(all, d.describe(c))
	}
	for _, slot := range b.slots.HTTPClients() {
		c := adminapi.Connection{Protocol: protocolHTTP, Transport: transportNames[TransportHTTP], Address: slot.Address, ConnectedAt: adminapi.Time{Time: slot.Since}, Groups: []string{}}
		d.setUser(&c, slot.User)
		all = append(all, reportedConnection{Connection: c})
	}
	matches := r.Matcher()
	all = slices.DeleteFunc(all, func(c reportedConnection) bool {
		return r.Group != "" && !slices.Contains(c.Groups, r.Group) || !matches(c.Protocol, c.Name, c.User, c.Address) && !matches(c.Groups...)
	})
	for i := range all {
		all[i].Node = node
	}
	return adminapi.FirstAfter(all, reportedConnection.key, r.After, r.Rows()+1)
}

// connectionDescriber describes connections with the names that a user may see.
type connectionDescriber struct {
	view *metadata.View
	by   schema.Actor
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
	out := reportedConnection{Connection: adminapi.Connection{
		ID: c.ID, Protocol: cmp.Or(c.Protocol, protocolNative), Transport: transportNames[c.Transport], Address: c.Address,
		ConnectedAt: adminapi.Time{Time: c.liveness.began}, Groups: []string{},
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

func (d *connectionDescriber) setUser(c *adminapi.Connection, who schema.Actor) {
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
