package config

import (
	"net"
	"net/netip"
	"slices"
	"strconv"
)

// Bound has the addresses of the listeners. In [Config.AdvertisedNodes] and [CurrentTOML], an empty address
// means the configured one.
type Bound struct {
	TCP, HTTP, QUIC, WebSocket, Kafka string
	KafkaExternal                     string // see kafka.external_addresses
	Schemas                           string
}

// AloneClusterName is the cluster name that a single node reports. Apache Iggy's clients expect it.
const AloneClusterName = "single-node"

// loopback is the advertised host of a server that binds all interfaces and has no advertised
// address. It is right for clients on the same machine, and Apache Iggy's clients do not reconnect
// to the advertised address if there is only one node.
const loopback = "127.0.0.1"

// Listen returns the addresses to bind for clients; empty for disabled transports. In a cluster the
// ports are those of this node's entry in cluster.nodes. Schemas is only an address that is set; see [Config.Resolve].
func (c Config) Listen() Bound {
	self, clustered := c.Cluster.Self()
	at := func(t Transport, port int) string {
		switch {
		case !t.Enabled:
			return ""
		case !clustered:
			return t.Address
		}
		return net.JoinHostPort(hostOf(t.Address), strconv.Itoa(port))
	}
	c.Kafka.Enabled = c.Kafka.Enabled && (!clustered || self.Ports.Kafka != 0)
	external := ""
	if port := c.externalPort(); port != 0 && c.Kafka.Enabled {
		external = net.JoinHostPort(hostOf(c.Kafka.Address), strconv.Itoa(port))
	}
	if c.Schemas.Address == auto || c.Schemas.Address == off {
		c.Schemas.Address = ""
	}
	return Bound{
		TCP: at(c.TCP.Transport, self.Ports.TCP), HTTP: at(c.HTTP.Transport, self.Ports.HTTP),
		QUIC: at(c.QUIC.Transport, self.Ports.QUIC), WebSocket: at(c.WebSocket.Transport, self.Ports.WebSocket),
		Kafka: at(c.Kafka.Transport, self.Ports.Kafka), KafkaExternal: external, Schemas: c.Schemas.Address,
	}
}

// Listener is an address that a server binds.
type Listener struct {
	Setting string // where it is configured
	Network string // tcp or udp
	Address string
}

const adminSetting = "admin.address"

// LoadAdminAddress returns admin.address, whatever is wrong with the other settings, or "" if it is not valid.
func LoadAdminAddress(in LoadInput) string {
	address := applyLayers(in).cfg.Admin.Address
	if checkAddress(address) != nil {
		return ""
	}
	return address
}

// Listeners returns all addresses that a server binds for clients, peers and operators.
func (c Config) Listeners() []Listener {
	at, peers := c.Listen(), ""
	if self, ok := c.Cluster.Self(); ok && c.Cluster.HasLinks() {
		peers = self.PeerBind()
	}
	return slices.DeleteFunc([]Listener{
		{Setting: "tcp.address", Network: "tcp", Address: at.TCP},
		{Setting: "http.address", Network: "tcp", Address: at.HTTP},
		{Setting: "websocket.address", Network: "tcp", Address: at.WebSocket},
		{Setting: "quic.address", Network: "udp", Address: at.QUIC},
		{Setting: "kafka.address", Network: "tcp", Address: at.Kafka},
		{Setting: "cluster.nodes: ip and ports.tcp_replica", Network: "tcp", Address: peers},
		{Setting: externalSetting, Network: "tcp", Address: at.KafkaExternal},
		{Setting: schemasSetting, Network: "tcp", Address: at.Schemas},
		{Setting: adminSetting, Network: "tcp", Address: c.Admin.Address}, // last, because validation compares it with the earlier ones
	}, func(l Listener) bool { return l.Address == "" })
}

// Member is a node as clients see it.
type Member struct {
	ReplicaID int
	Name      string
	Host      string // without a port
	Ports     Ports  // 0 for a transport that is disabled, and for TCPReplica
	// KafkaExternal is the entry of kafka.external_addresses that the node has announced for itself, if any.
	KafkaExternal string
}

// AdvertisedNodes returns the nodes and addresses to advertise to a client at the address client. bound has
// the addresses that this node has bound.
//
//   - In a cluster they come from the entries of cluster.nodes.
//   - A single node advertises tcp.advertised_address, or else its bound address. Its name is in [Resolved].
func (c Config) AdvertisedNodes(bound Bound, client netip.Addr) []Member {
	if !c.Cluster.Enabled {
		return []Member{c.singleMember(bound)}
	}
	return c.Advertise(c.Cluster.Nodes, client)
}

// Advertise returns the nodes of a cluster as a client at the address client sees them.
func (c *Config) Advertise(nodes []Node, client netip.Addr) []Member {
	members := make([]Member, 0, len(nodes))
	for _, n := range nodes {
		ports := n.Ports
		ports.TCPReplica = 0
		members = append(members, Member{ReplicaID: n.ReplicaID, Name: n.Name, Host: n.HostFor(client), Ports: c.enabledPorts(ports)})
	}
	return members
}

func (c *Config) singleMember(bound Bound) Member {
	tcp := orElse(bound.TCP, c.TCP.Address)
	host, port := hostOf(c.advertisedSource(tcp)), portOf(tcp)
	if unspecified(c.advertisedSource(tcp)) {
		host = loopback
	}
	if a := c.TCP.AdvertisedAddress; a != "" {
		if _, _, err := net.SplitHostPort(a); err == nil {
			host, port = hostOf(a), portOf(a)
		} else {
			host = a
		}
	}
	return Member{Host: host, Ports: c.enabledPorts(Ports{
		TCP:       port,
		HTTP:      portOf(orElse(bound.HTTP, c.HTTP.Address)),
		QUIC:      portOf(orElse(bound.QUIC, c.QUIC.Address)),
		WebSocket: portOf(orElse(bound.WebSocket, c.WebSocket.Address)),
	})}
}

// advertisedSource returns the address whose host is advertised: that of TCP, or of another
// transport if TCP is disabled.
func (c *Config) advertisedSource(tcp string) string {
	switch {
	case c.TCP.Enabled:
		return tcp
	case c.QUIC.Enabled:
		return c.QUIC.Address
	}
	return c.WebSocket.Address
}

// enabledPorts sets the ports of disabled transports to 0.
func (c *Config) enabledPorts(p Ports) Ports {
	if !c.TCP.Enabled {
		p.TCP = 0
	}
	if !c.HTTP.Enabled {
		p.HTTP = 0
	}
	if !c.QUIC.Enabled {
		p.QUIC = 0
	}
	if !c.WebSocket.Enabled {
		p.WebSocket = 0
	}
	return p
}

func orElse(text, other string) string {
	if text != "" {
		return text
	}
	return other
}

func hostOf(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return host
}

func portOf(address string) int {
	_, text, _ := net.SplitHostPort(address)
	port, _ := strconv.ParseUint(text, 10, 16)
	return int(port)
}
