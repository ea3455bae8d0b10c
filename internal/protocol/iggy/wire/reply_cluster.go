package wire

import (
	"strconv"

	"galgo/internal/message/codec"
)

// NodeRole is a node's role in its cluster.
type NodeRole uint8

const (
	RoleLeader   NodeRole = 0
	RoleFollower NodeRole = 1
)

func (r NodeRole) String() string {
	switch r {
	case RoleLeader:
		return "leader"
	case RoleFollower:
		return "follower"
	}
	return "role " + strconv.Itoa(int(r))
}

// NodeStatus is the health of a node.
type NodeStatus uint8

// The node states. Clients reject any other value.
const (
	NodeHealthy     NodeStatus = 0
	NodeStarting    NodeStatus = 1
	NodeStopping    NodeStatus = 2
	NodeUnreachable NodeStatus = 3
	NodeMaintenance NodeStatus = 4
)

func (s NodeStatus) String() string {
	names := [...]string{"healthy", "starting", "stopping", "unreachable", "maintenance"}
	if int(s) < len(names) {
		return names[s]
	}
	return "status " + strconv.Itoa(int(s))
}

// ClusterNodesMax limits the nodes in ClusterMetadata; clients reject more.
const ClusterNodesMax = 64

// ClusterNode is a member of the cluster: [str32 name][str32 address][u16 port]*4 [u8 role][u8
// status]. A port of 0 means that the transport is off.
type ClusterNode struct {
	Name      string
	Address   string // IP address or host name that clients can dial
	TCP       uint16
	QUIC      uint16
	HTTP      uint16
	WebSocket uint16
	Role      NodeRole
	Status    NodeStatus
	Replica   uint8 // only in protocol 0.12; see Layout
}

// ClusterMetadata is the response to cluster.metadata: [str32 name][u32 count] and nodes.
type ClusterMetadata struct {
	Name  string
	Nodes []ClusterNode // at most ClusterNodesMax
}

func (m ClusterMetadata) Append(b []byte) []byte {
	b = le.AppendUint32(codec.AppendBytes32(b, m.Name), uint32(len(m.Nodes)))
	for _, n := range m.Nodes {
		b = n.append(b)
	}
	return b
}

func (n ClusterNode) append(b []byte) []byte {
	b = codec.AppendBytes32(codec.AppendBytes32(b, n.Name), n.Address)
	for _, port := range [...]uint16{n.TCP, n.QUIC, n.HTTP, n.WebSocket} {
		b = le.AppendUint16(b, port)
	}
	return append(b, byte(n.Role), byte(n.Status))
}

// DecodeClusterMetadata reads the body; unknown roles and states are refused.
func DecodeClusterMetadata(body []byte) (ClusterMetadata, error) {
	return decodeCluster(body, ClusterNodesMax)
}

// DecodeAllNodes reads the response to CommandGetAllNodes, which has the same layout. A node id is one byte.
func DecodeAllNodes(body []byte) (ClusterMetadata, error) { return decodeCluster(body, 1<<8) }

func decodeCluster(body []byte, nodesMax int) (ClusterMetadata, error) {
	c := codec.NewReader("cluster metadata", body)
	const least = 4 + 4 + 4*2 + 2
	m := ClusterMetadata{Name: c.String32("name")}
	n := c.Count("nodes", least)
	if n > nodesMax {
		c.Fail("nodes", strconv.Itoa(n)+" nodes, limit "+strconv.Itoa(nodesMax))
	}
	for i := 0; i < n && c.Err() == nil; i++ {
		m.Nodes = append(m.Nodes, readClusterNode(&c))
	}
	if err := c.End(); err != nil {
		return ClusterMetadata{}, err
	}
	return m, nil
}

