package adminapi

import "galgo/internal/api/permission"

// ListConnections lists the clients of one node or of all.
var ListConnections = define[ConnectionsRequest, ConnectionPage](Call{
	Command: 9045, Name: "client.connections", Needs: permission.ReadServers, NoQuorum: true, Bare: true,
	Routes: []string{"GET /v1/clients"},
})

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

// Connection is the connection of a client, in any protocol.
//
//client:copy
type Connection struct {
	Node        string   `json:"node"`
	ID          uint32   `json:"id,omitempty" client:"id"`           // unique at its node; 0 for HTTP
	Protocol    string   `json:"protocol"`                           // iggy, kafka or http
	Transport   string   `json:"transport"`                          // tcp, quic, websocket or http
	Name        string   `json:"name,omitempty" client:"name"`       // Kafka's client.id, or the name and version of an SDK
	UserID      *uint32  `json:"user_id,omitempty" client:"user_id"` // nil before the login
	User        string   `json:"user,omitempty" client:"user"`       // empty if the caller may not see it
	Address     string   `json:"address"`
	ConnectedAt Time     `json:"connected_at"`
	Groups      []string `json:"groups"`                                     // that it has joined over this connection, and the caller may see
	Memberships int      `json:"memberships,omitempty" client:"memberships"` // in groups of Iggy's protocol, one for each topic
}
