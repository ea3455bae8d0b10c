package client

import (
	"cmp"
	"context"
	"fmt"
	"sync"
	"time"

	"galgo"
	"galgo/internal/api/bookmark"
	"galgo/internal/message/batch"
	"galgo/internal/protocol/iggy/wire"
)

// fetch reads the partitions of a lane on a goroutine of its own, which changes nothing else. The reader applies the
// result when it has returned all earlier records.
type fetch struct {
	client  *Client
	cfg     *ReaderConfig
	lane    *lane // not for its goroutine
	isJoint bool
	cancel  context.CancelFunc
	delay   time.Duration // before a request that cannot wait at the server
	backOff bool          // the last fetch has failed for some partition
	targets []fetchTarget
	frame   []byte // holds the messages
	err     error

	// The position of the next record to return.
	at     int
	batch  batch.Batch
	frames batch.FrameIterator
}

// fetchTarget is a copy of the position in a partition, and what was found there.
type fetchTarget struct {
	partition *readerPartition // only its id, its incarnation and the names of its topic may be read during the fetch
	next, end uint64
	bookmark  bookmark.Bookmark
	checkedOn uint64

	code     galgo.Code
	changed  bool // see ErrPartitionChanged
	messages Batch
	// gap is set if the partition may lack the offset next, or has a new incarnation.
	gap *wire.Location
}

func (f *fetch) run(ctx context.Context) error {
	if f.backOff {
		if err := sleep(ctx, f.delay); err != nil {
			return err
		}
	}
	err := f.fetch(ctx)
	if err != nil {
		return err
	}
	return f.locateGaps(ctx)
}

func (f *fetch) fetch(ctx context.Context) error {
	c, wait, send := f.client, waitOf(f.client), f.send
	if f.isJoint {
		send = f.sendJoint
	}
	for {
		connection := c.calls.pending.connection()
		asked, err := f.confirm(ctx, connection)
		if err == nil && (wait == 0 || len(asked) == 0) {
			err = sleep(ctx, f.delay)
		}
		if err != nil || len(asked) == 0 {
			return err
		}
		responses, err := send(ctx, asked, wait)
		switch {
		case refused(err, galgo.CodeDeferredPollCapacityExceeded): // The server has too many polls, which says nothing about this one.
			wait, f.delay = 0, min(max(2*f.delay, pollDelayMin), pollIntervalDefault)
		case err != nil:
			return f.failure(err)
		case c.calls.pending.connection() == connection: // Otherwise the positions must be checked at the new server.
			for i := 0; err == nil && i < len(responses); i++ {
				err = f.failure(f.decode(responses[i], asked))
			}
			return err
		}
	}
}

// failure names the topic in an error, unless the fetch has several.
func (f *fetch) failure(err error) error {
	if f.isJoint {
		return err
	}
	return f.targets[0].partition.topic.failure(err)
}

// send runs a request. A reader that is behind, and in no group, splits it by the primaries of the partitions. One that
// has caught up waits at the node of the main connection, because it could not wait at several.
func (f *fetch) send(ctx context.Context, asked []*fetchTarget, wait time.Duration) ([]response, error) {
	t, c := asked[0].partition.topic, f.client
	r := &wire.FetchRequest{Consumer: t.consumer(), Stream: t.key.stream, Topic: t.key.topic, Targets: make([]wire.FetchTarget, len(asked))}
	for i, x := range asked {
		r.Targets[i] = wire.FetchTarget{Partition: x.partition.id, Strategy: galgo.FromOffset(x.next), Incarnation: x.partition.incarnation}
	}
	behind, single := f.delay == 0 && f.isBehind(), r.Consumer.Kind == galgo.ConsumerSingle
	parts := map[*side][]wire.FetchTarget{nil: r.Targets}
	if behind && single && c.calls.routes.active.Load() {
		clear(parts)
		for _, target := range r.Targets {
			s := c.calls.routes.sideFor(t.key, target.Partition)
			parts[s] = append(parts[s], target)
		}
	}
	responses, errs := make([]response, len(parts)), make([]error, len(parts))
	var calls sync.WaitGroup
	next := 0
	for s, targets := range parts {
		part, i := *r, next
		part.Targets, next = targets, next+1
		if s != nil || len(parts) > 1 {
			part.Wait.MaxBytes, wait = uint32(max(fetchBytes/len(parts), fetchBytes/4)), 0
		}
		k := newFetch(c, wire.CommandFetch, &part, wait)
		k.route.topic, k.staysAtMain = t.key, s == nil
		for j := 0; single && j < len(targets); j++ {
			k.route.partitions = append(k.route.partitions, targets[j].Partition)
		}
		if len(parts) > 1 {
			calls.Go(func() { responses[i], errs[i] = doReaderCall(ctx, c, k) })
			continue
		}
		k.replies = &c.calls.frames
		responses[i], errs[i] = doReaderCall(ctx, c, k)
	}
	calls.Wait()
	return responses, cmp.Or(errs...)
}

// isBehind reports whether a large response is likely.
func (f *fetch) isBehind() bool {
	for i := range f.targets {
		if f.targets[i].next < f.targets[i].end {
			return true
		}
	}
	return false
}

