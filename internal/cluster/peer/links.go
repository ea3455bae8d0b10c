package peer

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"sync/atomic"

	"galgo/internal/cluster/formation"
	"galgo/internal/sys/atomicvalue"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// Node is a member of the cluster.
type Node struct {
	Name    string
	Address string // host:port that peers dial
}

// Options configure links.
type Options struct {
	Cluster     [16]byte
	ClusterName string
	Self        membership.NodeID
	Nodes       []Node // the founders, by node id
	// JoinedAs is the name of a node that is no founder. Nodes then has its entry, and others only for their addresses.
	JoinedAs string
	// Admit, if set, serves the requests of Join. It may block until ctx ends. See Deny.
	Admit func(ctx context.Context, request []byte) (Admission, error)
	// Refused, if set, is called with ErrRemoved or ErrNotAdmitted when a peer says that about the disk of this node, or
	// when an admitted node dials this one while it has no disk. It must not block.
	Refused func(error)
	// OtherCluster, if set, is called when an admitted node of another cluster with the same name and secret dials this one as
	// a member. claimed says that this member has the id, the name or the announced address of this node. It must not block.
	OtherCluster func(by Node, state DialerState, claimed bool)
	// FounderStopped, if set, is called when this node has dialed a member that runs Links.StopCluster. It must not block.
	FounderStopped func(Node)
	// HasQuorum, if set, reports whether this node has contact with a primary of its metadata. It must not block.
	HasQuorum func() bool
	// GenerationSeen, if set, is called when Links.Generations may have changed. It must not block.
	GenerationSeen func()
	// Secret is the shared secret that authenticates nodes. Previous is accepted too, during a
	// rotation. Without a secret, every node that connects is trusted.
	Secret, Previous []byte
	// TLS, if set, is used from the first byte on, and requires a Secret. Without it, nodes with a secret start TLS
	// during the handshake, unless both have Plaintext.
	TLS       *TLS
	Plaintext bool
	// BulkChannels is the number of connections to each peer over which the prepares of the partitions are spread, because
	// a connection is read by one CPU. It is rounded to 1, 2 or 4: primaries rotate over three
	// nodes, so with 3 all groups that a node leads would share one.
	BulkChannels int
	// Dial connects to an address. Nil means TCP.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	Log  *slog.Logger

	// lookup resolves a host name. It is nil if Dial resolves names itself.
	lookup func(ctx context.Context, host string) ([]string, error)
}

func (o *Options) configured(name string) (Node, bool) {
	if i := slices.IndexFunc(o.Nodes, func(n Node) bool { return n.Name == name }); i >= 0 {
		return o.Nodes[i], true
	}
	return Node{}, false
}

// DeliveredMax limits the frames that are delivered together. More would save little, and make the turns of a shard long.
const DeliveredMax = 16

// Handler receives messages and events from peers. Its methods are called on the goroutines of the
// connections and must not block.
type Handler interface {
	// Deliver receives up to DeliveredMax consensus messages, in order. The handler calls done when it has finished with them.
	// It must then no longer use the slice, nor the body of a prepare unless it holds its Memory.
	Deliver(frames []membership.Frame, done func())
	// HandleCall receives a request. The handler calls respond exactly once, at any time.
	HandleCall(from membership.NodeID, subject uint8, request []byte, respond func([]byte))
	// StatusChanged reports that Links.Status of a peer may have changed.
	StatusChanged(replica membership.NodeID)
	// LinkDown reports that the connection to a peer broke.
	LinkDown(replica membership.NodeID)
	// NewerBootSeen reports that a peer has seen a higher boot number of this node, or any boot
	// number while this node has not joined. err is ErrOutdatedDisk if this node's disk should hold
	// that boot number and does not, which means that the disk is an old copy.
	NewerBootSeen(boot uint64, err error)
}

