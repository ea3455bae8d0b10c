package config

import (
	"slices"
	"strings"
)

// isHostName reports whether host is a name to look up. 10.0.0.256 and 10.0.1 are mistyped
// addresses: the last label of a name is never a number.
func isHostName(host string) bool {
	labels := strings.Split(canonicalHost(host), ".")
	numeric := strings.Trim(labels[len(labels)-1], "0123456789") == ""
	return validHost(host) && !strings.Contains(host, ":") && !numeric && !slices.Contains(labels, "")
}

// canonicalHost returns the spelling of a host in which it can be compared.
func canonicalHost(host string) string { return strings.ToLower(strings.TrimSuffix(host, ".")) }

// sameMachine reports whether two names are equal, or one is the other with a domain.
func sameMachine(a, b string) bool {
	a, b = canonicalHost(a)+".", canonicalHost(b)+"."
	return strings.HasPrefix(a, b) || strings.HasPrefix(b, a)
}

// replicaByHostname sets replica_id, unless it was given, if exactly one entry of cluster.nodes has
// this machine's host name. So all pods of a StatefulSet can have the same configuration.
func (l *loader) replicaByHostname(hostname string) {
	const key = "replica_id"
	c := &l.cfg.Cluster
	if !c.Enabled || hostname == "" || l.sources.Of(key).Layer != LayerDefault {
		return
	}
	var found []int
	for _, n := range c.Nodes {
		if host := n.peerHost(); sameMachine(n.Name, hostname) || isHostName(host) && sameMachine(host, hostname) {
			found = append(found, n.ReplicaID)
		}
	}
	if len(found) == 1 {
		c.ReplicaID = found[0]
		l.sources.of[key] = Source{LayerEnvironment, "host name " + hostname}
	}
}
