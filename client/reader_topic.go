package client

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/bookmark"
	"galgo/internal/message/codec"
	"galgo/internal/protocol/iggy/wire"
)

// readerTopic is the state of a Reader in one topic. One goroutine at a time changes it, within a method of the reader.
type readerTopic struct {
	client *Client
	cfg    *ReaderConfig
	given  string // the name in the configuration
	start  Position

	isMatched bool                   // by ReaderConfig.Match, so its deletion is no error
	wasListed bool                   // by a survey, so the user has had the permission to poll it
	isGone    bool                   // it is matched, and the next maintenance drops it
	isStale   bool                   // the next maintenance must ask for its partitions
	surveyed  adminapi.SurveyedTopic // as of the last survey; zero if that lacks it

	name   string
	key    topicKey
	bounds map[uint32]bounds // of the partitions that existed at the start; nil before open
	ended  bool              // bounds has the ends; a time in the future has none yet
	joined bool
	first  bool // the reader is among the first members of its group

	partitions map[uint32]*readerPartition
	purges     map[uint32]uint64 // the incarnation up to which the purges of a partition are reported
}

// bounds are the offsets of the configured Start and End.
type bounds struct{ incarnation, start, stop uint64 }

// readerPartition is a position in one incarnation of a partition. A seek or a purge replaces it.
type readerPartition struct {
	topic       *readerTopic
	id          uint32
	incarnation uint64

	next    uint64 // the offset to fetch
	end     uint64 // the partition has reached this offset
	stop    uint64 // the offset before which to stop, or never
	handled uint64 // the offset to commit: all records before it are handled
	dirty   bool   // handled is not committed
	dropped bool

	// The bookmark detects what the incarnation cannot: a restore from a backup.
	bookmark     bookmark.Bookmark
	checkedOn    uint64 // the connection on which the position was last confirmed
	refusedSince time.Time
	stalled      bool // OnStalled has been called since then
}

func (p *readerPartition) name() TopicPartition { return TopicPartition{p.topic.name, p.id} }

func (t *readerTopic) group() galgo.Consumer {
	return galgo.Consumer{Kind: galgo.ConsumerGroup, ID: galgo.NamedID(t.cfg.Group)}
}

func (t *readerTopic) consumer() galgo.Consumer {
	if t.cfg.Group == "" {
		return anonymous
	}
	return t.group()
}

// all returns the partitions in the order of their ids.
func (t *readerTopic) all() []*readerPartition {
	return slices.SortedFunc(maps.Values(t.partitions), func(a, b *readerPartition) int { return cmp.Compare(a.id, b.id) })
}

func idsOf(partitions []*readerPartition) (ids []uint32) {
	for _, p := range partitions {
		ids = append(ids, p.id)
	}
	return ids
}

func idsBelow(n uint32) (ids []uint32) {
	for id := range n {
		ids = append(ids, id)
	}
	return ids
}

func targetsAt(ids []uint32, from galgo.PollingStrategy) (targets []wire.LocateTarget) {
	for _, id := range ids {
		targets = append(targets, wire.LocateTarget{Partition: id, Strategy: from})
	}
	return targets
}

// open finds the topic, and the offsets of Start. They are fixed now, however late a partition is assigned.
func (t *readerTopic) open(ctx context.Context) error {
	if t.bounds != nil {
		return nil
	}
	ref, err := t.client.FindTopic(ctx, t.given)
	if err != nil {
		return err
	}
	t.name, t.key = ref.Name, ref.key()
	ids := t.cfg.Partitions
	if len(ids) == 0 {
		ids = idsBelow(ref.Partitions)
	} else if last := slices.Max(ids); last >= ref.Partitions {
		return t.failure(galgo.Errorf(galgo.CodePartitionNotFound, "there is no partition %d: the topic has %d, numbered from 0", last, ref.Partitions))
	}
	found, err := t.locate(ctx, anonymous, targetsAt(ids, t.start.strategy()))
	if err != nil {
		return err
	}
	starts, err := t.offsetsOf(ctx, t.start, ids, found)
	if err != nil {
		return err
	}
	stops, ended := slices.Repeat([]uint64{never}, len(ids)), t.cfg.End.kind != 0 && !t.cfg.End.isTime()
	if ended {
		for i := range found {
			found[i].Offset = found[i].First
		}
		if stops, err = t.offsetsOf(ctx, t.cfg.End, ids, found); err != nil {
			return err
		}
	}
	t.bounds, t.ended = map[uint32]bounds{}, ended
	for i, id := range ids {
		t.bounds[id] = bounds{found[i].Incarnation, starts[i], stops[i]}
	}
	return nil
}