func readClusterNode(c *codec.Reader) ClusterNode {
	n := ClusterNode{
		Name: c.String32("node name"), Address: c.String32("node address"),
		TCP: c.Uint16("tcp port"), QUIC: c.Uint16("quic port"), HTTP: c.Uint16("http port"), WebSocket: c.Uint16("websocket port"),
		Role: NodeRole(c.Uint8("role")), Status: NodeStatus(c.Uint8("status")),
	}
	if n.Role > RoleFollower {
		c.Fail("role", n.Role.String())
	}
	if n.Status > NodeMaintenance {
		c.Fail("status", n.Status.String())
	}
	return n
}

// Transport is how a client is connected.
type Transport uint8

// The transports. A TLS connection is reported as its underlying transport.
const (
	TransportTCP       Transport = 1
	TransportQUIC      Transport = 2
	TransportHTTP      Transport = 3
	TransportWebSocket Transport = 4
)

func (t Transport) String() string {
	switch t {
	case TransportTCP:
		return "tcp"
	case TransportQUIC:
		return "quic"
	case TransportHTTP:
		return "http"
	case TransportWebSocket:
		return "websocket"
	}
	return "transport " + strconv.Itoa(int(t))
}

// UserIDNone is the user of a connection that is not signed in.
const UserIDNone = 0xFFFFFFFF

// ClientInfo is a connection: [u32 id][u32 user][u8 transport][str32 address]
// [u32 memberships].
type ClientInfo struct {
	ClientID    uint32 // number of the connection on its node, from 1
	UserID      uint32 // UserIDNone before the login
	Transport   Transport
	Address     string // of the peer, ip:port
	GroupsCount uint32 // groups that the client is a member of
}

// GroupMembership is a group a client is a member of: [u32 stream][u32 topic]
// [u32 group].
type GroupMembership struct {
	StreamID uint32
	TopicID  uint32
	GroupID  uint32
}

// ClientDetails is the response to me and client.get: the client, then its GroupsCount memberships.
type ClientDetails struct {
	ClientInfo
	Groups []GroupMembership
}

func (i ClientInfo) append(b []byte) []byte {
	b = append(le.AppendUint32(le.AppendUint32(b, i.ClientID), i.UserID), byte(i.Transport))
	return le.AppendUint32(codec.AppendBytes32(b, i.Address), i.GroupsCount)
}

func readClientInfo(c *codec.Reader) ClientInfo {
	return ClientInfo{
		ClientID: c.Uint32("client id"), UserID: c.Uint32("user id"), Transport: Transport(c.Uint8("transport")),
		Address: c.String32("address"), GroupsCount: c.Uint32("groups"),
	}
}

// Append appends the body of the reply; GroupsCount is the length of Groups.
func (d ClientDetails) Append(b []byte) []byte {
	d.GroupsCount = uint32(len(d.Groups))
	b = d.ClientInfo.append(b)
	for _, g := range d.Groups {
		b = le.AppendUint32(le.AppendUint32(le.AppendUint32(b, g.StreamID), g.TopicID), g.GroupID)
	}
	return b
}

// DecodeClientDetails reads the body. An empty body means that the client does not exist; the
// caller checks for that first.
func DecodeClientDetails(body []byte) (ClientDetails, error) {
	c := codec.NewReader("client", body)
	const size = 12
	d := ClientDetails{ClientInfo: readClientInfo(&c)}
	if uint64(d.GroupsCount)*size > uint64(c.Left()) {
		c.Fail("groups", "more memberships than bytes")
	}
	for i := uint32(0); i < d.GroupsCount && c.Err() == nil; i++ {
		d.Groups = append(d.Groups, GroupMembership{StreamID: c.Uint32("stream"), TopicID: c.Uint32("topic"), GroupID: c.Uint32("group")})
	}
	if err := c.End(); err != nil {
		return ClientDetails{}, err
	}
	return d, nil
}

// AppendClients appends the clients back to back, without memberships.
func AppendClients(b []byte, clients []ClientInfo) []byte {
	for _, i := range clients {
		b = i.append(b)
	}
	return b
}

// DecodeClients reads clients to the end of the body.
func DecodeClients(body []byte) ([]ClientInfo, error) {
	return codec.All("clients", body, readClientInfo)
}
