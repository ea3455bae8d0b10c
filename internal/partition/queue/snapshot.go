package queue

import (
	"iter"
	"slices"
	"strings"

	"galgo/internal/message/codec"
)

const (
	// SnapshotMax bounds an encoded Snapshot, in bytes. That is room for about two million delayed or dead messages.
	SnapshotMax = 16 << 20
	// SnapshotUsual is the most that a snapshot takes for the sake of reasons, and the bound for a mirror below level 7.
	SnapshotUsual = 1 << 20
	// roomyQueueBytes is what all partitions of a queue take for the sake of reasons, because each round of a mirror reads them.
	roomyQueueBytes = 4 << 20
	// reasonShortest is the length below which a reason says nothing.
	reasonShortest = 16
)

// exportedPagesMax keeps a snapshot to the last few thousand exported messages, since each round of a mirror reads it.
const exportedPagesMax = exportedRunsMax / pageRunsMax

// Snapshot is what a mirror copies of a queue in one partition. The messages below Next that no run has are finished.
type Snapshot struct {
	Counters
	Next uint64
	Runs []Run // with their times on the wall clock; a Leased one has none, and no holder
	// Cut means that Next is lower than at the source, so that the snapshot fits. Later messages are delivered again.
	Cut bool
}

func (t *Table) dump(id uint32, from uint64) Result {
	result, reasons, q := Result{Next: End}, 0, *t.get(id)
	if pages := q.sets[Exported].pages; len(pages) > exportedPagesMax {
		q.sets[Exported] = q.sets[Exported].copyPages(pages[len(pages)-exportedPagesMax].first.From, End)
	}
	for r := range q.runs(from, End, t.clocks) {
		if len(result.Runs) == ScanRunsMax || reasons >= partReasonBytes {
			result.Next = r.From
			break
		}
		if r.State == Leased {
			r.Holder, r.Time = 0, 0
		}
		result.Runs, reasons = AppendRun(result.Runs, r), reasons+len(r.Reason)
	}
	return result
}

// Collector builds a Snapshot from dumps. If that grows large, it gives up the ends of reasons before anything that decides
// whether a job runs.
type Collector struct {
	Snapshot
	limit, roomy int // bytes
	reasonMax    int
}

// NewCollector takes the most bytes of the snapshot, and the number of partitions that its queue has.
func NewCollector(limit int, partitions uint32) *Collector {
	return &Collector{limit: limit, roomy: min(SnapshotUsual, roomyQueueBytes/int(max(partitions, 1))), reasonMax: ReasonMax}
}

// Add takes the reply to the next Dump, and reports whether another one is needed from Next on. Each message is in one reply, so
// none is missed while it changes its state.
func (c *Collector) Add(dumped Result, status *Status) (more bool) {
	c.Counters, c.Next = status.Counters, min(dumped.Next, status.Next)
	behind := newOrderKeeper(c.Runs)
	for _, r := range dumped.Runs {
		c.append(behind.place(r))
	}
	for c.reasonMax > 0 && c.size() > c.roomy {
		c.halveReasons()
	}
	if c.size() > c.limit { // They count as finished, so nothing runs again without them.
		c.Runs = slices.DeleteFunc(c.Runs, func(r Run) bool { return r.State == Exported })
	}
	for c.size() > c.limit {
		kept := len(c.Runs) * 7 / 8
		c.Next, c.Runs, c.Cut = c.Runs[kept].From, c.Runs[:kept], true
	}
	return dumped.Next != End && !c.Cut
}

func (c *Collector) size() int { return len(c.Append(nil)) }

func (c *Collector) append(r Run) {
	if len(r.Reason) > c.reasonMax {
		r.Reason = strings.ToValidUTF8(r.Reason[:c.reasonMax], "")
	}
	c.Runs = AppendRun(c.Runs, r)
}

func (c *Collector) halveReasons() {
	c.reasonMax /= 2
	if c.reasonMax < reasonShortest {
		c.reasonMax = 0
	}
	all := c.Runs
	c.Runs = all[:0]
	for _, r := range all {
		c.append(r)
	}
}

// orderKeeper has what the earlier dumps of a snapshot have shown. A key may have gone on since, so that a later dump has another of
// its messages in progress.
type orderKeeper struct {
	open       map[uint64]bool
	hasBacklog bool
}

func newOrderKeeper(earlier []Run) orderKeeper {
	k := orderKeeper{open: map[uint64]bool{}}
	for _, r := range earlier {
		if r.Key != 0 && (r.State == Waiting || DeadPass.occupies(r.State)) {
			k.open[r.Key] = true
		}
		k.hasBacklog = k.hasBacklog || r.State == Backlog
	}
	return k
}

// place returns a run of the next dump in a state in which it overtakes nothing.
func (k orderKeeper) place(r Run) Run {
	switch {
	case r.Key == 0, r.State != Waiting && !DeadPass.occupies(r.State):
	case k.hasBacklog:
		return Run{From: r.From, To: r.To, Key: r.Key, State: Backlog}
	case k.open[r.Key]:
		return Run{From: r.From, To: r.To, Key: r.Key, State: Waiting}
	}
	return r
}

// HasLeases reports whether a worker has any message.
func (s *Snapshot) HasLeases() bool {
	return slices.ContainsFunc(s.Runs, func(r Run) bool { return r.State == Leased })
}

// Parts is Table.Parts for a queue with an id, at a time in µs. Where they begin and end does not depend on first, so a later
// attempt can go on with those that an earlier one has left.
func (s *Snapshot) Parts(id uint32, first, end, wall uint64) iter.Seq[*Part] {
	within := func(runs []Run, from uint64) iter.Seq[Run] {
		return func(yield func(Run) bool) {
			for _, r := range runs {
				if max(r.From, from) < min(r.To, end) && !yield(r.Within(from, end)) {
					return
				}
			}
		}
	}
	return func(yield func(*Part) bool) {
		if s.Next < first { // The queue then starts by itself.
			return
		}
		Part{Queue: id, Wall: wall, Counters: s.Counters, Scan: Scan{To: min(s.Next, end)}}.split(within(s.Runs, 0), func(p *Part) bool {
			p.Runs = slices.Collect(within(p.Runs, first))
			return yield(p)
		})
	}
}

// Append encodes the snapshot.
func (s *Snapshot) Append(b []byte) []byte {
	return appendRuns(appendNumbers(s.Counters.append(b), s.Next, bit(s.Cut)), s.Runs)
}

// DecodeSnapshot decodes and validates a snapshot. All fields are varints.
//
//	counters, as in a checkpoint
//	next, cut 0 or 1, runs: count and each packed, ascending
func DecodeSnapshot(b []byte) (*Snapshot, error) {
	d := decoder{codec.NewReader("snapshot of a queue", b)}
	d.FailIf("size", len(b) > SnapshotMax)
	s := &Snapshot{Counters: d.counters(), Next: d.number(), Cut: d.number() == 1, Runs: slices.Collect(d.runs)}
	next := uint64(0)
	for _, r := range s.Runs {
		d.FailIf("run", !r.isValid() || r.From < next || r.To > s.Next || r.Time > TimeMax)
		next = r.To
	}
	return s, d.endOf(b, s.Append)
}
