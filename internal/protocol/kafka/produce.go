package kafka

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/rand/v2"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/batch"
	"galgo/internal/broker"
	"galgo/internal/broker/fetch"
	"galgo/internal/compression"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/permission"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/protocol/kafka/records"
)

const (
	produceBatchesFrom = 3 // the first version with record batches
	produceTimeMin     = time.Second
)

// delivery is one partition's batch in a Produce request.
type delivery struct {
	response *kmsg.ProduceResponseTopicPartition
	log      partitionLog
	reply    chan partition.SendReply // nil if the batch was rejected; response then has the error

	transaction *producedTransaction // of the request; may be nil
}

// produce submits all batches to the node. Regardless of acks, they are stored as durably as their
// topic requires.
func produce(r *request, q *kmsg.ProduceRequest) func() kmsg.Response {
	shortenNames(q) // The response has none of them.
	timeout := r.server.broker.ReplyTimeout()
	if q.Acks < 0 {
		timeout = min(timeout, max(time.Duration(q.TimeoutMillis)*time.Millisecond, produceTimeMin))
	}
	ctx, cancel := context.WithTimeout(r.ctx, timeout)
	response := kmsg.NewPtrProduceResponse()
	var all []delivery
	redirects, transaction := redirector{request: r}, joinTransaction(r, q)
	for _, t := range q.Topics {
		partitions := make([]kmsg.ProduceResponseTopicPartition, len(t.Partitions))
		response.Topics = append(response.Topics, kmsg.ProduceResponseTopic{Topic: t.Topic, TopicID: t.TopicID, Partitions: partitions})
		for i, p := range t.Partitions {
			partitions[i].Default()
			partitions[i].Partition, partitions[i].BaseOffset = p.Partition, -1
			d := delivery{response: &partitions[i], transaction: transaction}
			if code, why := checkProduce(r, q); code != nil {
				d.refuse(r, code, why)
			} else {
				d.start(ctx, &redirects, partitionName{t.Topic, t.TopicID, p.Partition}, p.Records, q.Acks)
			}
			all = append(all, d)
		}
	}
	return func() kmsg.Response {
		defer cancel()
		for _, d := range all {
			d.finish(ctx, r)
			if q.Acks == 0 && d.response.ErrorCode != 0 { // closing the connection is the only way to tell the client
				r.hangUp(fmt.Errorf("records for partition %d with acks 0 may be lost: %w", d.response.Partition, kerr.ErrorForCode(d.response.ErrorCode)))
			}
		}
		if q.Acks == 0 {
			return nil
		}
		r.quotas.charge(metadata.Produce, 0)
		if q.Version < produceBatchesFrom {
			r.hangUp(errors.New(oldProduce))
		}
		return response
	}
}

const oldProduce = "message formats older than Kafka 0.11 are not supported; if the client has a setting for Kafka's version, set it to 2.8.0"

func checkProduce(r *request, q *kmsg.ProduceRequest) (_ *kerr.Error, why string) {
	switch quotas := &r.quotas; {
	case r.oversize > 0:
		why = fmt.Sprintf("the request has %d bytes, and may have %d by message_bus.max_message_size, whatever max.message.bytes says", r.oversize, int(r.server.cfg.MessageBus.MaxMessageSize))
		r.conn.Warn("the records of a Kafka producer are refused", slog.String("reason", why))
		return kerr.MessageTooLarge, why
	case q.Version < produceBatchesFrom:
		return kerr.UnsupportedVersion, oldProduce
	case q.Acks < -1 || q.Acks > 1:
		return kerr.InvalidRequiredAcks, "want acks of all, 1 or 0"
	case q.Acks != 0 && quotas.waited > max(time.Duration(q.TimeoutMillis)*time.Millisecond, produceTimeMin):
		// Its client has probably sent it again. Both copies would be stored, and would make the next retry late too.
		return kerr.RequestTimedOut, "the request has waited beyond its timeout, and is not stored: " + quotas.exceeded.Error()
	}
	return nil, ""
}