// resolveEnd finds the offsets of an End that is a time, which has come.
func (t *readerTopic) resolveEnd(ctx context.Context) error {
	ids := slices.Concat(slices.Collect(maps.Keys(t.bounds)), idsOf(t.all()))
	ids = slices.Compact(slices.Sorted(slices.Values(ids)))
	found, err := t.locate(ctx, anonymous, targetsAt(ids, t.cfg.End.strategy()))
	if err != nil {
		return err
	}
	stops, err := t.offsetsOf(ctx, t.cfg.End, ids, found)
	if err != nil {
		return err
	}
	for i, id := range ids {
		b := t.bounds[id]
		if b.incarnation != found[i].Incarnation {
			b = bounds{incarnation: found[i].Incarnation}
		}
		b.stop = stops[i]
		t.bounds[id] = b
		if p := t.partitions[id]; p != nil {
			p.stop = min(p.stop, b.stop)
		}
	}
	t.ended = true
	return nil
}

// begin starts to read a partition at an offset.
func (r *Reader) begin(t *readerTopic, id uint32, l *wire.Location, next uint64) *readerPartition {
	p := &readerPartition{
		topic: t, id: id, incarnation: l.Incarnation, next: next, handled: next, end: l.End, stop: never,
		checkedOn: t.client.calls.pending.connection(),
	}
	if b, known := t.bounds[id]; known && b.incarnation == l.Incarnation {
		p.stop = b.stop
	} else if t.ended { // All records of the partition are newer than the end.
		p.stop = 0
	}
	t.partitions[id] = p
	r.dropLanes()
	return p
}

// failure names the topic in an error.
func (t *readerTopic) failure(err error) error {
	if e, ok := err.(*Error); ok {
		err = e.Err
	}
	if err == nil {
		return nil
	}
	return &Error{Call: "read " + t.name, Err: err}
}

// ask runs a command whose body is a wire.LocateRequest.
func (t *readerTopic) ask(ctx context.Context, command wire.Command, who galgo.Consumer, targets []wire.LocateTarget) (all []wire.Location, err error) {
	for chunk := range slices.Chunk(targets, wire.FetchTargetsMax) {
		body := wire.LocateRequest{Consumer: who, Stream: t.key.stream, Topic: t.key.topic, Targets: chunk}
		a, err := doReaderCall(ctx, t.client, t.client.calls.newCall("locate", command, body))
		if err != nil {
			return nil, t.failure(err)
		}
		found, err := wire.DecodeLocations(a.payload)
		if err != nil {
			return nil, t.failure(undecodable("", command, err))
		}
		all = append(all, found...)
	}
	return all, nil
}

// locate returns a location for each target.
func (t *readerTopic) locate(ctx context.Context, who galgo.Consumer, targets []wire.LocateTarget) ([]wire.Location, error) {
	found, err := t.ask(ctx, wire.CommandLocate, who, targets)
	if err == nil && len(found) != len(targets) {
		err = t.failure(fmt.Errorf("%w: %d locations for %d partitions", ErrProtocol, len(found), len(targets)))
	}
	return found, err
}

// commitPartitions stores the offsets of those partitions that have a new one, which may be of several topics.
func commitPartitions(ctx context.Context, partitions []*readerPartition) error {
	var dirty []*readerPartition
	for _, p := range partitions {
		if p.dirty && p.topic.cfg.Group != "" {
			dirty = append(dirty, p)
		}
	}
	return together(dirty, func(p *readerPartition) error { return p.commit(ctx) })
}

func (p *readerPartition) commit(ctx context.Context) error {
	k := p.newCommit()
	k.header.Context.Incarnation = p.incarnation // The server refuses the offset after a purge.
	_, err := p.topic.client.do(ctx, k)
	switch code, _ := galgo.CodeOf(err); {
	case err == nil, code == galgo.CodeConsumerOffsetNotFound:
		p.dirty = false
	case isGone(err), isGroupGone(err), code == galgo.CodeConsumerGroupPartitionNotOwned: // The next assignment shows that.
	case code == galgo.CodeHistoryUnavailable, code == galgo.CodeInvalidOffset: // It was purged, or has not reached the start.
	default:
		return err
	}
	return nil
}

// newCommit returns the call that stores the last handled offset. A group continues at 0 only if it has none.
func (p *readerPartition) newCommit() *call {
	t, id := p.topic, codec.Partition(p.id)
	name := describe("commit", t.name, "/", p.id)
	if p.handled == 0 {
		return t.client.calls.newCall(name, wire.CommandDeleteConsumerOffset, wire.DeleteOffsetRequest{
			Consumer: t.group(), Stream: t.key.stream, Topic: t.key.topic, Partition: id, Ack: galgo.AckQuorum,
		})
	}
	return t.client.calls.newCall(name, wire.CommandStoreConsumerOffset, wire.StoreOffsetRequest{
		Consumer: t.group(), Stream: t.key.stream, Topic: t.key.topic, Partition: id, Offset: p.handled - 1, Ack: galgo.AckQuorum,
	})
}
