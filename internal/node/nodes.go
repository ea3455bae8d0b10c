package node

import (
	"cmp"
	"context"
	"math"
	"net"
	"slices"
	"strconv"
	"strings"

	"galgo/internal/backend"
	"galgo/internal/cluster/allocator"
	"galgo/internal/cluster/peer"
	"galgo/internal/cluster/resize"
	"galgo/internal/config"
	"galgo/internal/engine"
	"galgo/internal/metadata"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr/membership"
)

// networkListener begins the listener of a stored address that has the host for the clients of one network, whose prefix follows.
const networkListener = "clients in "

// clientListener is a listener under the name that the metadata has for it.
type clientListener struct {
	name string
	port *int
}

func clientListeners(p *config.Ports) []clientListener {
	return []clientListener{{"tcp", &p.TCP}, {"quic", &p.QUIC}, {"http", &p.HTTP}, {"websocket", &p.WebSocket}, {"kafka", &p.Kafka}}
}

// ownInfo is what this node stores about itself in the metadata.
func (c *cluster) ownInfo() topology.NodeInfo {
	n, _ := c.node.cfg.Cluster.Self()
	addresses := []topology.Address{{Listener: resize.PeerListener, HostPort: n.PeerAddress()}}
	for _, l := range clientListeners(&n.Ports) {
		if *l.port != 0 {
			addresses = append(addresses, topology.Address{Listener: l.name, HostPort: net.JoinHostPort(cmp.Or(n.AdvertisedAddress, n.IP), strconv.Itoa(*l.port))})
		}
	}
	if external := c.node.cfg.OwnKafkaExternal(); external != "" {
		addresses = append(addresses, topology.Address{Listener: externalListener, HostPort: external})
	}
	for _, a := range n.AdvertisedAddresses {
		addresses = append(addresses, topology.Address{Listener: networkListener + a.ClientCIDR, HostPort: a.Address})
	}
	return topology.NodeInfo{ID: c.self, Name: n.Name, Disk: c.diskID, Zone: c.node.cfg.Cluster.Zone, Addresses: addresses[:min(len(addresses), topology.AddressesMax)]}
}

// entryOf is the reverse of ownInfo, as far as clients need it.
func entryOf(info *topology.NodeInfo) config.Node {
	n := config.Node{Name: info.Name, ReplicaID: int(info.ID)}
	for _, a := range info.Addresses {
		if prefix, ok := strings.CutPrefix(a.Listener, networkListener); ok {
			n.AdvertisedAddresses = append(n.AdvertisedAddresses, config.AdvertisedAddress{ClientCIDR: prefix, Address: a.HostPort})
		}
		for _, l := range clientListeners(&n.Ports) {
			if host, port, err := net.SplitHostPort(a.HostPort); err == nil && l.name == a.Listener {
				n.IP = host
				*l.port, _ = strconv.Atoi(port)
			}
		}
	}
	return n
}

// nodes returns the nodes of the cluster, with their node ids as ReplicaID. It always has this one. A configured entry
// wins over what its node has stored.
func (c *cluster) nodes() []config.Node {
	cfg, e := &c.node.cfg.Cluster, c.engine.Load()
	if c.memberID == 0 && (e == nil || !e.View().HasFounders()) {
		return cfg.Nodes
	}
	self, _ := cfg.Self()
	self.ReplicaID = int(c.self)
	nodes := []config.Node{self}
	if e == nil {
		return nodes
	}
	for stored := range e.View().Nodes() {
		if stored.ID == c.self {
			continue
		}
		n := entryOf(&stored.NodeInfo)
		if i := slices.IndexFunc(cfg.Nodes, func(configured config.Node) bool { return configured.Name == n.Name }); i >= 0 {
			n = cfg.Nodes[i]
			n.ReplicaID = int(stored.ID)
		}
		nodes = append(nodes, n)
	}
	slices.SortFunc(nodes, func(a, b config.Node) int { return a.ReplicaID - b.ReplicaID })
	return nodes
}

