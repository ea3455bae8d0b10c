package kafka

import (
	"errors"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/broker"
	"galgo/internal/broker/fetch"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/metadata/policy"
	"galgo/internal/partition"
	"galgo/internal/protocol/kafka/records"
	"galgo/internal/sys/buffer"
)

// delivery is one partition's batch in a Produce request.
type delivery struct {
	of       *production
	response *kmsg.ProduceResponseTopicPartition
	onReply  func(partition.SendReply) // takeReply, which would be allocated for each batch
	deliveryState
}

// deliveryState is the part of a delivery that does not outlive its request.
type deliveryState struct {
	sent               bool // If not, the response has the error.
	group, base, first uint64
	charge             int64
	memory             *buffer.Buffer // held until the reply
	window             *window
	ticket             batchTicket
	timed              *fetch.Log // nil unless the topic has LogAppendTime
	verdict            broker.Verdict

	replied atomic.Bool // The reply may come while an expired request is finished.
	reply   partition.SendReply
}

func (d *delivery) start(to *destination, raw []byte) {
	r, x := &d.of.request, d.of.transaction
	parsed := parsedBatch{delivery: d}
	p, b := &parsed.produced, &parsed.batch
	err := p.Parse(raw)
	b.ClientID, b.Keys = r.clientID, broker.KeysOfPartitioner
	if p.Producer >= 0 {
		var full error
		if d.ticket, b.Follows, full = r.link.unconfirmed.add(to.hash, to.name.index, p); full != nil {
			r.server.broker.Limits().Refused(limitUnconfirmed, slog.Any("address", r.link.socket.RemoteAddr()))
			d.refuse(kerr.RequestTimedOut, full.Error())
			r.hangUp(full)
			return
		}
		b.Number, b.Idempotent = uint64(d.ticket.sequence), true
	}
	if d.of.refusal != nil { // only now that the batch is noted, so that the next one cannot overtake it
		d.refuse(d.of.refusal, d.of.why)
		return
	}
	if x != nil && x.refusal == kerr.TransactionalIDAuthorizationFailed && p.Transactional {
		d.refuse(x.refusal, x.why)
		return
	}
	if !d.open(to, b) {
		return
	}
	if err == nil && p.Transactional {
		if code, why := x.check(p, d.group); code != nil {
			d.refuse(code, why)
			return
		}
		b.Transaction = x.proof
	}
	if err == nil {
		err = to.rules.apply(p, len(raw), d.of.begun.UnixMilli())
	}
	if err != nil {
		d.refuseRecords(err)
		return
	}
	d.of.waiting.offer(&parsed, 0)
}

// parsedBatch is a batch that its partition may take, before its records are converted.
type parsedBatch struct {
	*delivery
	batch    broker.Batch
	produced records.Produced
	screen   *broker.Screen // nil if the topic demands nothing

	keepsWindow bool // see acquireDecoder
}

// submit sends the batch to its partition, or refuses it. It does neither, and returns false, if the window stays full for as long as maxWait.
func (p *parsedBatch) submit(maxWait time.Duration) bool {
	d, b := p.delivery, &p.batch
	if waits := d.of.limited; waits != nil && waits.Err() != nil { // The client would be told at once to send it again.
		d.refuseRecords(errNoCapacity)
		return true
	}
	if !d.enterWindow(maxWait) { // before the conversion, so that the batches of a stuck partition take neither CPU nor memory
		return false
	}
	p.screenSchemas()
	err := p.convert()
	if err != nil {
		if errors.Is(err, errLeftWindow) {
			return false
		}
		d.leaveWindow()
		d.refuseRecords(err)
		if errors.Is(err, records.ErrTooLarge) {
			advice := "; " + d.of.server.cfg.BatchLimit().Advice()
			*d.response.ErrorMessage += advice
			for _, record := range d.response.ErrorRecords { // Java shows these in place of the other.
				*record.ErrorMessage += advice
			}
		}
		return true
	}
	if !p.checkSchemas() {
		return false
	}
	session := d.of.session
	if b.Idempotent {
		session = &broker.Session{Client: clientOf(&p.produced), Actor: session.Actor}
	}
	d.sent = true
	d.of.awaited.Add(1)
	d.of.conn.Add(&d.of.outbox, session, b, d.onReply)
	d.of.unflushed += int(d.charge)
	if d.of.unflushed >= unflushedMax {
		d.of.flush()
	}
	return true
}

// open finds the partition of a batch and checks the permission. If it returns false, the response has the error.
func (d *delivery) open(to *destination, b *broker.Batch) bool {
	r := &d.of.request
	t, code := to.partition(r)
	if code != 0 {
		d.refuseDestination(to, code)
		return false
	}
	p := t.Partition
	first, remote := r.conn.Fetcher().FirstOffset(p)
	if remote && d.of.query.Acks != 0 && d.of.redirects.refusesRemote(p.Group) {
		d.response.ErrorCode, d.response.ErrorMessage = r.code(galgo.CodeTransientNotAccepted), new("the partition is on other nodes")
		return false
	}
	b.To, d.group, d.base, d.first, d.window = broker.RefOf(p), p.Group, p.EpochBase(), first, t.window
	if to.rules.appendTime {
		d.timed = new(fetch.ServerLog(p))
	}
	return true
}

