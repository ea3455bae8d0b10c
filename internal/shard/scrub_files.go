package shard

import (
	"cmp"
	"errors"
	"path"
	"slices"
	"strings"
	"syscall"
	"time"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/superblock"
	"galgo/internal/storage/wal"
	"galgo/internal/vsr"
)

// remedyPauseMax bounds the steps between two attempts to write a damaged file anew.
const remedyPauseMax = 64

// fileScrub reads the log and the small files of a shard again. The running node has in memory all that they say, so
// the remedy is to write that anew. It keeps no place over a restart: a start reads all of them.
type fileScrub struct {
	idle    time.Duration // since the last round began
	soon    bool          // a round is due, as the start has met damage
	checker *wal.Checker  // nil between rounds
	credit  credit
	jobs    int // under way

	logs            []wal.Damage
	small           []Finding
	attempts, pause int // at a remedy; steps until the next
}

// scrubbed is a shard as its fileScrub sees it.
type scrubbed struct {
	*fileScrub
	disk     disk.Disk
	writer   *logWriter
	findings *Findings
	holes    func() bool            // the log has some, which peers fill
	owns     func(name string) bool // it writes this small file
	needs    func() []string        // small files that must be there
	renew    func(Finding)          // has a small file written anew, or a log file freed
}

func (s *scrubbed) step(step ScrubStep) {
	s.idle += step.Elapsed
	switch {
	case s.jobs > 0:
	case s.checker != nil:
		size, _ := s.writer.log.Usage()
		s.credit.earn(ScrubStep{step.Elapsed, cmp.Or(step.Period, time.Hour)}, uint64(size))
		s.readLog()
	case (s.soon || step.Period > 0 && s.idle >= step.Period/2) && !s.holes():
		s.idle, s.soon, s.checker = 0, false, s.writer.log.Checker()
		s.readSmall()
		s.renewSpares()
	}
	s.remedy()
}

func (s *scrubbed) run(lane Lane, job func() error, done func(error)) {
	s.jobs++
	s.writer.exec.Go(lane, job, func(err error) {
		s.jobs--
		s.writer.checkPoisoned(err)
		done(err)
	})
}

func logFinding(d wal.Damage) Finding {
	return Finding{Kind: DamagedLog, File: d.File, Detail: withoutAdvice(d.Err) + "; a checkpoint frees the file"}
}

// withoutAdvice leaves out what an operator would have to do if a start met this.
func withoutAdvice(err error) string {
	what, _, _ := strings.Cut(err.Error(), "; ")
	return what
}

func (s *scrubbed) readLog() {
	if s.checker.Done() {
		s.checker = nil
	}
	if s.checker == nil || s.credit <= 0 {
		return
	}
	var bytes int64
	var damage *wal.Damage
	s.run(LaneScrub, func() error {
		bytes, damage = s.checker.Next()
		return nil
	}, func(error) {
		if damage != nil && !slices.ContainsFunc(s.logs, func(d wal.Damage) bool { return d.File == damage.File }) {
			s.logs, s.pause = append(s.logs, *damage), 0
			s.findings.damaged(s.writer.note, logFinding(*damage))
		}
		s.credit -= credit(bytes)
		s.readLog()
	})
}

func (s *scrubbed) renewSpares() {
	var renewed []string
	s.run(LaneCheckpoint, func() (err error) {
		renewed, err = s.writer.log.RenewSpares()
		return err
	}, func(error) {
		for _, name := range renewed {
			s.findings.mended(s.writer.note, Finding{Kind: DamagedLog, File: name, Detail: "a spare file was made anew"})
		}
	})
}

// readSmall runs on the lane that writes these files. What is still damaged afterwards is written anew.
func (s *scrubbed) readSmall() {
	var mended, damaged []Finding
	needed := s.needs()
	s.run(LaneCheckpoint, func() (err error) {
		mended, damaged, err = checkSmall(disk.Device(s.disk), s.owns, needed)
		return err
	}, func(err error) {
		if err == nil && slices.Equal(needed, s.needs()) {
			mended = append(mended, slices.DeleteFunc(s.small, func(f Finding) bool { return slices.ContainsFunc(damaged, f.same) })...)
			s.small = damaged
			for _, f := range damaged {
				s.findings.damaged(s.writer.note, f)
				s.renew(f)
			}
		}
		for _, f := range mended {
			s.findings.mended(s.writer.note, f)
		}
	})
}

func checkSmall(d disk.Disk, owns func(string) bool, needed []string) (mended, damaged []Finding, err error) {
	names, err := copiedNames(d)
	names = append(slices.DeleteFunc(names, func(name string) bool { return !owns(name) || slices.Contains(needed, name) }), needed...)
	for _, name := range names {
		found, _ := MendCopies(d, name) // what it leaves shows below
		mended = append(mended, found...)
		f := readCopied(d, name)
		if f.err != nil && (f.bytes != nil || errors.Is(f.err, syscall.EIO) || f.missing() && slices.Contains(needed, name)) {
			damaged = append(damaged, Finding{Kind: f.kind, File: name, Detail: withoutAdvice(f.err) + "; it is written anew from memory"})
		}
	}
	return mended, damaged, err
}