// followNodes keeps the links to the nodes that the metadata names, and cleans up after the others, until work ends.
func (c *cluster) followNodes(work context.Context) {
	if c == nil {
		return
	}
	c.running.Go(func() { c.detachRemoved(work) })
	c.running.Go(func() { c.generations.keepRaising(work) })
	c.running.Go(func() { c.generations.keepStoring(work) })
	for _, address := range c.node.cfg.Cluster.Join {
		c.running.Go(func() { c.discoverAt(work, address) })
	}
	for {
		select {
		case <-work.Done():
			return
		case <-c.published:
			c.updateTable()
		}
	}
}

// updateTable passes the nodes of the metadata to the links if they have changed, unless the admission is newer.
func (c *cluster) updateTable() {
	c.addresses.observe(c.node.engine.View())
	t := resize.TableOf(c.node.engine)
	t.VersionMin = c.linkVersionMin(c.node.engine.View().Level())
	// A snapshot may cover both the admission and the removal of a node that has connected meanwhile.
	hasStrangers := len(t.Members) > 0 && c.links.Peers().Len() >= len(t.Members)
	if t.Applied >= c.admission.Applied && (hasStrangers || t.ClusterID != c.table.ClusterID || t.VersionMin != c.table.VersionMin || !slices.Equal(t.Members, c.table.Members)) {
		c.table = t
		c.links.SetTable(t)
		notify(c.resized)
	}
}

func (c *cluster) resizeOptions() resize.Options {
	n := c.node
	o := resize.Options{
		Self: c.ownInfo(), Name: c.links.Name, Level: highestLevel(&n.cfg.Cluster), Limits: allocator.DefaultLimits(), Log: n.log,
		NoSecret: !n.cfg.Cluster.Auth.Enabled,
	}
	o.Limits.Up = min(o.Limits.Up, cmp.Or(n.cfg.Cluster.Rebalance.Settled, o.Limits.Up))
	o.Limits.Full = float64(n.cfg.Cluster.Rebalance.DiskPercentMax) / 100
	o.Limits.Down = cmp.Or(n.cfg.Cluster.Rebalance.ReplaceAfter, math.MaxInt64)
	if n.owned != nil {
		o.Free = n.owned.Free
	}
	return o
}

// resizer returns nil for a single node.
func (c *cluster) resizer() backend.Resizer {
	if c == nil {
		return nil
	}
	return c.services.Load().Resize
}

// chooseNodes implements metadata.ChooseNodes. The event loops start only after the service exists.
func (c *cluster) chooseNodes(v *metadata.View, topics []metadata.NewPartitions) [][]membership.NodeID {
	return c.services.Load().Resize.ChooseNodes(v, topics)
}

// linkOptions are those that do not depend on the identity of the disk.
func (c *cluster) linkOptions() peer.Options {
	cfg := &c.node.cfg.Cluster
	o := peer.Options{Cluster: engine.ClusterID(cfg.IDName()), ClusterName: cfg.IDName(), Nodes: make([]peer.Node, len(cfg.Nodes)), TLS: c.tls, Plaintext: cfg.Plaintext, Log: c.node.log}
	if c.tls != nil && cfg.TLS.AllowUnverified {
		o.TLS = &peer.TLS{Certificate: c.tls.Certificate}
	}
	o.BulkChannels = max(c.node.cfg.System.Shards, c.node.cfg.CPUs/engine.CPUsPerShard) // The directory is not open yet.
	for _, n := range cfg.Nodes {
		o.Nodes[n.ReplicaID] = peer.Node{Name: n.Name, Address: n.PeerAddress()}
	}
	if network := c.node.network; network != nil {
		o.Dial = func(ctx context.Context, address string) (net.Conn, error) { return network.Dial(ctx, "tcp", address) }
	}
	if cfg.Auth.Enabled {
		s := c.secrets.Load()
		o.Secret, o.Previous = []byte(s.own), []byte(s.second)
	}
	return o
}