func (d *delivery) refuseDestination(to *destination, code int16) {
	r := &d.of.request
	d.response.ErrorCode = code
	switch view := r.conn.View(); {
	case to.rules != nil && view.IsRestoring(to.rules.topic):
		d.response.ErrorMessage = new(restoringText)
	case to.rules != nil && code == kerr.PolicyViolation.Code:
		d.response.ErrorMessage = apiErrorOf(r.conn.View().MirrorRefusal(to.rules.topic)).text
	case code != kerr.TopicAuthorizationFailed.Code:
	case view.Denies(r.session.Actor, policy.ACLWrite.On(policy.ACLOnTopic, nameOfTarget(r, to.name))):
		d.response.ErrorMessage = new("an ACL denies the user Write on this topic; see galgo acl list")
	default:
		d.response.ErrorMessage = new(permission.Lacking(permission.SendMessages))
	}
}

// refuseRecords responds to a batch that was not converted, and names the record that is at fault, if one is.
func (d *delivery) refuseRecords(err error) {
	code := errorOfRecords(err)
	if fault, ok := errors.AsType[*records.RecordError](err); ok {
		d.response.ErrorRecords = []kmsg.ProduceResponseTopicPartitionErrorRecord{{RelativeOffset: fault.Index, ErrorMessage: new(fault.Error())}}
		// Java's producer answers MESSAGE_TOO_LARGE by splitting the batch and sending it again, and counts no retry.
		// That cannot help a single record, and holds up the partition until the producer times out.
		if code == kerr.MessageTooLarge {
			code = kerr.InvalidRecord
		}
	}
	d.refuse(code, err.Error())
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

// takeReply runs on a goroutine of the node. It releases the memory and the window slot, rather than the connection's writer,
// because the reader may be waiting for them with the next batch of the same request.
func (d *delivery) takeReply(reply partition.SendReply) {
	if reply.Code == galgo.CodeOK || reply.Code == partition.CodeGap {
		d.of.link.unconfirmed.remove(d.ticket)
	}
	d.leaveWindow()
	d.of.server.broker.Memory().Release(d.charge)
	d.memory.Release()
	d.reply = reply
	d.replied.Store(true)
	d.of.countDown()
}

func (d *delivery) refuse(code *kerr.Error, why string) {
	d.response.ErrorCode, d.response.ErrorMessage = code.Code, &why
	d.of.outcome = galgo.CodeInvalidCommand
	if code == kerr.RequestTimedOut || code == retryBatch {
		d.of.outcome = galgo.CodeTransientNotAccepted
	}
}

func (d *delivery) finish() {
	if !d.sent {
		return
	}
	r, reply := &d.of.request, partition.SendReply{Code: galgo.CodeTransientNotCommitted}
	if d.replied.Load() {
		reply = d.reply
	}
	switch reply.Code {
	case galgo.CodeOK:
		d.response.BaseOffset, d.response.LogStartOffset = int64(d.base+reply.Base), int64(d.first)
		if d.timed != nil {
			d.readAppendTime(d.base + reply.Base)
		}
	case galgo.CodeSchemaMismatch, galgo.CodeKeyMisplaced:
		d.refuseMismatch(reply.Code)
	case partition.CodeGap:
		d.refuse(kerr.OutOfOrderSequenceNumber, "the batch's sequence number does not follow the producer's previous batch")
	case partition.CodeFenced:
		d.refuse(kerr.InvalidProducerEpoch, "the producer is fenced by a later epoch")
	case partition.CodeStaleProof:
		d.refuse(retryBatch, "the transaction may have ended; retry")
	case partition.CodeTooManyRanges:
		r.server.broker.Limits().Refused("batches_per_transaction", slog.Uint64("group", d.group))
		d.refuse(kerr.InvalidRecord, fmt.Sprintf("the limit batches_per_transaction is reached: %d batches of the transaction lie between those of others in this partition; commit more often, or raise linger.ms", partition.DefaultRangeLimits.Transaction))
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
	if why := r.conn.WhyFull(d.group); why != "" && r.version >= storageErrorFrom {
		d.response.ErrorCode, d.response.ErrorMessage = kerr.KafkaStorageError.Code, new(why+"; "+broker.FullDiskAdvice)
	}
}

// readAppendTime puts the time of the stored batch into the response. If the read fails, the producer keeps its own timestamp.
func (d *delivery) readAppendTime(base uint64) {
	conn := d.of.conn.Fork(d.of.conn.Protocol) // The reader is using that of the request.
	d.timed.PassThrough, d.timed.Uncommitted = compression.All, true
	conn.Fetcher().ReadLog(d.of.beginWait(), d.timed, galgo.FromOffset(base), 1, 0, func(m *fetch.Messages) {
		if m.First == base { // The batch of a retry may have been deleted since.
			d.response.LogAppendTime = int64(batch.Batch(m.Chunks[0]).BaseTimestamp() / 1000)
		}
	})
}
