package sim

import (
	"maps"
	"math/rand/v2"
	"slices"

	"galgo/internal/api/topicname"
	"galgo/internal/mirror/source"
)

// staleMax is how long a broker of the source may describe the past. Nobody writes to a partition before all know it.
const staleMax = second

const sourceBrokers = 2

// sourceCluster is the cluster that a mirror follows, with its programs and its faults.
type sourceCluster struct {
	w       *world
	rng     *rand.Rand
	isGalgo bool // it tells the epoch of its history beside the batches
	faults  []func(*sourcePartition)
	flaky   int // one request in this many is slow or lost

	topics   map[string]*topicAtSource
	all      []*topicAtSource // by id - 1, with the deleted ones
	programs []*sourceProgram
	commits  []*sourceCommit // by serial
	messages uint64
	has      prerequisites

	stale      source.Description
	staleUntil int64
	awayUntil  [sourceBrokers]int64 // fetches fail
	downUntil  int64                // all requests fail
	// The programs write nothing until idleUntil, and their groups have no members until leftUntil.
	idleUntil, leftUntil int64
}

// sourceProgram reads, writes, and then commits.
type sourceProgram struct {
	group, from, to string
	transacts       bool
	output          []*sourceEntry
	pending         *sourceCommit
}

func newSourceCluster(w *world) *sourceCluster {
	rng := stream(w.seed, partMirrors+1)
	s := &sourceCluster{w: w, rng: rng, isGalgo: oneIn(rng, 3), flaky: pick(rng, 0, 15, 60), topics: map[string]*topicAtSource{}}
	s.programs = []*sourceProgram{
		{group: "app", from: repartitionTopic, to: tableTopic, transacts: !oneIn(rng, 3)},
		{group: "export", from: tableTopic, to: outputTopic},
		{group: "split", from: inputTopic, to: repartitionTopic, transacts: oneIn(rng, 2)},
	}
	for _, name := range []string{inputTopic, repartitionTopic, tableTopic} {
		s.create(name)
	}
	s.faults = append(s.faults, s.elect, s.grow)
	for _, f := range []func(*sourcePartition){s.goDown, s.loseBroker, s.loseBroker, s.truncate, s.expire, s.remove, s.configure} {
		if oneIn(rng, 2) {
			s.faults = append(s.faults, f)
		}
	}
	return s
}

func (s *sourceCluster) now() int64 { return s.w.now * mirrorSpeed }

func (s *sourceCluster) after(most int64, f func()) {
	s.w.after(between(s.rng, 1, most)/mirrorSpeed, f)
}

func (s *sourceCluster) repeat(most int64, f func()) {
	s.after(most, func() {
		if !s.w.mirrors.admin.finished {
			if s.w.level().IsServed() {
				f()
			}
			s.repeat(most, f)
		}
	})
}

func (s *sourceCluster) begin() {
	s.repeat(second, func() {
		if p := s.writable(inputTopic); p != nil {
			s.write(p, nil)
		}
	})
	for _, g := range s.programs {
		s.repeat(second, func() { s.process(g) })
	}
	s.repeat(2*second, s.clean)
	s.repeat(pick(s.rng, 3*second, 10*second), func() {
		if t := pick(s.rng, s.all...); !s.w.faultsEnded && !t.deleted {
			if s.now() >= s.staleUntil {
				s.stale, s.staleUntil = s.describe(), s.now()+staleMax
			}
			pick(s.rng, s.faults...)(pick(s.rng, t.partitions...))
		}
	})
}

func (s *sourceCluster) create(name string) {
	t := &topicAtSource{name: name, id: topicname.ID{byte(len(s.all) + 1)}, retention: pick[int64](s.rng, 1000, 4000, 86_400_000), shortens: oneIn(s.rng, 2)}
	t.firstRetention, s.topics[name], s.all = t.retention, t, append(s.all, t)
	s.addPartition(t)
}

func (s *sourceCluster) addPartition(t *topicAtSource) {
	p := &sourcePartition{
		topic: t, index: int32(len(t.partitions)), createdAt: s.now(), broker: s.rng.Int32N(sourceBrokers), epochs: []uint64{0},
		base: pick[uint64](s.rng, 0, 0, 3e12), first: pick[uint64](s.rng, 0, 0, 17),
	}
	p.add(sourceBatch{}, make([]*sendRecord, p.first)...)
	t.partitions = append(t.partitions, p)
	s.w.logf("the source creates %v at offset %d", p, p.first)
}

// writable returns a partition of a topic, or nil.
func (s *sourceCluster) writable(name string) *sourcePartition {
	if t := s.topics[name]; t != nil && s.now() >= s.idleUntil {
		if p := pick(s.rng, t.partitions...); s.now() > p.createdAt+staleMax {
			return p
		}
	}
	return nil
}

