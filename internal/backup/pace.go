package backup

import (
	"context"
	"time"

	"galgo/internal/clock"
)

const (
	// restMin is the shortest pause of the reader. Shorter ones are added up.
	restMin = time.Millisecond
	// uploadsMax limits the packs in flight, and so the memory of a backup.
	uploadsMax = 3
	// packsTimed is the number of packs over which the throughput of uploads is measured.
	packsTimed = 4
)

// pacer keeps an upload from saturating a disk or a link, where the requests of clients would queue behind it. It needs
// no setting, because it derives its limits from the speeds that it sees. A nil pacer limits nothing.
type pacer struct {
	clock clock.Clock

	readSince time.Time
	owed      time.Duration // the pause that is due

	packs      int // whose uploads have started
	timedSince time.Time
	alone      time.Duration // for packsTimed uploads, one after the other
	concurrent bool
}

// beginRead marks the start of the work that the next rest pays for.
func (p *pacer) beginRead() {
	if p != nil {
		p.readSince = p.clock.Now()
	}
}

// rest pauses so that reading takes at most 60 % of the time.
func (p *pacer) rest(ctx context.Context) {
	if p == nil {
		return
	}
	now := p.clock.Now()
	worked := min(max(now.Sub(p.readSince), 0), time.Second) // A clock that jumps must not stop the backup.
	if p.owed += worked * 2 / 3; p.owed >= restMin {
		clock.Sleep(ctx, p.clock, p.owed)
		p.owed = max(min(p.owed-p.clock.Now().Sub(now), 0), -restMin)
	}
}

// uploads returns the number of packs that may be in flight.
func (p *pacer) uploads() int {
	if p == nil || p.concurrent {
		return uploadsMax
	}
	return 1
}

// started is called when the upload of a pack has started. The first packs go one at a time, and the next ones together.
// They stay together only if that is much faster, as it is where the speed of one connection is the limit.
func (p *pacer) started() {
	if p == nil {
		return
	}
	const aloneEnd = packsTimed
	const togetherStart = aloneEnd + uploadsMax - 1 // Until then no pack waits for another.
	switch now := p.clock.Now(); p.packs {
	case 0, togetherStart:
		p.timedSince = now
	case aloneEnd:
		p.alone, p.concurrent = now.Sub(p.timedSince), true
	case togetherStart + 2*uploadsMax:
		together := now.Sub(p.timedSince) * packsTimed / (2 * uploadsMax)
		p.concurrent = together*3/2 <= p.alone
	}
	p.packs++
}
