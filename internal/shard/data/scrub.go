package data

import (
	"path"
	"slices"
	"time"

	"galgo/internal/replica/corruption"
	"galgo/internal/replica/sched"
	"galgo/internal/shard"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
	"galgo/internal/storage/wal"
)

// scrubSaveEvery is the longest interval between two saves of the scrub's progress, and so the most
// work that a restart repeats.
const scrubSaveEvery = time.Minute

// scrubber verifies all segments of a shard in periodic rounds, by ascending group id.
type scrubber struct {
	*env
	checker  *rangeChecker
	repairer *repairer
	disk     disk.Disk
	shard    uint32

	scrubProgress
	files   *shard.FileScrubber
	budget  shard.ScrubBudget
	share   sched.Share
	bytes   uint64
	reading bool

	total     uint64 // see measure
	stepsLeft int    // until total is measured again

	loaded  bool // the groups are recovered and the saved progress has been read
	saving  bool // the progress is being written
	saved   scrubProgress
	unsaved time.Duration
}

// Scrub advances the scrub and retries repairs. Call it about once a second, even if the scrub is
// disabled.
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
	if s.group == 0 && s.began > 0 && now-s.began < uint64(step.Period.Microseconds()/2) { // if the clock went back, the difference wraps around and a round starts
		return
	}
	total := s.measure()
	if s.group == 0 {
		if total == 0 && s.began == 0 { // the first round waits for the first message
			return
		}
		s.began, s.group, s.cursor = now, 1, cursor{}
	}
	s.budget.Earn(step, total)
	s.advance()
}

// measuresPerStep limits the average number of groups whose size a step adds up.
const measuresPerStep = 100

// measure returns the cost of a round. With many groups, the result of an earlier step must do.
func (s *scrubber) measure() uint64 {
	if s.stepsLeft--; s.stepsLeft < 0 {
		s.total, s.stepsLeft = 0, len(s.groups.sorted)/measuresPerStep
		for _, g := range s.groups.sorted {
			s.total += g.tier().LocalBytes() + uint64(g.tier().LocalLen())*fileCost
		}
	}
	return s.total
}

func (s *scrubber) advance() {
	for !s.reading && s.budget > 0 && s.group > 0 && s.share.Ready() {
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
			s.share.Spend(cost)
			s.advance()
		})
		if !s.reading {
			s.group, s.cursor = s.group+1, cursor{}
		}
	}
}

// load restores the progress and the corrupt ranges from before the restart. Without a valid file,
// a new round starts.
func (s *scrubber) load() {
	s.loaded, s.scrubProgress = true, readScrubProgress(s.disk, s.shard)
	s.saved = s.scrubProgress
	for _, old := range s.ranges {
		if w := s.repairer.suspect(s.groups.byID[old.group], old.at); w != nil && old.disputed {
			w.dispute()
			if now, _ := w.g.tier().At(old.at); now.Upload.Exists() { // The range may have been longer than one round.
				w.until = now.Size
			}
		}
	}
	for _, g := range s.groups.sorted {
		s.repairer.suspectMissing(g)
	}
}

// save writes the progress periodically, and immediately if a round has ended or the corrupt ranges
// have changed.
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
		s.saving = false
		if err == nil { // after a failure the next step retries; correctness does not depend on the file
			s.saved = place
		}
	})
}

// unresolved lists the ranges that an attempt has failed to repair or that are disputed.
func (m *repairer) unresolved() (all []savedRange) {
	for _, w := range m.ranges {
		if w.attempts > 0 || w.disputed {
			all = append(all, savedRange{w.g.spec.ID, w.from, w.disputed})
		}
	}
	for _, s := range m.files {
		if s.damaged && len(all) < rangesMax { // A start would otherwise trust the file, whose checksums may be valid.
			all = append(all, savedRange{s.g.spec.ID, s.at, !s.salvageable})
		}
	}
	return all
}

func (d *Shard) newFileScrubber(recovered *wal.Recovered) *shard.FileScrubber {
	dir := layout.ShardCheckpoints(d.cfg.Shard)
	return shard.NewFileScrubber(shard.FileScrubConfig{
		Disk: d.cfg.Disk, Log: d.log, Writer: d.writer, Executor: d.exec, Findings: d.findings,
		HasHoles: func() bool {
			return slices.ContainsFunc(d.groups.sorted, func(g *dataGroup) bool { return g.replica.HasHoles() })
		},
		Owns:     func(name string) bool { return path.Dir(name) == dir },
		Required: d.ckpt.requiredFiles,
		Rewrite:  func(corruption.Finding) { d.ckpt.force() },
	}, recovered)
}
