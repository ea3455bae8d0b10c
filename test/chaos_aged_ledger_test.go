//go:build linux

package test

import (
	"context"
	"fmt"
	"maps"
	"strconv"
	"sync"
)

const ledgerPartitions = 3

type ledgerCounts [ledgerPartitions]int

// ledger checks a topic whose partitions each get the numbers from 0 on. Aborted transactions write a word instead.
type ledger struct {
	topic string
	// repeats allows a number to be stored again, because the writer sends at least once.
	repeats bool
	// source is the ledger of the topic that this one is a copy of, or nil.
	source *ledger
	// ctx is that of the topic's clients.
	ctx   context.Context
	close context.CancelFunc
	fail  func(ctx context.Context, format string, args ...any)

	mu      sync.Mutex
	acked   ledgerCounts
	numbers [ledgerPartitions]map[int64]int // by offset, from any reader
	lost    map[[2]int]bool                 // partition and number of the messages that a restore has lost
	readers []*ledgerReader
}

// ledgerReader is the position of a consumer.
type ledgerReader struct {
	*ledger
	name    string
	next    ledgerCounts
	end     [ledgerPartitions]int64 // the offset after the highest that it has read
	absent  map[[2]int]bool         // what was lost before it began
	stopped bool                    // It has found a fault, from which more would follow.
}

func (c *agedChaos) newLedger(topic, flags string) *ledger {
	c.command(fmt.Sprintf("topic create %s --partitions %d %s", topic, ledgerPartitions, flags))
	l := &ledger{topic: topic, fail: c.clients.fail, lost: map[[2]int]bool{}}
	l.ctx, l.close = context.WithCancel(c.clients.done)
	for p := range l.numbers {
		l.numbers[p] = map[int64]int{}
	}
	c.ledgers = append(c.ledgers, l)
	return l
}

func (l *ledger) acknowledge(partition, number int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.acked[partition] = max(l.acked[partition], number+1)
}

// goal returns the counts after so many more messages. A copy must catch up with its source for as long as its clients run.
func (l *ledger) goal(more int) ledgerCounts {
	if l.source != nil && l.ctx.Err() == nil {
		return l.source.goal(more)
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	goal := l.acked
	for p := range goal {
		goal[p] += more
	}
	return goal
}

func (l *ledger) loseFrom(first ledgerCounts) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for p, n := range first {
		for ; n < l.acked[p]; n++ {
			l.lost[[2]int{p, n}] = true
		}
	}
}

func (has ledgerCounts) reaches(goal ledgerCounts) bool {
	for p := range goal {
		if has[p] < goal[p] {
			return false
		}
	}
	return true
}

// behind describes the clients that have not reached a goal.
func (l *ledger) behind(goal ledgerCounts) (clients []string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.acked.reaches(goal) {
		return []string{fmt.Sprintf("the writer of %s is at %v of %v", l.topic, l.acked, goal)}
	}
	for _, r := range l.readers {
		if !r.next.reaches(goal) {
			clients = append(clients, fmt.Sprintf("%s has read %v of %v in %s", r.name, r.next, goal, l.topic))
		}
	}
	return clients
}

// visitor returns a reader that begins at the start of the topic.
func (l *ledger) visitor(name string) *ledgerReader {
	return &ledgerReader{ledger: l, name: name, absent: maps.Clone(l.lost)}
}

// reader returns a visitor that must make progress after each step.
func (l *ledger) reader(name string) *ledgerReader {
	r := l.visitor(name)
	l.readers = append(l.readers, r)
	return r
}

// see checks a message. A reader may go back, as after a rebalance, but must then get the same messages again.
func (r *ledgerReader) see(p int, offset int64, value string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for r.absent[[2]int{p, r.next[p]}] {
		r.next[p]++
	}
	n, err := strconv.Atoi(value)
	before, known := r.numbers[p][offset]
	var fault string
	switch {
	case r.stopped:
		return
	case err != nil:
		fault = "no writer has committed that"
	case known && n != before:
		fault = fmt.Sprint("this offset had ", before)
	case !known && offset < r.end[p]:
		fault = "this offset had no message"
	case n > r.next[p]:
		fault = "messages are lost or skipped"
	case n < r.next[p] && offset >= r.end[p] && !r.repeats:
		fault = "it is stored twice, or out of order"
	default:
		r.numbers[p][offset], r.next[p], r.end[p] = n, max(r.next[p], n+1), max(r.end[p], offset+1)
		return
	}
	r.stopped = true
	r.fail(context.Background(), "%s reads %q at offset %d of %s, partition %d, where %d is due: %s", r.name, value, offset, r.topic, p, r.next[p], fault)
}