// Links connect a node to its peers.
type Links struct {
	serveRecovery func(net.Conn)           // See AwaitRecovery.
	stopping      atomic.Pointer[stopping] // See StopCluster.

	o          Options
	keys       atomic.Pointer[keys]
	generation atomic.Uint64 // See SetGeneration.
	membership [16]byte
	handler    Handler
	log        *slog.Logger
	self       Node
	peers      [membership.NodesMax]*link         // by node id; nil for this node
	linked     atomicvalue.Of[membership.NodeSet] // See Peers.
	queued     atomic.Int64                       // See queue.nodeBytes.
	calls      *calls
	handshakes *pendingHandshakes

	refusals refusalLog
	floor    versionFloor

	nodes sync.Mutex // Guards these fields, and who the peer of each link is. It is taken before link.mu.
	disk  DiskID
	table Table

	mu         sync.Mutex
	boot, last uint64
	starts     formation.Starts
	phase      Phase
}

// New creates the links of a node. Run starts them.
func New(o Options, h Handler) (*Links, error) {
	k, err := newKeys(o.Secret, o.Previous)
	if err != nil {
		return nil, err
	}
	if o.BulkChannels = max(o.BulkChannels, 1); o.BulkChannels > 2 {
		o.BulkChannels = bulkChannelsMax
	}
	if o.Dial == nil {
		o.Dial, o.lookup = dialTCP, net.DefaultResolver.LookupHost
	}
	if o.TLS != nil && !k.prove() {
		return nil, fmt.Errorf("peer: TLS between nodes requires a shared secret, which authenticates the nodes")
	}
	var names []string
	for _, n := range o.Nodes {
		if max(len(n.Name), len(n.Address), len(o.ClusterName)) > nameMax {
			return nil, fmt.Errorf("peer: cluster.name, or the name or the address of a node, has more than %d bytes", nameMax)
		}
		names = append(names, n.Name)
	}
	l := &Links{
		o: o, membership: membershipDigest(names), handler: h, log: o.Log, calls: newCalls(), handshakes: newPendingHandshakes(o.Nodes),
	}
	k.trusted, k.retire = context.WithCancel(context.Background())
	l.keys.Store(&k)
	l.floor.set(VersionMin)
	for i := range l.peers {
		if membership.NodeID(i) != o.Self {
			l.peers[i] = newLink(l, membership.NodeID(i))
		}
	}
	if o.JoinedAs != "" {
		l.self, _ = o.configured(o.JoinedAs)
		l.membership = [16]byte{}
		return l, nil
	}
	for i, n := range o.Nodes {
		if k := l.peers[i]; k != nil {
			k.adopt(Member{Node: n, ID: k.id})
		} else {
			l.self = n
		}
	}
	return l, nil
}

// Run connects to the peers and accepts their connections until ctx ends. It closes the listener,
// and returns when all its goroutines have ended.
func (l *Links) Run(ctx context.Context, listener net.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var running sync.WaitGroup
	running.Go(func() { // Accept fails before Close has released the port, so Run waits for Close itself.
		<-ctx.Done()
		listener.Close()
	})
	for _, k := range l.peers {
		if k == nil {
			continue
		}
		for _, o := range k.out {
			running.Go(func() { o.run(ctx) })
		}
	}
	err := l.accept(ctx, listener)
	cancel()
	running.Wait()
	return err
}

// Send implements replica.Network. It never blocks: it drops the message if there is no connection
// or the queue is full.
func (l *Links) Send(f membership.Frame) {
	m := &f.Message
	if int(m.To) >= len(l.peers) || l.peers[m.To] == nil {
		return
	}
	out := l.peers[m.To].out
	channel, r := route(m, l.o.BulkChannels)
	if channel > Bulk && !out[channel].queue.isOpen() { // It opens later than Bulk.
		channel = Bulk
	}
	out[channel].queue.putFrame(m, r)
}

