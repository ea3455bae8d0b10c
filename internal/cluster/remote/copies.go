package remote

import (
	"slices"
	"time"

	"galgo/internal/backend"
	"galgo/internal/message/batch"
	"galgo/internal/partition"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

const (
	// copyAge is for how long a copy of statistics counts as current. With a watch it does until that is overdue.
	copyAge = time.Second
	// primaryAge is for how long the primary of a copy is named without asking. It is checked in the background from copyAge on.
	primaryAge = 10 * time.Second
	// refreshInterval is the least time between two refreshes of a copy that nobody waits for.
	refreshInterval = 100 * time.Millisecond
	// watchesMax limits the watches of a node at other nodes, which count towards the limit of pending requests. Any further
	// partition is read every refreshInterval.
	watchesMax = 1 << 14
)

// partitionCopy is what a node knows of a partition on other nodes. Reader.mu guards it.
type partitionCopy struct {
	group uint64
	// The last served read has set the following fields.
	stats  partition.Snapshot
	source membership.NodeID
	at     time.Time
	proven backend.Progress
	known  bool // it has not since failed to be renewed

	primary   partition.Primary
	primaryAt time.Time

	refreshing bool
	refreshed  time.Time

	watches  []*watch
	watching bool // keepWatching is at work
}

// watch is a call of Reader.Watch that has not been woken.
type watch struct {
	arrived uint64
	wake    func()
}

// copyOf is called with the lock held.
func (r *Reader) copyOf(group uint64) *partitionCopy {
	c := r.copies[group]
	if c == nil {
		c = &partitionCopy{group: group}
		r.copies[group] = c
	}
	return c
}

// Forget implements backend.Remote.
func (r *Reader) Forget(group uint64) {
	r.mu.Lock()
	c := r.copies[group]
	delete(r.copies, group)
	r.mu.Unlock()
	if c != nil {
		r.wakeAll(c)
	}
}

// learn updates the copy of a partition from the result of an attempt.
func (r *Reader) learn(q *read, from membership.NodeID, result *backend.ReadResult) {
	now, s := r.o.Clock.Now(), &result.Stats
	r.mu.Lock()
	c := r.copies[q.Group]
	if c == nil {
		r.mu.Unlock()
		return
	}
	if r.namesPrimary(from, result) {
		c.primary, c.primaryAt = s.Primary, now
	} else if c.primary.Node == from {
		c.primary.Known = false
	}
	var woken []*watch
	switch {
	case result.Outcome == backend.ReadServed:
		woken = r.update(c, q, from, s)
	case result.Outcome == backend.ReadBehind && c.at.IsZero() && s.Applied >= c.stats.Applied:
		c.stats = *s // A restore follows its imports by these, before any read is served.
	}
	r.mu.Unlock()
	for _, w := range woken {
		w.wake()
	}
}

// update takes the statistics of a served read, and returns the watches to wake.
func (r *Reader) update(c *partitionCopy, q *read, from membership.NodeID, s *partition.Snapshot) (woken []*watch) {
	first := c.at.IsZero()
	if !first && s.Applied < c.stats.Applied { // It was overtaken by a later read.
		return nil
	}
	arrived := uint64(1)
	if !first {
		arrived = c.arrivedUntil(from, s)
	}
	r.o.Local.Observed(c.group, s.Applied, arrived)
	c.stats, c.source, c.at, c.proven, c.known = *s, from, r.o.Clock.Now(), q.progress, true
	// Nobody knows what has arrived before the first read, and a local replica is better watched directly.
	all, total := first || from == r.o.Self, r.o.Local.Arrived(c.group)
	c.watches = slices.DeleteFunc(c.watches, func(w *watch) bool {
		if all || w.arrived <= total {
			woken = append(woken, w)
			return true
		}
		return false
	})
	return woken
}

// arrivedUntil returns the bytes that have arrived between the copy and later statistics. Each process has its own count of
// them, so after a change of the source they are estimated from the offsets.
func (c *partitionCopy) arrivedUntil(from membership.NodeID, s *partition.Snapshot) uint64 {
	messages := s.EndOffset
	if s.Generation == c.stats.Generation {
		messages -= min(messages, c.stats.EndOffset)
	}
	if from == c.source && s.Arrived >= c.stats.Arrived {
		return max(s.Arrived-c.stats.Arrived, messages*batch.FrameHeaderSize)
	}
	return messages * max(uint64(s.MeanSize()), batch.FrameHeaderSize)
}

// isCurrent reports whether the copy is recent, and has what the reads of this node must include.
func (c *partitionCopy) isCurrent(now time.Time, p backend.Progress) bool {
	age := copyAge
	if c.watching {
		age = readTimeout
	}
	return c.known && now.Sub(c.at) < age && c.stats.Applied >= p.Op && c.proven.Generation == p.Generation && c.proven.Deleted == p.Deleted
}

// Stats implements backend.Remote. It returns the copy, and refreshes that in the background if it is not current.
func (r *Reader) Stats(group uint64) partition.Snapshot {
	s := r.copied(group)
	if s.Behind {
		r.refresh(group)
	}
	return s
}

func (r *Reader) copied(group uint64) (s partition.Snapshot) {
	progress, exists := r.o.Local.Progress(group)
	if !exists {
		return partition.Snapshot{Remote: true, Behind: true, Unknown: true}
	}
	now := r.o.Clock.Now()
	r.mu.Lock()
	defer r.mu.Unlock()
	c := r.copyOf(group)
	s = c.stats
	s.Remote, s.Behind, s.Unknown, s.Primary, s.Arrived = true, !c.isCurrent(now, progress), !c.known, c.primary, r.o.Local.Arrived(group)
	return s
}

func (r *Reader) refresh(group uint64) {
	now := r.o.Clock.Now()
	r.mu.Lock()
	c := r.copies[group]
	due := c != nil && !c.refreshing && now.Sub(c.refreshed) >= refreshInterval
	if due {
		c.refreshing, c.refreshed = true, now
	}
	r.mu.Unlock()
	if due {
		r.readStats(statsOf(group), forRefresh, func(bool) {
			r.mu.Lock()
			defer r.mu.Unlock()
			c.refreshing = false
		})
	}
}

func statsOf(group uint64) backend.Read {
	return backend.Read{What: backend.ReadStats, PollRequest: backend.PollRequest{Group: group}}
}

// readStats renews a copy. If that fails, an old copy becomes unknown.
func (r *Reader) readStats(what backend.Read, p purpose, done func(ok bool)) {
	r.start(&read{Read: what, purpose: p, done: func(result backend.ReadResult) {
		ok := result.Outcome == backend.ReadServed
		r.mu.Lock()
		if c := r.copies[what.Group]; c != nil && !ok && r.o.Clock.Now().Sub(c.at) >= copyAge {
			c.known = false
		}
		r.mu.Unlock()
		done(ok)
	}})
}

// AwaitStats implements backend.Remote. Callers go through the partitions of a topic, so it refreshes the others too, with
// one request to each node.
func (r *Reader) AwaitStats(group uint64, done func(ok bool)) {
	if !r.copied(group).Behind {
		done(true)
		return
	}
	r.readStats(statsOf(group), forClient, done)
	view := r.o.Local.View()
	p, ok := view.PartitionOf(group)
	if !ok {
		return
	}
	t, _ := view.TopicOf(p)
	for other := range view.Partitions(t) {
		if other.Group != group && !r.o.Local.Serves(other.Group) {
			r.Stats(other.Group)
		}
	}
}

// Leader implements backend.Remote.
func (r *Reader) Leader(group uint64, done func(node membership.NodeID, known bool)) {
	var primary partition.Primary
	var age time.Duration
	r.mu.Lock()
	if c := r.copies[group]; c != nil {
		primary, age = c.primary, r.o.Clock.Now().Sub(c.primaryAt)
	}
	r.mu.Unlock()
	if primary.Known && primary.Node != r.o.Self && age < primaryAge && r.o.Connectivity.Responsive(primary.Node) {
		if age >= copyAge {
			r.refresh(group)
		}
		done(primary.Node, true)
		return
	}
	r.start(&read{Read: statsOf(group), purpose: forLeader, done: func(result backend.ReadResult) {
		done(result.Stats.Primary.Node, result.Stats.Primary.Known)
	}})
}

// Lacks implements router.Remote.
func (r *Reader) Lacks(group uint64) bool {
	return vsr.GroupID(group) != vsr.MetadataGroup && !r.o.Local.Serves(group)
}

// Missed implements router.Remote. The next call of Leader asks the members.
func (r *Reader) Missed(group uint64, node membership.NodeID) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if c := r.copies[group]; c != nil && c.primary.Node == node {
		c.primaryAt = time.Time{}
	}
}

