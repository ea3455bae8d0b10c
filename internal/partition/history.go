package partition

import (
	"encoding/binary"
	"fmt"
	"math/bits"

	"galgo/internal/storage/segment"
)

// A restore, a recovery from a lost majority, and a crash of the machine under a topic that does not sync all take the last
// messages from a partition. Consumers may have read those, and would skip new messages that got the same offsets.
//
// So the log records the Lineage in which the partition takes sends. Before a send, the primary compares that with the present
// one. If messages may have been lost in between, it proposes OpHistory, and the send then leaves a gap. A gap is always followed
// by its batch, so a partition that takes no send keeps its end. See docs/internals/decisions/0047-gaps.md.

// Lineage identifies the events that can have taken messages from a partition.
type Lineage struct {
	Restored   bool
	Recoveries uint32 // grows with each recovery of the group from a lost majority
	// Cache identifies the page cache on which acknowledged messages depend, or is 0 if they are synced first.
	Cache uint64
}

// History is the body of OpHistory, which needs feature level 5. OpRaise must precede it.
//
//	off  size  field
//	  0     8  resume at   no later batch gets a lower offset, until a purge
//	  8     8  time        of the prepare, µs
//	 16     8  cache
//	 24     4  recoveries
//	 28     1  restored    0 or 1
type History struct {
	Lineage
	ResumeAt, Time uint64
}

const historySize = 29

// Append encodes the operation as the body of a log entry, and appends it to b.
func (h History) Append(b []byte) []byte {
	le := binary.LittleEndian
	b = le.AppendUint64(le.AppendUint64(le.AppendUint64(b, h.ResumeAt), h.Time), h.Cache)
	return append(le.AppendUint32(b, h.Recoveries), boolByte(h.Restored))
}

// DecodeHistory reads the body of OpHistory.
func DecodeHistory(b []byte) (History, error) {
	if len(b) != historySize || b[28] > 1 {
		return History{}, fmt.Errorf("partition: history body has %d bytes, want %d, of which the last is 0 or 1", len(b), historySize)
	}
	le := binary.LittleEndian
	return History{Lineage{b[28] == 1, le.Uint32(b[24:]), le.Uint64(b[16:])}, le.Uint64(b), le.Uint64(b[8:])}, nil
}

// Nothing that has survived says how many offsets were lost, so a gap is derived from the time in which they can have been given out.
const (
	// GapMin is the least that GapSize returns. It tells a client that a shorter run of missing offsets is no gap.
	GapMin = 1_000_000
	// epochOffsets is the size of an offset epoch; see metadata.Partition.EpochBase.
	epochOffsets = 1_000_000_000_000
	// A gap has one more offset for each of the first gapSteep µs, which is 28 hours, and one for each later ms.
	gapSteep = 100_000_000_000
	gapMax   = epochOffsets / 2
	// gapUntimed is the gap if the clock has been set back.
	gapUntimed = 1_000_000_000
	// earliestBatch is the start of 2025 in µs, before which no partition existed.
	earliestBatch = 1_735_689_600_000_000
)

// GapSize returns more offsets than a partition is assumed to give out between two times, in µs. It grows with the second, so
// that another restore of the same backup also passes the offsets of the first restore.
func GapSize(since, now uint64) uint64 {
	if since = max(since, earliestBatch); now <= since {
		return gapUntimed
	}
	steep := min(now-since, gapSteep)
	return min(GapMin+steep+(now-since-steep)/1000, gapMax)
}

// fitGap shrinks a gap that begins at an offset to about half of the room in the offset epoch at most. Beyond the epoch, a purge
// would lower the offsets that Kafka clients see. It scales the gap, because a plain limit would give two restores the same offsets.
func fitGap(gap, at uint64) uint64 {
	if at >= epochOffsets {
		return gap
	}
	unscaled := min(gap, max((epochOffsets-at)/100, GapMin))
	hi, lo := bits.Mul64(gap-unscaled, at)
	excess, _ := bits.Div64(hi, lo, epochOffsets)
	return gap - excess
}

// Circumstances is what the primary knows of a partition besides its log.
type Circumstances struct {
	Recoveries uint32
	Cache      uint64 // of this node, whether or not the partition syncs
	Syncs      bool
	Now        uint64 // µs
	Gap        func(since, now uint64) uint64
}

// DueHistory returns the OpHistory that must precede the next batch, if any. Its Time is the lowest that the prepare may have,
// and leaves a timestamp for each block of the gap.
func (f *Frontier) DueHistory(c Circumstances) (h History, due bool) {
	was := &f.history
	h.Lineage = Lineage{Restored: f.imports == imported, Recoveries: c.Recoveries}
	if !c.Syncs {
		h.Cache = c.Cache
	}
	if h.Lineage == was.Lineage {
		return h, false
	}
	h.ResumeAt = f.NextBase()
	if h.Restored != was.Restored || h.Recoveries != was.Recoveries || was.Cache != 0 && was.Cache != c.Cache {
		h.ResumeAt += fitGap(c.Gap(max(f.time, was.Time), c.Now), h.ResumeAt)
	}
	h.Time = f.time + segment.GapBlocks(h.ResumeAt-f.next)
	return h, true
}

