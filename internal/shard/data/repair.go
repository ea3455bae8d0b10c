package data

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"galgo/internal/partition"
	"galgo/internal/replica/corruption"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// Limits of the repairer. It ignores corruption beyond these limits, which the scrub or the next
// poll then finds again.
const (
	rangesMax      = 4096
	groupRangesMax = 256
	pollsMax       = 1024     // polls that wait for one range
	patchedMax     = 64 << 20 // bytes of patches that wait to be written
)

// The shortest and the longest pause between attempts to repair a range, in ticks.
const (
	repairPauseMin = 25
	repairPauseMax = 3000
)

// repairer repairs corrupt ranges of segments with batches from other replicas; see "Segment
// repair" in docs/internals/repair.md. It works on one range at a time, in rounds. A round requests copies
// from the peers, votes on them, and gives the resulting patches to the partition, which serves
// them from memory until they are written.
type repairer struct {
	*env
	background *sched.Budget
	peers      *rangeClient
	ckpt       *checkpointer
	inCluster  bool

	ranges   []*corruptRange
	busy     bool
	due      bool // a range may be ready for an attempt, or a file may be repaired
	files    []corruptSegment
	patching []*dataGroup // groups with patches to write
	serving  int          // requests of peers that wait for this disk
}

// groupRepair is the state of repairs and full scans for one group.
type groupRepair struct {
	ranges   int
	disputed int  // ranges on which the replicas disagree without a majority
	patching bool // the group is in repairer.patching
	failures int  // consecutive failures to write patches
	paused   bool // writing patches is paused after a failure
	fullScan *cursor
	// keptDistrusted means that files have stayed from a state that may have misplaced batches.
	keptDistrusted bool
	droppedBelow   segment.Position  // a peer's checkpoint may have dropped the segments before it, and a fetch may remove their files
	wanted         *segment.Manifest // of that checkpoint; nil if it is not known
}

// isDropped reports whether the segment of a position needs no repair, because a transfer is about to replace it. A
// segment that the peer's checkpoint lists stays, and its corruption with it.
func (r *groupRepair) isDropped(at segment.Position) bool {
	return at.Before(r.droppedBelow) && (r.wanted == nil || !r.wanted.Lists(at))
}

// corruptRange is a range of a segment that is known or suspected to be corrupt.
type corruptRange struct {
	g         *dataGroup
	from      segment.Position
	until     uint64
	contested bool // another replica has different batches in this range
	disputed  bool
	polls     []waitingPoll

	attempts int // failed attempts
	pause    int // ticks until the next attempt
	attempt
}

// attempt is one pass over a corrupt range, in one or more rounds.
type attempt struct {
	at         *segment.Position // start of the next round; nil before the first
	open       *segment.Position // first batch that the votes have left undecided
	incomplete bool              // a replica has not responded
}

type waitingPoll struct {
	pos  uint64
	done func(repaired bool)
}

// corruptSegment is a segment with an unrepaired finding.
type corruptSegment struct {
	g  *dataGroup
	at segment.Position
	corruption.Finding
	damaged     bool // see useUpload
	salvageable bool // see segment.Tier.SetSalvageable
}

// Repair starts a repair at the position where a poll has found corruption. It calls done on the event loop, with true
// once a new poll can read the batch, or with false if that is not possible now.
func (d *Shard) Repair(id vsr.GroupID, at segment.Position, done func(repaired bool)) {
	w := d.repairer.suspect(d.groups.byID[id], at)
	if w == nil || len(w.polls) >= pollsMax || w.pause > 0 && !w.incomplete {
		done(false)
		return
	}
	w.polls, w.pause = append(w.polls, waitingPoll{at.Pos, done}), 0
}

// suspect returns the corrupt range that contains a position, and creates it if necessary. It
// returns nil if the segment is gone or a limit is reached.
func (m *repairer) suspect(g *dataGroup, at segment.Position) *corruptRange {
	m.due = true
	for _, w := range m.ranges {
		if w.g == g && w.from.SameSegment(at) && w.from.Pos <= at.Pos && at.Pos < w.until {
			return w
		}
	}
	if g.scan(at) == nil || g.repair.isDropped(at) || len(m.ranges) >= rangesMax || g.repair.ranges >= groupRangesMax {
		return nil
	}
	w := &corruptRange{g: g, from: at, until: at.Pos + 1}
	m.ranges = append(m.ranges, w)
	g.repair.ranges++
	return w
}

