package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/message/batch"
	"galgo/internal/message/record"
)

// TransformConfig configures [Client.Transform].
type TransformConfig struct {
	Topic string // the full name of the topic to read, such as "shop.orders"
	// Group names the consumer group that has the position. It starts at the first record, and must have no members.
	Group string
	// To is the topic of the output records that name none, or name that of the input.
	To string
	// Partitions divides the work between programs. Nil means all partitions.
	Partitions []uint32
	// OnLost and OnOutage are those of [ReaderConfig].
	OnLost   func(*LostError)
	OnOutage func(error)
}

// A transaction of Transform ends at transformRecords input records, or at transformBytes of output.
const (
	transformRecords = 1000
	transformBytes   = 4 << 20
	// transformPause is the time between polls while no partition has new records.
	transformPause = 50 * time.Millisecond
	// transformRefresh is how long topics and positions are used before the server is asked again.
	transformRefresh = 5 * time.Second
)

// Transform reads the records of a topic, and writes those that f returns for each, exactly once: the output and the group's
// new position are stored in one transaction. It returns when ctx ends, when f fails, or on an error after which a retry is useless.
//
// After a failure, or while another program transforms the same partitions, f may be called again for a record. Only one
// of its results is stored. An output record goes to the partition of its key, or without a key to the one that corresponds
// to its input. f may keep its argument.
func (c *Client) Transform(ctx context.Context, cfg TransformConfig, f func(context.Context, *galgo.Record) ([]galgo.Record, error)) error {
	t := &transformer{client: c, cfg: cfg, f: f}
	for t.failed == nil {
		progress := false
		err := retryOutages(ctx, cfg.OnOutage, func(ctx context.Context) (err error) {
			progress, err = t.round(ctx)
			return err
		})
		if err == nil && !progress && t.failed == nil {
			err = sleep(ctx, transformPause)
		}
		if err != nil {
			return err
		}
	}
	return t.failed
}

type transformer struct {
	client *Client
	cfg    TransformConfig
	f      func(context.Context, *galgo.Record) ([]galgo.Record, error)
	failed error // of f or of its output, which must not be taken for an outage

	topics    map[string]TopicRef
	positions map[uint32]adminapi.TransformResult
	refreshed time.Time

	input   Batch
	decoder record.Decoder
	slabs   recordSlabs
	headers []byte
}

type transformBatch struct {
	to      adminapi.TransformPartition
	builder batch.Builder
}

type transformRequest struct {
	adminapi.TransformRequest

	batches []*transformBatch
	open    map[adminapi.TransformPartition]*transformBatch
	bytes   int
}

func (t *transformer) topic(ctx context.Context, name string) (TopicRef, error) {
	ref, known := t.topics[name]
	if known {
		return ref, nil
	}
	ref, err := t.client.FindTopic(ctx, name)
	if err == nil {
		t.topics[name] = ref
	}
	return ref, err
}

// round runs one transaction for each partition that has new records, and reports whether any had.
func (t *transformer) round(ctx context.Context) (progress bool, _ error) {
	if time.Since(t.refreshed) > transformRefresh {
		t.topics, t.positions, t.refreshed = map[string]TopicRef{}, map[uint32]adminapi.TransformResult{}, time.Now()
	}
	source, err := t.topic(ctx, t.cfg.Topic)
	if err != nil {
		return false, err
	}
	if len(t.cfg.Partitions) > 0 && slices.Max(t.cfg.Partitions) >= source.Partitions {
		return false, galgo.Errorf(galgo.CodePartitionNotFound, "%s has no partition %d: it has %d, numbered from 0", source.Name, slices.Max(t.cfg.Partitions), source.Partitions)
	}
	for id := uint32(0); id < source.Partitions && t.failed == nil; id++ {
		if t.cfg.Partitions != nil && !slices.Contains(t.cfg.Partitions, id) {
			continue
		}
		if err := t.step(ctx, &source, id); err != nil {
			delete(t.positions, id)
			return progress, err
		}
		progress = progress || t.input.Len() > 0
	}
	return progress, nil
}