// route returns the channel and the priority of a message. The prepares of a group share a channel, and so stay in order
// except when that opens or breaks.
func route(m *vsr.Message, bulkChannels int) (Channel, priority) {
	switch {
	case !bulky(m.Kind):
		return Control, priorityConsensus
	case m.Group == vsr.MetadataGroup && (m.Kind == vsr.MessagePrepare || m.Kind == vsr.MessageRepairPrepare || m.Kind == vsr.MessageCommitted):
		return Bulk, priorityMetadata
	case m.Kind == vsr.MessagePrepare:
		return Bulk + Channel(uint64(m.Group)%uint64(bulkChannels)), priorityConsensus
	}
	return Bulk, priorityRepair
}

// SetState announces this node's boot number and phase to its peers. last is the boot number that
// the node found on its disk. A peer that has seen a higher one refuses this node, since its disk
// must be an old copy. The caller must make the boot number durable before it sets the phase
// Joined.
func (l *Links) SetState(boot, last uint64, phase Phase) {
	l.mu.Lock()
	l.boot, l.last, l.phase = boot, last, phase
	l.mu.Unlock()
	for _, k := range l.peers {
		if k != nil {
			k.out[Control].queue.put(l.stateEntry(), priorityConsensus)
		}
	}
}

func (l *Links) state() (boot uint64, phase Phase) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.boot, l.phase
}

func (l *Links) stateEntry() entry {
	boot, phase := l.state()
	return dataEntry(recordState, append(binary.LittleEndian.AppendUint64(nil, boot), byte(phase)), nil)
}

// Status is this node's view of a peer.
type Status struct {
	Connected  bool // The peer's control connection to this node is open.
	Phase      Phase
	Boot       uint64 // The highest boot number with which the peer has joined; 0 if none was seen.
	Generation uint64 // The highest that the peer has told; see SetGeneration.
	Accepted   bool   // The peer has accepted this node and checked its boot number; see Handler.NewerBootSeen.
}

// Status returns this node's view of a peer.
func (l *Links) Status(replica membership.NodeID) Status {
	if int(replica) >= len(l.peers) || l.peers[replica] == nil {
		return Status{}
	}
	k := l.peers[replica]
	k.mu.Lock()
	defer k.mu.Unlock()
	return Status{Connected: k.in[Control] != nil, Phase: k.phase, Boot: k.seen.Boot, Generation: k.seen.Generation, Accepted: k.acceptedUs}
}

// link holds all connections between this node and the peer that has one node id.
type link struct {
	links *Links
	id    membership.NodeID
	out   []*outgoing // by channel

	prepares atomic.Int64 // See queue.prepareBytes.

	telling sync.Mutex
	told    uint64 // the highest generation of this node that was queued on a connection

	// Links.nodes guards these fields.
	peer   Member // Its address is the one that it has announced, or else the stored one.
	stored string // the address in the last table
	// term ends when the disk of the peer leaves the cluster. It is nil while no node has this id.
	term    context.Context
	endTerm context.CancelFunc

	mu    sync.Mutex
	in    [channels]*incoming // The newest connection of each channel.
	phase Phase
	seen  formation.LastSeen
	// acceptedUs is set while the peer has accepted the control connection that this node dialed.
	acceptedUs bool
	// process is the boot number on the peer's newest connection, whether or not the peer has
	// joined. It identifies the peer's process.
	process uint64
	dialed  [channels]dialedConn
}

// dialedConn is a connection that this node has dialed.
type dialedConn struct {
	process uint64      // The boot number of the peer that accepted it.
	cut     func(error) // Closes it. Nil if there is no connection.
}

// errReplaced is the cause with which connections to an earlier process of the peer are closed.
var errReplaced = errors.New("peer: the node has restarted")

func newLink(l *Links, id membership.NodeID) *link {
	k := &link{links: l, id: id}
	for channel := range Bulk + Channel(l.o.BulkChannels) {
		k.out = append(k.out, newOutgoing(k, channel))
	}
	return k
}

func (k *link) lastSeen() formation.LastSeen {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.seen
}