func (d *delivery) start(ctx context.Context, redirects *redirector, n partitionName, raw []byte, acks int16) {
	r := redirects.request
	p, err := records.Parse(raw)
	session, b, checked := r.number(n, &p)
	d.log, d.response.ErrorCode = r.openLog(n, metadata.RuleSend)
	if x := d.transaction; x != nil && x.refusal == kerr.TransactionalIDAuthorizationFailed && p.Transactional {
		d.refuse(r, x.refusal, x.why)
		return
	}
	if d.response.ErrorCode == kerr.TopicAuthorizationFailed.Code {
		d.response.ErrorMessage = new(permission.Lacking(permission.SendMessages) + " on this topic")
		if x := metadata.ACLWrite.On(metadata.ACLOnTopic, nameOfTarget(r, n)); r.conn.View().Denies(r.session.Actor, x) {
			d.response.ErrorMessage = new("an ACL denies the user Write on this topic; see galgo acl list")
		}
	}
	if d.response.ErrorCode != 0 {
		if d.log.topic != nil && r.conn.View().IsRestoring(d.log.topic) {
			d.response.ErrorMessage = new(restoringText)
		}
		return
	}
	if acks != 0 && redirects.refuses(&d.log) {
		d.response.ErrorCode, d.response.ErrorMessage = r.code(galgo.CodeTransientNotAccepted), new("the partition is on other nodes")
		return
	}
	if err == nil && p.Transactional {
		if code, why := d.transaction.check(&p, d.log.Group()); code != nil {
			d.refuse(r, code, why)
			return
		}
		b.Transaction = d.transaction.proof
	}
	if err == nil {
		err = d.checkSize(&p, len(raw))
	}
	p.Bounds, p.StoredCodec = d.log.bounds(time.Now().UnixMilli()), broker.StoredCodec(r.conn.View(), d.log.topic, p.Codec)
	p.Frames = r.conn.View().Level() < schema.Level3
	var charge int64
	if err == nil {
		b.Records, charge, err = r.convert(ctx, p)
	}
	if err != nil {
		d.refuseRecords(r, err)
		return
	}
	d.send(ctx, r, session, b, charge, checked)
}

func (d *delivery) checkSize(p *records.Produced, size int) error {
	if most, set := d.log.batchMax(); set && size > most {
		return fmt.Errorf("%w: it has %d bytes, and max.message.bytes of the topic is %d", records.ErrTooLarge, size, most)
	}
	if p.Count > partition.SequenceCountMax {
		return fmt.Errorf("%w: it has %d records, want at most %d", records.ErrTooLarge, p.Count, partition.SequenceCountMax)
	}
	return nil
}

// bounds returns the limits that the topic's configs set for records that arrive at now, in ms.
func (l *partitionLog) bounds(now int64) (b records.Bounds) {
	configs := l.topic.Options.Configs
	if size := configs.Scaled("max.decompressed.message.bytes", 1); size != galgo.Never {
		b.Size = max(int(size), 1)
	}
	span := func(name string, otherwise uint64) uint64 {
		if ms := configs.Scaled(name, 1); ms != galgo.Never {
			return ms
		}
		if ms := configs.Scaled("message.timestamp.difference.max.ms", 1); ms != galgo.Never {
			return ms
		}
		return otherwise
	}
	b.Earliest, b.Latest = math.MinInt64, math.MaxInt64
	if before := span("message.timestamp.before.max.ms", math.MaxInt64); before < math.MaxInt64 {
		b.Earliest = now - int64(before)
	}
	if after := span("message.timestamp.after.max.ms", defaultTimeAhead(l.topic)); after < uint64(math.MaxInt64-now) {
		b.Latest = now + int64(after)
	}
	b.Timed, b.Keyed = !l.topic.Options.Configs.HasAppendTime(), configs.Compacted()
	return b
}

// defaultTimeAhead returns the default of message.timestamp.after.max.ms. Topics from before level 5 have no limit, because
// their producers may rely on that.
func defaultTimeAhead(t *metadata.Topic) uint64 {
	if createdAtLevel5 := t.GroupsExpire; createdAtLevel5 {
		return uint64(time.Hour.Milliseconds())
	}
	return math.MaxInt64
}

var errNoCapacity = errors.New("timed out waiting for memory or for the partition's queue; the batch is not stored")

// convert builds the batch to store. It reserves charge bytes of the broker's memory budget.
func (r *request) convert(ctx context.Context, p records.Produced) (_ batch.Batch, charge int64, _ error) {
	decoder, size, done, err := r.measure(ctx, p, wire.PollBatchesMax(int(r.server.cfg.MessageBus.MaxMessageSize)))
	if err != nil {
		return nil, 0, err
	}
	defer done()
	charge, ok := r.conn.Acquire(ctx, int64(size))
	if !ok {
		return nil, 0, errNoCapacity
	}
	return decoder.Build(rand.Uint64(), time.Now().UnixMilli()), charge, nil
}

// refuseRecords responds to a batch that was not converted, and names the record that is at fault, if one is.
func (d *delivery) refuseRecords(r *request, err error) {
	code := errorOfRecords(err)
	if fault, ok := errors.AsType[*records.RecordError](err); ok {
		d.response.ErrorRecords = []kmsg.ProduceResponseTopicPartitionErrorRecord{{RelativeOffset: fault.Index, ErrorMessage: new(fault.Error())}}
		// Java's producer answers MESSAGE_TOO_LARGE by splitting the batch and sending it again, and counts no retry.
		// That cannot help a single record, and holds up the partition until the producer times out.
		if code == kerr.MessageTooLarge {
			code = kerr.InvalidRecord
		}
	}
	d.refuse(r, code, err.Error())
}

