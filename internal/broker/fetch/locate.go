package fetch

import (
	"context"

	"galgo"
	"galgo/internal/api/position"
	"galgo/internal/metadata"
)

// A producer's time outside these bounds, the years 1973 and 5138 in ms, was given in a wrong unit.
const (
	plausibleMin = 1e11
	plausibleMax = 1e14
)

// Locate is Peek with a choice of the clock, and without the time of the message.
func (f *Fetcher) Locate(ctx context.Context, p *metadata.Partition, from galgo.PollingStrategy, clock position.Clock) (position.Spot, Span, galgo.Code) {
	stored, span, code := f.Peek(ctx, p, from, false)
	if code != galgo.CodeOK {
		return stored, span, code
	}
	spot, code := f.ByClock(ctx, p, from, clock, stored, span)
	return spot, span, code
}

// ByClock is Locate for a caller that has the results of Peek.
func (f *Fetcher) ByClock(ctx context.Context, p *metadata.Partition, from galgo.PollingStrategy, clock position.Clock, stored position.Spot, span Span) (position.Spot, galgo.Code) {
	if from.Kind != galgo.PollFromTimestamp || clock != position.ProducerClock {
		return stored, galgo.CodeOK
	}
	s := f.newTimeSearch(ctx, &Log{partition: p})
	if s.types.AppendTime && !s.types.Changed() {
		return stored, galgo.CodeOK
	}
	base, ms := s.log.Base(), int64(from.Value/1000)
	found, code := s.first(base+span.First, base+span.End, ms, from.Value%1000)
	spot := position.Spot{Offset: span.End, End: span.End}
	if found != notFound {
		spot.Offset = uint64(found.offset) - base
	}
	if ms >= plausibleMin && ms < plausibleMax && (found.time >= plausibleMax || found == notFound && s.passed < plausibleMin) {
		return stored, code
	}
	if stored.Time == from.Value { // It was copied from that message, whose own time is earlier, and which must not be skipped.
		spot.Offset = min(spot.Offset, stored.Offset)
	}
	return spot, code
}