// Watch implements backend.Remote. All watches of a partition share one request.
func (r *Reader) Watch(group, arrived uint64, wake func()) (stop func()) {
	w := &watch{arrived, wake}
	r.mu.Lock()
	c := r.copyOf(group)
	due := r.o.Local.Arrived(group) >= arrived
	begins := !due && !c.watching
	if !due {
		c.watches, c.watching = append(c.watches, w), true
	}
	r.mu.Unlock()
	if due {
		wake()
	} else if begins {
		r.keepWatching(c)
	}
	return func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		c.watches = slices.DeleteFunc(c.watches, func(other *watch) bool { return other == w })
	}
}

// keepWatching has a read wait at a member for as long as a copy has watches.
func (r *Reader) keepWatching(c *partitionCopy) {
	r.mu.Lock()
	c.watching = len(c.watches) > 0
	if !c.watching {
		r.mu.Unlock()
		return
	}
	what, pause := statsOf(c.group), time.Duration(0)
	waits := c.known && r.watching < watchesMax
	if waits {
		r.watching++
		what.What, what.Value = backend.ReadArrival, c.stats.Applied
	} else if c.known {
		pause = refreshInterval
	}
	r.mu.Unlock()
	r.readStats(what, forClient, func(ok bool) {
		if waits {
			r.mu.Lock()
			r.watching--
			r.mu.Unlock()
		}
		if !ok { // The woken polls may watch again at once, so the pause comes first.
			pause = refreshInterval
		}
		r.o.Clock.AfterFunc(pause, func() {
			if !ok {
				r.wakeAll(c)
			}
			r.keepWatching(c)
		})
	})
}

// wakeAll wakes the watches of a partition that this node can no longer observe.
func (r *Reader) wakeAll(c *partitionCopy) {
	r.mu.Lock()
	woken := c.watches
	c.watches = nil
	r.mu.Unlock()
	for _, w := range woken {
		w.wake()
	}
}
