package meta

import (
	"fmt"

	"galgo/internal/metadata"
	"galgo/internal/replica"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/snapshot"
	"galgo/internal/storage/superblock"
	"galgo/internal/vsr"
)

// This does not compile unless the largest metadata snapshot fits into a file with 1 MiB to spare.
const _ = uint(snapshot.SizeMax - 1<<20 - metadata.SnapshotMax)

// checkpointState tracks the checkpoints of the metadata. A checkpoint has three phases:
//
//  1. The snapshot is written and synced.
//  2. The superblock is updated to name it.
//  3. The log up to the snapshot is released, and older snapshots are removed.
//
// A crash or a failure between the phases only leaves the log longer than necessary. Commits
// continue meanwhile, because the view being encoded is immutable.
type checkpointState struct {
	head position // of the last applied op

	// written is the last durable snapshot, if snapshots are encrypted. It must not be written
	// again for the same op. The new file would have another checksum, and the superblock may name
	// the old one even though its write reported a failure.
	written writtenSnapshot

	op      vsr.Op     // op of the last completed checkpoint
	bytes   int64      // log bytes since that checkpoint
	total   int64      // log bytes since startup
	paired  vsr.Header // of that checkpoint, unless it is from before the startup
	running bool
	joined  []func(error) // callers that wait for the running checkpoint
	lost    bool          // the snapshot at op is corrupt and must be written again
	backoff sched.Backoff
}

type writtenSnapshot struct {
	op  vsr.Op
	sum [16]byte
}

func (k *checkpointState) note(p *vsr.Prepare) {
	k.head = position{p.Header, replica.MembershipAfter(k.head.membership, p)}
	size := int64(len(p.Body)) + vsr.HeaderSize
	k.bytes, k.total = k.bytes+size, k.total+size
}

// maybeCheckpoint starts a checkpoint if enough ops or bytes have accumulated, or if the log needs
// disk space.
func (m *Shard) maybeCheckpoint() {
	k := &m.ckpt
	ops := uint64(m.group.Core().CommitMin() - k.op)
	due := ops > 0 && (ops+m.cfg.CheckpointMargin >= m.cfg.CheckpointSlots && m.logOutweighsSchemas() || k.bytes >= m.cfg.CheckpointBytes ||
		m.writer.Full() || m.writer.LacksSpare() && k.bytes > m.cfg.WALFileSize)
	if (due || k.lost) && !k.running && !k.backoff.Waiting() && m.group.Verdict().Sound() {
		m.Checkpoint(func(error) {})
	}
	if !k.running && !m.install.active && m.group.Retention().Due(k.total, m.retentionLimit()) {
		k.running = true
		m.release(func(error) {})
	}
	m.transfer.ExpireOffers(offerTicks)
}

// schemaBytesFree is the size up to which the schema registry delays no checkpoint.
const schemaBytesFree = 256 << 10

// logOutweighsSchemas reports whether the log has grown by about as much as a checkpoint would write, and hash, for the schema
// registry. Otherwise the cost of each op, such as a commit of offsets, would grow with the number of schemas.
func (m *Shard) logOutweighsSchemas() bool {
	return m.ckpt.bytes+schemaBytesFree >= int64(m.machine.RegistrySize())
}

// offerTicks is how long an offered snapshot stays in memory without a request: a minute.
const offerTicks = 6000

// retentionLimit is the limit for replica.LogRetention.
func (m *Shard) retentionLimit() int64 {
	if m.writer.Full() || m.writer.LacksSpare() {
		return 0
	}
	return 2 * m.cfg.CheckpointBytes
}

// Checkpoint starts a checkpoint or joins the running one, and calls done on the event loop. It
// does nothing if no op was applied since the last one, if a peer's snapshot is being installed, or
// if the state is not sound.
func (m *Shard) Checkpoint(done func(error)) {
	k := &m.ckpt
	m.group.CompareSoon()
	if k.running {
		k.joined = append(k.joined, done)
		return
	}
	if m.install.active || !m.group.Verdict().Sound() || m.group.Core().CommitMin() == k.op && !k.lost {
		done(nil)
		return
	}
	k.running = true
	// Capture all three together, because commits continue during the checkpoint.
	head, view, bytes := k.head, m.machine.View(), k.bytes
	if k.written.op == head.Op {
		m.pair(head.Header, k.written.sum, bytes, done)
		return
	}
	var sum [16]byte
	m.cfg.Executor.Go(sched.QueueCheckpoint, func() (err error) {
		sum, err = writeSnapshot(m.cfg, head, view)
		return err
	}, func(err error) {
		if err != nil {
			m.checkpointDone(fmt.Errorf("metadata checkpoint at op %d: %w", head.Op, err), done)
			return
		}
		if m.cfg.Vault != nil {
			k.written = writtenSnapshot{head.Op, sum}
		}
		m.pair(head.Header, sum, bytes, done)
	})
}

// Checkpointed reports whether the checkpoint from which a restart would recover covers every op of
// the log.
func (m *Shard) Checkpointed() bool {
	return !m.install.active && m.group.Core().Head() <= m.ckpt.op
}

// pair records the snapshot in the superblock (phase 2).
func (m *Shard) pair(head vsr.Header, sum [16]byte, bytes int64, done func(error)) {
	k, commit := &m.ckpt, uint64(m.group.Core().CommitMin())
	m.super.update(func(s *superblock.State) {
		s.CommitMax = max(s.CommitMax, commit)
		s.CheckpointOp, s.CheckpointSum = uint64(head.Op), sum
	}, func(err error) {
		if err != nil {
			m.checkpointDone(fmt.Errorf("metadata checkpoint at op %d: superblock: %w", head.Op, err), done)
			return
		}
		k.op, k.bytes, k.lost, k.paired = head.Op, k.bytes-bytes, false, head
		m.group.Core().CheckpointDone(head.Op, head.Identity)
		m.release(done)
	})
}

// release frees the log up to the last checkpoint, unless a peer still needs it, and removes older
// snapshots (phase 3).
func (m *Shard) release(done func(error)) {
	op := m.ckpt.op
	if head, ok := m.group.Retention().Release(m.ckpt.paired, m.ckpt.total, m.retentionLimit()); ok {
		m.log.Release(vsr.MetadataGroup, head.Op)
		m.log.KeepFloor(head)
	}
	m.writer.Reclaim(func(err error) {
		if err != nil {
			m.checkpointDone(fmt.Errorf("metadata checkpoint at op %d: free the write-ahead log: %w", op, err), done)
			return
		}
		m.cfg.Executor.Go(sched.QueueCheckpoint, func() error { return pruneSnapshots(m.cfg) }, func(err error) {
			m.checkpointDone(err, done)
		})
	})
}

func (m *Shard) checkpointDone(err error, done func(error)) {
	k := &m.ckpt
	waiting := append([]func(error){done}, k.joined...)
	k.running, k.joined = false, nil
	if err == nil {
		k.backoff.Reset()
	} else {
		m.checkpointFailed(err)
	}
	for _, done := range waiting {
		done(err)
	}
}

func (m *Shard) checkpointFailed(err error) {
	k := &m.ckpt
	giveUp := k.backoff.Failed(err)
	if sched.ShouldLog(k.backoff.Failures()) {
		m.cfg.Note("checkpoint failed; no data is lost, and the write-ahead log grows until a retry succeeds: check the disk", "attempt", k.backoff.Failures(), "err", err)
	}
	if giveUp {
		m.cfg.Fail(fmt.Errorf("%w: %w", shard.ErrCheckpointsFailing, err))
	}
}
