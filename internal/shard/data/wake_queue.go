package data

import "slices"

const (
	// wakingMax is the number of quiesced groups of a shard that may have their first send in flight.
	wakingMax = 256
	// wakingTicks is the time after which such a group stops counting, because it may lack a quorum that others have.
	wakingTicks = 25
)

// wakeQueue lets a burst of sends to thousands of quiesced groups wake them in turn. If all woke at once, each would wait for
// the others with its timers running, and their ticks, heartbeats and retransmissions would cost more than the sends. A group
// that waits here stays quiesced, and costs nothing. Groups that are awake never wait.
type wakeQueue struct {
	waiting   []*dataGroup
	waking    []resumedGroup
	checkedAt uint64 // tick
}

// wakeState says in which list of the wakeQueue a group is.
type wakeState uint8

const (
	wakeUnlisted wakeState = iota
	wakeWaiting
	wakeAdmitted
)

// admits reports whether a group may propose its next request. If not, a later turn activates it.
func (q *wakeQueue) admits(g *dataGroup, now uint64) bool {
	if len(g.queue) == 0 || g.queue[0].kind != sendRequest && g.queue[0].kind != copyRequest || !g.replica.Stopped() {
		return true
	}
	switch {
	case g.wake != wakeUnlisted:
	case len(q.waking) < wakingMax:
		q.admit(g, now)
	default:
		g.wake, q.waiting = wakeWaiting, append(q.waiting, g)
	}
	return g.wake == wakeAdmitted
}

func (q *wakeQueue) admit(g *dataGroup, now uint64) {
	g.wake, q.waking = wakeAdmitted, append(q.waking, resumedGroup{g, now + wakingTicks, g.head.Op})
}

// turn gives the places of the groups that have applied or refused their send to those that have waited longest.
func (q *wakeQueue) turn(groups *groupSet) {
	now := groups.now()
	if len(q.waiting) == 0 && now == q.checkedAt {
		return
	}
	q.checkedAt = now
	expired := 0
	q.waking = slices.DeleteFunc(q.waking, func(w resumedGroup) bool {
		switch g := w.g; {
		case g.head.Op > w.op || len(g.queue) == 0 && g.replica.Stopped():
			g.wake = wakeUnlisted
		case now >= w.until:
			g.wake, expired = wakeUnlisted, expired+1
		}
		return w.g.wake == wakeUnlisted
	})
	// Each place that expires makes two, so that a healthy group does not wait for seconds behind thousands without a quorum.
	for limit := max(wakingMax, len(q.waking)+2*expired); len(q.waiting) > 0 && len(q.waking) < limit; {
		g := q.waiting[0]
		q.waiting[0], q.waiting = nil, q.waiting[1:]
		if !g.gone {
			q.admit(g, now)
			groups.activate(g)
		}
	}
}
