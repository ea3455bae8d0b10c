package shard

import (
	"errors"
	"fmt"

	"github.com/zeebo/xxh3"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/vsr"
)

// open completes what the comparers of a loop share, and reads the marks of its groups.
func (c *comparing) open(r *Replication) (err error) {
	c.replica, c.replicas, c.interval, c.patience = r.Replica, r.Replicas, r.CompareTicks, uint64(r.Timing.Repair())
	if c.replicas > 1 {
		c.found, err = c.marks.read()
	}
	return err
}

func (g *group[R]) refuseWaiting() {
	g.refuseWaiters(0, len(g.waiting), galgo.CodeTransientNotCommitted)
}

// comparedMetadata is the metadata group as its comparer needs it.
type comparedMetadata struct {
	*group[metadata.Output]
	m *Metadata
}

func (m *Metadata) startComparing() error {
	shared := &comparing{
		now: &m.ticks, marks: markFiles{m.cfg.Disk, metadataMarksDir}, exec: m.cfg.Executor, retries: &m.retries, findings: &m.findings, note: m.cfg.Note,
	}
	if err := shared.open(&m.cfg.Replication); err != nil {
		return err
	}
	if shared.found[vsr.MetadataGroup]&Astray != 0 {
		return ErrPartitionsAstray
	}
	m.group.compare.start(shared, vsr.MetadataGroup, comparedMetadata{&m.group, m})
	m.unsound.Store(!m.group.compare.sound())
	return nil
}

// hash runs off the loop, as the metadata may be large and a view never changes.
func (c comparedMetadata) hash(done func(stateHash)) {
	view := c.m.machine.View()
	var h stateHash
	c.exec.Go(LaneTransfer, func() error {
		h = hashOfMetadata(view)
		return nil
	}, func(error) { done(h) })
}

// hashOfMetadata hashes the sections of a snapshot, so that it follows what they hold.
func hashOfMetadata(view *metadata.View) stateHash {
	var h xxh3.Hasher
	for _, section := range metadataSections(vsr.Header{}, view) {
		for _, b := range section.Data {
			_, _ = h.Write(b) // it never fails
		}
	}
	return h.Sum128().Bytes()
}

// proposeNothing removes expired tokens, which is right at any time and known to every release.
func (c comparedMetadata) proposeNothing() {
	c.m.Submit(metadata.Request{Operation: schema.OperationSweepTokens}, func(metadata.Response) {})
}

// Sound reports whether the metadata here may be acted on. Any goroutine may call it.
func (m *Metadata) Sound() bool { return !m.unsound.Load() }

// ErrPartitionsAstray: wrong metadata has changed the partitions of this node.
var ErrPartitionsAstray = errors.New("shard: the metadata of this node was wrong about its partitions; move its data directory away and start it with --replace")

// checkPartitions refuses later metadata that the partitions of the former cannot have led to. A
// group that was removed in error would begin anew, and have forgotten what it acknowledged.
func checkPartitions(former, later *metadata.View) error {
	if former.GroupsIssued() > later.GroupsIssued() {
		return fmt.Errorf("%w: it has made %d groups, the others %d", ErrPartitionsAstray, former.GroupsIssued(), later.GroupsIssued())
	}
	for p := range later.AllPartitions() {
		if p.Group > former.GroupsIssued() {
			continue
		}
		was, ok := former.PartitionOf(p.Group)
		if !ok || was.ID != p.ID || was.CreatedRevision != p.CreatedRevision || was.PurgeGeneration > p.PurgeGeneration ||
			was.PurgeGeneration == p.PurgeGeneration && was.DeletedBelow > p.DeletedBelow {
			return fmt.Errorf("%w: group %d", ErrPartitionsAstray, p.Group)
		}
	}
	return nil
}

// comparedPartition is a partition group as its comparer needs it.
type comparedPartition struct {
	*group[partition.Result]
	d *Data
	g *dataGroup
}

func (d *Data) openComparing() error {
	d.comparing = comparing{
		now: &d.schedule.now, marks: markFiles{d.cfg.Disk, marksDir(d.cfg.Shard)}, exec: d.cfg.Executor, retries: &d.retries, findings: &d.findings, note: d.cfg.Note,
	}
	return d.comparing.open(&d.cfg.Replication)
}

// mayCheckpoint reports whether a checkpoint may seal the state of a group. While it does not, a
// restart can rebuild a state that is in question. But the log of the whole shard stays for that,
// and a dispute may last.
func (d *Data) mayCheckpoint(g *dataGroup) bool {
	c := &g.group.compare
	return c.sound() && c.doubted == nil || !c.standing.lost() && g.pinned > logLimitFactor*d.cfg.WALLimit
}

func (c comparedPartition) hash(done func(stateHash)) { done(c.g.machine.Hash()) }

func (c comparedPartition) proposeNothing() {
	c.g.takeOver()
	c.d.enqueue(c.g, dataCall{
		admit: func(ts uint64) (vsr.Request, bool) {
			return vsr.Request{Operation: partition.OpNone, Timestamp: ts}, true
		},
		refuse: func(galgo.Code) {}, // the peer asks again
	})
}

// Machine returns the machine of a group, nil if it is not here. It is for the simulator, which
// damages memory.
func (d *Data) Machine(id vsr.GroupID) *partition.Machine {
	if g := d.groups[id]; g != nil {
		return g.machine
	}
	return nil
}
