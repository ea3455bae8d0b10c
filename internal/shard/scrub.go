package shard

import (
	"slices"
	"time"

	"galgo/internal/storage/disk"
	"galgo/internal/storage/layout"
)

// scrubRateMin is the least speed of a scrub in bytes a second, so that little data is soon done.
const scrubRateMin = 128 << 10

// scrubSaveEvery bounds how much of a round a restart makes the scrub do again.
const scrubSaveEvery = time.Minute

// ScrubStep lets time pass for the scrub. Rounds begin every half Period and are paced to take as long at most, so no
// byte stays unread for longer than a Period.
type ScrubStep struct {
	Elapsed time.Duration // since the last step
	Period  time.Duration // 0: the scrub is off
}

// credit is how many bytes a scrub may read now. It is negative after a read that cost more.
type credit float64

// earn adds what a step allows of a round over total bytes. What was not used is not saved up for a burst.
func (c *credit) earn(s ScrubStep, total uint64) {
	rate := max(float64(total)/(s.Period/2).Seconds(), scrubRateMin)
	*c = min(*c, 0) + credit(rate*s.Elapsed.Seconds())
}

// ScrubFigures describe the scrub of a shard's segments.
type ScrubFigures struct {
	Begun bool   // the shard has had something to read
	Ended uint64 // µs since the epoch at which the last round ended, also in an earlier life; 0: none has
	Bytes uint64 // read since the start
}

// scrub goes round the segments of a shard, by the numbers of the groups.
type scrub struct {
	scrubPlace
	files   fileScrub
	credit  credit
	bytes   uint64
	reading bool

	loaded  bool // the groups are recovered, and the file was read
	filing  bool // it is being written
	saved   scrubPlace
	unsaved time.Duration
}

// Scrub is called about once a second, also if the scrub is off.
func (d *Data) Scrub(step ScrubStep) {
	s := &d.scrub
	d.resumeMending(step.Elapsed)
	if !s.loaded {
		return
	}
	d.scrubFiles(step)
	if step.Period > 0 {
		d.paceScrub(step)
	}
	s.unsaved += step.Elapsed
	d.saveScrub(min(step.Period/16, scrubSaveEvery))
}

func (d *Data) paceScrub(step ScrubStep) {
	s, now := &d.scrub, d.cfg.Clock.Now()
	if s.group == 0 && s.began > 0 && now-s.began < uint64(step.Period.Microseconds()/2) { // not if the clock went back
		return
	}
	total := uint64(0)
	for _, g := range d.sorted {
		segments, size := g.machine.Size()
		total += size + uint64(segments)*fileCost
	}
	if s.group == 0 {
		if total == 0 && s.began == 0 { // the first round waits for the first message
			return
		}
		s.began, s.group, s.cursor = now, 1, cursor{}
	}
	s.credit.earn(step, total)
	d.scrubOn()
}

func (d *Data) scrubOn() {
	for s := &d.scrub; !s.reading && s.credit > 0 && s.group > 0; {
		at := d.schedule.index(s.group)
		if at == len(d.sorted) {
			s.group, s.ended = 0, d.cfg.Clock.Now()
			return
		}
		g := d.sorted[at]
		if g.spec.ID != s.group || s.cursor == (cursor{}) {
			s.group, s.cursor = g.spec.ID, g.firstCursor()
		}
		s.reading = d.checkNext(g, &s.cursor, scrubBytes, func(cost uint64) {
			s.reading, s.credit, s.bytes = false, s.credit-credit(cost), s.bytes+cost
			d.scrubOn()
		})
		if !s.reading {
			s.group, s.cursor = s.group+1, cursor{}
		}
	}
}

// loadScrub reads where the last life has left off, and opens its wounds again. Without a sound file a round begins.
func (d *Data) loadScrub() {
	s := &d.scrub
	s.loaded, s.scrubPlace = true, readScrubPlace(d.cfg.Disk, d.cfg.Shard)
	s.saved = s.scrubPlace
	for _, old := range s.wounds {
		if w := d.suspect(d.groups[old.group], old.at); w != nil && old.disputed {
			w.dispute()
		}
	}
	for _, g := range d.sorted {
		for _, at := range g.machine.Missing() {
			d.suspect(g, at)
		}
	}
}

// saveScrub writes the place from time to time, and at once when a round has ended or the wounds are others.
func (d *Data) saveScrub(every time.Duration) {
	s := &d.scrub
	s.wounds = d.mender.lasting()
	moved := s.group != s.saved.group || s.cursor != s.saved.cursor
	due := moved && s.unsaved >= every || s.ended != s.saved.ended || !slices.Equal(s.wounds, s.saved.wounds)
	if !due || s.filing {
		return
	}
	place := s.scrubPlace
	s.filing, s.unsaved = true, 0
	d.cfg.Executor.Go(LaneScrub, func() error {
		return disk.Replace(d.cfg.Disk, layout.ShardScrub(d.cfg.Shard), [][]byte{place.append(nil)})
	}, func(err error) {
		if s.filing = false; err == nil { // else the next step tries again; nothing depends on the file
			s.saved = place
		}
	})
}

// lasting lists the wounds that an attempt has not closed, or that an earlier life has left.
func (m *mender) lasting() (all []savedWound) {
	for _, w := range m.wounds {
		if w.attempts > 0 || w.disputed {
			all = append(all, savedWound{w.g.spec.ID, w.from, w.disputed})
		}
	}
	return all
}