// suspectMissing starts the repair of the files that a start has found missing or too short.
//
// A fetch may have removed the oldest segments to make room, and the checkpoint lists them until the
// transfer is complete. So these count as dropped until the group has caught up; see suspectKept.
func (m *repairer) suspectMissing(g *dataGroup) {
	if !g.replica.Alone() {
		g.repair.droppedBelow = g.machine.Store().MissingBelow()
	}
	for _, at := range g.machine.Store().Missing() {
		if !g.tier().AcceptMissing(at) {
			m.suspect(g, at)
		}
	}
}

// suspectKept starts the repair of the missing segments that counted as dropped, but that a group still
// has now that it has caught up.
func (m *repairer) suspectKept(g *dataGroup) {
	below := g.repair.droppedBelow
	g.repair.droppedBelow, g.repair.wanted = segment.Position{}, nil
	for _, at := range g.machine.Store().Missing() {
		if at.Before(below) && !g.tier().AcceptMissing(at) {
			m.suspect(g, at)
		}
	}
}

// contest is like suspect, for a range in which another replica has different batches than this
// one.
func (m *repairer) contest(g *dataGroup, from segment.Position, until uint64) *corruptRange {
	m.setSalvageable(g, from, false)
	w := m.suspect(g, from)
	if w != nil {
		w.contested, w.until = true, max(w.until, until)
	}
	return w
}

// hasRange reports whether the segment of a position has a corrupt range.
func (m *repairer) hasRange(g *dataGroup, at segment.Position) bool {
	return slices.ContainsFunc(m.ranges, func(w *corruptRange) bool { return w.g == g && w.from.SameSegment(at) })
}

func (m *repairer) tick() {
	for _, w := range m.ranges {
		if w.pause > 0 {
			w.pause--
			m.due = m.due || w.pause == 0
		}
	}
}

// turn closes the ranges of deleted segments, resolves findings, and starts the next round if none
// is running.
func (m *repairer) turn() {
	for m.due && !m.busy {
		m.due = false
		for _, w := range slices.Clone(m.ranges) {
			if w.g.scan(w.from) == nil && !w.g.installing() || w.g.repair.isDropped(w.from) {
				m.closeRange(w)
			}
		}
		m.files = slices.DeleteFunc(m.files, m.resolveFile)
		if w := m.next(); w != nil {
			m.busy = true
			m.runRound(w)
		}
	}
}

// next chooses the range for the next round. Ranges that polls wait for come first.
func (m *repairer) next() (next *corruptRange) {
	patched := 0
	m.patching = slices.DeleteFunc(m.patching, func(g *dataGroup) bool {
		size := g.machine.Store().Patched()
		patched, g.repair.patching = patched+size, size > 0
		return size == 0
	})
	stuck := slices.ContainsFunc(m.patching, func(g *dataGroup) bool { return g.repair.failures > 0 })
	for _, w := range m.ranges {
		switch {
		case patched >= patchedMax && stuck:
			w.resumePolls(w.until, false)
		case patched >= patchedMax:
		case len(w.polls) > 0:
			return w
		case w.pause == 0 && (next == nil || w.attempts < next.attempts):
			next = w
		}
	}
	return next
}

// resolveFile reports whether a segment has been repaired or deleted, and updates its finding if
// so.
func (m *repairer) resolveFile(s corruptSegment) bool {
	switch x := s.g.scan(s.at); {
	case s.g.installing(), s.awaitsRecall():
		return false
	case x == nil || s.g.repair.isDropped(s.at):
		m.findings.Forget(s.Same)
	case x.Patched() || m.hasRange(s.g, s.at):
		return false
	default:
		m.findings.Repaired(s.Finding)
	}
	return true
}

// installing reports whether the group's store may be closed for a peer's checkpoint. That keeps
// most segments, and their corruption with them.
func (g *dataGroup) installing() bool { return g.install.active && !g.gone }

// runJob runs a job on the segment of a range, and calls then if it succeeds. Otherwise it
// postpones the range.
func (m *repairer) runJob(w *corruptRange, job func(*segment.Scanner) error, then func(*segment.Scanner)) {
	x, machine := w.g.scan(w.from), w.g.machine
	if x == nil {
		m.postpone(w)
		return
	}
	m.exec.Go(sched.QueueScrub, func() error { return job(x) }, func(err error) {
		if err == nil && w.g.machine == machine {
			then(x)
			return
		}
		switch {
		case err == nil || errors.Is(err, partition.ErrStale) || w.attempts <= 1:
		case errors.Is(err, partition.ErrNoMemory):
			m.report(w, x, err.Error(), "; if that lasts, give the node more memory")
		default:
			if m.useUpload(w, x, &segment.VoteResult{Fault: err.Error()}) {
				return
			}
			m.report(w, x, err.Error(), "; check the device and the permissions of the file")
		}
		w.incomplete = true
		m.postpone(w)
	})
}

