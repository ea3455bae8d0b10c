package queue

import (
	"container/heap"
	"math"
	"slices"

	"github.com/zeebo/xxh3"
)

// An ordered queue lets one message of each key be in progress. The key is then busy, and its other messages are Waiting once a
// take has come by them. When the key is free again, the lowest of those becomes Ready. So between ops, each key that has a
// Waiting message is busy, or waits because of AnyKey. docs/internals/queues.md has the whole design.

// Order says whether the messages of a key run one after the other. Its numbers are stored.
type Order uint8

const (
	// Unordered queues have no Run.Key.
	Unordered Order = iota
	// DeadPass is order by key, in which the next message follows a dead letter.
	DeadPass
	// DeadStop is order by key, in which a dead letter keeps its key busy.
	DeadStop

	orders
)

// HashKey returns Run.Key for the key of a message, which is nil if it has none. Two keys with one hash would share their order.
// The hashes are stored, so the function must not change.
func HashKey(key []byte) uint64 {
	if key == nil {
		return 0
	}
	return min(max(xxh3.Hash(key), 1), AnyKey-1)
}

// AnyKey is Run.Key for a message whose producer may have hashed a key and not sent it. Such a message could share its key with
// any other, so it is in progress only while no other with a key is. Scans have it from feature level 7 on.
const AnyKey = math.MaxUint64

// occupies reports whether a message in a state makes its key busy.
func (o Order) occupies(s State) bool {
	return s == Ready || s == Leased || s == Retrying || s == Dead && o == DeadStop
}

// keyIndex finds the messages of a key. It follows from the runs, so it is not stored, and nothing may depend on its layout.
// Each fact has a map of its own, because millions of keys may have only the first.
type keyIndex struct {
	busy    map[uint64]uint64 // messages
	busySum uint64
	// unstarted has the end of a key's Ready message if that has had no attempt. AnyKey may have several, and is not looked up.
	unstarted map[uint64]uint64
	// waiting may have offsets that have left that state since, so that a removal needs no search.
	waiting map[uint64]spans
	freed   []uint64 // the keys that may be free and have Waiting messages
}

func setKey[V any](m *map[uint64]V, key uint64, value V) {
	if *m == nil {
		*m = map[uint64]V{}
	}
	(*m)[key] = value
}

func deleteKey[V any](m *map[uint64]V, key uint64) {
	delete(*m, key)
	if len(*m) == 0 { // A map never shrinks.
		*m = nil
	}
}

// spans is a heap of ranges of offsets, with the lowest first. A revived or delayed message joins a line in its middle.
type spans []span

type span struct{ from, to uint64 }

func (s spans) Len() int           { return len(s) }
func (s spans) Less(i, j int) bool { return s[i].from < s[j].from }
func (s spans) Swap(i, j int)      { s[i], s[j] = s[j], s[i] }
func (s *spans) Push(x any)        { *s = append(*s, x.(span)) }

func (s *spans) Pop() any {
	*s = (*s)[:len(*s)-1]
	return nil
}

// insert adds a run to its set.
func (q *queue) insert(r Run) {
	q.sets[r.State].insert(r)
	q.enterKey(r)
}

// finish takes a run out of its set.
func (q *queue) finish(r Run) {
	q.sets[r.State].remove(r.From, r.To)
	q.leaveKey(r)
}

func (q *queue) isOrdered(r Run) bool { return r.Key != 0 && q.order != Unordered }

func (q *queue) isBusy(key uint64) bool { return q.keys.busy[key] > 0 }

// isExcluded reports whether the next message of a key, which is at an offset, must wait because of AnyKey.
func (q *queue) isExcluded(key, offset uint64) bool {
	waiting := &q.sets[Waiting]
	switch {
	case key != AnyKey:
		return q.isBusy(AnyKey) || q.lowestWaiting(AnyKey) < offset
	case q.keys.busySum > 0:
		return q.keys.busySum > q.keys.busy[AnyKey]
	}
	return waiting.runs > 0 && waiting.pages[0].first.Key != AnyKey
}

