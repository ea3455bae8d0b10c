package queue

import (
	"cmp"
	"slices"
)

// change is the application of one op to its queue.
type change struct {
	*queue
	op       *Op
	log      *Log
	clocks   clocks
	setAside int // runs; see setAsideMax
}

func (c *change) apply() []Result {
	if c.order != c.op.Rules.Order {
		c.setOrder(c.op.Rules.Order)
	}
	if c.op.Rules.HiddenKeys && !c.hiddenKeys {
		c.assumeHiddenKeys()
	}
	results := make([]Result, len(c.op.Steps))
	for i := range c.op.Steps {
		results[i] = c.step(&c.op.Steps[i])
	}
	c.passTime()
	c.scan()
	c.advanceKeys(c.clocks.now(Ready))
	for i := range c.op.Steps {
		if s := &c.op.Steps[i]; s.Action == Take {
			results[i] = c.take(s)
		}
	}
	return results
}

// step applies any step but a take.
func (c *change) step(s *Step) Result {
	switch {
	case s.Epoch != 0 && s.Epoch != c.epoch:
		return s.refusal()
	case s.Action.IsAcknowledgement():
		return Result{Runs: c.acknowledge(s)}
	}
	switch s.Action {
	case Disconnect:
		for _, r := range c.heldBy(s.Holder, 0, End) {
			c.fail(r, c.backoff(r), Disconnected, "")
		}
	case Revive, Discard, Export:
		return c.changeDead(s)
	case Cancel, RunNow:
		return c.changeOpen(s)
	case Skip:
		c.rewound.remove(s.From, min(s.To, c.next))
		c.Vanished += c.sets[Backlog].remove(s.From, s.To)
	case Seek:
		c.rewind(c.log.clamp(s.From))
		c.restart(c.log.clamp(s.From), c.log)
	}
	return Result{}
}

// refusal returns the result of a step that changes nothing.
func (s *Step) refusal() Result {
	if s.Action.IsAcknowledgement() {
		return Result{Runs: []Run{{From: s.From, To: s.To}}}
	}
	return Result{Next: s.To}
}

// move gives the offsets and the key of a run the other fields of another.
func (c *change) move(r, to Run) {
	c.finish(r)
	to.From, to.To, to.Key = r.From, r.To, r.Key
	c.add(to)
}

func (c *change) add(r Run) {
	if r.State == Dead && (c.reasonBytes() >= ReasonsMax || c.mustShrink(c.op)) {
		r.Reason = ""
	}
	if r.State != Backlog {
		c.rewound.remove(r.From, r.To)
	}
	c.insert(r)
}

// export turns dead letters into exported ones, and forgets the oldest of those beyond the limit.
func (c *change) export(r Run) {
	set, exported, limit := &c.sets[Exported], r, uint64(exportedRunsMax)
	exported.State = Exported
	if c.op.Rules.Redrives {
		// A restore brings exported messages without their count.
		c.copies, c.copiedAt, limit = max(c.copies, set.messages)+r.Len(), c.clocks.now(Dead), ExportedMax
		if set.reasonBytes >= exportedReasonsMax {
			exported.Reason = ""
		}
	}
	c.move(r, exported)
	for set.runs > limit {
		c.finish(set.pages[0].first)
	}
}

// makeReady records whole seconds, so that runs which return together become one.
func (c *change) makeReady(r Run, attempts uint32) {
	c.move(r, Run{State: Ready, Attempts: attempts, Time: c.clocks.now(Ready) / 1000 * 1000})
}

func (c *change) heldBy(holder, from, to uint64) (held []Run) {
	for r := range c.sets[Leased].within(from, to) {
		if r.Holder == holder {
			held = append(held, r)
		}
	}
	return held
}

// acknowledge returns the offsets that it refuses.
func (c *change) acknowledge(s *Step) (refused []Run) {
	next := s.From
	for _, r := range c.heldBy(s.Holder, s.From, s.To) {
		refused, next = c.acknowledgeUnheld(refused, s, next, r.From), r.To
		switch s.Action {
		case Accept:
			c.accept(r)
		case Release:
			c.fail(r, c.backoff(r), Released, s.Reason)
		case Delay:
			c.fail(r, s.Time, Released, s.Reason)
		case Reject:
			c.fail(r, 0, Rejected, s.Reason)
		case Renew:
			r.Time = max(r.Time, c.clocks.in(Leased, s.Time))
			c.move(r, r)
		case GiveBack:
			if attempts := max(r.Attempts, 1) - 1; s.State == Retrying {
				c.move(r, Run{State: Retrying, Attempts: attempts, Time: c.clocks.in(Retrying, s.Time)})
			} else {
				c.makeReady(r, attempts)
			}
		case Vanish:
			c.Vanished += r.Len()
			c.finish(r)
		}
	}
	return c.acknowledgeUnheld(refused, s, next, s.To)
}

func (c *change) accept(r Run) {
	c.Accepted += r.Len()
	c.finish(r)
}

// acknowledgeUnheld appends the offsets that it refuses. Only a late or repeated Accept can succeed without a lease, and only
// for offsets that are finished afterwards.
func (c *change) acknowledgeUnheld(refused []Run, s *Step, from, to uint64) []Run {
	if scanned := min(to, c.next); s.Action == Accept && s.Epoch != 0 && from < scanned {
		var unfinished []Run
		for state := range States {
			unfinished = slices.AppendSeq(unfinished, c.sets[state].within(from, scanned))
		}
		for _, r := range sortRuns(unfinished) {
			if (r.State == Ready || r.State == Retrying) && r.Attempts > 0 {
				c.accept(r)
			} else {
				refused = AppendRun(refused, Run{From: r.From, To: r.To})
			}
		}
		from = scanned
	}
	if from < to {
		refused = AppendRun(refused, Run{From: from, To: to})
	}
	return refused
}