// step transforms the next records of a partition. What f has returned before it failed is committed.
func (t *transformer) step(ctx context.Context, source *TopicRef, id uint32) error {
	var r transformRequest
	r.Group, r.Stream, r.Topic, r.Partition = t.cfg.Group, source.Stream, source.Topic, id
	if _, known := t.positions[id]; !known {
		if err := t.send(ctx, &r); err != nil {
			return err
		}
	}
	r.From = t.positions[id]
	poll := PollRequest{Stream: galgo.NamedID(source.Stream), Topic: galgo.NamedID(source.Topic), Partition: id, Strategy: galgo.FromOffset(r.From.Offset), Count: transformRecords}
	if err := t.client.PollInto(ctx, poll, &t.input); err != nil || t.input.Len() == 0 {
		return err
	}
	if err := t.checkLost(ctx, source, &r); err != nil {
		return err
	}
	in := galgo.Record{Topic: source.Name, Partition: id}
	for m := range t.input.Messages() {
		t.decoder.Decode(m, &in)
		out, err := t.f(ctx, t.slabs.keep(&in))
		if t.failed = err; err != nil {
			break
		}
		if err := t.add(ctx, &r, out); err != nil {
			return err
		}
		if r.Next = m.Offset + 1; r.bytes >= transformBytes {
			break
		}
	}
	if r.Next == 0 {
		return nil
	}
	return t.send(ctx, &r)
}

// checkLost reports the records that were deleted between the position and the input. Compaction and aborts leave gaps too,
// so it asks where the partition begins.
func (t *transformer) checkLost(ctx context.Context, source *TopicRef, r *transformRequest) error {
	name := TopicPartition{source.Name, r.Partition}
	if r.From.Purged > 0 {
		return handleLoss(&LostError{TopicPartition: name, Count: r.From.Purged, Purged: true}, t.cfg.OnLost)
	}
	if r.From.Offset == 0 || t.input.first().Offset == r.From.Offset {
		return nil
	}
	err := t.send(ctx, r)
	now := t.positions[r.Partition]
	if err != nil || now.Incarnation != r.From.Incarnation || now.Offset != r.From.Offset || now.First <= r.From.Offset {
		return err
	}
	return handleLoss(&LostError{TopicPartition: name, Offset: r.From.Offset, Count: now.First - r.From.Offset}, t.cfg.OnLost)
}

// add encodes output records into the batches of a request.
func (t *transformer) add(ctx context.Context, r *transformRequest, records []galgo.Record) error {
	for i := range records {
		out := &records[i]
		name := out.Topic
		if name == "" || name == t.topics[t.cfg.Topic].Name && t.cfg.To != "" { // A copy of the input has its topic.
			name = t.cfg.To
		}
		if name == "" {
			return galgo.Errorf(galgo.CodeInvalidConfiguration, "an output record has no topic: set Topic in the record or To in the TransformConfig")
		}
		topic, err := t.topic(ctx, name)
		if err != nil {
			return err
		}
		if topic.Partitions == 0 {
			return galgo.Errorf(galgo.CodeNoPartitions, "the topic %s has no partitions: create some", topic.Name)
		}
		to := adminapi.TransformPartition{Stream: topic.Stream, Topic: topic.Topic, Partition: r.Partition % topic.Partitions}
		if out.Key != nil {
			if err := topic.KeyHash.CheckPlaces(topic.Partitions); err != nil {
				return err
			}
			to.Partition = topic.KeyHash.Partition(out.Key, topic.Partitions)
		}
		var m galgo.Message
		if m, t.headers, err = record.Encode(t.headers[:0], out); err != nil {
			return err
		}
		completeMessage(&m, out, time.Now())
		r.add(to, &m)
	}
	return nil
}

func (r *transformRequest) add(to adminapi.TransformPartition, m *galgo.Message) {
	b := r.open[to]
	if b == nil || !b.builder.Accepts(m.Timestamp) {
		if r.open == nil {
			r.open = map[adminapi.TransformPartition]*transformBatch{}
		}
		b = &transformBatch{to: to, builder: batch.NewBuilder(nil)}
		r.open[to], r.batches, r.bytes = b, append(r.batches, b), r.bytes+batch.HeaderSize
	}
	b.builder.Add(m)
	r.bytes += batch.FrameHeaderSize + len(m.Payload) + len(m.UserHeaders)
}

// send may be repeated, because a request has its effect only at the position that it names.
func (t *transformer) send(ctx context.Context, r *transformRequest) error {
	request := r.TransformRequest
	for _, b := range r.batches {
		request.Batches = append(request.Batches, adminapi.TransformBatch{TransformPartition: b.to, Records: b.builder.Finish()})
	}
	position, err := ask[adminapi.TransformResult](ctx, t.client, "transform", adminapi.Transform, request)
	if err == nil {
		t.positions[r.Partition] = position
	}
	return err
}

// handleLoss gives a *LostError to onLost, if there is one, and returns every other error.
func handleLoss(err error, onLost func(*LostError)) error {
	lost, isLoss := errors.AsType[*LostError](err)
	if !isLoss || onLost == nil {
		return err
	}
	onLost(lost)
	return nil
}
