package config

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
)

const (
	auto         = "auto"
	off          = "off" // An empty variable counts as not set.
	registryPort = 8081

	// unnamedCluster is what the id of a cluster without cluster.name derives from. It is the same in all releases, so
	// that an empty node need not know which release has made the cluster that it joins.
	unnamedCluster = "iggy-cluster"
	shownName      = "galgo-cluster" // of a new cluster without cluster.name
)

// Switch is a setting that is true, false or auto.
type Switch string

// The values of a Switch.
const (
	SwitchAuto Switch = auto
	SwitchOn   Switch = "true"
	SwitchOff  Switch = "false"
)

const switchWant = "want true, false or auto"

func parseSwitch(text string) (Switch, error) {
	s := Switch(strings.ToLower(strings.TrimSpace(text)))
	if s != SwitchAuto && s != SwitchOn && s != SwitchOff {
		return "", errWant(switchWant)
	}
	return s, nil
}

// ClusterDefaults says how the defaults that a cluster stores differ from those of a new one; see metadata.NodeDefaults.
type ClusterDefaults struct {
	NoRegistry, NoSCRAM, IggyNames bool
}

// Resolved has the settings whose defaults the cluster decides.
type Resolved struct {
	ClusterName string // as reported to clients, if cluster.enabled is set
	SingleName  string // of a single node
	SCRAM       bool
	Registry    string // the address to bind; empty: none
}

// Resolve needs a fact of the metadata, so a node can call it only when it has that.
func (c *Config) Resolve(d ClusterDefaults) Resolved {
	r := Resolved{ClusterName: shownName, SingleName: "galgo-node", SCRAM: !d.NoSCRAM}
	if d.IggyNames {
		r.ClusterName, r.SingleName = unnamedCluster, "iggy-node"
	}
	if !d.NoRegistry {
		r.Registry = c.registryBesideHTTP()
	}
	r.ClusterName = cmp.Or(c.Cluster.Name, r.ClusterName)
	if c.Kafka.SCRAM != SwitchAuto {
		r.SCRAM = c.Kafka.SCRAM == SwitchOn
	}
	if c.Schemas.Address != auto {
		r.Registry = c.Listen().Schemas
	}
	return r
}

// IDName returns the name from which the id of the cluster derives.
func (c Cluster) IDName() string { return cmp.Or(c.Name, unnamedCluster) }

// ExplainName adds the likely cause to an error which says that this node is of another cluster. An operator may have
// copied the name that is shown into the settings.
func (c Cluster) ExplainName(err error) error {
	if c.Name != shownName {
		return err
	}
	return fmt.Errorf("%w; if the cluster began without cluster.name, remove that setting: %s is only how such a cluster is shown", err, shownName)
}

// registryBesideHTTP takes the interface of HTTP, whose TLS and logins the registry has too. It leaves the port to any
// listener that the settings put there, also to that of another node on this machine, which may start later.
// Of the initial members on one machine only the first has it, and it serves the schemas of all.
func (c *Config) registryBesideHTTP() string {
	at := c.Listen()
	if at.HTTP == "" {
		return ""
	}
	if portOf(at.HTTP) == 0 {
		return at.HTTP
	}
	var taken []int
	for _, l := range c.Listeners() {
		if l.Network == "tcp" {
			taken = append(taken, portOf(l.Address))
		}
	}
	self, clustered := c.Cluster.Self()
	for _, n := range c.Cluster.Nodes {
		if clustered && n.IP == self.IP {
			taken = append(taken, n.Ports.TCP, n.Ports.HTTP, n.Ports.WebSocket, n.Ports.Kafka, n.Ports.TCPReplica)
			if n.ReplicaID < self.ReplicaID && n.Ports.HTTP != 0 {
				return ""
			}
		}
	}
	if slices.Contains(taken, registryPort) {
		return ""
	}
	return net.JoinHostPort(hostOf(at.HTTP), strconv.Itoa(registryPort))
}
