package backup

import (
	"context"
	"time"

	"galgo/internal/sys/clock"
)

const (
	// uploadsMax limits the packs in flight, and so the memory of a backup.
	uploadsMax = 3
	// pacedShare is the part of its full speed at which an upload runs.
	pacedShare = 2.0 / 3
)

// packsInFlight leaves memory for the pack that is being filled.
func (o *Options) packsInFlight() int {
	if o.Memory == 0 {
		return uploadsMax
	}
	return max(int(min(o.Memory/uint64(o.PackSize), uploadsMax+1))-1, 1)
}

// The phases of a pacer, which repeat.
const (
	// phaseWarmUp uses up buffers and the burst allowance of a cloud disk, which would make the speed look too high.
	phaseWarmUp = iota
	phaseMeasure
	phaseLimit
)

// phaseMin is the least duration of each phase.
var phaseMin = [...]time.Duration{phaseWarmUp: 2 * time.Second, phaseMeasure: 3 * time.Second, phaseLimit: 5 * time.Minute}

// pacer keeps an upload from saturating a disk or a link, where the requests of clients would queue behind it. It measures
// the full speed from time to time, and stays below that in between. Pauses in proportion to the work would not do, because
// a disk that is throttled to a rate is fast until it stalls.
type pacer struct {
	clock    clock.Clock
	inFlight int // the most bytes that uploads buffer; a measurement needs at least as many

	limiter *clock.Limiter // nil outside of phaseLimit
	phase   int
	since   time.Time // of the phase
	bytes   int       // in the phase
}

// Wait returns when n more bytes may be uploaded, or with the cause of ctx's end.
func (p *pacer) Wait(ctx context.Context, n int) error {
	now := p.clock.Now()
	if p.since.IsZero() {
		p.since = now
	}
	if took := now.Sub(p.since); took >= phaseMin[p.phase] && (p.bytes >= p.inFlight || p.phase == phaseLimit) {
		if p.limiter = nil; p.phase == phaseMeasure {
			p.limiter = clock.NewLimiter(p.clock, uint64(pacedShare*float64(p.bytes)/took.Seconds()))
		}
		p.phase, p.since, p.bytes = (p.phase+1)%len(phaseMin), now, 0
	}
	if p.bytes += n; p.limiter == nil {
		return context.Cause(ctx)
	}
	return p.limiter.Wait(ctx, n)
}

// budgeted makes an upload also wait for the budget that it shares with the other background work on its disk.
type budgeted struct {
	limiter
	clock clock.Clock
	spend func(bytes uint64) (wait uint64)
}

func (b budgeted) Wait(ctx context.Context, n int) error {
	if wait := b.spend(uint64(n)); wait > 0 {
		clock.Sleep(ctx, b.clock, time.Duration(wait)*time.Microsecond)
	}
	return b.limiter.Wait(ctx, n)
}
