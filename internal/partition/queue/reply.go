package queue

import (
	"slices"

	"galgo/internal/message/codec"
)

// Reply is the response to an Op.
type Reply struct {
	Status  Status   // after the op
	Results []Result // one for each step
}

// Result is the outcome of a Step.
type Result struct {
	Runs  []Run  // ascending; see Action
	Epoch uint64 // of a Take that has runs
	Count uint64 // the messages that Revive, Discard, Export, Cancel or RunNow has changed
	Next  uint64 // where these and List have stopped
}

// Status describes a queue in one partition.
type Status struct {
	// Epoch identifies the queue, its partition, and the time since its last seek or purge. It is 0 before Start.
	Epoch uint64
	// Next is the first offset that is not scanned.
	Next uint64
	// Messages counts those below Next by state, and Lowest has the first offset of each state, or End.
	Messages, Lowest [States]uint64
	// Available is the number of messages that takes would get now.
	Available uint64
	// ReadySince is the earliest time of a Ready message, or End.
	ReadySince uint64
	// WakeIn is the time in µs after which an op is due even without steps, or End.
	WakeIn uint64
	// ReasonBytes counts towards ReasonsMax.
	ReasonBytes uint64
	// UsedAt is the time in µs of the last start, restore, seek or take.
	UsedAt uint64
	// Full means that the queue takes no scan, because of TrackedMax or Op.Crowded.
	Full bool
	// Copies counts the dead letters that were exported under Rules.Redrives, and neither revived nor discarded since. Those beyond
	// the Exported messages are forgotten, mostly because retention has taken them.
	Copies uint64
	// CopiedAt is the time of the last export in ms, or 0 without Copies.
	CopiedAt uint64
	Counters
}

// Tracked returns the number of messages that count towards TrackedMax.
func (s *Status) Tracked() (n uint64) {
	for _, state := range openStates {
		n += s.Messages[state]
	}
	return n + s.Messages[Dead]
}

// IsStopped reports whether a limit keeps workers from new messages. A queue that is Full only of its backlog waits for them.
func (s *Status) IsStopped() bool {
	n := &s.Messages
	return s.Full && (s.Tracked() >= TrackedMax || s.Available <= n[Ready] && s.Tracked() > n[Backlog]+n[Leased])
}

// IsUsed reports whether a queue that began at the first message would deliver some that this one is done with.
func (s *Status) IsUsed() bool { return s.Accepted+s.Died > 0 || s.StartOffset() > 0 }

// StartOffset returns the first offset that is neither finished nor dead.
func (s *Status) StartOffset() uint64 {
	start := s.Next
	for _, state := range openStates {
		start = min(start, s.Lowest[state])
	}
	return start
}

// Counters count messages since the start of a queue.
type Counters struct {
	Accepted, Failed, Died uint64 // Failed counts attempts, including those that end in a death
	Vanished               uint64 // see Vanish and Skip
	// Removed counts the unfinished messages that retention, a deletion or a purge has taken, last at RemovedAt, in ms.
	Removed, RemovedAt uint64
}

func (c *Counters) append(b []byte) []byte {
	return appendNumbers(b, c.Accepted, c.Failed, c.Died, c.Vanished, c.Removed, c.RemovedAt)
}

func (d *decoder) counters() Counters {
	return Counters{d.number(), d.number(), d.number(), d.number(), d.number(), d.number()}
}

// Append encodes the reply for another node. All fields are varints, in the order of their declarations, except that the counts
// and offsets of the states follow the counters. Those of Waiting come last with Copies and CopiedAt, and only if there are such messages.
func (r *Reply) Append(b []byte) []byte {
	s := &r.Status
	b = s.Counters.append(appendNumbers(b, s.Epoch, s.Next, s.Available, s.ReadySince, s.WakeIn, s.ReasonBytes, s.UsedAt, bit(s.Full)))
	b = appendResults(appendNumbers(appendNumbers(b, s.Messages[:Waiting]...), s.Lowest[:Waiting]...), r.Results)
	if s.Messages[Waiting] > 0 || s.Copies > 0 {
		b = appendNumbers(b, s.Messages[Waiting], s.Lowest[Waiting], s.Copies, s.CopiedAt)
	}
	return b
}

// DecodeReply reads what Reply.Append has written.
func DecodeReply(b []byte) (*Reply, error) {
	d := decoder{codec.NewReader("queue reply", b)}
	r := &Reply{Status: Status{
		Epoch: d.number(), Next: d.number(), Available: d.number(), ReadySince: d.number(), WakeIn: d.number(), ReasonBytes: d.number(),
		UsedAt: d.number(), Full: d.number() == 1, Counters: d.counters(),
	}}
	for _, numbers := range [][]uint64{r.Status.Messages[:Waiting], r.Status.Lowest[:Waiting]} {
		for i := range numbers {
			numbers[i] = d.number()
		}
	}
	r.Results, r.Status.Lowest[Waiting] = d.results(), End
	if d.Left() > 0 {
		r.Status.Messages[Waiting], r.Status.Lowest[Waiting] = d.number(), d.number()
		r.Status.Copies, r.Status.CopiedAt = d.number(), d.number()
	}
	return r, d.endOf(b, r.Append)
}

func appendResults(b []byte, results []Result) []byte {
	b = appendNumbers(b, uint64(len(results)))
	for _, r := range results {
		b = appendNumbers(appendRuns(b, r.Runs), r.Epoch, r.Count, r.Next)
	}
	return b
}

func (d *decoder) results() (results []Result) {
	for range d.items {
		results = append(results, Result{slices.Collect(d.runs), d.number(), d.number(), d.number()})
	}
	return results
}