// isBacklogHeld reports whether the first message of the backlog must wait because of AnyKey. It is not set aside then, because
// all later ones with a key would have to follow it.
func (q *queue) isBacklogHeld() bool {
	if q.sets[Backlog].runs == 0 {
		return false
	}
	first := q.sets[Backlog].pages[0].first
	return q.isOrdered(first) && q.isExcluded(first.Key, first.From)
}

func (q *queue) enterKey(r Run) {
	if !q.isOrdered(r) || r.State != Waiting && !q.order.occupies(r.State) {
		return
	}
	if r.State == Waiting {
		q.joinLine(r)
		return
	}
	setKey(&q.keys.busy, r.Key, q.keys.busy[r.Key]+r.Len())
	q.keys.busySum += r.Len()
	if r.State == Ready && r.Attempts == 0 {
		setKey(&q.keys.unstarted, r.Key, r.To)
	}
}

func (q *queue) joinLine(r Run) {
	line := q.keys.waiting[r.Key]
	if last := len(line) - 1; last >= 0 && line[last].to == r.From {
		line[last].to = r.To
	} else {
		heap.Push(&line, span{r.From, r.To})
		setKey(&q.keys.waiting, r.Key, line)
	}
	if !q.isBusy(r.Key) {
		q.keys.freed = append(q.keys.freed, r.Key)
	}
}

func (q *queue) leaveKey(r Run) {
	if !q.isOrdered(r) || !q.order.occupies(r.State) {
		return
	}
	if r.State == Ready {
		deleteKey(&q.keys.unstarted, r.Key)
	}
	q.keys.busySum -= r.Len()
	q.keys.busy[r.Key] -= r.Len() // advanceKeys removes the entry, unless the key gets busy again first.
	if !q.isBusy(r.Key) {
		q.keys.freed = append(q.keys.freed, r.Key)
	}
}

// leaveKeys precedes the removal of all messages of a state below an offset.
func (q *queue) leaveKeys(s State, below uint64) {
	if q.order == Unordered || !q.order.occupies(s) {
		return
	}
	for r := range q.sets[s].within(0, below) {
		q.leaveKey(r)
	}
}

// indexKeys builds the index again.
func (q *queue) indexKeys() {
	q.keys = keyIndex{}
	if q.order == Unordered {
		return
	}
	for _, s := range [...]State{Ready, Leased, Retrying, Dead, Waiting} {
		for r := range q.sets[s].within(0, End) {
			q.enterKey(r)
		}
	}
}

// setOrder visits only the dead letters of a queue that stays ordered, because its waiting messages may be millions.
func (q *queue) setOrder(order Order) {
	if q.order == Unordered || order == Unordered {
		q.order = order
		q.indexKeys()
		return
	}
	q.leaveKeys(Dead, End)
	q.order = order
	for r := range q.sets[Dead].within(0, End) {
		q.enterKey(r)
	}
}

// assumeHiddenKeys gives AnyKey to the open messages without a key, because their scans have not looked for hidden ones. Those that
// are in progress together stay so. Dead letters have been passed already, and would stop the whole partition under DeadStop.
func (q *queue) assumeHiddenKeys() {
	q.hiddenKeys = true
	sets := slices.Clone(q.rewound)
	for _, s := range openStates {
		sets = append(sets, &q.sets[s])
	}
	for _, set := range sets {
		for _, r := range slices.DeleteFunc(slices.Collect(set.within(0, End)), func(r Run) bool { return r.Key != 0 }) {
			set.remove(r.From, r.To)
			r.Key = AnyKey
			set.insert(r)
		}
	}
	q.indexKeys()
}

// assumeHiddenKey makes up for assumeHiddenKeys in a dead letter that begins again. Its run does not say whether its scan has looked.
func (q *queue) assumeHiddenKey(r Run) Run {
	if r.Key == 0 && q.hiddenKeys && q.order != Unordered {
		q.finish(r)
		r.Key = AnyKey
		q.insert(r)
	}
	return r
}

