package data

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"galgo/internal/partition"
	"galgo/internal/replica/corruption"
	"galgo/internal/replica/sched"
	"galgo/internal/vsr"
)

// This file has the steps of "Mending segments" in docs/protocol.md.

// Bounds of a shard. The scrub, or the next poll, finds again what does not fit.
const (
	woundsMax      = 4096
	groupWoundsMax = 256
	pollsMax       = 1024     // that wait for one wound
	patchedMax     = 64 << 20 // bytes that wait to be written
)

// The first and the longest pause between attempts at a wound, in ticks.
const (
	woundPauseMin = 25
	woundPauseMax = 3000
)

// mender is what a shard knows of damage in its segments. It treats one wound at a time, for one round of copies.
type mender struct {
	*env
	peers      *questions
	replicated bool

	wounds   []*wound
	treating bool
	due      bool // a wound may be ready, or a file whole
	sick     []sickFile
	patching []*dataGroup // with patches to write
	serving  int          // requests of peers that wait for this disk
}

// groupMending is the part of that which belongs to one group.
type groupMending struct {
	wounds   int
	disputed int  // of them
	patching bool // in mender.patching
	failures int  // in a row, of writing patches
	paused   bool // after such a failure
	sweep    *sweep
	trusted  uint64 // tick until which the last sweep counts
}

// wound is a range of a segment that is, or may be, damaged.
type wound struct {
	g         *dataGroup
	from      partition.Position
	until     uint64
	contested bool // another replica has other batches there
	disputed  bool
	polls     []waitingPoll

	attempts int // that have failed
	pause    int // ticks until the next
	attempt
}

// attempt is one way through a wound.
type attempt struct {
	at      *partition.Position // nil: not begun
	open    *partition.Position // the first batch that stays undecided
	unheard bool                // a replica has not answered
}

type waitingPoll struct {
	pos  uint64
	done func(mended bool)
}

// sickFile is a segment that waits in Findings.
type sickFile struct {
	g  *dataGroup
	at partition.Position
	corruption.Finding
}

// Repair is for a poll that has failed at a spot. done runs on the loop when a new plan can read the batch there, or
// with false if that cannot be had now.
func (d *Shard) Repair(id vsr.GroupID, at partition.Position, done func(mended bool)) {
	w := d.mender.suspect(d.groups.byID[id], at)
	if w == nil || len(w.polls) >= pollsMax || w.pause > 0 && !w.unheard {
		done(false)
		return
	}
	w.polls, w.pause = append(w.polls, waitingPoll{at.Pos, done}), 0
}

// suspect returns the wound that has a spot, a new one if need be; nil if there can be none.
func (m *mender) suspect(g *dataGroup, at partition.Position) *wound {
	m.due = true
	for _, w := range m.wounds {
		if w.g == g && w.from.SameSegment(at) && w.from.Pos <= at.Pos && at.Pos < w.until {
			return w
		}
	}
	if g.examine(at) == nil || len(m.wounds) >= woundsMax || g.mending.wounds >= groupWoundsMax {
		return nil
	}
	w := &wound{g: g, from: at, until: at.Pos + 1}
	m.wounds = append(m.wounds, w)
	g.mending.wounds++
	return w
}

// contest is suspect for a range in which another replica has other batches.
func (m *mender) contest(g *dataGroup, from partition.Position, until uint64) *wound {
	w := m.suspect(g, from)
	if w != nil {
		w.contested, w.until = true, max(w.until, until)
	}
	return w
}

// wounded reports whether the segment of a spot has a wound.
func (m *mender) wounded(g *dataGroup, at partition.Position) bool {
	return slices.ContainsFunc(m.wounds, func(w *wound) bool { return w.g == g && w.from.SameSegment(at) })
}

func (m *mender) tick() {
	for _, w := range m.wounds {
		if w.pause > 0 {
			w.pause--
			m.due = m.due || w.pause == 0
		}
	}
}

// turn does what is due for wounds, once in a turn.
func (m *mender) turn() {
	for m.due && !m.treating {
		m.due = false
		for _, w := range slices.Clone(m.wounds) {
			if w.g.examine(w.from) == nil {
				m.closeWound(w)
			}
		}
		m.sick = slices.DeleteFunc(m.sick, m.discharge)
		if w := m.next(); w != nil {
			m.treating = true
			m.treat(w)
		}
	}
}

// next picks the wound to treat. Polls come first.
func (m *mender) next() (next *wound) {
	patched := 0
	m.patching = slices.DeleteFunc(m.patching, func(g *dataGroup) bool {
		size := g.machine.Patched()
		patched, g.mending.patching = patched+size, size > 0
		return size == 0
	})
	stuck := slices.ContainsFunc(m.patching, func(g *dataGroup) bool { return g.mending.failures > 0 })
	for _, w := range m.wounds {
		switch {
		case patched >= patchedMax && stuck:
			w.answer(w.until, false)
		case patched >= patchedMax:
		case len(w.polls) > 0:
			return w
		case w.pause == 0 && (next == nil || w.attempts < next.attempts):
			next = w
		}
	}
	return next
}

