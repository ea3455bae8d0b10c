package data

import (
	"slices"

	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
)

// How long a question about a range waits, in ticks, where that is less than an election timeout.
const (
	silentTicks  = 5  // for replicas that did not answer the last one: they are away, or of an earlier release
	hurriedTicks = 20 // after the first copy, while a poll waits
)

// servingMax bounds the questions of other replicas that wait for this disk.
const servingMax = 32

// rangeRequest asks all other replicas about a range of a segment.
type rangeRequest struct {
	id        uint64
	g         *dataGroup
	wanted    vsr.MessageKind
	hurried   func() bool // of a question for copies: a poll waits
	missing   uint8       // a bit for each replica that has not answered
	responses []vsr.Message
	useful    bool // it can end without the missing ones
	ticks     int  // that are left
	done      func(responses []vsr.Message, all bool)
}

// rangeClient are those that a shard has asked, and those that it answers.
type rangeClient struct {
	network replica.Network
	self    uint8
	boot    uint64
	timeout int // of a request, in ticks

	open   []*rangeRequest
	sent   uint32
	silent uint8 // a bit for each replica
	nodes  [vsr.ReplicasMax]struct {
		boot      uint64
		responses bool // that life is not of an earlier release
	}
}

func rangeOf(at segment.Position, end uint64) vsr.Range {
	return vsr.Range{Generation: at.Generation, Base: at.Base, Pos: at.Pos, Offset: at.Offset, End: end}
}

func positionOf(r vsr.Range) segment.Position {
	return segment.Position{Generation: r.Generation, Base: r.Base, Pos: r.Pos, Offset: r.Offset}
}

func (s *rangeClient) sendRange(g *dataGroup, to uint8, kind vsr.MessageKind, r vsr.Range) {
	s.network.Send(vsr.Message{
		Kind: kind, From: s.self, To: to, Group: g.spec.ID, Incarnation: g.spec.Incarnation, Boot: s.boot, Rest: &vsr.Rest{Range: r},
	})
}

// sendRangeToAll returns a bit for each other replica.
func (s *rangeClient) sendRangeToAll(g *dataGroup, kind vsr.MessageKind, r vsr.Range) (others uint8) {
	for to := range g.replica.Members().Others() {
		others |= 1 << to
		s.sendRange(g, to, kind, r)
	}
	return others
}

func (s *rangeClient) request(kind vsr.MessageKind, r vsr.Range, q *rangeRequest) {
	s.sent++
	q.ticks = s.timeout
	q.id = s.boot<<32 | uint64(s.sent)
	r.Question = q.id
	q.missing = s.sendRangeToAll(q.g, kind, r)
	s.open = append(s.open, q)
	s.review(q)
}

// review ends a question, or shortens its wait.
func (s *rangeClient) review(q *rangeRequest) {
	switch {
	case q.missing == 0 || q.ticks <= 0:
		s.silent |= q.missing
		s.open = slices.DeleteFunc(s.open, func(o *rangeRequest) bool { return o == q })
		q.done(q.responses, q.missing == 0)
	case q.missing&^s.silent == 0:
		q.ticks = min(q.ticks, silentTicks)
	case q.useful && q.hurried():
		q.ticks = min(q.ticks, hurriedTicks)
	}
}

// heard takes any message. It ends the silence of a replica that knows questions, or has begun another life.
func (s *rangeClient) heard(m *vsr.Message) {
	if int(m.From) >= len(s.nodes) {
		return
	}
	p := &s.nodes[m.From]
	restarted := m.Boot > p.boot
	p.boot, p.responses = max(p.boot, m.Boot), m.Kind.AboutRange() || p.responses && !restarted
	if restarted || p.responses {
		s.silent &^= 1 << m.From
	}
}

func (s *rangeClient) tick() {
	for _, q := range slices.Clone(s.open) {
		q.ticks--
		s.review(q)
	}
}

func (s *rangeClient) onResponse(m *vsr.Message) {
	for _, q := range s.open {
		if q.id == m.Range.Question && q.wanted == m.Kind && q.g.spec.ID == m.Group && q.g.spec.Incarnation == m.Incarnation && q.missing&(1<<m.From) != 0 {
			q.missing &^= 1 << m.From
			q.responses, q.useful = append(q.responses, *m), q.useful || len(m.Data) > 0 && m.Range.End == 0
			s.review(q)
			return
		}
	}
}

// deliverRange takes a message about a range of a segment.
func (d *Shard) deliverRange(m vsr.Message) {
	if !d.cfg.Members().IsPeer(m.From) {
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

// serveRange answers request_copy and request_sum; with nothing if the range is not here.
func (m *repairer) serveRange(g *dataGroup, req *vsr.Message) {
	if m.groups.recovering || g != nil && g.install.active {
		return // it may be here, and "nothing" could end a dispute
	}
	response := vsr.Message{
		Kind: vsr.MessageCopy, From: m.peers.self, To: req.From, Group: req.Group, Incarnation: req.Incarnation, Boot: m.peers.boot,
		Rest: &vsr.Rest{Range: vsr.Range{Question: req.Range.Question}},
	}
	read := readCopy
	if req.Kind == vsr.MessageRequestSum {
		response.Kind, read = vsr.MessageSum, readSum
	}
	x := g.scan(positionOf(req.Range))
	if x == nil {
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
		if m.serving--; err != nil {
			return
		}
		response.Range.Question = req.Range.Question
		m.peers.network.Send(response)
		if corrupt != nil && !m.hasRange(g, *corrupt) { // or two replicas would alarm each other for ever
			m.suspect(g, *corrupt)
		}
	})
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

// scan returns nil if the group or the segment is not here.
func (g *dataGroup) scan(at segment.Position) *segment.Scanner {
	if g == nil || g.gone {
		return nil
	}
	return g.machine.Store().Scan(at)
}