// advanceKeys makes the next message of each free key Ready, as of a time in ms. An excluded key stays among the freed ones.
func (q *queue) advanceKeys(now uint64) {
	var excluded []uint64
	for _, key := range q.keys.freed {
		if q.isBusy(key) {
			continue
		}
		switch offset := q.lowestWaiting(key); {
		case offset == End:
			deleteKey(&q.keys.busy, key)
		case q.isExcluded(key, offset):
			deleteKey(&q.keys.busy, key)
			excluded = append(excluded, key)
		default:
			next, _ := q.sets[Waiting].firstWithin(offset, offset+1)
			next.From, next.To = offset, offset+1
			q.finish(next)
			q.leaveLine(key, next.To)
			next.State, next.Time = Ready, now/1000*1000
			q.insert(next)
		}
	}
	q.keys.freed = excluded
}

// lowestWaiting returns the offset of the first message in the line of a key, or End.
func (q *queue) lowestWaiting(key uint64) uint64 {
	for line := q.keys.waiting[key]; line != nil; line = q.keys.waiting[key] {
		next, ok := q.sets[Waiting].firstWithin(line[0].from, line[0].to)
		if ok {
			return next.From
		}
		q.leaveLine(key, End)
	}
	return End
}

// leaveLine removes the offsets below one from the first span in the line of a key.
func (q *queue) leaveLine(key, below uint64) {
	line := q.keys.waiting[key]
	if below < line[0].to {
		line[0].from = below
		heap.Fix(&line, 0)
	} else {
		heap.Pop(&line)
	}
	if len(line) == 0 {
		deleteKey(&q.keys.waiting, key)
	} else {
		q.keys.waiting[key] = line
	}
}

// takeByKey goes through the backlog of an ordered queue, and sets aside the messages of busy keys.
func (c *change) takeByKey(chosen *selection, s *Step) {
	for backlog := &c.sets[Backlog]; backlog.runs > 0 && chosen.count < chosen.limit && c.setAside < setAsideMax && !c.isBacklogHeld(); {
		r := backlog.pages[0].first
		if c.isBusy(r.Key) {
			c.move(r, Run{State: Waiting})
			c.setAside++
			continue
		}
		if r.Key != 0 {
			r.To = r.From + 1
		}
		if c.lease(chosen, s, Backlog, r.From, r.To) < r.To {
			return
		}
	}
}

// begin lets messages compete for workers that have had no attempt, or begin again.
func (c *change) begin(r Run) {
	switch {
	case !c.isOrdered(r):
		c.makeReady(r, 0)
	case c.lineUp(r) == Waiting:
		c.giveWayTo(r)
	}
}

// lineUp puts a run behind the earlier messages of its key, and returns its state there.
func (c *change) lineUp(r Run) State {
	if c.sets[Backlog].lowest() >= r.From {
		c.move(r, Run{State: Waiting})
		return Waiting
	}
	c.move(r, Run{State: Backlog}) // An earlier message of its key may be there.
	c.rewound.add(Run{From: r.From, To: r.To, Key: r.Key, State: Waiting})
	return Backlog
}

// giveWayTo has the later messages wait again that may have the key of a run, and are Ready without an attempt.
func (c *change) giveWayTo(r Run) {
	var later []Run
	switch end := c.keys.unstarted[r.Key]; {
	case r.Key == AnyKey || c.isBusy(AnyKey):
		later = slices.DeleteFunc(slices.Collect(c.sets[Ready].within(r.From, End)), func(l Run) bool {
			return l.Key == 0 || l.Attempts > 0 || l.Key != r.Key && l.Key != AnyKey && r.Key != AnyKey
		})
	case end > r.From:
		later = []Run{{From: end - 1, To: end, Key: r.Key, State: Ready}}
	}
	for _, l := range later {
		c.lineUp(l)
	}
}