// confirm returns the targets whose positions are valid on a connection.
func (f *fetch) confirm(ctx context.Context, connection uint64) (confirmed []*fetchTarget, _ error) {
	var unchecked []*fetchTarget
	for i := range f.targets {
		if f.targets[i].checkedOn != connection {
			unchecked = append(unchecked, &f.targets[i])
		}
	}
	err := together(unchecked, func(x *fetchTarget) error { return x.check(ctx, connection) })
	if err != nil {
		return nil, err
	}
	confirmed = make([]*fetchTarget, 0, len(f.targets))
	for i := range f.targets {
		if f.targets[i].checkedOn == connection {
			confirmed = append(confirmed, &f.targets[i])
		}
	}
	return confirmed, nil
}

// check looks for the bookmark. An empty partition leaves that unsure for as long as it stays empty.
func (x *fetchTarget) check(ctx context.Context, connection uint64) error {
	t := x.partition.topic
	v, err := x.bookmark.Check(t.client.peek(ctx, t.key, x.partition.id))
	if isTopicGone(err) { // That must not fail the fetch of the other topics.
		x.code = galgo.CodeTopicIDNotFound
		return nil
	}
	if err != nil {
		return err
	}
	x.note(v)
	if v == bookmark.Same {
		x.checkedOn = connection
	}
	return nil
}

func (x *fetchTarget) note(v bookmark.Verdict) {
	if x.changed = v == bookmark.Changed; v == bookmark.Recreated {
		x.code = galgo.CodeHistoryUnavailable
	}
}

func (f *fetch) decode(a response, asked []*fetchTarget) error {
	sections, batches, err := wire.DecodeFetchSections(a.payload)
	if err != nil {
		return undecodable("", wire.CommandFetch, err)
	}
	f.frame = a.frame
	at := 0
	for _, s := range sections {
		at = f.indexOf(asked, s.Partition, at)
		if at < 0 {
			return fmt.Errorf("%w: partition %d was not fetched", ErrProtocol, s.Partition)
		}
		x := asked[at]
		err := x.messages.fill(wire.PollPrefix{PartitionID: x.partition.id, CurrentOffset: s.CurrentOffset, Count: s.Count}, batches[:s.Bytes], nil)
		if err != nil {
			return undecodable("", wire.CommandFetch, err)
		}
		if f.cfg.VerifyChecksums {
			err = x.messages.Verify()
		}
		if err != nil {
			return x.partition.topic.failure(err)
		}
		x.code, batches = s.Status, batches[s.Bytes:]
		if s.Count > 0 {
			x.bookmark = bookmark.At(x.messages.last)
		}
	}
	return nil
}

// indexOf returns the target that a section names, or -1. The server keeps their order, but may begin in the middle, so the
// search begins at the previous one.
func (f *fetch) indexOf(asked []*fetchTarget, named uint32, previous int) int {
	for i := range asked {
		at := (previous + i) % len(asked)
		if f.isJoint && uint32(at) == named || !f.isJoint && asked[at].partition.id == named {
			return at
		}
	}
	return -1
}

// locateGaps asks the server about the targets that did not continue at their offsets. Only the first offset of a
// partition tells retention from compaction.
func (f *fetch) locateGaps(ctx context.Context) error {
	empty := true
	for i := range f.targets {
		empty = empty && f.targets[i].messages.Len() == 0
	}
	var gaps []*fetchTarget
	for i := range f.targets {
		x := &f.targets[i]
		if x.code == galgo.CodeHistoryUnavailable || x.messages.first().Offset > x.next || empty && x.code == galgo.CodeOK && x.next < x.end {
			gaps = append(gaps, x)
		}
	}
	return together(byTopic(gaps), func(gaps []*fetchTarget) error { return locateGapsOfTopic(ctx, gaps) })
}

func locateGapsOfTopic(ctx context.Context, gaps []*fetchTarget) error {
	targets := make([]wire.LocateTarget, len(gaps))
	for i, x := range gaps {
		targets[i] = wire.LocateTarget{Partition: x.partition.id, Strategy: galgo.FromOffset(x.next), Incarnation: x.partition.incarnation}
	}
	found, err := gaps[0].partition.topic.locate(ctx, anonymous, targets)
	if err != nil && !isTopicGone(err) {
		return err
	}
	for i, x := range gaps {
		if err != nil {
			x.code, x.messages = galgo.CodeTopicIDNotFound, Batch{}
		} else {
			x.gap = &found[i]
		}
	}
	return nil
}

// nextMessage returns the next message of the result, or a nil partition.
func (f *fetch) nextMessage() (*readerPartition, galgo.Message) {
	for f.at < len(f.targets) {
		x := &f.targets[f.at]
		switch {
		case x.partition.dropped:
		case f.batch != nil && f.frames.Next():
			return x.partition, messageOf(f.batch, f.frames.Frame())
		case len(x.messages.records) > 0:
			f.batch, x.messages.records, _ = batch.Split(x.messages.records)
			f.frames = f.batch.Frames()
			continue
		}
		f.at, f.batch = f.at+1, nil
	}
	return nil, galgo.Message{}
}
