package recovery

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"

	"galgo/internal/cluster/peer"
	"galgo/internal/cluster/resize"
	"galgo/internal/cluster/upgrade"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr/membership"
)

// ErrQuorum means that a recovery would gain nothing.
var ErrQuorum = errors.New("there is nothing to recover, because every group has a quorum")

var errNoMetadata = errors.New("no survivor has a sound copy of the metadata; restore a backup into a new cluster")

// Request is what the operator asks for.
type Request struct {
	Lost []string // names of nodes
	// Empty names the topics, or partitions as TOPIC:PARTITION, that begin again if they have no copy.
	Empty []string
	// AcceptCorruption lets a log end at its first hole, even if later ops are committed.
	AcceptCorruption bool
	// Yes allows changes. Cancel drops a plan that no node has committed, instead of making one.
	Yes, Cancel bool
	// Addresses are those of survivors. The metadata has those of the others.
	Addresses []string
	// Configured are the nodes of the settings. Unless the metadata has nodes, they must be the founders, in the order of their ids.
	Configured []topology.NodeInfo
	// Dial is peer.DialRecovery.
	Dial func(context.Context, peer.Node) (conn net.Conn, name string, err error)
	Now  uint64 // µs
	// NewestBackup returns nil if the store has no backup of the cluster. It is nil without a store.
	NewestBackup func(context.Context, metadata.ClusterID) (*Backup, error)
}

// session is the connection to a node that awaits the recovery.
type session struct {
	name string
	conn net.Conn
	*survey
}

func (s *session) call(k kind, body []byte) ([]byte, error) {
	err := writeMessage(s.conn, k, body)
	if err == nil {
		k, body, err = readMessage(s.conn)
	}
	if err == nil && k != kindOK {
		err = errors.New(string(body))
	}
	if err != nil {
		return nil, fmt.Errorf("node %q: %w", s.name, err)
	}
	return body, nil
}

// command is one run.
type command struct {
	Request
	mu       sync.Mutex
	sessions []*session
	failures map[string]error // of dialing, by address

	winner  *session          // of the metadata
	machine *metadata.Machine // its state, at a level that is served
}

// Run surveys the survivors and plans their recovery. With Request.Yes it also carries that out, or finishes an earlier one.
// The report may be incomplete if there is an error.
func Run(ctx context.Context, r Request) (Report, error) {
	ctx, cancel := context.WithCancel(ctx) // This closes the connections.
	defer cancel()
	c := &command{Request: r, failures: map[string]error{}}
	if err := c.discover(ctx); err != nil {
		return Report{}, err
	}
	// A disk that the metadata does not name has no part in the cluster.
	c.sessions = slices.DeleteFunc(c.sessions, func(s *session) bool { _, ok := c.machine.View().NodeWithDisk(s.Disk); return !ok })
	slices.SortFunc(c.sessions, func(a, b *session) int { return cmp.Compare(a.Node, b.Node) })
	if c.Cancel {
		return c.cancel()
	}
	lost, err := c.checkNodes()
	if err != nil {
		return Report{}, err
	}
	// A node that is lost since may have had the winner of a group, so the others must not delete their copies of that.
	if c.hasCommitted() && c.haveOnePlan() && lost.Empty() {
		return c.finish()
	}
	p := &planner{Request: &c.Request, machine: c.machine, lost: lost, attempt: c.nextAttempt(), report: c.report(Planned)}
	for _, s := range c.sessions {
		p.survivors = append(p.survivors, s.survey)
	}
	p.findBackup(ctx)
	if err := p.run(); errors.Is(err, ErrQuorum) && lost.Empty() && len(c.Lost) > 0 {
		return c.finish() // An earlier run has removed these nodes.
	} else if err != nil || !c.Yes {
		return p.report, err
	}
	err = c.onAll(kindPrepare, func(s *session) ([]byte, bool) { return p.planOf(s.Node).encode(), true })
	if err == nil {
		err = c.commit(func(*session) bool { return true })
	}
	if err != nil {
		return p.report, fmt.Errorf("%w; the recovery is unfinished: start that node again with --await-recovery, and repeat the command", err)
	}
	p.report.Outcome = Recovered
	return p.report, nil
}

// nextAttempt returns by how many steps a new plan jumps (F7). A prepared plan may itself have begun from a committed one
// that no survivor has any more, so its epoch counts too.
func (c *command) nextAttempt() uint32 {
	last := uint32(0)
	for _, s := range c.sessions {
		ahead := s.prepared.epoch - min(s.prepared.epoch, c.winner.Metadata.Epoch)
		last = max(last, s.prepared.attempt, uint32((ahead+epochJump-1)/epochJump))
	}
	return last + 1
}

func (c *command) report(o Outcome) Report {
	r := Report{Outcome: o, Lost: append([]string{}, c.Lost...), Partitions: []Group{}}
	for _, s := range c.sessions {
		r.Survivors = append(r.Survivors, s.name)
	}
	return r
}

