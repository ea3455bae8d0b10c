package shard

import (
	"cmp"
	"slices"
	"time"

	"galgo/internal/replica"
	"galgo/internal/replica/corruption"
	"galgo/internal/replica/sched"
	"galgo/internal/shard/datadir"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/wal"
)

// repairPauseMax is the maximum number of steps between two attempts to rewrite a corrupt file.
const repairPauseMax = 64

// FileScrubber periodically verifies the WAL of a shard and its small files, such as checkpoints
// and the superblock. A running node has their content in memory, so it repairs them by writing
// them again. The scrubber does not save its progress, because every start reads all of these
// files.
type FileScrubber struct {
	cfg FileScrubConfig

	idle    time.Duration // since the last round began
	soon    bool          // a round is due, because the start found corruption
	checker *wal.Checker  // nil between rounds
	budget  ScrubBudget
	jobs    int // running jobs

	logs            []wal.Damage
	small           []corruption.Finding
	attempts, pause int // repair attempts so far; steps until the next one
}

// FileScrubConfig connects a FileScrubber to its shard.
type FileScrubConfig struct {
	Disk     disk.Disk
	Log      *wal.Log
	Writer   *replica.LogWriter
	Executor sched.Executor
	Findings *corruption.Tracker

	// HasHoles reports whether the WAL has holes. Peers fill those, and the scrub waits until they have.
	HasHoles func() bool
	// Owns reports whether the shard writes the named small file.
	Owns func(name string) bool
	// Required lists the small files that must exist.
	Required func() []string
	// Rewrite has the shard write a corrupt small file again, or free a corrupt WAL file by a checkpoint.
	Rewrite func(corruption.Finding)
}

// NewFileScrubber returns a scrubber. Its first round is due immediately if opening the WAL found holes.
func NewFileScrubber(cfg FileScrubConfig, recovered *wal.Recovered) *FileScrubber {
	return &FileScrubber{cfg: cfg, soon: len(recovered.Holes) > 0}
}

// Idle reports whether no job of the scrubber is running.
func (s *FileScrubber) Idle() bool { return s.jobs == 0 }

// Step does the work that the elapsed time allows.
func (s *FileScrubber) Step(step ScrubStep) {
	s.idle += step.Elapsed
	switch {
	case s.jobs > 0:
	case s.checker != nil:
		size, _ := s.cfg.Log.Usage()
		s.budget.Earn(ScrubStep{step.Elapsed, cmp.Or(step.Period, time.Hour)}, uint64(size))
		s.readLog()
	case (s.soon || step.Period > 0 && s.idle >= step.Period/2) && !s.cfg.HasHoles():
		s.idle, s.soon, s.checker = 0, false, s.cfg.Log.Checker()
		s.CheckSmallFiles()
		s.renewSpares()
	}
	s.retryRepairs()
}

// Run runs a job of the scrub. Step starts no new round while a job is running.
func (s *FileScrubber) Run(queue sched.Queue, job func() error, done func(error)) {
	s.jobs++
	s.cfg.Executor.Go(queue, job, func(err error) {
		s.jobs--
		s.cfg.Writer.CheckPoisoned(err)
		done(err)
	})
}

func logFinding(d wal.Damage) corruption.Finding {
	return corruption.Finding{Kind: corruption.InLog, File: d.File, Detail: corruption.WithoutAdvice(d.Err) + "; a checkpoint frees the file"}
}

func (s *FileScrubber) readLog() {
	if s.checker.Done() {
		s.checker = nil
	}
	if s.checker == nil || s.budget <= 0 {
		return
	}
	var bytes int64
	var damage *wal.Damage
	s.Run(sched.QueueScrub, func() error {
		bytes, damage = s.checker.Next()
		return nil
	}, func(error) {
		if damage != nil && !slices.ContainsFunc(s.logs, func(d wal.Damage) bool { return d.File == damage.File }) {
			s.logs, s.pause = append(s.logs, *damage), 0
			s.cfg.Findings.Found(logFinding(*damage))
		}
		s.budget -= ScrubBudget(bytes)
		s.readLog()
	})
}

func (s *FileScrubber) renewSpares() {
	var renewed []string
	s.Run(sched.QueueCheckpoint, func() (err error) {
		renewed, err = s.cfg.Log.RenewSpares()
		return err
	}, func(error) {
		for _, name := range renewed {
			s.cfg.Findings.Repaired(corruption.Finding{Kind: corruption.InLog, File: name, Detail: "a spare file of the write-ahead log was recreated"})
		}
	})
}

// CheckSmallFiles verifies the small files and repairs them from their second copies. It has the
// shard rewrite those that remain corrupt. It runs on the queue that writes these files, so it
// never sees a partial write.
func (s *FileScrubber) CheckSmallFiles() {
	var repaired, corrupt []corruption.Finding
	needed := s.cfg.Required()
	s.Run(sched.QueueCheckpoint, func() (err error) {
		repaired, corrupt, err = datadir.CheckCopied(disk.Device(s.cfg.Disk), s.cfg.Owns, needed)
		return err
	}, func(err error) {
		if err == nil && slices.Equal(needed, s.cfg.Required()) {
			repaired = append(repaired, slices.DeleteFunc(s.small, func(f corruption.Finding) bool { return slices.ContainsFunc(corrupt, f.Same) })...)
			s.small = corrupt
			for _, f := range corrupt {
				s.cfg.Findings.Found(f)
				s.cfg.Rewrite(f)
			}
		}
		for _, f := range repaired {
			s.cfg.Findings.Repaired(f)
		}
	})
}

// retryRepairs retries the repair of corrupt files at growing intervals. A corrupt WAL file can
// only be freed once all of its ops are committed.
func (s *FileScrubber) retryRepairs() {
	s.logs = slices.DeleteFunc(s.logs, func(d wal.Damage) bool {
		freed := s.cfg.Log.Freed(d.Sequence)
		if freed {
			s.cfg.Findings.Repaired(logFinding(d))
		}
		return freed
	})
	if len(s.logs)+len(s.small) == 0 {
		s.attempts, s.pause = 0, 0
		return
	}
	s.pause--
	if s.pause > 0 || s.jobs > 2 {
		return
	}
	s.attempts++
	s.pause = min(s.attempts, repairPauseMax)
	if len(s.small) > 0 {
		s.CheckSmallFiles()
	}
	if len(s.logs) > 0 {
		last := slices.MaxFunc(s.logs, func(a, b wal.Damage) int { return cmp.Compare(a.Sequence, b.Sequence) })
		s.Run(sched.QueueLog, func() error { return s.cfg.Log.Leave(last.Sequence) }, func(error) { s.cfg.Rewrite(logFinding(last)) })
	}
}
