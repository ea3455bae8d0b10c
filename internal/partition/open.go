package partition

import (
	"errors"
	"fmt"
	"slices"

	"galgo/internal/partition/queue"
	"galgo/internal/storage/segment"
)

// ErrForeign means that a checkpoint belongs to another group, or to another incarnation of the partition.
var ErrForeign = errors.New("partition: checkpoint belongs to another group")

// New returns the machine of a group that has no files on this disk. It does no I/O.
func New(cfg Config) (*Machine, error) { return load(cfg, nil) }

// Open returns the machine of a group that may have files on this disk. The machine has the state of checkpoint c, or
// is at op 0 if c is nil. The caller then applies the operations that the write-ahead log holds above the checkpoint.
// logFrom is the lowest op of the group in that log, or 0 if it holds none.
//
// segment.Store.Recover describes what happens to the files. After ErrForeign or a *segment.CorruptionError, no file
// has been changed.
func Open(cfg Config, c *Checkpoint, logFrom uint64) (*Machine, error) {
	m, err := load(cfg, c)
	if err != nil {
		return nil, err
	}
	if err := m.log.store.Recover(m.op, logFrom); err != nil {
		return nil, err
	}
	return m, nil
}

// load returns a machine with the state of a checkpoint, or an empty machine if c is nil. It does no I/O.
func load(cfg Config, c *Checkpoint) (*Machine, error) {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil, err
	}
	if c == nil {
		c = &Checkpoint{Group: cfg.Group, Incarnation: cfg.Incarnation}
	}
	cfg.Importing = c.imports == importing
	store, err := segment.New(cfg.Config, c.Manifest)
	if err != nil {
		return nil, err
	}
	if err := c.fits(&cfg); err != nil {
		return nil, err
	}
	m := &Machine{
		group: cfg.Group, incarnation: cfg.Incarnation, partition: cfg.Partition, op: c.Op,
		log:         messageLog{store: store, ages: make([]age, store.Len())},
		consumers:   newConsumers(slices.Clone(c.consumers), cfg.Consumers),
		ownerEpochs: ownerEpochs{sorted: slices.Clone(c.ownerEpochs)},
		producers:   newProducers(cfg.Producers, cfg.ProducerRing),
		cleaned:     c.cleaned.export(),
		imports:     c.imports,
		history:     c.history,
		purges:      c.purges.clone(),
		frontier:    Frontier{group: cfg.Group, partition: cfg.Partition, segmentSize: store.Config().SegmentSize},
	}
	m.log.deletedBelow = c.Low + c.deleted
	m.Transactions = loadTransactions(&m.log, &c.transactions)
	if m.Queues, err = queue.DecodeTable(c.queues, c.Next); err != nil {
		return nil, fmt.Errorf("%w: group %d op %d: %v", ErrCheckpoint, c.Group, c.Op, err)
	}
	m.producers.load(c.producers)
	m.producers.retired = c.retired.load()
	m.log.sourceFirst, m.log.sourceRemains = &m.stats.SourceFirst, &m.stats.SourceRemains
	m.stats.usage = store.Usage()
	if c.purges.last.End > 0 {
		m.stats.purged.Store(new(c.purges.last))
	}
	m.Recovered()
	m.ResetFrontier()
	m.publish()
	return m, nil
}

// fits returns an error unless a machine with these settings can load the checkpoint.
func (c *Checkpoint) fits(cfg *Config) error {
	if c.Group != cfg.Group || c.Incarnation != cfg.Incarnation {
		return fmt.Errorf("%w: found group %d incarnation %d, want group %d incarnation %d",
			ErrForeign, c.Group, c.Incarnation, cfg.Group, cfg.Incarnation)
	}
	if len(c.consumers) > cfg.Consumers || len(c.producers) > cfg.Producers {
		return fmt.Errorf("partition: group %d: the checkpoint has %d consumers and %d producers, but the limits are %d and %d; the limits must not shrink",
			cfg.Group, len(c.consumers), len(c.producers), cfg.Consumers, cfg.Producers)
	}
	for i := range c.producers {
		if n := len(c.producers[i].ring); n > cfg.ProducerRing {
			return fmt.Errorf("partition: group %d: the checkpoint has %d request numbers of one producer, but the limit is %d; the limit must not shrink", cfg.Group, n, cfg.ProducerRing)
		}
	}
	return nil
}

// CheckpointJob makes the messages of a checkpoint durable in their segments. Once Run has succeeded, the caller may
// store the checkpoint.
type CheckpointJob struct {
	*segment.SyncJob
	checkpoint *Checkpoint
}

// Checkpoint returns the state at the time of BeginCheckpoint.
func (j *CheckpointJob) Checkpoint() *Checkpoint { return j.checkpoint }

// BeginCheckpoint starts a checkpoint at the last applied operation. It returns nil if the store cannot start a job
// now. Operations may be applied while the job runs; the checkpoint does not include them.
func (m *Machine) BeginCheckpoint() *CheckpointJob {
	sync := m.log.store.BeginSync()
	if sync == nil {
		return nil
	}
	return &CheckpointJob{sync, m.State()}
}

// SyncDone reports the result of the job's Run.
func (m *Machine) SyncDone(j *CheckpointJob, err error) { m.log.store.SyncDone(j.SyncJob, err) }

// Remove is Store.Remove. With the job it also lets go of the producers, so the state must not be used afterwards.
func (m *Machine) Remove() *segment.RemoveJob {
	j := m.log.store.Remove()
	if j != nil {
		m.producers.clear()
	}
	return j
}

// CheckpointDurable records that the checkpoint at op is durable, and that no older checkpoint will be opened again.
func (m *Machine) CheckpointDurable(op uint64) {
	if op > m.op {
		panic(fmt.Sprintf("partition: group %d: checkpoint at op %d is durable, but only op %d is applied; this is a bug in galgo", m.group, op, m.op))
	}
	m.log.store.CheckpointDurable(op)
}
