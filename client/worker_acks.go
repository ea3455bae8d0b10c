package client

import (
	"cmp"
	"fmt"
	"slices"
	"time"
)

const (
	// ackLinger is how long a result waits for a receive that takes it along.
	ackLinger = 10 * time.Millisecond
	// ackRetryDelay is the pause after a partition has not confirmed.
	ackRetryDelay = 100 * time.Millisecond
)

// ackLane holds the acknowledgements for one partition, so that one that is unavailable holds up no other.
type ackLane struct {
	acks    []Ack
	since   time.Time
	alone   bool // they need a call of their own, because they are urgent, may be refused, or have failed before
	sending bool
}

func (w *queueWorker) addAck(a Ack) {
	partition := a.Delivery.lease.Partition
	l := w.lanes[partition]
	if l == nil {
		l = new(ackLane)
		w.lanes[partition] = l
	}
	if len(l.acks) == 0 {
		l.since, l.acks = time.Now(), make([]Ack, 0, 1+w.unstarted.count/2)
		w.wake.Notify()
	}
	l.acks, l.alone = append(l.acks, a), l.alone || a.Action == AckRenew || a.Action == AckGiveBack || a.Action == AckLater || a.Err != nil || a.Delivery == w.alone.job
}

func (w *queueWorker) giveBack(responses ...[]Delivery) {
	for _, got := range responses {
		for i := range got {
			w.addAck(Ack{Delivery: &got[i], Action: AckGiveBack})
		}
	}
}

func (w *queueWorker) takeAcksForReceive() (acks []Ack) {
	for partition, l := range w.lanes {
		if !l.alone && !l.sending {
			acks = append(l.acks, acks...)
			delete(w.lanes, partition)
		}
	}
	return acks
}

// flushAcks sends those that no receive will take along soon, and returns when to look again.
func (w *queueWorker) flushAcks(now time.Time) (pause time.Duration) {
	pause = workerTick
	for partition, l := range w.lanes {
		switch left := ackLinger - now.Sub(l.since); {
		case l.sending:
		case len(l.acks) == 0:
			delete(w.lanes, partition)
		case left <= 0 || l.alone || w.stopping || w.waiting && w.unstarted.count == 0:
			acks := l.acks
			*l = ackLane{sending: true}
			w.tasks.Go(func() { w.report(w.sendLane(l, acks)) })
		default:
			pause = min(pause, left)
		}
	}
	return pause
}

// sendLane returns what to report.
func (w *queueWorker) sendLane(l *ackLane, acks []Ack) error {
	sent := time.Now()
	w.queue.sendAcks(w.calling, sortAcks(acks))
	if acks[0].Err != nil && isOutage(acks[0].Err) {
		_ = sleep(w.calling, ackRetryDelay)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	defer w.wake.Notify()
	l.sending = false
	w.settleRenewals(acks, sent)
	return w.settleAcks(acks)
}

// sortAcks makes ranges of what concurrent handlers have finished in any order.
func sortAcks(acks []Ack) []Ack {
	slices.SortFunc(acks, func(a, b Ack) int {
		if x, y := a.Delivery.lease, b.Delivery.lease; x != y {
			return cmp.Compare(x.Holder, y.Holder)
		}
		return cmp.Compare(a.Delivery.offset, b.Delivery.offset)
	})
	return acks
}

// settleAcks repeats the results that are not confirmed, and returns an error if some have come too late.
func (w *queueWorker) settleAcks(acks []Ack) error {
	var late []*Delivery
	for _, a := range acks {
		if a.Delivery == w.alone.job && a.Action != AckRenew { // Even if it has failed, or one partition would hold up all.
			w.alone.job, w.alone.turn = nil, nil
		}
		switch {
		case a.Err == nil, a.Action == AckRenew, a.Action == AckGiveBack && a.Err == ErrLeaseLost:
		case a.Err == ErrLeaseLost:
			late = append(late, a.Delivery)
		case (a.Err == errAckUnsent || isOutage(a.Err)) && w.calling.Err() == nil:
			w.addAck(a)
		case w.err == nil:
			w.err = a.Delivery.failure(a.Err)
		}
	}
	switch len(late) {
	case 0:
		return nil
	case 1:
		return late[0].failure(ErrLeaseLost)
	}
	return fmt.Errorf("%w, as have those of %d more", late[0].failure(ErrLeaseLost), len(late)-1)
}
