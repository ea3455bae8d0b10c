package compare

import (
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/message/compression"
	"galgo/internal/partition"
	"galgo/internal/protocol/kafka/records"
	"galgo/internal/sys/clock"
)

const (
	readBytes   = 1 << 20
	readTimeout = 5 * time.Second
	// plansMax is how often a read is planned, if its files are replaced or repaired meanwhile.
	plansMax = 4
	// coldPause is the time between two polls for messages that are being loaded from the object store.
	coldPause = 20 * time.Millisecond
)

var errUnreadable = errors.New("the copy cannot be read now; galgo cluster status shows why")

// copyReader reads a copy through the encoder that serves Kafka's fetches.
type copyReader struct {
	pair  *pair
	bytes int // of a poll
	read  int // bytes of all polls

	// As of the last poll, the messages are between first and end, and a consumer gets as far as stable.
	first, end, stable uint64

	encoded []byte
	records records.Reader
	current *records.Fetched
	atEnd   bool
}

// from returns the first record at or after an offset, or nil. The offsets of its calls must not decrease.
func (r *copyReader) from(ctx context.Context, offset uint64) (_ *records.Fetched, err error) {
	for polled := false; err == nil && !r.atEnd && (r.current == nil || r.current.Offset < offset); {
		switch r.current, err = r.records.Next(); {
		case r.current != nil || err != nil:
		case !polled:
			polled, err = true, r.poll(ctx, offset, math.MaxUint32)
		case max(offset, r.first) < r.end || r.stable < r.pair.end:
			err = fmt.Errorf("the copy returns nothing at offset %d", offset)
		default:
			r.atEnd = true
		}
	}
	return r.current, err
}

// catchUp measures the copy again, with all that any replica has of it.
func (r *copyReader) catchUp(ctx context.Context) error {
	p := r.pair
	reply, ok := clock.Await(ctx, p.Clock, p.Clock.Now().Add(readTimeout), func(done func(partition.OffsetReply)) {
		p.Backend.Write(partition.WriteHeader{Group: p.here.Group}, partition.ReadBarrier{}, done)
	})
	if !ok || reply.Code != galgo.CodeOK {
		return errUnreadable
	}
	return r.poll(ctx, 0, 0)
}

func (r *copyReader) poll(ctx context.Context, offset uint64, count uint32) error {
	p, base := r.pair, r.pair.here.EpochBase()
	plan, reply, err := p.ReadCopy(ctx, p.here.Group, max(offset, base)-base, count, max(r.bytes, 1))
	if err != nil {
		return err
	}
	if plan.Generation != p.here.PurgeGeneration {
		return errors.New("the copy has just been purged")
	}
	r.first, r.end, r.stable = base+plan.First, base+plan.End, base+plan.End+plan.Beyond.Aborted
	style := records.Style{Base: int64(base), AppendTimeAt: p.topic.Options.Configs.TimestampTypes().IsAppendTime}
	r.encoded, _ = new(records.Encoder).Append(r.encoded[:0], reply.Chunks, style)
	r.read += len(r.encoded)
	r.records.Reset(r.encoded, nil, offset, batchMax)
	return nil
}

// ReadCopy reads from a native offset, and waits some time for cold messages. A *partition.CorruptionError means that no
// repair has helped.
func (o *Options) ReadCopy(ctx context.Context, group, offset uint64, count uint32, bytes int) (*partition.Plan, *partition.Reply, error) {
	for waited := time.Duration(0); ; waited += coldPause {
		plan := new(partition.Plan)
		reply, err := o.tryRead(ctx, backend.PollRequest{
			Group: group, Kind: galgo.ConsumerSingle, PassThrough: compression.All, Strategy: galgo.FromOffset(offset), Count: count, Bytes: bytes, Plan: plan,
		})
		if _, pending := errors.AsType[*partition.Pending](err); !pending || waited >= readTimeout || !clock.Sleep(ctx, o.Clock, coldPause) {
			return plan, reply, err
		}
	}
}

func (o *Options) tryRead(ctx context.Context, request backend.PollRequest) (_ *partition.Reply, err error) {
	for range plansMax {
		planned, ok := clock.Await(ctx, o.Clock, o.Clock.Now().Add(readTimeout), func(done func(backend.PollReply)) { o.Backend.Poll(request, done) })
		if !ok || planned.Code != galgo.CodeOK {
			return nil, errUnreadable
		}
		plan, reply := request.Plan, new(partition.Reply)
		plan.Decompression, plan.Now = partition.Decompression{PassThrough: compression.All}, o.Clock.Now()
		plan.Cold = o.Cold
		if request.Suspect, err = plan.ReadOrSuspect(reply); err == nil {
			return reply, nil
		}
		if _, pending := errors.AsType[*partition.Pending](err); pending {
			break
		}
	}
	if request.Suspect != nil {
		return nil, fmt.Errorf("the copy is being repaired: %v", err)
	}
	return nil, fmt.Errorf("read the copy: %w", err)
}
