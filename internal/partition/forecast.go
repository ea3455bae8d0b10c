package partition

import "slices"

// ForecastHorizon is how far a forecast looks ahead, in µs: to the next pass of retention.
const ForecastHorizon = 60 * 1e6

// Forecast counts the stored messages that a change of the rules would delete.
type Forecast struct {
	Limited   uint64 // by the limits of age and size, within ForecastHorizon
	Compacted uint64 // of the others, by compaction once their segments are sealed
	AtMost    bool   // The numbers are upper bounds.
}

// Add adds the forecast of another partition.
func (f *Forecast) Add(other Forecast) {
	f.Limited, f.Compacted, f.AtMost = f.Limited+other.Limited, f.Compacted+other.Compacted, f.AtMost || other.AtMost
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

	first, _ := holds{m, &from}.releasedOnceSealed()
	first = max(first, m.log.first())
	below, awaitsSends := holds{m, &to}.releasedOnceSealed()
	if below > first {
		pinned, mayBePinned := m.Queues.Pinned(first, below)
		f.Limited = m.log.messagesBetween(first, below)
		f.Limited -= min(f.Limited, pinned)
		f.AtMost = awaitsSends || mayBePinned > 0
	}
	if to.Compaction.Enabled {
		pass = holds{m, &to}.wholePass(max(first, below))
	}
	return f, pass
}

// releasedOnceSealed is released with the active segment, which Sealable and Roll end so that it can go too. If that is far
// too large, it goes only when enough messages have followed it.
func (h holds) releasedOnceSealed() (below uint64, awaitsSends bool) {
	r := h.rule
	below, _ = h.released()
	s, ok := h.log.active()
	if !ok || max(h.log.store.Low(), below) != s.Base || s.Last >= min(h.from(byLimit), h.truncatable()) {
		return min(below, h.truncatable()), false
	}
	mayGo := !r.KeepUnread || h.from(byHeldLimit) > s.Last
	switch {
	case s.expired(*r) && mayGo:
		return s.Last + 1, false
	case r.Bytes > 0 && r.RollBytes > 0 && s.Size > r.Bytes+2*r.RollBytes && mayGo:
		return s.Last + 1, true
	}
	return below, false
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
