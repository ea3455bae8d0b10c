package config

import (
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strconv"
)

// Kafka clients of a second network, such as the host of some containers, get other addresses than the rest. As in Kafka,
// the port that a client has dialed tells its network. Its own address would not: a connection through a published port
// comes from the gateway of the container network or from the container itself, depending on the runtime.

const externalSetting = "kafka.external_addresses"

// OwnKafkaExternal returns this node's entry of kafka.external_addresses, or "".
func (c *Config) OwnKafkaExternal() string {
	if id := c.Cluster.ReplicaID; id < len(c.Kafka.ExternalAddresses) {
		return c.Kafka.ExternalAddresses[id]
	}
	return ""
}

// externalPort returns the port of this node's second Kafka listener, or 0.
func (c *Config) externalPort() int { return portOf(c.OwnKafkaExternal()) }

// isExternal reports whether a connection with this local address has come to the second listener.
func (c *Config) isExternal(local string) bool {
	return c.externalPort() != 0 && portOf(local) == c.externalPort()
}

// externalEndpoint is KafkaEndpoint for a client of the second listener. A configured address wins over an announced one.
func (c *Config) externalEndpoint(m Member) (host string, port int) {
	id := 0
	if c.Cluster.Enabled {
		i := slices.IndexFunc(c.Cluster.Nodes, func(n Node) bool { return n.Name == m.Name })
		if i < 0 {
			return hostOf(m.KafkaExternal), portOf(m.KafkaExternal)
		}
		id = c.Cluster.Nodes[i].ReplicaID
	}
	address := c.Kafka.ExternalAddresses[id]
	return hostOf(address), portOf(address)
}

// kafkaExternal checks that each node has an external address of its own, with a port that tells its clients apart.
func (v *validation) kafkaExternal(c *Config) {
	all, nodes := c.Kafka.ExternalAddresses, []Node{{Ports: Ports{Kafka: portOf(c.Kafka.Address)}}}
	if c.Cluster.Enabled {
		nodes = c.Cluster.Nodes
	}
	if len(all) == 0 {
		return
	}
	if len(all) != len(nodes) {
		v.add(externalSetting, valueText(&all), fmt.Sprintf("want one address for each node, which makes %d", len(nodes)))
		return
	}
	taken := map[string]bool{}
	for _, n := range nodes {
		if n.ReplicaID >= len(all) {
			continue // reported with cluster.nodes
		}
		address := all[n.ReplicaID]
		host, port := hostOf(address), portOf(address)
		_, notIP := netip.ParseAddr(host)
		canonical := net.JoinHostPort(canonicalHost(host), strconv.Itoa(port))
		switch {
		case checkAdvertised(address) != nil || port == 0 || notIP != nil && !isHostName(host):
			v.add(externalSetting, address, "want a host and port that clients can dial, such as localhost:19092")
		case c.Cluster.Enabled && n.Ports.Kafka == 0:
			v.add(externalSetting, address, fmt.Sprintf("want ports.kafka for node %q in cluster.nodes too", n.Name))
		case port == n.Ports.Kafka:
			v.add(externalSetting, address, "want another port than that of the node's first Kafka listener")
		case taken[canonical]:
			v.add(externalSetting, address, "want another address for each node")
		}
		taken[canonical] = true
	}
}