// discharge reports whether a file waits no longer, and tells Findings why.
func (m *mender) discharge(s sickFile) bool {
	switch x := s.g.examine(s.at); {
	case x == nil:
		m.findings.Forget(s.Same)
	case x.Patched() || m.wounded(s.g, s.at):
		return false
	default:
		m.findings.Repaired(s.Finding)
	}
	return true
}

// onWound runs a job on the segment of a wound, and goes on with then.
func (m *mender) onWound(w *wound, job func(*partition.Scanner) error, then func(*partition.Scanner)) {
	x, machine := w.g.examine(w.from), w.g.machine
	if x == nil {
		m.postponeWound(w)
		return
	}
	m.exec.Go(sched.QueueScrub, func() error { return job(x) }, func(err error) {
		if err == nil && w.g.machine == machine {
			then(x)
			return
		}
		if err != nil && !errors.Is(err, partition.ErrStale) && w.attempts > 1 {
			m.reportWound(w, x, err.Error(), "; check the device, and the rights of the file")
		}
		w.unheard = true
		m.postponeWound(w)
	})
}

// treat is one round: it asks for copies, and judges.
func (m *mender) treat(w *wound) {
	if w.at == nil {
		pos, at := w.from.Pos, new(partition.Position)
		m.onWound(w, func(x *partition.Scanner) (err error) {
			*at, err = x.BatchStart(pos)
			return err
		}, func(*partition.Scanner) {
			w.attempt = attempt{at: at}
			m.treat(w)
		})
		return
	}
	m.peers.ask(vsr.MessageRequestCopy, rangeOf(*w.at, 0), &question{
		g: w.g, wanted: vsr.MessageCopy,
		hurried: func() bool { return len(w.polls) > 0 && !w.contested },
		done:    func(answers []vsr.Message, all bool) { m.judge(w, answers, all) },
	})
}

func (m *mender) judge(w *wound, answers []vsr.Message, all bool) {
	h := partition.VoteInput{From: *w.at, Replicas: w.g.group.Members().Count}
	for i := range answers {
		if a := &answers[i]; len(a.Data) > 0 && spotOf(a.Range).SameSegment(h.From) {
			h.Copies = append(h.Copies, partition.Copy{Replica: a.From, From: spotOf(a.Range), Batches: a.Data})
		}
	}
	if w.unheard = w.unheard || !all; w.contested && !all {
		h.Contested = w.until
	}
	var j partition.VoteResult
	m.onWound(w, func(x *partition.Scanner) (err error) {
		j, err = x.Vote(h)
		return err
	}, func(x *partition.Scanner) {
		m.tellDissent(w, x, &j)
		m.takeJudgement(w, x, &j)
		m.advanceWound(w, x, &j)
	})
}

func (m *mender) tellDissent(w *wound, x *partition.Scanner, j *partition.VoteResult) {
	for _, replica := range j.Dissenters {
		if sched.ShouldLog(w.attempts) {
			m.note("another replica has other messages in a segment", "replica", replica, "group", w.g.spec.ID, "file", x.File(), "outvoted", !j.Disputed)
		}
		m.peers.sendRange(w.g, replica, vsr.MessageRecheck, rangeOf(*w.at, j.Next.Pos+1))
	}
}

// takeJudgement gives the patches to the machine, and tells operator and polls.
func (m *mender) takeJudgement(w *wound, x *partition.Scanner, j *partition.VoteResult) {
	m.patch(w.g, j.Patches)
	switch {
	case j.Disputed:
		w.dispute()
		m.reportWound(w, x, j.Fault, "; the partition answers no polls here: start all nodes, or remove this file on the node that is wrong")
	case j.Undecided != nil && j.KeyUnknown:
		m.reportWound(w, x, j.Fault, "; add that key to system.encryption.older_keys")
	case j.Undecided != nil && w.open == nil:
		m.reportWound(w, x, j.Fault, "; no sound copy was found: start all nodes, or stop this one and restore the file from a backup, or delete the segment")
	case len(j.Patches) > 0:
		m.reportWound(w, x, j.Fault, "")
	}
	if j.Undecided != nil {
		w.answer(j.Undecided.Pos, w.open == nil)
		w.open, w.until = cmp.Or(w.open, j.Undecided), max(w.until, j.Next.Pos, j.Undecided.Pos+1)
	}
	w.answer(j.Next.Pos, w.open == nil)
}