func (s *sourceCluster) write(p *sourcePartition, x *sourceTransaction) (last *sourceEntry) {
	messages := make([]*sendRecord, 1+s.rng.IntN(4))
	for i := range messages {
		s.messages++
		m := &sendRecord{serial: 1<<32 + s.messages, count: 1, sizes: []int{payloadHead + s.rng.IntN(200)}, deliveries: []uint64{pick[uint64](s.rng, 0, malformedTime)}}
		if messages[i] = m; p.topic.name == tableTopic {
			m.keys, m.sizes[0] = []int{s.rng.IntN(12)}, pick(s.rng, 0, m.sizes[0], m.sizes[0])
		}
	}
	age := pick(s.rng, 0, 0, 0, 3600*second)
	s.addPrerequisite()
	s.w.logf("the source writes %d records to %v at offset %d", len(messages), p, p.end())
	return p.add(sourceBatch{at: s.now(), time: (epoch + s.w.now - age) / millisecond, transaction: x, needs: s.has}, messages...)
}

// process takes one step of a program. The commit of a transaction and its marker become visible in either order.
func (s *sourceCluster) process(g *sourceProgram) {
	from, to := s.writable(g.from), s.writable(g.to)
	if from == nil || to == nil || g.pending != nil || to.stable() < to.end() {
		return
	}
	var x *sourceTransaction
	aborts, most := g.transacts && oneIn(s.rng, 4), pick(s.rng, 100*millisecond, 100*millisecond, 100*millisecond, second, 5*second)
	if g.transacts {
		x = &sourceTransaction{producer: 7, first: to.end()}
		s.after(most, func() {
			x.ended, x.committed = true, !aborts
			to.add(sourceBatch{at: s.now(), time: (epoch + s.w.now) / millisecond, transaction: x}, nil)
		})
	}
	for range 1 + s.rng.IntN(2) {
		if last := s.write(to, x); !aborts {
			g.output = append(g.output, last)
		}
	}
	c := &sourceCommit{group: g.group, in: from, offset: from.stable(), at: s.now(), output: g.output}
	g.pending = c
	s.after(most, func() {
		if g.pending = nil; !aborts {
			if c.serial, c.at = len(s.commits), s.now(); x != nil {
				x.commit = c
			}
			s.commits, from.commits = append(s.commits, c), append(from.commits, c)
			s.w.logf("the source takes commit %d of offset %d in %v", c.serial, c.offset, from)
		}
	})
}

// clean compacts the table, and deletes what has been processed from the repartition topic.
func (s *sourceCluster) clean() {
	for _, t := range s.all {
		for _, p := range t.partitions {
			switch {
			case t.deleted:
			case t.name == tableTopic && (!s.w.faultsEnded || t.retention > 60_000): // Otherwise the copy may stop again and again.
				p.compact(s.now())
			case t.name == repartitionTopic && oneIn(s.rng, 3):
				p.first = max(p.first, min(p.committed(), p.stable()))
			}
		}
	}
}

func (s *sourceCluster) elect(p *sourcePartition) {
	p.broker, p.epochs = s.rng.Int32N(sourceBrokers), append(p.epochs, p.end())
}

func (s *sourceCluster) grow(p *sourcePartition) {
	if name := pick(s.rng, inputTopic, repartitionTopic, tableTopic, outputTopic); s.topics[name] == nil {
		s.create(name)
	} else if len(p.topic.partitions) < 2 {
		s.addPartition(p.topic)
	}
}

func (s *sourceCluster) goDown(*sourcePartition) { s.downUntil = s.now() + between(s.rng, 0, 6*second) }

func (s *sourceCluster) loseBroker(p *sourcePartition) {
	s.awayUntil[p.broker] = s.now() + between(s.rng, 0, 8*second)
}

func (s *sourceCluster) truncate(p *sourcePartition) {
	for to := p.end() - min(p.end(), s.rng.Uint64N(20)); to < p.end(); to++ {
		if p.truncate(to, s.now()) {
			s.w.logf("the source truncates %v to offset %d", p, to)
			pick(s.rng, s.elect, s.loseBroker)(p)
		}
	}
}

func (s *sourceCluster) expire(p *sourcePartition) {
	if name := p.topic.name; name == inputTopic || name == outputTopic {
		p.first = pick(s.rng, p.stable(), (p.first+p.stable())/2)
		s.w.logf("the source expires %v below offset %d", p, p.first)
	}
}

func (s *sourceCluster) remove(p *sourcePartition) {
	if len(s.topics) < 3 || oneIn(s.rng, 2) {
		return
	}
	s.w.logf("the source deletes the topic of %v", p)
	p.topic.deleted = true
	if delete(s.topics, p.topic.name); oneIn(s.rng, 2) {
		s.create(p.topic.name)
	}
}

func (s *sourceCluster) configure(p *sourcePartition) {
	if t := p.topic; t.shortens {
		t.retention = min(t.retention*3/4+1, 2000)
	} else {
		t.retention += 60_000
	}
}

func (s *sourceCluster) describe() source.Description {
	d := source.Description{ClusterID: "source", IsGalgo: s.isGalgo}
	for _, name := range slices.Sorted(maps.Keys(s.topics)) {
		t := source.Topic{Name: name, ID: s.topics[name].id}
		for _, p := range s.topics[name].partitions {
			t.Leaders = append(t.Leaders, p.leader())
		}
		d.Topics = append(d.Topics, t)
	}
	return d
}

func (s *sourceCluster) topicWith(id topicname.ID) *topicAtSource { return s.all[id[0]-1] }
