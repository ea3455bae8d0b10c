package config

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
)

// Limits of cluster.nodes.
const (
	// NodesMax is how many nodes a cluster may have.
	NodesMax = 32
	// AdvertisedMax is how many advertised_addresses a node may have.
	AdvertisedMax = 16

	clusterNameMax = 255 // bytes, of names of cluster and nodes
)

// Node is an entry of cluster.nodes.
type Node struct {
	Name                string
	IP                  string              // IP address or host name at which other replicas reach it
	AdvertisedAddress   string              // host advertised to clients; empty: IP
	AdvertisedAddresses []AdvertisedAddress // for clients of some networks
	ReplicaID           int                 // unique, less than the number of nodes
	Ports               Ports
}

// AdvertisedAddress is the host that is advertised to the clients of one network. If a client is in
// several networks, the longest prefix wins.
type AdvertisedAddress struct {
	ClientCIDR string
	Address    string
}

// Ports has the ports of a node; 0 if it does not listen.
type Ports struct {
	TCP        int
	QUIC       int
	HTTP       int
	WebSocket  int
	TCPReplica int // for other replicas
	Kafka      int
}

// nodeField is a field of an entry of cluster.nodes.
type nodeField struct {
	name string
	at   func(*Node) any
	help string
}

var nodeFields = []nodeField{
	{"name", func(n *Node) any { return &n.Name }, "unique name"},
	{"ip", func(n *Node) any { return &n.IP }, "IP address or host name that other replicas connect to, and that is advertised to clients"},
	{"advertised_address", func(n *Node) any { return &n.AdvertisedAddress }, "host advertised to clients instead of ip"},
	{"replica_id", func(n *Node) any { return &n.ReplicaID }, "replica number, from 0 without gaps"},
	{"ports.tcp", func(n *Node) any { return &n.Ports.TCP }, "port for clients over TCP"},
	{"ports.quic", func(n *Node) any { return &n.Ports.QUIC }, "port of QUIC, if enabled"},
	{"ports.http", func(n *Node) any { return &n.Ports.HTTP }, "port of HTTP, if enabled"},
	{"ports.websocket", func(n *Node) any { return &n.Ports.WebSocket }, "port of WebSocket, if enabled"},
	{"ports.tcp_replica", func(n *Node) any { return &n.Ports.TCPReplica }, "port for other replicas"},
	{"ports.kafka", func(n *Node) any { return &n.Ports.Kafka }, "port for Kafka clients; without it the node has no Kafka listener"},
}

var advertisedFields = []struct {
	name string
	at   func(*AdvertisedAddress) any
	help string
}{
	{"client_cidr", func(a *AdvertisedAddress) any { return &a.ClientCIDR }, "network of clients, such as 10.0.0.0/8"},
	{"address", func(a *AdvertisedAddress) any { return &a.Address }, "host advertised to these clients"},
}

// advertisedName is the name of the array of tables in an entry.
const advertisedName = "advertised_addresses"

// rackName is a field of an entry that has no effect.
const rackName = "rack"

// setNode stores a value of cluster.nodes. path is the rest of the key, such as 0.ports.tcp.
func (l *loader) setNode(path, shown string, source Source, assign func(p any) error) {
	name := nodesKey + "." + path
	if _, field, _ := strings.Cut(path, "."); field == rackName {
		l.warn(source.Where, ": ", name, " has no effect: it belongs to ", partPlacement)
		return
	}
	p, err := l.cfg.Cluster.field(path)
	if err != nil {
		l.fail(ErrUnknown, "key "+name, "", source.Where, err.Error())
		return
	}
	if err := assign(p); err != nil {
		l.fail(ErrInvalid, name, shown, source.Where, err.Error())
		return
	}
	l.sources.of[name], l.sources.of[nodesKey] = source, source
}

// field returns a pointer to the value at path in cluster.nodes. It adds the entry if there is
// none.
func (c *Cluster) field(path string) (any, error) {
	index, field, _ := strings.Cut(path, ".")
	i, err := parseIndex(index, NodesMax)
	if err != nil {
		return nil, err
	}
	if rest, ok := strings.CutPrefix(field, advertisedName+"."); ok {
		return c.advertisedField(i, rest)
	}
	for _, f := range nodeFields {
		if f.name == field {
			return f.at(c.node(i)), nil
		}
	}
	return nil, errors.New(hint(field, nodeFieldNames()))
}