func (m *mender) advanceWound(w *wound, x *partition.Scanner, j *partition.VoteResult) {
	switch {
	case !j.Disputed && j.Next.Pos > w.at.Pos && j.Next.Pos < x.End() && (j.More || j.Next.Pos < w.until):
		w.at = new(j.Next)
		m.treating, m.due = false, true
	case w.open != nil:
		if w.from = *w.open; !j.Disputed && !w.unheard {
			w.endDispute()
		}
		m.postponeWound(w)
		m.mergeWound(w)
	default:
		m.closeWound(w)
		m.treating, m.due = false, true
	}
}

// reportWound has the file wait in Findings. Advice, for what stays damaged, replaces what was said before.
func (m *mender) reportWound(w *wound, x *partition.Scanner, fault, advice string) {
	f := corruption.Finding{Kind: corruption.InSegment, Group: w.g.spec.ID, File: x.File(), Detail: fault}
	known := slices.ContainsFunc(m.sick, func(s sickFile) bool { return s.Same(f) })
	if !known {
		m.sick = append(m.sick, sickFile{w.g, w.from, f})
	}
	if f.Detail += advice; !known || advice != "" && sched.ShouldLog(w.attempts) {
		m.findings.Found(f)
	}
	w.g.transfer.ForgetOffer() // its checksum may cover the wrong bytes
}

func (w *wound) dispute() {
	if !w.disputed {
		w.disputed, w.contested = true, true
		w.g.mending.disputed++
	}
}

// answer ends the polls that wait for a batch before a position.
func (w *wound) answer(before uint64, mended bool) {
	polls := w.polls
	w.polls = nil
	for _, p := range polls {
		if p.pos < before {
			p.done(mended)
		} else {
			w.polls = append(w.polls, p)
		}
	}
}

// postponeWound ends an attempt that has failed.
func (m *mender) postponeWound(w *wound) {
	w.at, w.pause = nil, min(woundPauseMin<<min(w.attempts, 8), woundPauseMax)
	w.attempts++
	w.answer(w.until, false)
	m.treating, m.due = false, true
}

// mergeWound closes a wound that has turned out to begin where another one does.
func (m *mender) mergeWound(w *wound) {
	for _, o := range m.wounds {
		if o != w && o.g == w.g && o.from == w.from {
			if o.until, o.contested = max(o.until, w.until), o.contested || w.contested; w.disputed {
				o.dispute()
			}
			m.closeWound(w)
			return
		}
	}
}

func (m *mender) closeWound(w *wound) {
	m.wounds = slices.DeleteFunc(m.wounds, func(o *wound) bool { return o == w })
	w.g.mending.wounds--
	w.endDispute()
	w.answer(w.until, true)
}

func (w *wound) endDispute() {
	if w.disputed {
		w.disputed = false
		w.g.mending.disputed--
	}
}

func (m *mender) patch(g *dataGroup, patches []partition.Patch) {
	if len(patches) == 0 {
		return
	}
	g.machine.Patch(patches)
	if !g.mending.patching {
		g.mending.patching, m.patching = true, append(m.patching, g)
	}
	m.groups.activate(g)
}

// writePatches starts the next job that writes patches of a group. Its failure does not hold up other writes.
func (m *mender) writePatches(g *dataGroup) {
	if !g.mending.patching || g.mending.paused || g.gone || g.install.active {
		return
	}
	j := g.machine.NextRepair()
	if j == nil {
		return
	}
	m.exec.Go(sched.QueueSegments, j.Run, func(err error) {
		g.machine.RepairDone(j, err)
		m.patchesWritten(g, j, err)
		if m.due = true; g.gone {
			g.removeFiles(m.env)
		} else {
			m.groups.activate(g)
		}
	})
}

func (m *mender) patchesWritten(g *dataGroup, j *partition.RepairJob, err error) {
	switch k := &g.mending; {
	case errors.Is(err, partition.ErrSync):
		m.fail(err)
	case err != nil:
		if k.paused, k.failures = true, k.failures+1; sched.ShouldLog(k.failures) {
			m.note("a damaged file was not written; polls get the right messages from memory, and it will be tried again", "group", g.spec.ID, "err", err)
		}
	default:
		k.failures = 0
		g.transfer.ForgetOffer()
		if j.Index {
			m.findings.Repaired(corruption.Finding{Kind: corruption.InIndex, Group: g.spec.ID, File: j.File, Detail: "made anew from its segment"})
		}
	}
}

// resume lets time pass for what no tick reaches: a single node has none while it is idle.
func (m *mender) resume(elapsed time.Duration) {
	m.due = len(m.wounds)+len(m.sick)+len(m.patching) > 0
	for _, g := range m.patching {
		if g.mending.paused {
			g.mending.paused = false
			m.groups.activate(g)
		}
	}
	if !m.replicated {
		for _, w := range m.wounds {
			w.pause = max(0, w.pause-int(elapsed/(10*time.Millisecond)))
		}
	}
}
