package node

import (
	"context"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"galgo/internal/broker"
	"galgo/internal/cluster/balancer"
	"galgo/internal/cluster/connectivity"
	"galgo/internal/cluster/peer"
	"galgo/internal/cluster/router"
	"galgo/internal/cluster/services"
	"galgo/internal/config"
	"galgo/internal/engine"
	"galgo/internal/metadata"
	"galgo/internal/metadata/topology"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/superblock"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// PeerLostWarning is logged when the connection to another node ends.
const PeerLostWarning = "lost the connection to a peer; reconnecting automatically"

// cluster is this node's membership in a cluster: its connections to the other nodes, and the state
// that they have reported.
type cluster struct {
	node      *Node
	disk      disk.Disk
	self      membership.NodeID
	founders  int    // according to cluster.nodes; it means nothing on a node that has joined
	memberID  uint64 // See topology.Node.FirstMemberID. It is 0 on a founder.
	diskID    topology.DiskID
	admission peer.Admission // zero on a founder
	denial    error          // of the request to be admitted
	tls       *peer.TLS
	secrets   atomic.Pointer[secrets] // nil before readSecrets
	links     *peer.Links
	table     peer.Table    // The last that the links got from the metadata.
	published chan struct{} // Wakes followNodes.
	resized   chan struct{} // Wakes detachRemoved.
	running   sync.WaitGroup
	invalid   invalidMessages
	removal   sync.Once
	revoking  chan struct{} // See services.Options.Revoking.

	engine   atomic.Pointer[engine.Engine]
	broker   atomic.Pointer[broker.Broker]
	services atomic.Pointer[services.Services]

	// knowsLevel is false while a new disk catches up, because its metadata then passes through levels that the cluster has left.
	knowsLevel atomic.Bool

	addresses   addressChanges
	generations generations
	collision   atomic.Pointer[collision] // the last that has not stopped this node
	yielding    sync.Once                 // See stopAsSecondCluster.

	mu       sync.Mutex
	refusal  error                     // Why a peer has refused the disk for good.
	reported [membership.NodesMax]bool // Which peers were last logged as connected.
	bootSeen uint64                    // The highest boot number of this replica that a peer has seen.
	boot     uint64                    // The boot number of this process, which rises with each start; 0 before it has joined.
	wake     chan struct{}             // Wakes begin when the state of a peer changes.

	writing sync.Mutex // held while the file LIFE is written
	written superblock.Boot
}

// joinCluster finds out which node of its cluster this one is, and prepares the connections to the others. It does nothing
// for a single node.
func (n *Node) joinCluster(ctx, work context.Context, d disk.Disk, o *engine.Options) (err error) {
	cfg := &n.cfg.Cluster
	if !cfg.HasLinks() {
		if err := refuseSecondCluster(d); err != nil {
			return n.inDirectory(err)
		}
		return nil
	}
	c := &cluster{
		node: n, disk: d, self: membership.NodeID(cfg.ReplicaID), founders: len(cfg.Nodes),
		wake: make(chan struct{}, 1), revoking: make(chan struct{}, 1), published: make(chan struct{}, 1), resized: make(chan struct{}, 1),
	}
	c.generations = generations{cluster: c, due: make(chan struct{}, 1), changed: make(chan struct{}, 1)}
	if err := c.readSecrets(); err != nil {
		return err
	}
	if c.tls, err = n.certificates.forPeers(cfg.TLS); err != nil {
		return err
	}
	if err := n.retryOnFullDisk(ctx, work, func() error { return c.identify(ctx, o) }); err != nil {
		return n.inDirectory(err)
	}
	c.setIdentity(o)
	links := c.linkOptions()
	links.Self, links.Admit, links.Refused, links.OtherCluster = c.self, c.admit, c.refused, c.otherClusterDials
	links.HasQuorum, links.FounderStopped, links.GenerationSeen = c.hasQuorum, c.founderStopped, func() { notify(c.generations.changed) }
	if c.memberID > 0 {
		links.JoinedAs = c.ownInfo().Name
	}
	if c.links, err = peer.New(links, c); err != nil {
		return err
	}
	c.links.SetTable(c.admission.Table)
	n.cluster = c
	return nil
}

// setIdentity sets the engine options that say whose data directory this is.
func (c *cluster) setIdentity(o *engine.Options) {
	o.Node, o.Nodes, o.MemberID, o.Disk, o.Network = c.self, c.founders, c.memberID, c.diskID, c
}

// Send implements replica.Network.
func (c *cluster) Send(f membership.Frame) {
	if f.Kind == vsr.MessageStartViewChange {
		notify(c.generations.due)
	}
	if !c.generations.final.Load() {
		c.links.Send(f)
	}
}

// callPeers sends a request to all connected peers, and waits until they have responded or the time is over.
func (c *cluster) callPeers(subject uint8, body []byte, timeout time.Duration) {
	peers, over := c.links.Peers(), time.After(timeout)
	ended := make(chan struct{}, peers.Len())
	for id := range peers.Nodes() {
		defer c.links.Call(id, peer.Control, subject, nil, body, func([]byte, error) { ended <- struct{}{} })()
	}
	for range peers.Len() {
		select {
		case <-ended:
		case <-over:
			return
		}
	}
}

// recordTimeout is how long the end of a reassignment waits for the last of the new members.
const recordTimeout = 5 * time.Minute

// setOptions sets the engine options in which a cluster node differs from a single one.
func (c *cluster) setOptions(o *engine.Options) {
	if c == nil {
		o.ChooseNodes = chooseOnlyNode
		return
	}
	o.Observe = func(*vsr.Prepare) { notify(c.generations.due) }
	o.Refused, o.Revoking = c.logInvalid, func() { notify(c.revoking) }
	o.Boot, o.Timing = c.boot, timing(&c.node.cfg.Cluster.Timing)
	o.Peers, o.ChooseNodes, o.RecordTimeout, o.Published = c.links.Peers, c.chooseNodes, recordTimeout, func() { notify(c.published) }
}

// home identifies this node and its boot number, so it is valid only after the node has joined. The
// metadata log stores it as the node that a session is connected to.
func (c *cluster) home() metadata.Home {
	if c == nil {
		return metadata.Home{}
	}
	return metadata.Home{Replica: c.self, Boot: c.boot}
}

func timing(t *config.ClusterTiming) vsr.Timing {
	ticks := func(d time.Duration) int { return max(1, int(d/engine.Tick)) }
	return vsr.Timing{
		HeartbeatTicks: ticks(t.CommitBroadcast), RetransmitTicks: ticks(t.PrepareRetransmit), ElectionTicks: ticks(t.HeartbeatTimeout),
		ViewChangeTicks: ticks(t.ViewChangeStatus), RepeatTicks: ticks(t.ViewChangeRetransmit), ProbeTicks: ticks(t.Probe),
		ProbeAttempts: t.ProbeAttempts, RepairTicks: ticks(t.Repair), CommitTicks: 1, ContactTicks: 1,
	}
}

// listen binds the peer address, calls bound, and then runs the links.
func (c *cluster) listen(work context.Context, bound func() error) error {
	self, _ := c.node.cfg.Cluster.Self()
	listener, err := c.node.listenStream(self.PeerBind())
	if err != nil {
		return fmt.Errorf("cluster.nodes: ip and ports.tcp_replica of %s: %w; is another server running?", self.Name, err)
	}
	if err := bound(); err != nil {
		listener.Close()
		return err
	}
	c.running.Go(func() { c.followSecrets(work) })
	c.running.Go(func() {
		if err := c.links.Run(work, listener); err != nil {
			c.node.fail(err)
		}
	})
	return nil
}

// missing names the nodes that this one waits for.
func (c *cluster) missing() (names []string) {
	for i := range c.links.Peers().Nodes() {
		if s := c.links.Status(i); !s.Connected || s.Phase == peer.Empty {
			names = append(names, c.links.Name(i))
		}
	}
	return names
}

// wait returns when the links and all other background work of the cluster have ended.
func (c *cluster) wait() {
	if c != nil {
		c.running.Wait()
	}
}

// beginStop marks the node as stopping, and ends the requests that wait for other nodes.
func (n *Node) beginStop() {
	n.stopping.Store(true)
	if n.cluster != nil {
		n.cluster.services.Load().Stop()
	}
}

// connect routes the messages and requests of other nodes to the engine. It returns the backend for
// the broker.
func (c *cluster) connect(e *engine.Engine) *router.Router {
	cfg := &c.node.cfg.Cluster
	s := services.New(services.Options{
		Self: c.self, Engine: e, Peers: c.links, Clock: clock.System{}, Random: rand.Uint64, Note: c.node.note, Timeout: cfg.Timing.HeartbeatTimeout,
		Balancer: balancer.Options{Enabled: cfg.Rebalance.Enabled, MovesPerMinute: cfg.Rebalance.MovesPerMinute, Periods: balancer.PeriodsOf(cfg.Rebalance.Settled)},
		Resize:   c.resizeOptions(), Cold: c.node.tier.cache, Revoking: c.revoking, Revoked: c.node.members.NewScanner(),
	})
	own, _ := e.Status(vsr.MetadataGroup)
	c.knowsLevel.Store(own.State.Doubt == 0 && c.hasMetadata())
	c.updateTable() // The engine must get no frame of a disk that its metadata has removed.
	c.engine.Store(e)
	c.services.Store(s)
	return s.Router
}

// isolated reports whether this node has no contact with a quorum. The engine must be open.
func (c *cluster) isolated() bool { return c != nil && c.services.Load().Monitor.Isolated() }

// Deliver implements peer.Handler.
func (c *cluster) Deliver(frames []membership.Frame, done func()) {
	if e := c.engine.Load(); e != nil {
		e.DeliverAll(frames, done)
	} else {
		done()
	}
}

// HandleCall implements peer.Handler.
func (c *cluster) HandleCall(from membership.NodeID, subject uint8, question []byte, answer func([]byte)) {
	s := c.services.Load()
	switch {
	case subject == peer.SubjectReport:
		c.serveReport(question, answer)
	case subject == peer.SubjectSurvey:
		answer(router.SurveyResponse{Clock: c.node.clock.wall()}.Append(nil))
	case s != nil:
		s.HandleCall(from, subject, question, answer)
	case subject == peer.SubjectProbe:
		answer(connectivity.Starting())
	default:
		answer(nil)
	}
}

// StatusChanged implements peer.Handler.
func (c *cluster) StatusChanged(replica membership.NodeID) {
	if s := c.links.Status(replica); c.setReported(replica, s.Connected) && s.Connected {
		c.node.log.Info("connected to a peer", "node", c.links.Name(replica), "it is", s.Phase.String())
	}
	c.wakeUp()
}

// LinkDown implements peer.Handler.
func (c *cluster) LinkDown(replica membership.NodeID) {
	if connected := c.links.Status(replica).Connected; c.setReported(replica, connected) && !connected && c.links.Peers().Has(replica) {
		c.node.log.Warn(PeerLostWarning, "node", c.links.Name(replica))
	}
	if s := c.services.Load(); s != nil {
		s.LinkDown(replica)
	}
	c.wakeUp()
}

// setReported remembers whether a peer was last logged as connected, and reports whether that state
// has changed.
func (c *cluster) setReported(replica membership.NodeID, there bool) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	changed := c.reported[replica] != there
	c.reported[replica] = there
	return changed
}

func (c *cluster) wakeUp() { notify(c.wake) }

// notify signals a channel with a buffer of one, unless a signal is pending.
func notify(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
