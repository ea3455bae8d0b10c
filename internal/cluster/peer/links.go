package peer

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"

	"galgo/internal/vsr"
)

// Node is a node of the roster.
type Node struct {
	Name    string
	Address string // host:port that peers dial
}

// Options configure links.
type Options struct {
	Cluster     [16]byte
	ClusterName string
	Self        uint8
	Nodes       []Node // by replica id
	// Secret proves that a node belongs to the cluster. Previous is accepted too, while the
	// secret is being replaced. Without a secret every node that connects is believed.
	Secret, Previous []byte
	TLS              *TLS // nil for none; with a secret only
	// Dial connects to an address; nil for TCP.
	Dial func(ctx context.Context, address string) (net.Conn, error)
	Log  *slog.Logger

	// lookup returns the addresses of a host; nil if Dial takes names.
	lookup func(ctx context.Context, host string) ([]string, error)
}

// Handler takes what comes from peers. Its methods are called from the goroutines of the
// connections and must not block.
type Handler interface {
	// Deliver takes a frame. The handler calls done when it is finished with it.
	Deliver(m vsr.Message, done func())
	// HandleCall takes a question. The handler calls answer once, at any time.
	HandleCall(from, subject uint8, request []byte, answer func([]byte))
	// StatusChanged reports that Links.Status of a peer may have changed.
	StatusChanged(replica uint8)
	// LinkDown reports that the connection to a peer broke.
	LinkDown(replica uint8)
	// NewerBootSeen reports that a peer knows a later life of this node, or any life while this
	// node has not begun. ErrOutdatedDisk says that this node's disk does not know that life, although
	// it should: the disk is an old copy.
	NewerBootSeen(boot uint64, err error)
}

// Links connect a node to its peers.
type Links struct {
	o                 Options
	keys              keys
	membership        [16]byte
	handler           Handler
	log               *slog.Logger
	peers             []*link // by replica; nil for this node
	calls             *calls
	pendingHandshakes *pendingHandshakes

	refusals refusalLog

	mu         sync.Mutex
	boot, last uint64
	phase      Phase
}

// New prepares links. Run starts them.
func New(o Options, h Handler) (*Links, error) {
	k, err := newKeys(o.Secret, o.Previous)
	if err != nil {
		return nil, err
	}
	if o.Dial == nil {
		o.Dial, o.lookup = dialTCP, net.DefaultResolver.LookupHost
	}
	if o.TLS != nil && !k.prove() {
		return nil, fmt.Errorf("peer: TLS between nodes wants a shared secret, which proves who the other end is")
	}
	var names []string
	for _, n := range o.Nodes {
		if len(n.Name) > nameMax || len(o.ClusterName) > nameMax {
			return nil, fmt.Errorf("peer: a name has more than %d bytes", nameMax)
		}
		names = append(names, n.Name)
	}
	l := &Links{
		o: o, keys: k, membership: membershipDigest(names), handler: h, log: o.Log, calls: newCalls(), pendingHandshakes: newPendingHandshakes(o.Nodes),
		peers: make([]*link, len(o.Nodes)),
	}
	for i := range o.Nodes {
		if uint8(i) != o.Self {
			l.peers[i] = newLink(l, uint8(i))
		}
	}
	return l, nil
}

// Run connects to the peers and accepts their connections until ctx ends. It closes the listener,
// and returns when all its goroutines have ended.
func (l *Links) Run(ctx context.Context, listener net.Listener) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	closed := context.AfterFunc(ctx, func() { listener.Close() })
	defer closed()
	var writers sync.WaitGroup
	for _, k := range l.peers {
		if k == nil {
			continue
		}
		for _, o := range k.out {
			writers.Go(func() { o.run(ctx) })
		}
	}
	err := l.accept(ctx, listener)
	cancel()
	writers.Wait()
	return err
}

// Send implements shard.Network. It never blocks: it drops the message if there is no connection
// or no room in the queue.
func (l *Links) Send(m vsr.Message) {
	if int(m.To) >= len(l.peers) || l.peers[m.To] == nil {
		return
	}
	channel, r := Control, priorityConsensus
	if bulky(m.Kind) {
		channel = Bulk
		if m.Kind != vsr.MessagePrepare {
			r = priorityRepair
		}
	}
	l.peers[m.To].out[channel].queue.put(frameEntry(m), r)
}

// SetState tells the peers the phase of this node, its life, and the last life that its disk knew
// before this one. A peer that knows a later one refuses this node: its disk is an old copy. The
// caller makes a life durable before it sets the phase Begun.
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