// runRound requests copies of a range from the peers and votes on them.
func (m *repairer) runRound(w *corruptRange) {
	if w.at == nil {
		pos, at := w.from.Pos, new(segment.Position)
		m.runJob(w, func(x *segment.Scanner) (err error) {
			*at, err = x.BatchStart(pos)
			return err
		}, func(*segment.Scanner) {
			w.attempt = attempt{at: at}
			m.runRound(w)
		})
		return
	}
	m.peers.request(vsr.MessageRequestCopy, rangeOf(*w.at, 0), &rangeRequest{
		g: w.g, wanted: vsr.MessageCopy,
		hurried: func() bool { return len(w.polls) > 0 && !w.contested },
		done:    func(responses []membership.Frame, all bool) { m.vote(w, responses, all) },
	})
}

func (m *repairer) vote(w *corruptRange, responses []membership.Frame, all bool) {
	h := segment.VoteInput{From: *w.at, Replicas: w.g.replica.Members().Len(), Learner: w.g.replica.IsLearner()}
	for i := range responses {
		if a := &responses[i]; len(a.Data) > 0 && positionOf(a.Range).SameSegment(h.From) {
			h.Copies = append(h.Copies, segment.Copy{Replica: uint8(a.From()), From: positionOf(a.Range), Batches: a.Data})
		}
	}
	w.incomplete = w.incomplete || !all
	if w.contested && !all {
		h.Contested = w.until
	}
	var j segment.VoteResult
	m.runJob(w, func(x *segment.Scanner) (err error) {
		j, err = x.Vote(h)
		return err
	}, func(x *segment.Scanner) {
		m.notifyDissenters(w, x, &j)
		if needsUpload(w, &h, &j) && m.useUpload(w, x, &j) {
			return
		}
		m.applyVote(w, x, &j)
		m.advance(w, x, &j)
	})
}

func (m *repairer) notifyDissenters(w *corruptRange, x *segment.Scanner, j *segment.VoteResult) {
	for _, node := range j.Dissenters {
		if sched.ShouldLog(w.attempts) {
			m.note("another replica has different messages in a segment; if a majority has outvoted that replica, it repairs its segment by itself; otherwise the replicas keep comparing until one version has a majority", "replica", node, "group", w.g.spec.ID, "file", x.File(), "outvoted", !j.Disputed)
		}
		m.peers.sendRange(w.g, membership.NodeID(node), vsr.MessageRecheck, rangeOf(*w.at, j.Next.Pos+1))
	}
}

// applyVote passes the patches to the partition, reports the result to the operator, and resumes
// the polls that it has decided.
func (m *repairer) applyVote(w *corruptRange, x *segment.Scanner, j *segment.VoteResult) {
	m.patch(w.g, j.Patches)
	switch {
	case j.Disputed:
		w.dispute()
		m.report(w, x, j.Fault, "; this node refuses polls of the partition: start all nodes, or remove this file on the node that has the wrong messages")
	case j.Undecided != nil && j.KeyUnknown:
		m.report(w, x, j.Fault, "; add that key to system.encryption.older_keys")
	case j.Undecided != nil && w.open == nil:
		m.report(w, x, j.Fault, "; no intact copy was found: start all nodes, or stop this node and restore the file from a backup, or delete the segment")
	case len(j.Patches) > 0:
		m.report(w, x, j.Fault, "")
	}
	if j.Undecided != nil {
		w.resumePolls(j.Undecided.Pos, w.open == nil)
		w.open, w.until = cmp.Or(w.open, j.Undecided), max(w.until, j.Next.Pos, j.Undecided.Pos+1)
	}
	w.resumePolls(j.Next.Pos, w.open == nil)
}

func (m *repairer) advance(w *corruptRange, x *segment.Scanner, j *segment.VoteResult) {
	switch {
	case !j.Disputed && j.Next.Pos > w.at.Pos && j.Next.Pos < x.End() && (j.More || j.Next.Pos < w.until):
		w.at = new(j.Next)
		m.busy, m.due = false, true
	case w.open != nil:
		w.from = *w.open
		if !j.Disputed && !w.incomplete {
			w.endDispute()
		}
		m.postpone(w)
		m.merge(w)
	default:
		m.closeRange(w)
		m.busy, m.due = false, true
	}
}

