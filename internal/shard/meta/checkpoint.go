package meta

import (
	"fmt"

	"galgo/internal/metadata"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/snapshot"
	"galgo/internal/storage/superblock"
	"galgo/internal/vsr"
)

// A snapshot of the metadata fits into a file, with room for what else is in it.
const _ = uint(snapshot.SizeMax - 1<<20 - metadata.SnapshotMax)

// checkpointState keeps the state of the machine in a file, so that the log below it can
// go. Its phases have one order:
//
//  1. the snapshot is written and synced
//  2. the superblock names it
//  3. the log below it is released, and older snapshots are removed
//
// A crash or a failure in between leaves the log longer than it need be, and does no other
// harm. Commits go on meanwhile, as the view that is encoded never changes.
type checkpointState struct {
	head vsr.Header // of the last applied op: the commit point

	// written is the last durable snapshot, if it is sealed. It is not written again for the
	// same op: it would get another checksum, and the superblock may name this one even if
	// its write has failed.
	written writtenSnapshot

	op      vsr.Op // of the last complete checkpoint
	bytes   int64  // of log since then
	running bool
	joined  []func(error) // wait for the one that is running
	lost    bool          // its snapshot is damaged: one is due at the same op
	backoff sched.Backoff
}

type writtenSnapshot struct {
	op  vsr.Op
	sum [16]byte
}

func (k *checkpointState) note(p *vsr.Prepare) {
	k.head = p.Header
	k.bytes += int64(len(p.Body)) + vsr.HeaderSize
}

// maybeCheckpoint starts one if it is due by ops or by bytes.
func (m *Shard) maybeCheckpoint() {
	k := &m.ckpt
	ops := uint64(m.group.Core().CommitMin() - k.op)
	due := ops > 0 && (ops+m.cfg.CheckpointMargin >= m.cfg.CheckpointSlots || k.bytes >= m.cfg.CheckpointBytes ||
		m.writer.Full() || m.writer.LacksSpare() && k.bytes > m.cfg.WALFileSize)
	if (due || k.lost) && !k.running && !k.backoff.Waiting() && m.group.Verdict().Sound() {
		m.Checkpoint(func(error) {})
	}
}

// Checkpoint takes one now, or joins the one under way. It takes none if nothing has changed, a snapshot from
// a peer is being installed, or the state is in question. done is called on the loop.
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
	// All three are of one moment, as commits go on meanwhile.
	head, view, bytes := k.head, m.machine.View(), k.bytes
	if k.written.op == head.Op {
		m.pair(head, k.written.sum, bytes, done)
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
		m.pair(head, sum, bytes, done)
	})
}

// Checkpointed reports whether the checkpoint that a start would open covers every op of the log.
func (m *Shard) Checkpointed() bool {
	return !m.install.active && m.group.Core().Head() <= m.ckpt.op
}

// pair is phase 2.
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
		k.op, k.bytes, k.lost = head.Op, k.bytes-bytes, false
		m.log.KeepFloor(head)
		m.group.Core().CheckpointDone(head.Op, head.Identity)
		m.release(head.Op, done)
	})
}

// release is phase 3.
func (m *Shard) release(op vsr.Op, done func(error)) {
	m.log.Release(vsr.MetadataGroup, op)
	m.writer.Reclaim(func(err error) {
		if err != nil {
			m.checkpointDone(fmt.Errorf("metadata checkpoint at op %d: log: %w", op, err), done)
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
		m.cfg.Note("checkpoint failed; the log grows until one succeeds", "attempt", k.backoff.Failures(), "err", err)
	}
	if giveUp {
		m.cfg.Fail(fmt.Errorf("%w: %w", shard.ErrCheckpointsFailing, err))
	}
}
