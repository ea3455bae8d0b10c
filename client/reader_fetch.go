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

// fetch reads partitions of one topic on a goroutine of its own, which changes nothing else. The reader applies the
// result when it has returned all earlier records.
type fetch struct {
	topic   *readerTopic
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
	partition *readerPartition // only its id and incarnation may be read during the fetch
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
	t, c, wait := f.topic, f.topic.client, waitOf(f.topic.client)
	for {
		connection := c.calls.pending.connection()
		r, err := f.request(ctx, connection)
		if err == nil && (wait == 0 || len(r.Targets) == 0) {
			err = sleep(ctx, f.delay)
		}
		if err != nil || len(r.Targets) == 0 {
			return err
		}
		responses, err := f.send(ctx, &r, wait)
		switch {
		case refused(err, galgo.CodeDeferredPollCapacityExceeded) && wait > 0:
			wait = 0
		case err != nil:
			return t.failure(err)
		case c.calls.pending.connection() == connection: // Otherwise the positions must be checked at the new server.
			for i := 0; err == nil && i < len(responses); i++ {
				err = f.decode(responses[i])
			}
			return err
		}
	}
}

// send runs a request. A reader that is behind, and in no group, splits it by the primaries of the partitions. One that
// has caught up waits at the node of the main connection, because it could not wait at several.
func (f *fetch) send(ctx context.Context, r *wire.FetchRequest, wait time.Duration) ([]response, error) {
	t, c := f.topic, f.topic.client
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
		if behind {
			k.reply = c.calls.frames.get(fetchBytes)
		}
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

// request names the targets whose positions are valid on a connection.
func (f *fetch) request(ctx context.Context, connection uint64) (wire.FetchRequest, error) {
	t := f.topic
	r := wire.FetchRequest{Consumer: t.consumer(), Stream: t.key.stream, Topic: t.key.topic, Targets: make([]wire.FetchTarget, 0, len(f.targets))}
	for i := range f.targets {
		x := &f.targets[i]
		if x.checkedOn != connection {
			v, err := x.bookmark.Check(t.client.peek(ctx, t.key, x.partition.id))
			if err != nil {
				return r, err
			}
			// An empty partition makes the check unsure for as long as it stays empty.
			if x.note(v); v == bookmark.Same {
				x.checkedOn = connection
			} else {
				continue
			}
		}
		r.Targets = append(r.Targets, wire.FetchTarget{Partition: x.partition.id, Strategy: galgo.FromOffset(x.next), Incarnation: x.partition.incarnation})
	}
	return r, nil
}

func (x *fetchTarget) note(v bookmark.Verdict) {
	if x.changed = v == bookmark.Changed; v == bookmark.Recreated {
		x.code = galgo.CodeHistoryUnavailable
	}
}

func (f *fetch) decode(a response) error {
	sections, batches, err := wire.DecodeFetchSections(a.payload)
	if err != nil {
		return f.topic.failure(undecodable("", wire.CommandFetch, err))
	}
	f.frame = a.frame
	at := 0
	for _, s := range sections {
		// The server keeps the order of the targets, but may begin in the middle.
		for searched := 0; f.targets[at].partition.id != s.Partition; at = (at + 1) % len(f.targets) {
			if searched++; searched == len(f.targets) {
				return f.topic.failure(fmt.Errorf("%w: partition %d was not fetched", ErrProtocol, s.Partition))
			}
		}
		x, prefix := &f.targets[at], wire.PollPrefix{PartitionID: s.Partition, CurrentOffset: s.CurrentOffset, Count: s.Count}
		if err := x.messages.fill(prefix, batches[:s.Bytes], nil); err != nil {
			return f.topic.failure(undecodable("", wire.CommandFetch, err))
		}
		if f.topic.cfg.VerifyChecksums {
			err := x.messages.Verify()
			if err != nil {
				return f.topic.failure(err)
			}
		}
		if x.code, batches = s.Status, batches[s.Bytes:]; s.Count > 0 {
			x.bookmark = bookmark.At(x.messages.last)
		}
	}
	return nil
}

// locateGaps asks the server about the targets that did not continue at their offsets. Only the first offset of a
// partition tells retention from compaction.
func (f *fetch) locateGaps(ctx context.Context) error {
	empty := true
	for i := range f.targets {
		empty = empty && f.targets[i].messages.Len() == 0
	}
	var gaps []*fetchTarget
	var targets []wire.LocateTarget
	for i := range f.targets {
		x := &f.targets[i]
		if x.code == galgo.CodeHistoryUnavailable || x.messages.first().Offset > x.next || empty && x.code == galgo.CodeOK && x.next < x.end {
			gaps = append(gaps, x)
			targets = append(targets, wire.LocateTarget{Partition: x.partition.id, Strategy: galgo.FromOffset(x.next), Incarnation: x.partition.incarnation})
		}
	}
	found, err := f.topic.locate(ctx, anonymous, targets)
	for i := 0; err == nil && i < len(gaps); i++ {
		gaps[i].gap = &found[i]
	}
	return err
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