// report records a finding for the segment of a range. advice is set if the range stays corrupt,
// and then replaces the text of an earlier finding.
func (m *repairer) report(w *corruptRange, x *segment.Scanner, fault, advice string) {
	f := corruption.Finding{Kind: corruption.InSegment, Group: w.g.spec.ID, File: x.File(), Detail: fault}
	known := slices.ContainsFunc(m.files, func(s corruptSegment) bool { return s.Same(f) })
	if !known {
		m.files = append(m.files, corruptSegment{g: w.g, at: w.from, Finding: f})
	}
	f.Detail += advice
	if !known || advice != "" && sched.ShouldLog(w.attempts) {
		m.findings.Found(f)
	}
	w.g.transfer.ForgetOffer() // the offer's checksum may cover the corrupt bytes
}

func (w *corruptRange) dispute() {
	if !w.disputed {
		w.disputed, w.contested = true, true
		w.g.repair.disputed++
	}
}

// resumePolls resumes the polls that wait for a batch before a position.
func (w *corruptRange) resumePolls(before uint64, repaired bool) {
	polls := w.polls
	w.polls = nil
	for _, p := range polls {
		if p.pos < before {
			p.done(repaired)
		} else {
			w.polls = append(w.polls, p)
		}
	}
}

// postpone ends a failed attempt and schedules the next one.
func (m *repairer) postpone(w *corruptRange) {
	w.at, w.pause = nil, min(repairPauseMin<<min(w.attempts, 8), repairPauseMax)
	w.attempts++
	w.resumePolls(w.until, false)
	m.busy, m.due = false, true
}

// merge folds a range into another one that has turned out to start at the same position.
func (m *repairer) merge(w *corruptRange) {
	for _, o := range m.ranges {
		if o != w && o.g == w.g && o.from == w.from {
			o.until, o.contested = max(o.until, w.until), o.contested || w.contested
			if w.disputed {
				o.dispute()
			}
			m.closeRange(w)
			return
		}
	}
}

func (m *repairer) closeRange(w *corruptRange) {
	m.ranges = slices.DeleteFunc(m.ranges, func(o *corruptRange) bool { return o == w })
	w.g.repair.ranges--
	w.endDispute()
	w.resumePolls(w.until, true)
}

func (w *corruptRange) endDispute() {
	if w.disputed {
		w.disputed = false
		w.g.repair.disputed--
	}
}

func (m *repairer) patch(g *dataGroup, patches []segment.Patch) {
	if len(patches) == 0 {
		return
	}
	g.machine.Store().Patch(patches)
	if !g.repair.patching {
		g.repair.patching, m.patching = true, append(m.patching, g)
	}
	m.groups.activate(g)
}

// writePatches starts the next job that writes a group's patches. If it fails, the group's other
// writes continue.
func (m *repairer) writePatches(g *dataGroup) {
	if !g.repair.patching || g.repair.paused || g.gone || g.install.active {
		return
	}
	j := g.machine.Store().NextRepair()
	if j == nil {
		return
	}
	m.exec.Go(g.segmentQueue(), j.Run, func(err error) {
		g.machine.Store().RepairDone(j, err)
		m.patchesWritten(g, j, err)
		m.due = true
		if g.gone {
			g.removeFiles(m.env)
		} else {
			m.groups.activate(g)
		}
	})
}

func (m *repairer) patchesWritten(g *dataGroup, j *segment.RepairJob, err error) {
	switch k := &g.repair; {
	case errors.Is(err, segment.ErrSync):
		m.fail(err)
	case err != nil:
		k.paused, k.failures = true, k.failures+1
		if sched.ShouldLog(k.failures) {
			m.note("cannot write the repair of a corrupt file; polls get the correct messages from memory until a retry succeeds", "group", g.spec.ID, "err", err)
		}
	default:
		k.failures = 0
		g.transfer.ForgetOffer()
		if j.Index {
			m.findings.Repaired(corruption.Finding{Kind: corruption.InIndex, Group: g.spec.ID, File: j.File, Detail: "rebuilt from its segment"})
		}
	}
}

// resume retries failed patch writes. On a single node, which gets no ticks while it is idle, it
// also advances the pauses of the ranges.
func (m *repairer) resume(elapsed time.Duration) {
	m.due = len(m.ranges)+len(m.files)+len(m.patching) > 0
	for _, g := range m.patching {
		if g.repair.paused {
			g.repair.paused = false
			m.groups.activate(g)
		}
	}
	if !m.inCluster { // A single node has no ticks.
		for _, w := range m.ranges {
			w.pause = max(0, w.pause-int(elapsed/(10*time.Millisecond)))
		}
	}
}
