package partition

import "slices"

// ForecastHorizon is how far a forecast looks ahead, in µs: to the next pass of retention.
const ForecastHorizon = 60 * 1e6

// Forecast counts the stored messages that a change of the rules would delete.
type Forecast struct {
	Limited   uint64 // by the limits of age and size, within ForecastHorizon
	Compacted uint64 // of the others, by compaction once their segments are sealed
	Displaced uint64 // an upper bound for those that are beyond the size, and stay until enough messages have followed them
	AtMost    bool   // The numbers are upper bounds.
}

// Add adds the forecast of another partition.
func (f *Forecast) Add(other Forecast) {
	*f = Forecast{f.Limited + other.Limited, f.Compacted + other.Compacted, f.Displaced + other.Displaced, f.AtMost || other.AtMost}
}

// Foresee counts what the limits of the rule to would release, beyond those of the rule from. It changes nothing. Only a read can
// tell what compaction would remove from the rest, so it returns the pass that has all the messages in question.
func (m *Machine) Foresee(from, to Retention) (f Forecast, pass Cleaning) {
	// The next pass would observe the segments, and begin to count the age of those that have grown.
	ages := m.log.ages
	defer func() { m.log.ages = ages }()
	m.log.ages = slices.Clone(ages)
	m.log.observe(to.Uptime)
	for _, r := range []*Retention{&from, &to} {
		r.Now, r.Uptime = r.Now+ForecastHorizon, r.Uptime+ForecastHorizon
	}

	before, after := holds{m, &from}, holds{m, &to}
	first, below := max(before.releasedOnceSealed(), m.log.first()), after.releasedOnceSealed()
	if below > first {
		pinned, mayBePinned := m.Queues.Pinned(first, below)
		f.Limited = m.log.messagesBetween(first, below)
		f.Limited -= min(f.Limited, pinned)
		f.AtMost = mayBePinned > 0
	}
	kept := max(first, below)
	if to.Keep < from.Keep || after.displaced(kept) > before.displaced(first) { // Otherwise they would go as soon without the change.
		f.Displaced = m.log.messagesBetween(kept, after.displaced(kept))
	}
	if to.Compaction.Enabled {
		pass = after.wholePass(kept)
	}
	return f, pass
}

// releasedOnceSealed is released with the active segment, which Sealable ends so that it can expire too.
func (h holds) releasedOnceSealed() uint64 {
	below, _ := h.released()
	s, ok := h.log.active()
	if ok && max(h.log.store.Low(), below) == s.Base && s.expired(*h.rule) && h.letGo(s.Last) {
		return s.Last + 1
	}
	return min(below, h.truncatable())
}

// letGo reports whether no holder keeps the messages up to an offset from a limit.
func (h holds) letGo(last uint64) bool {
	return last < min(h.from(byLimit), h.truncatable()) && (!h.rule.KeepUnread || last < h.from(byHeldLimit))
}

// displaced returns the end of the segment with the offset first, if the messages from there on exceed the size, and that segment
// stays only because too few follow it. Otherwise it returns 0.
func (h holds) displaced(first uint64) uint64 {
	store, size := h.log.store, uint64(0)
	oldest := store.Find(first)
	for i := oldest; i < store.Len(); i++ {
		size += countedSize(store.At(i))
	}
	if h.rule.Bytes == 0 || size <= h.rule.Bytes || !h.letGo(store.At(oldest).Last) {
		return 0
	}
	return store.At(oldest).Last + 1
}

// wholePass returns a pass over all messages from an offset on that are old enough for compaction, sealed or not.
func (h holds) wholePass(from uint64) Cleaning {
	c := Cleaning{Generation: h.Generation(), DeletedBelow: from, TombstonesBelow: h.cleaned.expiredBelow(*h.rule), Newest: h.newestEnd() - 1}
	first := h.log.store.Find(from)
	end := first
	for end < h.log.store.Len() && h.log.at(end).isPastMinLag(*h.rule) {
		end++
	}
	if end == first {
		return Cleaning{}
	}
	c.take(h.log.store, first, end)
	c.Aborted = h.Transactions.aborted.Within(c.Segments[0].Base, c.end())
	if h.Queues.Len() > 0 {
		c.Pins = h.Queues.Pins(c.Segments[0].Base, c.end())
	}
	return c
}

// Unreadable returns how many messages of a pass no reader gets, because they are trimmed or aborted.
func (c *Cleaning) Unreadable() (n uint64) {
	if len(c.Segments) > 0 && c.Segments[0].Removed == 0 {
		n = c.DeletedBelow - min(c.DeletedBelow, c.Segments[0].Base)
	}
	for _, r := range c.Aborted {
		n += r.To - r.From
	}
	return n
}

// messagesBetween counts the stored messages from an offset up to the end of a segment.
func (l *messageLog) messagesBetween(from, below uint64) (n uint64) {
	for i := l.store.Find(from); i < l.store.Find(below); i++ {
		s := l.store.At(i)
		n += min(s.Messages(), s.Last+1-from)
	}
	return n
}
