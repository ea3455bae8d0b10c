package data

import "galgo/internal/replica"

// trustTicks is how long a sweep counts for offers of checkpoints: ten minutes.
const trustTicks = 60_000

// sweeper verifies all segments of a group at full speed, before its checkpoint is offered to a peer or after a sign of
// corruption at an unknown position.
type sweeper struct {
	host    *replica.Host
	checker *rangeChecker
	ckpt    *checkpointer

	sweeps   []*dataGroup // groups that wait for their next range to be read
	sweeping int          // ranges being read
}

// sweep is the examination of a whole group, without pauses.
type sweep struct {
	cursor
	waiting []func(sound bool)
}

// sweepWaitersMax bounds those who wait for a sweep. Each holds one of the core's reads, which repair needs too.
const sweepWaitersMax = 20

func (g *dataGroup) unhurt() bool { return g.mending.wounds == 0 && g.machine.Patched() == 0 }

// whenExamined calls done when the group was examined lately, with whether its files may be given to a peer.
func (sp *sweeper) whenExamined(g *dataGroup, done func(sound bool)) {
	if g.mending.sweep == nil && sp.host.Now() < g.mending.trusted {
		done(g.unhurt())
		return
	}
	sp.beginSweep(g, done)
}

// distrust has a group examined of which something is wrong, and nobody knows where.
func (sp *sweeper) distrust(g *dataGroup) {
	g.transfer.ForgetOffer()
	sp.ckpt.shedDropped(g)
	sp.beginSweep(g)
}

func (sp *sweeper) beginSweep(g *dataGroup, waiting ...func(bool)) {
	if s := g.mending.sweep; s != nil {
		if s.waiting = append(s.waiting, waiting...); len(s.waiting) > sweepWaitersMax {
			oldest := s.waiting[0]
			s.waiting = s.waiting[1:]
			oldest(false) // who asks repeats the question
		}
		return
	}
	g.mending.sweep = &sweep{g.firstCursor(), waiting}
	sp.sweeps = append(sp.sweeps, g)
	sp.sweepOn()
}

// sweepsAtOnce bounds the stretches of sweeps that are under way.
const sweepsAtOnce = 4

// sweepOn reads the next stretch of the group whose turn it is: a large one must not hold up the others.
func (sp *sweeper) sweepOn() {
	for len(sp.sweeps) > 0 && sp.sweeping < sweepsAtOnce {
		g := sp.sweeps[0]
		s := g.mending.sweep
		sp.sweeps = sp.sweeps[1:]
		again := func(uint64) {
			sp.sweeping, sp.sweeps = sp.sweeping-1, append(sp.sweeps, g)
			sp.sweepOn()
		}
		if sp.checker.checkNext(g, &s.cursor, sweepBytes, again) {
			sp.sweeping++
			continue
		}
		g.mending.sweep, g.mending.trusted = nil, sp.host.Now()+trustTicks
		for _, done := range s.waiting {
			done(g.unhurt())
		}
	}
}
