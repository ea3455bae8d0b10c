package client

import (
	"context"
	"slices"

	"galgo/internal/protocol/iggy/wire"
)

// lanesMax is the number of lanes over which a reader divides its topics. It has more only if their partitions do not fit.
const lanesMax = 8

// lane is some partitions of a reader, for which one fetch is in flight at a time. Those of a topic are adjacent.
type lane struct {
	partitions []*readerPartition
	isJoint    bool   // they are of several topics
	first      int    // the partition with which the next joint fetch begins, so that each gets its turn
	fetch      *fetch // in flight, or not received yet; may be nil
	idle       int    // fetches in a row that had no records
}

// dropLanes discards the fetches, because partitions or positions have changed.
func (r *Reader) dropLanes() {
	for _, l := range r.lanes {
		if l.fetch != nil {
			l.fetch.cancel()
			l.fetch = nil
		}
	}
	r.lanes = nil
}

// divide makes the lanes.
func (r *Reader) divide() {
	shares := lanesMax
	if r.apartOn == r.client.calls.pending.connection() {
		shares = len(r.topics)
	}
	var last *lane
	lastShare, bytes := -1, 0
	for i, t := range r.topics {
		// The request of a joint fetch names a topic twice if it begins in its middle.
		named, share := 2*(len(t.key.stream.Name)+len(t.key.topic.Name)+fetchedTopicSize), i*shares/len(r.topics)
		bytes += named
		for _, p := range t.all() {
			bytes += wire.FetchPositionSize
			if share != lastShare || len(last.partitions) == wire.FetchTargetsMax || bytes > jointFetchMax {
				last, lastShare, bytes = new(lane), share, named+wire.FetchPositionSize
				r.lanes = append(r.lanes, last)
			}
			last.isJoint = len(last.partitions) > 0 && last.partitions[0].topic != t
			last.partitions = append(last.partitions, p)
		}
	}
}

// startFetches reports whether any fetch is in flight afterwards.
func (r *Reader) startFetches() (fetching bool) {
	if r.lanes == nil {
		r.divide()
	}
	for _, l := range r.lanes {
		if l.fetch == nil {
			r.startFetch(l, false)
		}
		fetching = fetching || l.fetch != nil
	}
	return fetching
}

// startFetch fetches the partitions of a lane that have not reached their end, if there are any.
func (r *Reader) startFetch(l *lane, backOff bool) {
	f := &fetch{client: r.client, cfg: &r.cfg, lane: l, isJoint: l.isJoint, backOff: backOff}
	for i := range l.partitions {
		p := l.partitions[(l.first+i)%len(l.partitions)]
		if p.next < p.stop {
			f.targets = slices.Grow(f.targets, len(l.partitions)-i)
			f.targets = append(f.targets, fetchTarget{partition: p, next: p.next, end: p.end, bookmark: p.bookmark, checkedOn: p.checkedOn})
		}
	}
	if len(f.targets) == 0 {
		return
	}
	if l.idle > 0 {
		f.delay = min(pollDelayMin<<min(l.idle, 10), pollIntervalDefault)
	}
	ctx, cancel := context.WithCancel(r.ctx)
	f.cancel, l.fetch = cancel, f
	r.running.Go(func() {
		defer cancel()
		f.err = f.run(ctx)
		select {
		case r.results <- f:
		case <-ctx.Done():
		}
	})
}

// finish takes the result of the lane's fetch.
func (l *lane) finish() {
	var served *readerPartition
	for i := range l.fetch.targets {
		if l.fetch.targets[i].messages.Len() > 0 {
			served = l.fetch.targets[i].partition
		}
	}
	l.fetch, l.idle = nil, l.idle+1
	if served != nil {
		l.idle = 0
	}
	if served != nil && l.isJoint { // Within one topic the server takes the partitions in turn.
		l.first = slices.Index(l.partitions, served) + 1
	}
}