func (c *Cluster) advertisedField(i int, path string) (any, error) {
	index, field, _ := strings.Cut(path, ".")
	j, err := parseIndex(index, AdvertisedMax)
	if err != nil {
		return nil, err
	}
	for _, f := range advertisedFields {
		if f.name == field {
			return f.at(c.node(i).advertised(j)), nil
		}
	}
	return nil, errors.New("want client_cidr or address")
}

// node returns entry i, and adds it if there is none.
func (c *Cluster) node(i int) *Node {
	for len(c.Nodes) <= i {
		c.Nodes = append(c.Nodes, Node{})
	}
	return &c.Nodes[i]
}

func (n *Node) advertised(j int) *AdvertisedAddress {
	for len(n.AdvertisedAddresses) <= j {
		n.AdvertisedAddresses = append(n.AdvertisedAddresses, AdvertisedAddress{})
	}
	return &n.AdvertisedAddresses[j]
}

func parseIndex(text string, limit int) (int, error) {
	n, err := strconv.ParseUint(text, 10, 16)
	if err != nil || int(n) >= limit {
		return 0, fmt.Errorf("want a number of 0 to %d after the array's name", limit-1)
	}
	return int(n), nil
}

func nodeFieldNames() []string {
	names := []string{advertisedName}
	for _, f := range nodeFields {
		names = append(names, f.name)
	}
	return names
}

// nodePath turns the part of a variable after its prefix into a path below
// cluster.nodes: CLUSTER_NODES_0_PORTS_TCP_REPLICA is 0.ports.tcp_replica.
func nodePath(suffix string) (path string, ok bool) {
	rest, ok := strings.CutPrefix(suffix, envSuffix(nodesKey)+"_")
	if !ok {
		return "", false
	}
	index, field, _ := strings.Cut(rest, "_")
	if sub, ok := strings.CutPrefix(field, envSuffix(advertisedName)+"_"); ok {
		j, leaf, _ := strings.Cut(sub, "_")
		return index + "." + advertisedName + "." + j + "." + strings.ToLower(leaf), true
	}
	for _, f := range nodeFields {
		if envSuffix(f.name) == field {
			return index + "." + f.name, true
		}
	}
	return index + "." + strings.ToLower(field), true
}

// Self returns this node's entry of cluster.nodes. It returns false for a single node, or if there
// is no entry.
func (c Cluster) Self() (Node, bool) {
	if !c.Enabled {
		return Node{}, false
	}
	i := slices.IndexFunc(c.Nodes, func(n Node) bool { return n.ReplicaID == c.ReplicaID })
	if i < 0 {
		return Node{}, false
	}
	return c.Nodes[i], true
}

// PeerBind returns the address that this node binds for the other nodes. A node with a host name
// binds all interfaces: at its start the name may not exist yet, or still have an earlier address.
func (n Node) PeerBind() string {
	host := n.IP
	if isHostName(host) && !IsLoopbackHost(host) {
		host = "0.0.0.0" // package net binds IPv6 as well
	}
	return net.JoinHostPort(host, strconv.Itoa(n.Ports.TCPReplica))
}

// PeerAddress returns the address at which the other nodes dial this one.
func (n Node) PeerAddress() string {
	return net.JoinHostPort(n.peerHost(), strconv.Itoa(n.Ports.TCPReplica))
}

func (n Node) peerHost() string {
	if ip, err := netip.ParseAddr(n.IP); err == nil && ip.IsUnspecified() {
		return n.AdvertisedAddress
	}
	return n.IP
}

// HostFor returns the host to advertise to a client at the address client.
func (n Node) HostFor(client netip.Addr) string {
	best, host := -1, n.IP
	if n.AdvertisedAddress != "" {
		host = n.AdvertisedAddress
	}
	for _, a := range n.AdvertisedAddresses {
		prefix, err := netip.ParsePrefix(a.ClientCIDR)
		if err == nil && prefix.Contains(client.Unmap()) && prefix.Bits() > best {
			best, host = prefix.Bits(), a.Address
		}
	}
	return host
}
