package data

import (
	"path"
	"slices"
	"time"

	"galgo/internal/replica"
	"galgo/internal/replica/corruption"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/wal"
)

// scrubSaveEvery bounds how much of a round a restart makes the scrub do again.
const scrubSaveEvery = time.Minute

// scrubber goes round the segments of a shard, by the numbers of the groups.
type scrubber struct {
	*env
	checker  *rangeChecker
	repairer *repairer
	disk     disk.Disk
	shard    uint32

	scrubProgress
	files   *shard.FileScrubber
	budget  shard.ScrubBudget
	bytes   uint64
	reading bool

	loaded  bool // the groups are recovered, and the file was read
	saving  bool // it is being written
	saved   scrubProgress
	unsaved time.Duration
}

// Scrub is called about once a second, also if the scrub is off.
func (d *Shard) Scrub(step shard.ScrubStep) {
	d.repairer.resume(step.Elapsed)
	d.scrub.step(step)
}

func (s *scrubber) step(step shard.ScrubStep) {
	if !s.loaded {
		return
	}
	s.files.Step(step)
	if step.Period > 0 {
		s.pace(step)
	}
	s.unsaved += step.Elapsed
	s.save(min(step.Period/16, scrubSaveEvery))
}

func (s *scrubber) pace(step shard.ScrubStep) {
	now := s.clock.Now()
	if s.group == 0 && s.began > 0 && now-s.began < uint64(step.Period.Microseconds()/2) { // not if the clock went back
		return
	}
	total := uint64(0)
	for _, g := range s.groups.sorted {
		segments, size := g.machine.Store().Len(), g.machine.Store().Bytes()
		total += size + uint64(segments)*fileCost
	}
	if s.group == 0 {
		if total == 0 && s.began == 0 { // the first round waits for the first message
			return
		}
		s.began, s.group, s.cursor = now, 1, cursor{}
	}
	s.budget.Earn(step, total)
	s.advance()
}

func (s *scrubber) advance() {
	for !s.reading && s.budget > 0 && s.group > 0 {
		at := s.groups.schedule.index(s.group)
		if at == len(s.groups.sorted) {
			s.group, s.ended = 0, s.clock.Now()
			return
		}
		g := s.groups.sorted[at]
		if g.spec.ID != s.group || s.cursor == (cursor{}) {
			s.group, s.cursor = g.spec.ID, g.firstCursor()
		}
		s.reading = s.checker.checkNext(g, &s.cursor, scrubBytes, func(cost uint64) {
			s.reading, s.budget, s.bytes = false, s.budget-shard.ScrubBudget(cost), s.bytes+cost
			s.advance()
		})
		if !s.reading {
			s.group, s.cursor = s.group+1, cursor{}
		}
	}
}

// load reads where the last life has left off, and opens its wounds again. Without a sound file a round begins.
func (s *scrubber) load() {
	s.loaded, s.scrubProgress = true, readScrubProgress(s.disk, s.shard)
	s.saved = s.scrubProgress
	for _, old := range s.ranges {
		if w := s.repairer.suspect(s.groups.byID[old.group], old.at); w != nil && old.disputed {
			w.dispute()
		}
	}
	for _, g := range s.groups.sorted {
		for _, at := range g.machine.Store().Missing() {
			s.repairer.suspect(g, at)
		}
	}
}

// save writes the place from time to time, and at once when a round has ended or the wounds are others.
func (s *scrubber) save(every time.Duration) {
	s.ranges = s.repairer.unresolved()
	moved := s.group != s.saved.group || s.cursor != s.saved.cursor
	due := moved && s.unsaved >= every || s.ended != s.saved.ended || !slices.Equal(s.ranges, s.saved.ranges)
	if !due || s.saving {
		return
	}
	place := s.scrubProgress
	s.saving, s.unsaved = true, 0
	s.exec.Go(sched.QueueScrub, func() error {
		return disk.Replace(s.disk, layout.ShardScrub(s.shard), [][]byte{place.append(nil)})
	}, func(err error) {
		if s.saving = false; err == nil { // else the next step tries again; nothing depends on the file
			s.saved = place
		}
	})
}

// unresolved lists the wounds that an attempt has not closed, or that an earlier life has left.
func (m *repairer) unresolved() (all []savedRange) {
	for _, w := range m.ranges {
		if w.attempts > 0 || w.disputed {
			all = append(all, savedRange{w.g.spec.ID, w.from, w.disputed})
		}
	}
	return all
}

func (d *Shard) newFileScrubber(recovered *wal.Recovered) *shard.FileScrubber {
	dir := layout.ShardCheckpoints(d.cfg.Shard)
	return shard.NewFileScrubber(shard.FileScrubConfig{
		Disk: d.cfg.Disk, Log: d.log, Writer: d.writer, Executor: d.exec, Findings: d.findings,
		HasHoles: func() bool {
			return slices.ContainsFunc(d.Statuses(), func(s replica.Status) bool { return s.Holes > 0 })
		},
		Owns:     func(name string) bool { return path.Dir(name) == dir },
		Required: d.ckpt.requiredFiles,
		Rewrite:  func(corruption.Finding) { d.ckpt.force() },
	}, recovered)
}
