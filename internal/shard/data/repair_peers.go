package data

import (
	"slices"

	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// Timeouts of a range request, in ticks, that apply in special cases instead of rangeTimeout.
const (
	silentTicks  = 5  // only replicas that missed the last request are outstanding, and are probably down
	hurriedTicks = 20 // a poll is waiting, and one complete copy has arrived
)

// rangeTimeout returns the ticks after which a range request ends without all responses. A response may wait
// behind others for the peer's disk and for the bulk channel, so a short election timeout is too little.
func rangeTimeout(t vsr.Timing) int { return max(t.Election(), copyRequestsMax*t.Repair()) }

// copyRequestsMax is how often a peer is asked for a copy within the timeout. It serves each request that arrives.
const copyRequestsMax = 5

// servingMax limits the range requests of peers that wait for this disk.
const servingMax = 32

// rangeRequest is a request to all other replicas for a copy or a hash of a segment range.
type rangeRequest struct {
	id        uint64
	kind      vsr.MessageKind
	asked     vsr.Range
	g         *dataGroup
	wanted    vsr.MessageKind
	hurried   func() bool        // for copies only: reports whether a poll is waiting
	except    membership.NodeSet // the members that do not get the request
	missing   membership.NodeSet // the members that have not responded
	responses []membership.Frame
	useful    bool // a complete copy has arrived, so the request can end early
	ticks     int  // until the timeout
	age       int  // in ticks
	done      func(responses []membership.Frame, all bool)
}

// rangeClient sends range requests and collects the responses. It remembers which nodes do not
// respond, so that each of them costs only one full timeout.
type rangeClient struct {
	network replica.Network
	self    membership.NodeID
	boot    uint64
	timeout int // of a request, in ticks

	open   []*rangeRequest
	sent   uint32
	silent membership.NodeSet // the nodes that let a request time out
}

func rangeOf(at segment.Position, end uint64) vsr.Range {
	return vsr.Range{Generation: at.Generation, Base: at.Base, Pos: at.Pos, Offset: at.Offset, End: end, Edition: at.Edition}
}

func positionOf(r vsr.Range) segment.Position {
	return segment.Position{Generation: r.Generation, Base: r.Base, Pos: r.Pos, Offset: r.Offset, Edition: r.Edition}
}

func (s *rangeClient) sendRange(g *dataGroup, to membership.NodeID, kind vsr.MessageKind, r vsr.Range) {
	s.network.Send(membership.NewFrame(s.self, to, vsr.Message{
		Kind: kind, Group: g.spec.ID, Incarnation: g.spec.Incarnation, Boot: s.boot, Rest: &vsr.Rest{Range: r},
	}))
}

// sendRangeToAll sends a message to all other replicas.
func (s *rangeClient) sendRangeToAll(g *dataGroup, kind vsr.MessageKind, r vsr.Range) {
	for to := range g.replica.Peers().Nodes() {
		s.sendRange(g, to, kind, r)
	}
}

func (s *rangeClient) request(kind vsr.MessageKind, r vsr.Range, q *rangeRequest) {
	s.sent++
	q.ticks = s.timeout
	q.id = s.boot<<32 | uint64(s.sent)
	r.Question = q.id
	q.kind, q.asked = kind, r
	q.missing = q.g.replica.Peers().Minus(q.except)
	s.askMissing(q)
	s.open = append(s.open, q)
	s.review(q)
}

func (s *rangeClient) askMissing(q *rangeRequest) {
	for to := range q.missing.Nodes() {
		s.sendRange(q.g, to, q.kind, q.asked)
	}
}

// review completes a request that has all responses or has timed out, and otherwise may shorten its
// timeout.
func (s *rangeClient) review(q *rangeRequest) {
	switch {
	case q.missing.Empty() || q.ticks <= 0:
		s.silent = s.silent.Union(q.missing)
		s.open = slices.DeleteFunc(s.open, func(o *rangeRequest) bool { return o == q })
		q.done(q.responses, q.missing.Empty())
	case q.missing.Minus(s.silent).Empty():
		q.ticks = min(q.ticks, silentTicks)
	case q.useful && q.hurried():
		q.ticks = min(q.ticks, hurriedTicks)
	}
}

// heard is called for every message. Its sender no longer counts as silent.
func (s *rangeClient) heard(m *membership.Frame) { s.silent = s.silent.Without(m.From()) }

func (s *rangeClient) tick() {
	for _, q := range slices.Clone(s.open) {
		// A peer that is starting ignores the request, and its response is dropped until it has dialed its bulk channel. The
		// timeout would then fail the polls that wait, and report that no intact copy exists.
		if q.ticks, q.age = q.ticks-1, q.age+1; q.kind == vsr.MessageRequestCopy && q.ticks > 0 && q.age%(s.timeout/copyRequestsMax+1) == 0 {
			s.askMissing(q)
		}
		s.review(q)
	}
}

func (s *rangeClient) onResponse(m *membership.Frame) {
	for _, q := range s.open {
		if q.id == m.Range.Question && q.wanted == m.Kind && q.g.spec.ID == m.Group && q.g.spec.Incarnation == m.Incarnation && q.missing.Has(m.From()) {
			q.missing = q.missing.Without(m.From())
			q.responses, q.useful = append(q.responses, *m), q.useful || len(m.Data) > 0 && m.Range.End == 0
			s.review(q)
			return
		}
	}
}

// deliverRange handles a message about a segment range. Any node may send one, because it may have a learner.
func (d *Shard) deliverRange(m membership.Frame) {
	if !d.cfg.IsOtherNode(m.From()) {
		return
	}
	g := d.groups.byID[m.Group]
	if g != nil && g.spec.Incarnation != m.Incarnation {
		g = nil
	}
	switch {
	case m.Kind == vsr.MessageCopy || m.Kind == vsr.MessageSum:
		d.peers.onResponse(&m)
	case m.Kind != vsr.MessageRecheck:
		d.repairer.serveRange(g, &m)
	case g == nil:
	case m.Range.End == 0:
		d.fullScanner.rescan(g)
	default:
		d.repairer.contest(g, positionOf(m.Range), m.Range.End)
	}
}

// serveRange responds to request_copy and request_sum. The response is empty if this replica lacks
// the segment. If it lacks only the file, a sum has that of the upload and no end, so that a rewrite does not wait for it.
func (m *repairer) serveRange(g *dataGroup, req *membership.Frame) {
	if m.groups.recovering || g != nil && g.install.active {
		return // the segment may exist, and an empty response could wrongly end a dispute
	}
	if g != nil && g.replacesMember(m.peers.self) {
		g = nil // The request is for the member on this node's former disk, which this copy must not vote for (G12).
	}
	response := membership.NewFrame(m.peers.self, req.From(), vsr.Message{
		Kind: vsr.MessageCopy, Group: req.Group, Incarnation: req.Incarnation, Boot: m.peers.boot,
		Rest: &vsr.Rest{Range: vsr.Range{Question: req.Range.Question}},
	})
	read := readCopy
	if req.Kind == vsr.MessageRequestSum {
		response.Kind, read = vsr.MessageSum, readSum
	}
	x := g.scan(positionOf(req.Range))
	if x == nil {
		if g != nil && req.Kind == vsr.MessageRequestSum {
			s, _ := g.tier().At(positionOf(req.Range))
			response.Range.Sum = s.Upload.Sum
		}
		m.peers.network.Send(response)
		return
	}
	if m.serving >= servingMax {
		return
	}
	m.serving++
	var corrupt *segment.Position
	m.exec.Go(sched.QueueScrub, func() (err error) {
		*response.Rest, corrupt, err = read(x, req.Range)
		return err
	}, func(err error) {
		m.serving--
		if err != nil {
			return
		}
		m.background.Spend(max(uint64(len(response.Data)), response.Range.End-min(response.Range.End, req.Range.Pos)))
		response.Range.Question = req.Range.Question
		m.peers.network.Send(response)
		if corrupt != nil && !m.hasRange(g, *corrupt) { // without this check, two replicas would trigger each other's repairs forever
			m.suspect(g, *corrupt)
		}
	})
}

// replacesMember reports whether the members of the group include another one on this node.
func (g *dataGroup) replacesMember(self membership.NodeID) bool {
	member, ok := g.replica.Members().On(self)
	return ok && member.ID != g.spec.MemberID
}

func readCopy(x *segment.Scanner, r vsr.Range) (vsr.Rest, *segment.Position, error) {
	c, corrupt, err := x.Copy(positionOf(r))
	response := vsr.Rest{Range: rangeOf(c.From, 0), Data: c.Batches}
	if corrupt != nil {
		response.Range.End = max(corrupt.Pos, 1)
	}
	return response, corrupt, err
}

func readSum(x *segment.Scanner, r vsr.Range) (response vsr.Rest, corrupt *segment.Position, err error) {
	s, err := x.Check(positionOf(r), min(r.End, r.Pos+fullScanBytes))
	if n := len(s.Sums); n > 0 {
		response.Range.End, response.Range.Sum = s.Sums[n-1].End, s.Sums[n-1].Sum
	}
	return response, s.Corrupt, err
}

// scan returns a scanner for the segment of a position, or nil if the group or the segment is gone, or is not local.
// g may be nil.
func (g *dataGroup) scan(at segment.Position) *segment.Scanner {
	if g == nil || g.gone {
		return nil
	}
	return g.machine.Store().Scan(at)
}