// connected registers a new connection from the peer. It closes the previous connection of the same
// channel and all connections with other boot numbers, so that they deliver no more records. It
// takes the phase only from the control channel, where updates arrive in order.
//
// A process that has not joined cannot replace a connected process that has. In that case connected
// returns false, and the peer dials again.
func (k *link) connected(in *incoming, phase Phase) bool {
	k.mu.Lock()
	if phase != Joined && k.phase == Joined && k.in[Control] != nil && k.in[Control].boot != in.boot {
		k.mu.Unlock()
		return false
	}
	if phase == Joined {
		k.seen.Boot = max(k.seen.Boot, in.boot)
	}
	if in.channel == Control {
		k.phase = phase
	}
	k.process = in.boot
	lost := k.closeEarlierProcesses()
	var old []*incoming
	for channel, c := range k.in {
		if c != nil && (Channel(channel) == in.channel || c.boot != in.boot) {
			old, lost = append(old, c), lost || c.channel <= Bulk
			k.in[channel] = nil
		}
	}
	k.in[in.channel] = in
	k.mu.Unlock()
	for _, c := range old {
		c.close()
	}
	if lost {
		// Responses may have been lost with the old connection, or with a dead process whose
		// connections still look open.
		k.links.calls.failAll(k.id)
	}
	k.links.handler.StatusChanged(k.id)
	for _, o := range k.out {
		o.retryNow()
	}
	return true
}

// closeEarlierProcesses closes the connections that this node has dialed to an earlier process of
// the peer, and reports whether there were any. It requires k.mu.
func (k *link) closeEarlierProcesses() (some bool) {
	for _, s := range k.dialed {
		if s.cut != nil && s.process < k.process {
			s.cut(errReplaced)
			some = true
		}
	}
	return some
}

// opened registers a connection that this node has dialed.
func (k *link) opened(channel Channel, process uint64, cut func(error)) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.dialed[channel] = dialedConn{process, cut}
	k.closeEarlierProcesses()
}

// stateReceived records the boot number and phase that a peer has sent, unless the connection was
// replaced.
func (k *link) stateReceived(in *incoming, boot uint64, phase Phase) {
	if phase >= phases || boot > bootMax {
		return
	}
	k.mu.Lock()
	if k.in[Control] == in {
		k.phase = max(k.phase, phase) // Phases only advance, but concurrent updates may arrive in any order.
		if phase == Joined {
			k.seen.Boot = max(k.seen.Boot, boot)
		}
	}
	k.mu.Unlock()
	k.links.handler.StatusChanged(k.id)
}

// disconnected removes a connection from the peer. Unless a newer connection has replaced it, the
// peer may be down, so its pending requests fail at once.
func (k *link) disconnected(in *incoming) {
	k.mu.Lock()
	current := k.in[in.channel] == in
	if current {
		k.in[in.channel] = nil
	}
	k.mu.Unlock()
	if current {
		k.broken(in.channel)
	}
}

// accepted records that the peer has accepted a connection from this node.
func (k *link) accepted(channel Channel) {
	k.setAccepted(channel, true)
	if channel == Control {
		for _, o := range k.out[Bulk+1:] {
			o.retryNow()
		}
	}
	k.links.handler.StatusChanged(k.id)
}

// closed records that a connection that this node dialed has ended.
func (k *link) closed(channel Channel) {
	k.mu.Lock()
	k.dialed[channel] = dialedConn{}
	k.mu.Unlock()
	k.setAccepted(channel, false)
	k.broken(channel)
}

func (k *link) setAccepted(channel Channel, acceptedUs bool) {
	if channel == Control {
		k.mu.Lock()
		k.acceptedUs = acceptedUs
		k.mu.Unlock()
	}
}

// broken fails the pending requests to the peer, if the channel carries any. If the control channel broke, it also calls
// Handler.LinkDown.
func (k *link) broken(channel Channel) {
	if channel <= Bulk {
		k.links.calls.failAll(k.id)
	}
	if channel == Control {
		k.links.handler.LinkDown(k.id)
	}
}