func sortRuns(runs []Run) []Run {
	slices.SortFunc(runs, func(a, b Run) int { return cmp.Compare(a.From, b.From) })
	return runs
}

func (c *change) backoff(r Run) (ms uint64) {
	if list := c.op.Rules.Backoff; len(list) > 0 {
		return list[min(max(r.Attempts, 1), uint32(len(list)))-1]
	}
	return 0
}

func (r *Rules) isLast(attempt uint32) bool { return r.Attempts > 0 && attempt >= r.Attempts }

// fail ends the attempt of a leased run.
func (c *change) fail(r Run, delay uint64, cause Cause, reason string) {
	c.Failed += r.Len()
	switch {
	case cause == Rejected || c.op.Rules.isLast(r.Attempts):
		c.Died += r.Len()
		c.move(r, Run{State: Dead, Attempts: r.Attempts, Time: c.clocks.now(Dead), Cause: cause, Reason: reason})
	case delay > 0:
		c.move(r, Run{State: Retrying, Attempts: r.Attempts, Time: c.clocks.in(Retrying, delay)})
	default:
		c.makeReady(r, r.Attempts)
	}
}

// passTime ends a portion of the leases and delays that are over.
func (c *change) passTime() {
	for _, state := range timedStates {
		for _, r := range c.sets[state].due(c.clocks.now(state)) {
			if state == Leased {
				c.fail(r, c.backoff(r), Expired, "")
			} else {
				c.endDelay(r)
			}
		}
	}
	if age, now := c.op.Rules.DeadAge, c.clocks.now(Dead); age > 0 && age <= now {
		for _, r := range c.sets[Dead].due(now - age) {
			c.finish(r)
		}
	}
}

// endDelay handles a run that is Retrying, and so has its key already, or Scheduled.
func (c *change) endDelay(r Run) {
	if r.State == Scheduled && c.isOrdered(r) {
		c.begin(r)
	} else {
		c.makeReady(r, r.Attempts)
	}
}

func (c *change) scan() {
	if !c.takesScan(c.op, c.log) {
		return
	}
	runs, now := c.op.Scan.Runs, c.clocks.now(Scheduled)
	for _, r := range runs[firstEndingAfter(runs, c.next):] {
		switch r = r.Within(c.next, End); {
		case r.State == Scheduled && r.Time <= now:
			r.State, r.Time = Backlog, 0
		case r.State == Retrying:
			r.Time = c.clocks.in(Retrying, r.Time-min(r.Time, now))
		case r.State == Dead && r.Time == 0:
			r.Time, c.Died = now, c.Died+r.Len()
		}
		if r.Key == 0 && r.State != Dead && c.hiddenKeys && !c.op.Rules.HiddenKeys { // Its node has not heard of them yet.
			r.Key = AnyKey
		}
		c.rewound.remove(c.next, r.From) // These offsets have no messages.
		c.add(r)
		c.next = r.To
	}
	c.rewound.remove(c.next, c.op.Scan.To)
	c.next = c.op.Scan.To
}

// changeDead applies Revive, Discard or Export.
func (c *change) changeDead(s *Step) Result {
	runs, result := c.portionOf(Dead, s)
	if s.Action != Export && s.State != Dead {
		exported, rest := c.portionOf(Exported, &Step{From: s.From, To: result.Next})
		if c.op.Rules.Redrives && rest.Next < result.Next {
			runs, result = c.portionOf(Dead, &Step{From: s.From, To: rest.Next})
		} else {
			exported = slices.Collect(c.sets[Exported].within(s.From, result.Next))
		}
		runs = append(runs, exported...)
	}
	for _, r := range runs {
		if s.Time != 0 && r.Time > s.Time {
			continue
		}
		result.Count += r.Len()
		if r.State == Exported {
			c.copies -= min(c.copies, r.Len())
		}
		switch s.Action {
		case Revive:
			c.begin(c.assumeHiddenKey(r))
		case Discard:
			c.finish(r)
		case Export:
			c.export(r)
		}
	}
	if s.Action != Export && s.State != Dead && result.Next == End { // The caller reports the forgotten ones, once.
		c.copies = min(c.copies, c.sets[Exported].messages)
	}
	return result
}

// changeOpen applies Cancel or RunNow.
func (c *change) changeOpen(s *Step) Result {
	result := Result{Next: s.To}
	for _, state := range openStates {
		r, found := c.sets[state].firstWithin(s.From, s.From+1)
		switch {
		case !found:
			continue
		case s.Action == Cancel:
			c.rewound.remove(r.From, r.To)
			c.finish(r)
			result.Count = 1
		case state == Retrying || state == Scheduled:
			c.endDelay(r)
			result.Count = 1
		}
		break
	}
	return result
}

// portionOf returns the first runs of a state between the offsets of a step, and a result that says where they end.
func (c *change) portionOf(state State, s *Step) (runs []Run, _ Result) {
	for r := range c.sets[state].within(s.From, s.To) {
		if len(runs) == portion {
			return runs, Result{Next: r.From}
		}
		runs = append(runs, r)
	}
	return runs, Result{Next: s.To}
}