// remedy tries, ever more rarely, to get rid of the damaged files. An op that is not committed keeps its log file.
func (s *scrubbed) remedy() {
	s.logs = slices.DeleteFunc(s.logs, func(d wal.Damage) bool {
		freed := s.writer.log.Freed(d.Sequence)
		if freed {
			s.findings.mended(s.writer.note, logFinding(d))
		}
		return freed
	})
	if len(s.logs)+len(s.small) == 0 {
		s.attempts, s.pause = 0, 0
		return
	}
	if s.pause--; s.pause > 0 || s.jobs > 2 {
		return
	}
	s.attempts++
	s.pause = min(s.attempts, remedyPauseMax)
	if len(s.small) > 0 {
		s.readSmall()
	}
	if len(s.logs) > 0 {
		last := slices.MaxFunc(s.logs, func(a, b wal.Damage) int { return cmp.Compare(a.Sequence, b.Sequence) })
		s.run(LaneLog, func() error { return s.writer.log.Leave(last.Sequence) }, func(error) { s.renew(logFinding(last)) })
	}
}

func (d *Data) scrubFiles(step ScrubStep) {
	dir := layout.ShardCheckpoints(d.cfg.Shard)
	(&scrubbed{
		fileScrub: &d.scrub.files, disk: d.cfg.Disk, writer: &d.writer, findings: &d.findings,
		holes: func() bool { return slices.ContainsFunc(d.Statuses(), func(s Status) bool { return s.Holes > 0 }) },
		owns:  func(name string) bool { return path.Dir(name) == dir },
		needs: func() []string {
			if d.ckpt.number == 0 {
				return nil
			}
			return []string{tablesOf(d.cfg).Name(d.ckpt.number)}
		},
		renew: func(Finding) { d.ckpt.wanted, d.ckpt.bytes = true, d.ckpt.bytes+1 }, // as if the log had grown
	}).step(step)
}

func (m *Metadata) scrubbed() *scrubbed {
	return &scrubbed{
		fileScrub: &m.scrub, disk: m.cfg.Disk, writer: &m.writer, findings: &m.findings,
		holes: func() bool { return m.Status().Holes > 0 },
		owns:  func(name string) bool { return strings.HasPrefix(name, layout.Metadata+"/") },
		needs: func() []string {
			if m.ckpt.op == 0 {
				return []string{layout.Identity}
			}
			return []string{layout.Identity, m.snapshotName()}
		},
		renew: m.renew,
	}
}

// checkSnapshot has the scrub look at the small files now. It writes a snapshot anew only if file and copy are
// proven damaged: a sealed one gets another checksum, which a crash could keep from the superblock.
func (m *Metadata) checkSnapshot() {
	if m.scrub.jobs == 0 { // else the peer asks again
		m.scrubbed().readSmall()
	}
}

// Scrub is as Data.Scrub.
func (m *Metadata) Scrub(step ScrubStep) {
	s := m.scrubbed()
	if m.identity == nil && s.jobs == 0 {
		var id superblock.Identity
		s.run(LaneCheckpoint, func() (err error) {
			id, err = superblock.DecodeIdentity(readCopied(m.cfg.Disk, layout.Identity).bytes)
			return err
		}, func(err error) {
			if err == nil {
				m.identity = &id
			}
			s.step(step)
		})
		return
	}
	s.step(step)
}

func (m *Metadata) snapshotName() string { return snapshotsOf(&m.cfg).Name(uint64(m.ckpt.op)) }

// renew ignores errors: the scrub looks at the file again.
func (m *Metadata) renew(f Finding) {
	ignore := func(error) {}
	switch k := &m.ckpt; {
	case f.File == layout.Identity:
		if id := m.identity; id != nil {
			m.cfg.Executor.Go(LaneCheckpoint, func() error { return superblock.ReplaceIdentity(m.cfg.Disk, *id) }, ignore)
		}
	case f.Kind == DamagedSuperblock:
		for range superblock.Names(layout.Metadata) {
			m.super.update(func(*superblock.State) {}, ignore)
		}
	case k.running || m.install.active:
	case f.Kind == DamagedLog && m.CommitMin() == k.op:
		k.running = true
		m.log.KeepFloor(k.head)
		m.release(k.op, ignore)
	case f.Kind == DamagedLog:
		m.Checkpoint(ignore)
	case f.File < m.snapshotName(): // of an earlier generation
		m.cfg.Executor.Go(LaneCheckpoint, func() error {
			return errors.Join(m.cfg.Disk.Remove(f.File), m.cfg.Disk.Remove(f.File+disk.CopySuffix))
		}, ignore)
	default:
		k.written, k.lost, m.transfer.offered = writtenSnapshot{}, f.File == m.snapshotName(), vsr.Offer{}
		m.Checkpoint(ignore)
	}
}

// Mended adds what the node has mended outside of the shards.
func (m *Metadata) Mended(f Finding) { m.findings.mended(m.cfg.Note, f) }
