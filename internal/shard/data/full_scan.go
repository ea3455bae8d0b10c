package data

import "galgo/internal/replica"

// scanValidTicks is how long a full scan is valid for checkpoint offers: ten minutes.
const scanValidTicks = 60_000

// fullScanner verifies all segments of a group at full speed, before its checkpoint is offered to a peer or after a sign of
// corruption at an unknown position.
type fullScanner struct {
	host    *replica.Host
	checker *rangeChecker
	ckpt    *checkpointer

	waiting []*dataGroup // groups that wait for their next range to be read
	running int          // ranges being read
}

// fullScan is a running scan of all segments of one group.
type fullScan struct {
	cursor
	waiting []func(sound bool)
}

// fullScanWaitersMax limits the callers that wait for one scan. Each holds one of the VSR core's
// read slots, which log repair needs too.
const fullScanWaitersMax = 20

func (g *dataGroup) intact() bool { return g.repair.ranges == 0 && g.machine.Store().Patched() == 0 }

// whenVerified calls done once the group has a recent full scan. Its argument says whether the
// files may be sent to a peer.
func (fs *fullScanner) whenVerified(g *dataGroup, done func(sound bool)) {
	if g.repair.fullScan == nil && fs.host.Now() < g.repair.verifiedUntil {
		done(g.intact())
		return
	}
	fs.begin(g, done)
}

// rescan starts a full scan of a group that has corruption at an unknown position.
func (fs *fullScanner) rescan(g *dataGroup) {
	g.transfer.ForgetOffer()
	fs.ckpt.requestIfObsolete(g)
	fs.begin(g)
}

// findMissing looks for the file of a group that a write has found missing. A full scan leaves out the replacement.
func (fs *fullScanner) findMissing(g *dataGroup) {
	fs.rescan(g)
	if at, ok := g.machine.Store().Rewriter().Replacement(); ok {
		fs.checker.repairer.suspect(g, at)
	}
}

func (fs *fullScanner) begin(g *dataGroup, waiting ...func(bool)) {
	if s := g.repair.fullScan; s != nil {
		s.waiting = append(s.waiting, waiting...)
		if len(s.waiting) > fullScanWaitersMax {
			oldest := s.waiting[0]
			s.waiting = s.waiting[1:]
			oldest(false) // the peer repeats its request
		}
		return
	}
	g.repair.fullScan = &fullScan{g.firstCursor(), waiting}
	fs.waiting = append(fs.waiting, g)
	fs.advance()
}

// fullScansAtOnce limits the ranges that full scans read concurrently.
const fullScansAtOnce = 4

// advance starts reading more ranges. The groups take turns, so that a large one does not delay the
// others.
func (fs *fullScanner) advance() {
	for len(fs.waiting) > 0 && fs.running < fullScansAtOnce {
		g := fs.waiting[0]
		s := g.repair.fullScan
		fs.waiting = fs.waiting[1:]
		again := func(uint64) {
			fs.running, fs.waiting = fs.running-1, append(fs.waiting, g)
			fs.advance()
		}
		if fs.checker.checkNext(g, &s.cursor, fullScanBytes, again) {
			fs.running++
			continue
		}
		g.repair.fullScan, g.repair.verifiedUntil = nil, fs.host.Now()+scanValidTicks
		for _, done := range s.waiting {
			done(g.intact())
		}
	}
}