// Status is what this node knows of a peer.
type Status struct {
	Connected bool // its control connection to this node is there
	Phase     Phase
	Boot      uint64 // the latest life that has begun; 0: none is known
	Accepted  bool   // it has accepted this node, and said which life of it it knows; see Handler.Outlived
	Version   uint16 // of its last handshake; 0: there was none
}

// Status returns what this node knows of a peer.
func (l *Links) Status(replica uint8) Status {
	if int(replica) >= len(l.peers) || l.peers[replica] == nil {
		return Status{}
	}
	k := l.peers[replica]
	k.mu.Lock()
	defer k.mu.Unlock()
	return Status{Connected: k.in[Control] != nil, Phase: k.phase, Boot: k.boot, Accepted: k.acceptedUs, Version: k.version}
}

// link holds all connections between this node and one peer.
type link struct {
	links *Links
	id    uint8
	out   [channels]*outgoing

	mu      sync.Mutex
	in      [channels]*incoming // the newest of each lane
	phase   Phase
	boot    uint64 // the latest life that has begun
	version uint16 // see Status
	// acceptedUs: the peer has accepted the control connection that this node dialed.
	acceptedUs bool
	// process is the life that the peer named on its newest connection. It identifies the
	// peer's process.
	process uint64
	dialed  [channels]dialedConn
}

// dialedConn is a connection that this node has dialed.
type dialedConn struct {
	process uint64      // of the peer, that accepted it
	cut     func(error) // ends it; nil: there is no connection
}

// errReplaced ends connections to an earlier process of the peer.
var errReplaced = errors.New("peer: the node has begun another life")

func newLink(l *Links, id uint8) *link {
	k := &link{links: l, id: id}
	for channel := range channels {
		k.out[channel] = newOutgoing(k, channel)
	}
	return k
}

func (k *link) node() Node { return k.links.o.Nodes[k.id] }

func (k *link) latestBoot() uint64 {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.boot
}

// connected registers a new connection of the peer. It closes the previous one of the same lane,
// and all of other lives, so that nothing is delivered from them any more. The phase counts only
// if it comes over the control lane, which keeps its order.
//
// If the peer has a connected process that has begun, a process that has not begun cannot replace
// it. connected then returns false, and the peer dials again.
func (k *link) connected(in *incoming, phase Phase) bool {
	k.mu.Lock()
	if phase != Joined && k.phase == Joined && k.in[Control] != nil && k.in[Control].boot != in.boot {
		k.mu.Unlock()
		return false
	}
	if phase == Joined {
		k.boot = max(k.boot, in.boot)
	}
	if in.channel == Control {
		k.phase = phase
	}
	k.process = in.boot
	cut := k.closeEarlierProcesses()
	var old []*incoming
	for channel, c := range k.in {
		if c != nil && (Channel(channel) == in.channel || c.boot != in.boot) {
			old = append(old, c)
			k.in[channel] = nil
		}
	}
	k.in[in.channel] = in
	k.mu.Unlock()
	for _, c := range old {
		c.close()
	}
	if len(old) > 0 || cut {
		// Answers may have been lost with the old connection, or with a process that is gone
		// although its connections still look open.
		k.links.calls.failAll(k.id)
	}
	k.links.handler.StatusChanged(k.id)
	for _, o := range k.out {
		o.retryNow()
	}
	return true
}

// closeEarlierProcesses ends the connections that this node has dialed to an earlier process of the
// peer. It is called under the lock.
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

// stateReceived takes the state that a peer has sent, unless the connection was replaced.
func (k *link) stateReceived(in *incoming, boot uint64, phase Phase) {
	if phase >= phases || boot > bootMax {
		return
	}
	k.mu.Lock()
	if k.in[Control] == in {
		k.phase = max(k.phase, phase) // phases only grow, and two that are sent at the same time may arrive in any order
		if phase == Joined {
			k.boot = max(k.boot, boot)
		}
	}
	k.mu.Unlock()
	k.links.handler.StatusChanged(k.id)
}

// disconnected removes a connection of the peer. If no newer one has replaced it, the peer may be
// gone, and whoever waits for it is told at once.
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

// accepted notes that the peer has accepted a connection of this node.
func (k *link) accepted(channel Channel) {
	k.setAccepted(channel, true)
	k.links.handler.StatusChanged(k.id)
}

// closed notes that a connection that this node dialed has ended.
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

// broken ends the questions to the peer, and tells the core if the control lane broke.
func (k *link) broken(channel Channel) {
	k.links.calls.failAll(k.id)
	if channel == Control {
		k.links.handler.LinkDown(k.id)
	}
}
