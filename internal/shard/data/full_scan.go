package data

// fullScanner verifies all segments of a group at full speed, after a sign of corruption at an unknown position.
type fullScanner struct {
	checker *rangeChecker
	ckpt    *checkpointer

	waiting []*dataGroup // groups that wait for their next range to be read
	running int          // ranges being read
}

func (g *dataGroup) intact() bool { return g.repair.ranges == 0 && g.machine.Store().Patched() == 0 }

// rescan starts a full scan of a group that has corruption at an unknown position.
func (fs *fullScanner) rescan(g *dataGroup) {
	g.transfer.ForgetOffer()
	fs.ckpt.requestIfObsolete(g)
	if g.repair.fullScan == nil {
		g.repair.fullScan = new(g.firstCursor())
		fs.waiting = append(fs.waiting, g)
		fs.advance()
	}
}

// findMissing looks for the file of a group that a write has found missing. A full scan leaves out the replacement.
func (fs *fullScanner) findMissing(g *dataGroup) {
	fs.rescan(g)
	if at, ok := g.machine.Store().Rewriter().Replacement(); ok {
		fs.checker.repairer.suspect(g, at)
	}
}

// fullScansAtOnce limits the ranges that full scans read concurrently.
const fullScansAtOnce = 4

// advance starts reading more ranges. The groups take turns, so that a large one does not delay the
// others.
func (fs *fullScanner) advance() {
	for len(fs.waiting) > 0 && fs.running < fullScansAtOnce {
		g := fs.waiting[0]
		fs.waiting = fs.waiting[1:]
		again := func(uint64) {
			fs.running, fs.waiting = fs.running-1, append(fs.waiting, g)
			fs.advance()
		}
		if fs.checker.checkNext(g, g.repair.fullScan, fullScanBytes, again) {
			fs.running++
			continue
		}
		g.repair.fullScan = nil
	}
}