// GapDue reports whether the next batch that m applies follows a gap, or may, because m is a copy. It ignores c.Now and c.Gap.
func (c Circumstances) GapDue(m *Machine) bool {
	applied := Frontier{next: m.NextOffset(), imports: m.imports, history: m.history.History}
	c.Gap = GapSize
	h, _ := applied.DueHistory(c)
	return isCopying(m) || max(h.ResumeAt, applied.NextBase()) > applied.next
}

// NoteHistory records that an OpHistory was appended to the replicated log.
func (f *Frontier) NoteHistory(h History) { f.history = h }

// NextBase returns the offset that Stamp gives the next batch.
func (f *Frontier) NextBase() uint64 { return max(f.next, f.history.ResumeAt) }

// historyState is what level 5 adds to the state of a partition.
type historyState struct {
	History              // the last one
	producersKept bool   // by a purge, so their offsets may be beyond the end
	source        Source // the last one
	losses        Losses
	thinningBegun bool // The last rewrite to begin thins its inputs, and has not swapped.
}

const historyStateSize = historySize + 1

func (s historyState) append(b []byte) []byte {
	return append(s.History.Append(b), boolByte(s.producersKept))
}

func (d *decoder) history() historyState {
	if !d.fits(1, historyStateSize) {
		return historyState{}
	}
	h, err := DecodeHistory(d.Fixed("history", historySize))
	kept := d.Uint8("kept")
	d.FailIf("history", err != nil || kept > 1)
	return historyState{History: h, producersKept: kept == 1}
}

// Losses tells which offsets of a partition lack their messages since the last purge, above its first offset.
type Losses struct {
	// From and To are the last gap that a send has left, and Previous is the end of the gap before it. The offsets of a gap that
	// does not exist are 0.
	Previous, From, To uint64
	// Thinned is the offset below which retention may have removed all messages but those that queues have pinned. Only in a copy that
	// has yet to get these is it beyond the end.
	Thinned uint64
	// ThinnedAt is the time of the last swap that has thinned, in µs, and rises with each. One below Thinned, after pins have ended,
	// shows only here. A count would repeat its values after a recovery.
	ThinnedAt uint64
}

// LossesSize is the length of encoded Losses.
const LossesSize = 40

// endThinningAt keeps the messages that follow an incomplete copy out of the range that its source had thinned.
func (l *Losses) endThinningAt(next uint64) {
	l.Thinned = min(l.Thinned, next)
	if l.Thinned == 0 {
		l.ThinnedAt = 0
	}
}

// Any reports whether there is a gap, or a segment was thinned.
func (l Losses) Any() bool { return l.To > 0 || l.Thinned > 0 }

// Append appends the fields, u64 each.
func (l Losses) Append(b []byte) []byte {
	for _, n := range [...]uint64{l.Previous, l.From, l.To, l.Thinned, l.ThinnedAt} {
		b = binary.LittleEndian.AppendUint64(b, n)
	}
	return b
}

// ReadLosses decodes the first LossesSize bytes of b.
func ReadLosses(b []byte) Losses {
	le := binary.LittleEndian
	return Losses{le.Uint64(b), le.Uint64(b[8:]), le.Uint64(b[16:]), le.Uint64(b[24:]), le.Uint64(b[32:])}
}

const sourceAndLossesSize = sourceSize + LossesSize + 1

func (s historyState) appendSourceAndLosses(b []byte) []byte {
	return append(s.losses.Append(s.source.Append(b)), boolByte(s.thinningBegun))
}

// sourceAndLosses decodes what version 10 adds to a checkpoint.
func (d *decoder) sourceAndLosses(c *Checkpoint) {
	if !d.fits(1, sourceAndLossesSize) {
		return
	}
	source, err := DecodeSource(d.Fixed("source", sourceSize))
	d.FailIf("source", err != nil || source != Source{} && (source.Version == 0 || c.imports == notImported))
	l := ReadLosses(d.Fixed("losses", LossesSize))
	d.FailIf("losses", l.Previous > l.From || l.From > l.To || l.To > c.Next || (l.Thinned > 0) != (l.ThinnedAt > 0))
	d.FailIf("thinned", l.Thinned > c.Next && (source.Version == 0 || c.imports != importing))
	thins := d.Uint8("thins")
	d.FailIf("thins", thins > 1)
	c.history.source, c.history.losses, c.history.thinningBegun = source, l, thins == 1
}
