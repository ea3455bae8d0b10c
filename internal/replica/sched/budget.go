package sched

import "sync"

const (
	// SlowWriteTicks is the age at which a write or a sync of a log shows that the disk is overloaded. It is far below the
	// shortest election timeout.
	SlowWriteTicks = 20
	// budgetMin is the rate in bytes per second that background work always gets.
	budgetMin = 8 << 20
	// budgetPeriod is the time in µs between two changes of the rate.
	budgetPeriod = 1_000_000
	// Each job gets 1/shareMin of the rate, however much the work that does not wait takes.
	shareMin = 4
	// budgetWaitMax is the longest wait in µs for the next step.
	budgetWaitMax = 2 * budgetPeriod
	// fastPeriodsMax is the number of periods without a slow write after which the limit ends.
	fastPeriodsMax = 300
	// The disk counts as overloaded after overloadedFrom periods with slow writes, until overloadedUntil periods have had none.
	overloadedFrom  = 30
	overloadedUntil = 10
)

// Budget is the rate of disk I/O that all background work of a node shares: compaction, backups, the scrub, and catching up.
//
// There is no limit until a log is slow while such work runs. The rate is then halved, and rises slowly again. A fixed rate
// would be wrong for most disks. Pauses in proportion to the work would not do either, because a cloud disk is fast until
// it has used up its allowance.
//
// It is safe for concurrent use. A nil Budget has no limit.
type Budget struct {
	clock Clock

	mu          sync.Mutex
	rate        uint64 // bytes per second; 0 means no limit
	paidAt      uint64 // the time at which the rate has paid for all that was spent
	producedAt  uint64
	fastPeriods uint64 // periods since the last slow write
	slowPeriods uint64 // see overloadedFrom

	// These describe the current period.
	began, spent, produced uint64
	slow                   bool

	spentRate, producedRate uint64 // in the period before
}

// NewBudget returns a budget without a limit.
func NewBudget(c Clock) *Budget { return &Budget{clock: c} }

// NoteSlowWrite reports a write of a log that has taken SlowWriteTicks.
func (b *Budget) NoteSlowWrite() {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.advance()
	if b.fastPeriods >= overloadedUntil {
		b.slowPeriods = 0
	}
	if b.fastPeriods > 0 { // Any slow write keeps a limit, because the work may have used little only for the slowness of the disk.
		b.fastPeriods, b.slowPeriods = 0, b.slowPeriods+1
	}
	if used := max(b.spent, b.spentRate); used > budgetMin && !b.slow { // With less, something else is the cause.
		if b.rate > 0 {
			used = min(used, b.rate)
		}
		b.rate, b.slow = max(used/2, budgetMin, b.producedRate), true
	}
}

// Overloaded returns the rate in bytes per second, which is 0 without a limit, and reports whether writes keep being slow.
func (b *Budget) Overloaded() (rate uint64, overloaded bool) {
	if b == nil {
		return 0, false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.advance()
	return b.rate, b.slowPeriods >= overloadedFrom && b.fastPeriods < overloadedUntil
}

// NoteProduced counts bytes of messages. Background work gets at least as many, because it must keep up with producers that
// overload the disk by themselves.
func (b *Budget) NoteProduced(bytes uint64) {
	if b == nil {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.producedAt = b.advance()
	b.produced += bytes
}

// Produced returns the bytes of messages per second, or 0 if there have been none for two seconds.
func (b *Budget) Produced() uint64 {
	if b == nil {
		return 0
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.advance()-b.producedAt > 2*budgetPeriod { // The rate is a mean over all periods since the last call.
		return 0
	}
	return max(b.produced, b.producedRate)
}

// Spend counts bytes of background work, and returns how many µs that work should wait before its next step. Work for which
// another node waits does not, and so goes before the rest.
func (b *Budget) Spend(bytes uint64) (wait uint64) {
	if b == nil {
		return 0
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	now := b.advance()
	b.spent += bytes
	if b.rate == 0 {
		return 0
	}
	// The allowance makes up for the time that a step takes, and for the length of a tick.
	const allowance = budgetPeriod / 10
	b.paidAt = min(max(b.paidAt, now-min(now, allowance))+bytes*budgetPeriod/b.rate, now+budgetWaitMax)
	return min(b.paidAt-min(b.paidAt, now), bytes*budgetPeriod/(b.rate/shareMin))
}

// advance ends the period if it is over, and returns the time.
func (b *Budget) advance() uint64 {
	now := b.clock.Now()
	periods := (now - b.began) / budgetPeriod // If the clock went back, this wraps around, and the limit ends.
	if periods == 0 {
		return now
	}
	b.fastPeriods += periods
	b.spentRate, b.producedRate = b.spent/periods, b.produced/periods
	if b.fastPeriods > fastPeriodsMax {
		b.rate = 0
	} else if b.rate > 0 {
		if !b.slow && b.spentRate > b.rate/2 {
			b.rate += b.rate / 16
		}
		b.rate = max(b.rate, b.producedRate)
	}
	b.began, b.spent, b.produced, b.slow = now, 0, 0, false
	return now
}

// Share is the use of a Budget by one job that cannot block.
type Share struct {
	Budget        *Budget
	spentAt, wait uint64
}

// Spend counts the bytes of a step.
func (s *Share) Spend(bytes uint64) {
	if s.wait = s.Budget.Spend(bytes); s.wait > 0 {
		s.spentAt = s.Budget.clock.Now()
	}
}

// Ready reports whether the next step may begin.
func (s *Share) Ready() bool { return s.wait == 0 || s.Budget.clock.Now()-s.spentAt >= s.wait }
