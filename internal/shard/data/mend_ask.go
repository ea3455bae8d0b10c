package data

import (
	"slices"

	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/vsr"
)

// How long a question about a range waits, in ticks, where that is less than an election timeout.
const (
	silentTicks  = 5  // for replicas that did not answer the last one: they are away, or of an earlier release
	hurriedTicks = 20 // after the first copy, while a poll waits
)

// servingMax bounds the questions of other replicas that wait for this disk.
const servingMax = 32

// question asks all other replicas about a range of a segment.
type question struct {
	id      uint64
	g       *dataGroup
	wanted  vsr.MessageKind
	hurried func() bool // of a question for copies: a poll waits
	missing uint8       // a bit for each replica that has not answered
	answers []vsr.Message
	useful  bool // it can end without the missing ones
	ticks   int  // that are left
	done    func(answers []vsr.Message, all bool)
}

// questions are those that a shard has asked, and those that it answers.
type questions struct {
	network replica.Network
	self    uint8
	boot    uint64
	timeout int // of a request, in ticks

	open   []*question
	asked  uint32
	silent uint8 // a bit for each replica
	nodes  [vsr.ReplicasMax]struct {
		boot    uint64
		answers bool // that life is not of an earlier release
	}
}

func rangeOf(at partition.Position, end uint64) vsr.Range {
	return vsr.Range{Generation: at.Generation, Base: at.Base, Pos: at.Pos, Offset: at.Offset, End: end}
}

func spotOf(r vsr.Range) partition.Position {
	return partition.Position{Generation: r.Generation, Base: r.Base, Pos: r.Pos, Offset: r.Offset}
}

func (s *questions) sendRange(g *dataGroup, to uint8, kind vsr.MessageKind, r vsr.Range) {
	s.network.Send(vsr.Message{
		Kind: kind, From: s.self, To: to, Group: g.spec.ID, Incarnation: g.spec.Incarnation, Boot: s.boot, Rest: &vsr.Rest{Range: r},
	})
}

// sendRangeToAll returns a bit for each other replica.
func (s *questions) sendRangeToAll(g *dataGroup, kind vsr.MessageKind, r vsr.Range) (others uint8) {
	for to := range g.group.Members().Others() {
		others |= 1 << to
		s.sendRange(g, to, kind, r)
	}
	return others
}

func (s *questions) ask(kind vsr.MessageKind, r vsr.Range, q *question) {
	s.asked++
	q.ticks = s.timeout
	q.id = s.boot<<32 | uint64(s.asked)
	r.Question = q.id
	q.missing = s.sendRangeToAll(q.g, kind, r)
	s.open = append(s.open, q)
	s.review(q)
}

// review ends a question, or shortens its wait.
func (s *questions) review(q *question) {
	switch {
	case q.missing == 0 || q.ticks <= 0:
		s.silent |= q.missing
		s.open = slices.DeleteFunc(s.open, func(o *question) bool { return o == q })
		q.done(q.answers, q.missing == 0)
	case q.missing&^s.silent == 0:
		q.ticks = min(q.ticks, silentTicks)
	case q.useful && q.hurried():
		q.ticks = min(q.ticks, hurriedTicks)
	}
}

// heard takes any message. It ends the silence of a replica that knows questions, or has begun another life.
func (s *questions) heard(m *vsr.Message) {
	if int(m.From) >= len(s.nodes) {
		return
	}
	p := &s.nodes[m.From]
	reborn := m.Boot > p.boot
	p.boot, p.answers = max(p.boot, m.Boot), m.Kind.AboutRange() || p.answers && !reborn
	if reborn || p.answers {
		s.silent &^= 1 << m.From
	}
}

func (s *questions) tick() {
	for _, q := range slices.Clone(s.open) {
		q.ticks--
		s.review(q)
	}
}

func (s *questions) answered(m *vsr.Message) {
	for _, q := range s.open {
		if q.id == m.Range.Question && q.wanted == m.Kind && q.g.spec.ID == m.Group && q.g.spec.Incarnation == m.Incarnation && q.missing&(1<<m.From) != 0 {
			q.missing &^= 1 << m.From
			q.answers, q.useful = append(q.answers, *m), q.useful || len(m.Data) > 0 && m.Range.End == 0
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
		d.peers.answered(&m)
	case m.Kind != vsr.MessageRecheck:
		d.mender.serveRange(g, &m)
	case g == nil:
	case m.Range.End == 0:
		d.sweeper.distrust(g)
	default:
		d.mender.contest(g, spotOf(m.Range), m.Range.End)
	}
}

// serveRange answers request_copy and request_sum; with nothing if the range is not here.
func (m *mender) serveRange(g *dataGroup, req *vsr.Message) {
	if m.groups.recovering || g != nil && g.install.active {
		return // it may be here, and "nothing" could end a dispute
	}
	answer := vsr.Message{
		Kind: vsr.MessageCopy, From: m.peers.self, To: req.From, Group: req.Group, Incarnation: req.Incarnation, Boot: m.peers.boot,
		Rest: &vsr.Rest{Range: vsr.Range{Question: req.Range.Question}},
	}
	read := readCopy
	if req.Kind == vsr.MessageRequestSum {
		answer.Kind, read = vsr.MessageSum, readSum
	}
	x := g.examine(spotOf(req.Range))
	if x == nil {
		m.peers.network.Send(answer)
		return
	}
	if m.serving >= servingMax {
		return
	}
	m.serving++
	var damaged *partition.Position
	m.exec.Go(sched.QueueScrub, func() (err error) {
		*answer.Rest, damaged, err = read(x, req.Range)
		return err
	}, func(err error) {
		if m.serving--; err != nil {
			return
		}
		answer.Range.Question = req.Range.Question
		m.peers.network.Send(answer)
		if damaged != nil && !m.wounded(g, *damaged) { // or two replicas would alarm each other for ever
			m.suspect(g, *damaged)
		}
	})
}

func readCopy(x *partition.Scanner, r vsr.Range) (vsr.Rest, *partition.Position, error) {
	c, damaged, err := x.Copy(spotOf(r))
	answer := vsr.Rest{Range: rangeOf(c.From, 0), Data: c.Batches}
	if damaged != nil {
		answer.Range.End = max(damaged.Pos, 1)
	}
	return answer, damaged, err
}

func readSum(x *partition.Scanner, r vsr.Range) (answer vsr.Rest, damaged *partition.Position, err error) {
	s, err := x.Check(spotOf(r), min(r.End, r.Pos+sweepBytes))
	if n := len(s.Sums); n > 0 {
		answer.Range.End, answer.Range.Sum = s.Sums[n-1].End, s.Sums[n-1].Sum
	}
	return answer, s.Corrupt, err
}

// examine returns nil if the group or the segment is not here.
func (g *dataGroup) examine(at partition.Position) *partition.Scanner {
	if g == nil || g.gone {
		return nil
	}
	return g.machine.Scan(at)
}
