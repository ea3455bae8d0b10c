package meta

import (
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/vsr"
)

// startGroup creates and starts the replica of the metadata group.
func (m *Shard) startGroup(log *replica.Replay, from vsr.Recovered) error {
	if err := m.host.LoadVerdicts(); err != nil {
		return err
	}
	if m.host.LoadedVerdict(vsr.MetadataGroup)&replica.Diverged != 0 {
		return ErrPartitionsDiverged
	}
	m.group = replica.NewGroup[metadata.Output](m.host, replica.GroupConfig{
		ID: vsr.MetadataGroup, MemberID: m.cfg.Owner.MemberID, Log: m.log, Storage: storage{m.writer, m}, Sync: true,
		Held: func() bool { return m.Cutter.holding },
		Wake: func() {}, // every Turn serves the only group
	}, stateMachine{m})
	m.transfer, m.Cutter = m.group.Transfer(), Cutter{m: m}
	m.group.Start(log, from, m.cfg.Owner.Assignment(m.View(), vsr.MetadataGroup))
	if from.Fresh {
		m.group.Begin()
	}
	m.unsound.Store(!m.group.Verdict().Sound())
	return nil
}

// storage implements replica.Storage.
type storage struct {
	*replica.LogWriter
	m *Shard
}

func (s storage) Persist(p replica.Promise, done func()) {
	s.m.promises.persist(p, s.m.group.Core(), done)
}
func (s storage) Rewrite(p *vsr.Prepare) error { return s.m.log.Repair(p) }

// stateMachine implements replica.StateMachine, so that its methods stay out of the API of the shard.
type stateMachine struct{ m *Shard }

func (s stateMachine) Apply(p *vsr.Prepare) metadata.Output { return s.m.apply(p) }
func (s stateMachine) Membership() *vsr.Membership          { return s.m.ckpt.head.membership }
func (s stateMachine) Intact() bool                         { return true }
func (s stateMachine) Install(o vsr.Offer, reset bool)      { s.m.beginInstall(o, reset) }

func (s stateMachine) Checkpoint(above vsr.Op, done func(vsr.Header, replica.Parts)) {
	s.m.newestSnapshot(above, done)
}

// Hash runs off the event loop, because the metadata may be large and a view is immutable.
func (s stateMachine) Hash(done func(vsr.Identity)) {
	view := s.m.machine.View()
	var h vsr.Identity
	s.m.cfg.Executor.Go(sched.QueueTransfer, func() error {
		h = hashOfMetadata(view)
		return nil
	}, func(error) { done(h) })
}

// ProposeNoop removes expired tokens, which is correct at any time and which every release can apply.
func (s stateMachine) ProposeNoop() {
	// The raise may wait for the replica that needs this op, which every release knows.
	s.m.submitAtAnyLevel(metadata.Request{Operation: schema.OperationSweepTokens}, func(metadata.Response) {})
}