// onAll sends a request to those sessions at once for which body returns true.
func (c *command) onAll(k kind, body func(*session) ([]byte, bool)) error {
	errs := make([]error, len(c.sessions))
	var wg sync.WaitGroup
	for i, s := range c.sessions {
		if b, ok := body(s); ok {
			wg.Go(func() { _, errs[i] = s.call(k, b) })
		}
	}
	wg.Wait()
	return errors.Join(errs...)
}

// commit lets no node start before all have committed, because a later run could not reach one that has started.
func (c *command) commit(prepared func(*session) bool) error {
	if err := c.onAll(kindCommit, func(s *session) ([]byte, bool) { return nil, prepared(s) }); err != nil {
		return err
	}
	return c.onAll(kindStart, func(*session) ([]byte, bool) { return nil, true })
}

func (s *session) isPrepared() bool { return s.prepared != planHead{} }

// hasCommitted reports whether a node is in the epoch that another has only prepared (F2).
func (c *command) hasCommitted() bool {
	return slices.ContainsFunc(c.sessions, func(s *session) bool { return s.isPrepared() && c.winner.Metadata.Epoch >= s.prepared.epoch })
}

// hasCommittedEarlier reports whether a node has committed a plan that another has replaced by a later one. That one is
// then a forced epoch behind. A learner without any op is behind for no such reason, and has nothing to go back to.
func (c *command) hasCommittedEarlier() bool {
	return slices.ContainsFunc(c.sessions, func(s *session) bool {
		return s.isPrepared() && s.Metadata.End > 0 && c.winner.Metadata.Epoch >= s.Metadata.Epoch+epochJump
	})
}

// haveOnePlan is false if a run was interrupted while it replaced the plan of an earlier one.
func (c *command) haveOnePlan() bool {
	plans := map[planHead]bool{}
	for _, s := range c.sessions {
		if s.isPrepared() {
			plans[s.prepared] = true
		}
	}
	return len(plans) == 1
}

func (c *command) finish() (Report, error) {
	if !c.Yes {
		return c.report(Unfinished), nil
	}
	return c.report(Recovered), c.commit((*session).isPrepared)
}

// cancel needs all nodes of the plans, because any that is missing may have committed.
func (c *command) cancel() (Report, error) {
	if c.hasCommitted() || c.hasCommittedEarlier() {
		return Report{}, fmt.Errorf("node %q has committed a plan, so the recovery cannot be cancelled; repeat the command without --cancel", c.winner.name)
	}
	outcome := NothingToCancel
	if slices.ContainsFunc(c.sessions, (*session).isPrepared) {
		outcome = Cancelled
	}
	var missing membership.NodeSet
	for _, s := range c.sessions {
		missing = missing.Union(s.prepared.survivors)
	}
	for _, s := range c.sessions {
		missing = missing.Without(s.Node)
	}
	if !missing.Empty() {
		return Report{}, fmt.Errorf("the nodes with the ids %v may have committed the plan; start them with --await-recovery", missing)
	}
	if err := c.onAll(kindCancel, func(s *session) ([]byte, bool) { return nil, s.isPrepared() }); err != nil {
		return Report{}, err
	}
	return c.report(outcome), c.commit(func(*session) bool { return false })
}

// discover contacts the given addresses, and then the nodes of the best metadata until that names no further one.
func (c *command) discover(ctx context.Context) error {
	var next []peer.Node
	for _, address := range c.Addresses {
		next = append(next, peer.Node{Address: address})
	}
	for len(next) > 0 {
		errs := make([]error, len(next))
		var wg sync.WaitGroup
		for i, n := range next {
			wg.Go(func() { errs[i] = c.contact(ctx, n) })
		}
		wg.Wait()
		if err := errors.Join(errs...); err != nil {
			return err
		}
		if len(c.sessions) == 0 {
			return fmt.Errorf("%s: %w; start the survivors with --await-recovery, and run the command with the settings of one of them", c.Addresses[0], c.failures[c.Addresses[0]])
		}
		if err := c.loadMetadata(); err != nil {
			return err
		}
		next = nil
		for n := range c.machine.View().Nodes() {
			if _, tried := c.failures[c.addressOf(n)]; !tried && !n.IsLost() && c.sessionOf(n.Name) == nil {
				next = append(next, peer.Node{Name: n.Name, Address: c.addressOf(n)})
			}
		}
	}
	return nil
}

// addressOf prefers a configured address, as the links do.
func (c *command) addressOf(n *topology.Node) string {
	if i := slices.IndexFunc(c.Configured, func(o topology.NodeInfo) bool { return o.Name == n.Name }); i >= 0 {
		return resize.PeerAddress(&c.Configured[i])
	}
	return resize.PeerAddress(&n.NodeInfo)
}

