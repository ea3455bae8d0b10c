package vsr

import "fmt"

// ErrContradiction is the ErrInvalidMessage of a log that lacks an op which this replica has applied. A quorum has then
// forgotten that op, as it can after a disk was reverted.
var ErrContradiction = fmt.Errorf("%w", ErrInvalidMessage)

// ContradictionAdvice tells an operator what to do about ErrContradiction.
const ContradictionAdvice = "another node has probably run on an old copy of its disk, and acknowledged writes may be left only here; " +
	"keep a copy of this data directory, compare it with the others by galgo verify, and then replace this disk"

// flawContradiction is the flaw that Check reports as ErrContradiction.
const flawContradiction = "its log lacks an op that is committed on this replica"

// shortLogTimeouts is the number of election timeouts for which the log of a view may end below the applied ops. That is usual
// for a moment, because a checkpoint can overtake a start_view.
const shortLogTimeouts = 5

// noteLogLength records since when the start_view messages of a view have ended below the applied ops. The log of a running
// view never shrinks, so one that ends below its predecessor shows that they are old, and the count begins again.
func (c *Core) noteLogLength(m *Message) {
	if m.Op >= c.log.base {
		c.shortLog = startViewReceipt{}
	} else if c.shortLog.tick == 0 || c.shortLog.view != m.View || m.Op < c.shortLogEnd {
		c.shortLog = startViewReceipt{m.View, c.now}
	}
	c.shortLogEnd = m.Op
}

// flawOfLength checks a start_view.
func (c *Core) flawOfLength(m *Message) string {
	lasts := c.shortLog.tick > 0 && c.shortLog.view == m.View && c.now > c.shortLog.tick+uint64(shortLogTimeouts*c.timing.ElectionTicks)
	viewRuns := m.View == c.view && c.clocks.silent < c.timing.ElectionTicks
	return unless(!lasts || !viewRuns || m.Op >= c.log.base || m.Op < c.shortLogEnd || c.settled(), flawContradiction)
}