func errorOfRecords(err error) *kerr.Error {
	switch {
	case errors.Is(err, records.ErrCorrupt):
		return kerr.CorruptMessage
	case errors.Is(err, records.ErrTooLarge):
		return kerr.MessageTooLarge
	case errors.Is(err, records.ErrInvalid):
		return kerr.InvalidRecord
	case errors.Is(err, records.ErrTime):
		return kerr.InvalidTimestamp
	}
	return kerr.RequestTimedOut
}

// send submits the batch. The node's callback releases the memory and the window slot, rather than
// the connection's writer, because the reader may be waiting for them with the next batch of the
// same request.
func (d *delivery) send(ctx context.Context, r *request, s *broker.Session, b broker.Batch, charge int64, checked *atomic.Bool) {
	conn, windows := r.conn, &r.server.data.windows
	window := windows[d.log.Group()%uint64(len(windows))]
	if len(window) == cap(window) {
		defer r.server.broker.Limits().Wait("kafka_partition_queue")()
	}
	defer r.quotas.waits.Start().Stop()
	select {
	case window <- struct{}{}:
	case <-ctx.Done():
		conn.Release(charge)
		d.refuse(r, kerr.RequestTimedOut, errNoCapacity.Error())
		return
	}
	replies := make(chan partition.SendReply, 1)
	d.reply = replies
	b.To, b.ClientID = broker.RefOf(d.log.Partition()), r.clientID
	conn.Send(s, b, func(reply partition.SendReply) {
		checked.Store(reply.Code == galgo.CodeOK || reply.Code == partition.CodeGap)
		<-window
		conn.Release(charge)
		replies <- reply
	})
}

func (d *delivery) refuse(r *request, code *kerr.Error, why string) {
	d.response.ErrorCode, d.response.ErrorMessage = code.Code, &why
	r.outcome = galgo.CodeInvalidCommand
	if code == kerr.RequestTimedOut || code == retryBatch {
		r.outcome = galgo.CodeTransientNotAccepted
	}
}

func (d *delivery) finish(ctx context.Context, r *request) {
	if d.reply == nil {
		return
	}
	switch reply := d.await(ctx); reply.Code {
	case galgo.CodeOK:
		base := d.log.Base() + reply.Base
		d.response.BaseOffset, d.response.LogStartOffset = int64(base), int64(d.log.Stats.FirstOffset)
		if d.log.topic.Options.Configs.HasAppendTime() { // if the read fails, the producer keeps its own timestamp
			d.log.PassThrough, d.log.Uncommitted = compression.All, true
			r.conn.Fetcher().ReadLog(ctx, &d.log.Log, galgo.FromOffset(base), 1, 0, func(m *fetch.Messages) {
				if m.First == base { // The batch of a retry may have been deleted since.
					d.response.LogAppendTime = int64(batch.Batch(m.Chunks[0]).BaseTimestamp() / 1000)
				}
			})
		}
	case partition.CodeGap:
		d.refuse(r, kerr.OutOfOrderSequenceNumber, "the batch's sequence number does not follow the producer's previous batch")
	case partition.CodeFenced:
		d.refuse(r, kerr.InvalidProducerEpoch, "the producer is fenced by a later epoch")
	case partition.CodeStaleProof:
		d.refuse(r, retryBatch, "the transaction may have ended; retry")
	case partition.CodeTooManyRanges:
		r.server.broker.Limits().Refused("batches_per_transaction", slog.Uint64("group", d.log.Group()))
		d.refuse(r, kerr.InvalidRecord, fmt.Sprintf("the limit batches_per_transaction is reached: %d batches of the transaction lie between those of others in this partition; commit more often, or raise linger.ms", partition.DefaultRangeLimits.Transaction))
	default:
		d.response.ErrorCode = r.code(reply.Code)
		if reply.Code == galgo.CodeTransientNotAccepted {
			d.explainFullDisk(r)
		}
	}
}

// storageErrorFrom is the first version of Produce whose clients know KAFKA_STORAGE_ERROR. They retry after it.
const storageErrorFrom = 4

func (d *delivery) explainFullDisk(r *request) {
	if why := r.conn.WhyFull(d.log.Group()); why != "" && r.version >= storageErrorFrom {
		d.response.ErrorCode, d.response.ErrorMessage = kerr.KafkaStorageError.Code, new(why+"; "+broker.FullDiskAdvice)
	}
}

func (d *delivery) await(ctx context.Context) partition.SendReply {
	select {
	case reply := <-d.reply:
		return reply
	case <-ctx.Done():
	}
	if len(d.reply) > 0 {
		return <-d.reply
	}
	return partition.SendReply{Code: galgo.CodeTransientNotCommitted}
}