func (c *command) sessionOf(name string) *session {
	if i := slices.IndexFunc(c.sessions, func(s *session) bool { return s.name == name }); i >= 0 {
		return c.sessions[i]
	}
	return nil
}

// contact fails only if a node awaits the recovery and gives no survey.
func (c *command) contact(ctx context.Context, n peer.Node) error {
	conn, name, err := c.Dial(ctx, n)
	if err == nil {
		context.AfterFunc(ctx, func() { conn.Close() })
	}
	s := &session{name: name, conn: conn}
	c.mu.Lock()
	isNew := err == nil && c.sessionOf(name) == nil
	if isNew {
		c.sessions = append(c.sessions, s)
	}
	if name != "" && n.Name != "" && name != n.Name {
		err = fmt.Errorf("node %q has that address", name)
	}
	c.failures[n.Address] = err
	c.mu.Unlock()
	if !isNew {
		return nil
	}
	b, err := s.call(kindSurvey, nil)
	if err == nil {
		s.survey, err = decodeSurvey(b)
	}
	return err
}

// loadMetadata fetches the state of the best copy.
func (c *command) loadMetadata() error {
	slices.SortFunc(c.sessions, func(a, b *session) int { return cmp.Compare(a.Node, b.Node) }) // The first wins a tie.
	var all copies
	var id metadata.ClusterID
	for _, s := range c.sessions {
		if id = cmp.Or(id, s.ClusterID); cmp.Or(s.ClusterID, id) != id {
			return fmt.Errorf("node %q belongs to another cluster of the same name than the other survivors; stop it, or correct its address", s.name)
		}
		all = append(all, copyOn{&s.Metadata, s.Node})
	}
	best, ok := all.best(false)
	if !ok || best.End == 0 {
		return fmt.Errorf("%w, or add the address of another survivor", errNoMetadata)
	}
	c.winner = c.sessions[slices.Index(all, best)]
	b, err := c.winner.call(kindState, nil)
	if err != nil {
		return err
	}
	if c.machine, err = decodeState(b); err != nil {
		return fmt.Errorf("the metadata of node %q: %w", c.winner.name, err)
	}
	return c.raiseLevel()
}

// raiseLevel does what the next start would have done, because only a cluster that serves skips the offsets of lost messages.
func (c *command) raiseLevel() (err error) {
	v := c.machine.View()
	if v.Level().IsServed() {
		return nil
	}
	raise := metadata.RaiseLevel{Level: schema.LevelServed, Founders: upgrade.IgnoredFounders()}
	rand.Read(raise.ID[:])
	if !v.HasFounders() {
		raise.Founders, err = c.founders()
	}
	if err != nil {
		return err
	}
	c.machine.Apply(metadata.Input{Op: v.Op() + 1, Timestamp: c.winner.Metadata.Timestamp, Operation: schema.OperationRaiseLevel, Body: raise.Encode()})
	return nil
}

// founders returns the nodes of a cluster whose metadata has none. The disks of those that are missing are unknown, and get random ids.
func (c *command) founders() ([]topology.NodeInfo, error) {
	if count := c.winner.Metadata.Members.Len(); len(c.Configured) != count {
		return nil, fmt.Errorf("the cluster has %d founders, and these settings have %d; run the command with those of a survivor", count, len(c.Configured))
	}
	founders := slices.Clone(c.Configured)
	for i := range founders {
		n := &founders[i]
		if s := c.sessionOf(n.Name); s != nil && s.Node == n.ID {
			n.Disk = s.Disk
		} else {
			rand.Read(n.Disk[:])
		}
	}
	return founders, nil
}

// checkNodes returns the nodes that the recovery removes (F1).
func (c *command) checkNodes() (lost membership.NodeSet, err error) {
	v := c.machine.View()
	for _, name := range c.Lost {
		_, exists := v.NodeNamed(name)
		if _, removed := v.LostNode(name); !exists && !removed {
			return lost, fmt.Errorf("--lost %s: the metadata of the survivors has no such node; check the name, or leave it out", name)
		}
	}
	for n := range v.Nodes() {
		address := c.addressOf(n)
		failure, awaits := c.failures[address], c.sessionOf(n.Name) != nil
		switch named := slices.Contains(c.Lost, n.Name); {
		case n.IsLost(), awaits && !named:
		case named && (awaits || errors.Is(failure, peer.ErrNotAwaiting)):
			err = errors.Join(err, fmt.Errorf("node %q is named as lost, but responds at %s; stop it for good, or let it take part", n.Name, address))
		case named:
			lost = lost.With(n.ID)
		case failure == nil:
			err = errors.Join(err, fmt.Errorf("node %q at %s has another data directory than the metadata names; stop it, and name it with --lost", n.Name, address))
		default:
			err = errors.Join(err, fmt.Errorf("node %q at %s: %w; start it with --await-recovery, or name it with --lost", n.Name, address, failure))
		}
	}
	return lost, err
}
