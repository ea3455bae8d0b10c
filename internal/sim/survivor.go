package sim

import (
	"slices"

	"galgo/internal/backup/archive"
	"galgo/internal/broker/groups"
	"galgo/internal/engine"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/tier/cache"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// survivor is a node after a lost majority. It runs only an engine, without faults and without the checks of a node, because
// those rest on the rule that a recovery breaks: that no committed op is lost.
type survivor struct {
	*node
	had       map[vsr.GroupID]vsr.Op // applied when the majority was lost
	view      *metadata.View         // at that time
	deletions []deletion             // applied since, which the model may not know
	others    []*survivor
	running   *engine.Engine
}

// options returns those for an engine that is opened without being run.
func (s *survivor) options() engine.Options {
	p := &s.w.plan
	return engine.Options{
		Reproducible: true,
		Members:      groups.NewMembers(metadata.Home{}, p.config.ConsumerGroup.RebalancingTimeout), Gap: gapOffsets, Keys: s.keys, Config: p.config, Timing: p.timing,
		Node: s.id, Nodes: p.founders, Disk: s.admission.disk, MemberID: s.admission.memberID, Peers: s.peers,
		Clock: s.node, Clocks: s.clocks, Random: s.rngs[nodeEngine].Uint64,
		Tails: p.tails, SegmentFiles: p.files, UnsyncedSegments: p.unsynced, SegmentSize: p.segments, Producers: p.work.producers, Ranges: p.work.transactions.ranges,
		Fail: func(error) {}, Note: func(string, ...any) {}, Observe: s.observe,
	}
}

// deletion is an op that drops the messages below an offset.
type deletion struct {
	group vsr.GroupID
	op    vsr.Op
	below uint64
}

func (s *survivor) observe(p *vsr.Prepare) {
	switch {
	case p.Group == vsr.MetadataGroup:
	case p.Operation == partition.OpTruncate:
		upTo, _ := partition.DecodeTruncate(p.Body) // The replica stops at a wrong body.
		s.deletions = append(s.deletions, deletion{p.Group, p.Op, upTo + 1})
	case p.Operation == partition.OpDeleteRecords:
		below, _ := partition.DecodeDeleteRecords(p.Body)
		s.deletions = append(s.deletions, deletion{p.Group, p.Op, below})
	}
}

func (s *survivor) run(all []*survivor) (err error) {
	var loops []*calmLoop
	o := s.options()
	o.Boot, o.Network, o.ChooseNodes, s.others = s.boots+1, s, s.chooseNodes, all
	o.Fail = func(err error) { s.w.fail("recovery", "%v stops: %v", s, err) }
	o.Note = func(msg string, args ...any) { s.w.logf("%v notes: %s %v", s, msg, args) }
	o.Loop = func() engine.Loop {
		loops = append(loops, &calmLoop{w: s.w})
		return loops[len(loops)-1]
	}
	if s.running, err = engine.Open(s.disk, o); err != nil {
		return err
	}
	if t := s.w.tier; t != nil {
		s.tasks = &scheduler{n: s.node, rng: t.rng}
		s.rpc = &rpc{from: s.node}
		s.cold = cache.New(cache.Options{Catalog: archive.NewCatalog(&t.uploads.direct, s.w.backups.options.Keys), Clock: s.tasks, Bytes: t.cacheBytes})
	}
	for i, d := range s.running.Drivers() {
		loops[i].driver = d
		loops[i].Post(loops[i].tick)
	}
	return nil
}

// Send implements replica.Network.
func (s *survivor) Send(m membership.Frame) {
	head, body := vsr.AppendFrame(nil, &m.Message)
	received, err := decodeFrame(append(head, body...))
	if err != nil {
		s.w.fail("frame", "a frame from %v cannot be decoded: %v", s, err)
	} else if i := slices.IndexFunc(s.others, func(o *survivor) bool { return o.id == m.To() }); i >= 0 {
		s.w.after(millisecond, func() { s.others[i].running.Deliver(received) })
	}
}

// calmLoop is an engine.Loop with fixed delays.
type calmLoop struct {
	w      *world
	driver engine.Driver
}

// Post implements engine.Loop.
func (l *calmLoop) Post(f func()) bool {
	l.w.after(10*microsecond, func() {
		f()
		l.driver.Turn()
	})
	return true
}

// Go implements sched.Executor.
func (l *calmLoop) Go(_ sched.Queue, run func() error, done func(error)) {
	l.w.after(millisecond, func() {
		err := run()
		l.Post(func() { done(err) })
	})
}

func (l *calmLoop) tick() {
	l.driver.Tick()
	l.w.after(10*millisecond, func() { l.Post(l.tick) })
}
