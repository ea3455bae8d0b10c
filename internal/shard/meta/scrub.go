package meta

import (
	"errors"
	"strings"

	"galgo/internal/replica/corruption"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/shard/datadir"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/superblock"
	"galgo/internal/storage/wal"
)

// checkSnapshot verifies the snapshot and the shard's other small files, such as the superblock,
// immediately. The snapshot is rewritten only if both the file and its copy prove corrupt.
// Rewriting an encrypted snapshot changes its checksum, and a crash could strike before the
// superblock has the new checksum.
func (m *Shard) checkSnapshot() {
	if m.scrub.Idle() { // otherwise the peer's next request triggers the check
		m.scrub.CheckSmallFiles()
	}
}

// Scrub advances the scrub of the metadata's files. Call it about once a second, even if the scrub
// is disabled.
func (m *Shard) Scrub(step shard.ScrubStep) {
	s := m.scrub
	if m.identity == nil && s.Idle() {
		var id superblock.Identity
		s.Run(sched.QueueCheckpoint, func() (err error) {
			id, err = datadir.ReadIdentity(m.cfg.Disk)
			return err
		}, func(err error) {
			if err == nil {
				m.identity = &id
			}
			s.Step(step)
		})
		return
	}
	s.Step(step)
}

func (m *Shard) snapshotName() string { return snapshotsOf(&m.cfg).Name(uint64(m.ckpt.op)) }

// renew rewrites a corrupt file from memory. It ignores errors, because the scrub checks the file
// again.
func (m *Shard) renew(f corruption.Finding) {
	ignore := func(error) {}
	switch k := &m.ckpt; {
	case f.File == layout.Identity:
		if id := m.identity; id != nil {
			m.cfg.Executor.Go(sched.QueueCheckpoint, func() error {
				return superblock.ReplaceIdentity(datadir.WithCopies(m.cfg.Disk, m.cfg.InCluster()), *id)
			}, ignore)
		}
	case f.Kind == corruption.InSuperblock:
		for range superblock.Names(layout.Metadata) {
			m.super.update(func(*superblock.State) {}, ignore)
		}
	case k.running || m.install.active:
	case f.Kind == corruption.InLog && m.CommitMin() == k.op:
		k.running, k.paired = true, k.head.Header
		m.release(ignore)
	case f.Kind == corruption.InLog:
		m.Checkpoint(ignore)
	case f.File < m.snapshotName(): // an older snapshot, which is no longer needed
		m.cfg.Executor.Go(sched.QueueCheckpoint, func() error {
			return errors.Join(m.cfg.Disk.Remove(f.File), m.cfg.Disk.Remove(f.File+disk.CopySuffix))
		}, ignore)
	default:
		k.written, k.lost = writtenSnapshot{}, f.File == m.snapshotName()
		m.transfer.ForgetOffer()
		m.Checkpoint(ignore)
	}
}

// NoteRepaired records a repair that the node has made outside of the shards.
func (m *Shard) NoteRepaired(f corruption.Finding) { m.findings.Repaired(f) }

// KeepCopies brings the second copies of the node's files up to date, as the last step of startup;
// see datadir.RenewCopies. repaired is the result of datadir.RepairFromCopies, which is added to
// the statistics.
func (m *Shard) KeepCopies(repaired []corruption.Finding) error {
	if !m.cfg.InCluster() {
		return nil
	}
	for _, f := range repaired {
		m.findings.Count(f)
	}
	return datadir.RenewCopies(m.cfg.Disk, m.findings, m.cfg.Note)
}

func (m *Shard) newScrubber(recovered *wal.Recovered) *shard.FileScrubber {
	return shard.NewFileScrubber(shard.FileScrubConfig{
		Disk: m.cfg.Disk, Log: m.log, Writer: m.writer, Executor: m.cfg.Executor, Findings: m.findings,
		HasHoles: func() bool { return m.Status().Holes > 0 },
		Owns:     func(name string) bool { return strings.HasPrefix(name, layout.Metadata+"/") },
		Required: func() []string {
			if m.ckpt.op == 0 {
				return []string{layout.Identity}
			}
			return []string{layout.Identity, m.snapshotName()}
		},
		Rewrite: m.renew,
	}, recovered)
}
