package kafka

import (
	"math"
	"net"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker/dispatch"
	"galgo/internal/broker/fetch"
	"galgo/internal/message/compression"
	"galgo/internal/metadata/policy"
	"galgo/internal/partition/queue"
)

const (
	// shareRecordsMax bounds the records of a response, so that their acknowledgements stay well within entriesMax.
	shareRecordsMax = 1 << 14
	// surplusMax is how many times more records than it has leased a consumer should get in a compressed batch. Beyond that the
	// node decompresses the batch, once for all consumers.
	surplusMax = 4
)

func shareFetch(r *request, q *kmsg.ShareFetchRequest) kmsg.Response {
	return whileSignedIn(r, &q.MaxWaitMillis, func() kmsg.Response { return serveShareFetch(r, q) })
}

func serveShareFetch(r *request, q *kmsg.ShareFetchRequest) kmsg.Response {
	x, d := beginShareExchange(r, q.GroupID, q.MemberID, q.ShareSessionEpoch, checkOpening(q))
	if !d.failed() {
		x.updateSession(q)
		d = x.prepare(q.IsRenewAck)
	}
	if d.failed() {
		return &kmsg.ShareFetchResponse{ErrorCode: d.code, ErrorMessage: d.text}
	}
	if q.ShareSessionEpoch != leavingEpoch && !q.IsRenewAck && q.MaxRecords > 0 && len(x.of.sources) > 0 && x.awaitQuota() {
		x.receive(q)
	}
	a := &kmsg.ShareFetchResponse{AcquisitionLockTimeoutMillis: x.finish(q.ShareSessionEpoch)}
	for i, p := range x.parts {
		if i == 0 || p.id != x.parts[i-1].id {
			a.Topics = append(a.Topics, kmsg.ShareFetchResponseTopic{TopicID: p.id})
		}
		t := &a.Topics[len(a.Topics)-1]
		t.Partitions = append(t.Partitions, p.fetchResponse())
	}
	return a
}

var acknowledgesTooEarly = newAPIError(kerr.InvalidRequest, "the request that opens a session cannot acknowledge")

func checkOpening(q *kmsg.ShareFetchRequest) apiError {
	for _, t := range q.Topics {
		if slices.ContainsFunc(t.Partitions, func(p kmsg.ShareFetchRequestTopicPartition) bool { return len(p.AcknowledgementBatches) > 0 }) {
			return acknowledgesTooEarly
		}
	}
	return apiError{}
}

func (p *sharePart) fetchResponse() kmsg.ShareFetchResponseTopicPartition {
	a := kmsg.ShareFetchResponseTopicPartition{
		Partition: p.index, AcknowledgeErrorCode: p.refusal.code, AcknowledgeErrorMessage: p.refusal.text, Records: p.records, AcquiredRecords: p.acquired,
	}
	if a.CurrentLeader.LeaderID, a.CurrentLeader.LeaderEpoch = -1, leaderEpoch; p.wanted {
		a.ErrorCode, a.ErrorMessage = p.failure.code, p.failure.text
	}
	if a.Records == nil { // Java's client fails on null.
		a.Records = []byte{}
	}
	return a
}

func (x *shareExchange) updateSession(q *kmsg.ShareFetchRequest) {
	for _, t := range q.Topics {
		for _, item := range t.Partitions {
			p := x.part(partitionName{id: t.TopicID, index: item.Partition})
			p.batches = append(p.batches, item.AcknowledgementBatches...)
			x.of.want(p.sharePartition, true)
		}
	}
	for _, t := range q.ForgottenTopicsData {
		for _, index := range t.Partitions {
			if p := x.of.byName[partitionName{id: t.TopicID, index: index}]; p != nil {
				x.of.want(p, false)
			}
		}
	}
}

// awaitQuota reports whether the client may get records. Its acknowledgements do not wait, because their leases could run out.
func (x *shareExchange) awaitQuota() bool {
	meter, who := x.quotas.meter, x.quotas.client
	if meter.Check(who, policy.Consume) == nil {
		return true
	}
	x.acknowledge()
	defer x.quotas.charge(policy.Consume, 0)
	return meter.Wait(x.ctx, who, policy.Consume) == nil
}

// receive leases and reads the messages of one partition. The acknowledgements share its op if they can.
func (x *shareExchange) receive(q *kmsg.ShareFetchRequest) {
	request := dispatch.Request{
		Sources: x.of.sources, Holder: x.of.holder, Max: uint32(min(q.MaxRecords, shareRecordsMax)), Changes: x.changes,
		Bytes: x.quotas.meter.ResponseMax(x.quotas.client, min(max(int(q.MaxBytes), 1), fetchBytesMax)),
	}
	if q.MaxBytes <= 0 { // Unlike a Fetch, it gets not even a first record from Kafka.
		request.Sources = nil
	}
	if q.MaxWaitMillis > 0 {
		request.Until = time.Now().Add(min(time.Duration(q.MaxWaitMillis)*time.Millisecond, fetchWaitMax))
	}
	grant, code := dispatchOf(x.request).Receive(request)
	switch x.noteOutcomes(); {
	case code != galgo.CodeOK:
		x.reportFailure(code)
	case grant == nil:
	case x.link.inFlight.isClosed(): // The client has gone during the wait.
		grant.GiveBack()
	default:
		i := slices.IndexFunc(x.of.partitions, func(p *sharePartition) bool {
			return p.wanted && !p.failure.failed() && p.source.Partition.Group == grant.Partition.Group
		})
		x.deliver(x.part(x.of.partitions[i].partitionName), grant, request.Bytes)
	}
}

// reportFailure gives the code of a failed receive to the partitions, unless a change of the metadata may explain it. The next
// request then finds out which partitions that concerns.
func (x *shareExchange) reportFailure(code galgo.Code) {
	if x.of.resolvedAt == x.conn.View().Op() {
		for _, p := range x.of.partitions {
			if p.wanted {
				x.fail(x.part(p.partitionName), code)
			}
		}
	}
}

func (x *shareExchange) fail(p *sharePart, code galgo.Code) {
	p.failure, x.of.resolvedAt = apiError{code: x.readCode(code)}, 0
}

// deliver puts the messages of a grant into the response.
func (x *shareExchange) deliver(p *sharePart, grant *dispatch.Grant, limit int) {
	defer x.quotas.endWork(x.quotas.beginWork())
	f := &fetching{redirector: redirector{request: x.request}}
	x.afterwards(f.release)
	if code := p.read(f, grant, limit); code != galgo.CodeOK {
		x.fail(p, code)
	}
	if len(grant.Runs) == 0 {
		return
	}
	f.keep(int64(len(f.bytes))*(fetchCopies-1) + f.shared.held)
	x.encoded = func(frame []byte) (net.Buffers, int) { return f.keepFrame(frame, true) }
	size := len(f.bytes)
	if p.records = f.bytes; len(f.encoder.Shared) > 0 {
		p.records = f.shared.add(f.bytes, 0, f.encoder.Shared, true)
		size = totalSize(f.shared.partitions[0])
	}
	x.quotas.charge(policy.Consume, float64(size))
	x.lease, p.epoch, p.leased = grant.Lease, grant.Epoch, p.leased+queue.Count(grant.Runs)
	p.acquired = mapped(grant.Runs, func(run queue.Run) kmsg.ShareFetchResponseTopicPartitionAcquiredRecord {
		return kmsg.ShareFetchResponseTopicPartitionAcquiredRecord{
			FirstOffset: int64(grant.Log.Base() + run.From), LastOffset: int64(grant.Log.Base() + run.To - 1), DeliveryCount: int16(min(run.Attempts, math.MaxInt16)),
		}
	})
}

// read encodes the messages of a grant into the buffer of a fetch.
func (p *sharePartition) read(f *fetching, grant *dispatch.Grant, limit int) galgo.Code {
	least := max(grant.Log.Stats.MeanSize(), int64(p.readBytes))
	charge, capacity, ok := grant.Reserve(least, max(least, grant.Size()*fetchCopies))
	if f.charge = charge; !ok {
		return galgo.CodeTransientNotAccepted
	}
	style := (&partitionLog{grant.Log, p.topic}).style()
	style.From, style.To = grant.Runs[0].From, grant.Runs[len(grant.Runs)-1].To
	switch {
	case uint64(p.batchRecords) > surplusMax*queue.Count(grant.Runs):
		grant.Log.PassThrough, style.Codec, style.AsProduced = compression.None.Only(), compression.None, false
		p.batchRecords -= p.batchRecords/64 + 1 // A later read finds out whether the batches are still that large.
	case style.AsProduced:
		grant.Log.PassThrough = compression.All
	default:
		grant.Log.PassThrough = style.Codec.Only()
	}
	p.readBytes = 0
	return grant.Read(min(limit, int(capacity/fetchCopies)), func(m *fetch.Messages) {
		for b, frames := range m.Batches {
			if frames == nil {
				p.readBytes, p.batchRecords = max(p.readBytes, len(b)), int(b.MessageCount())
			}
		}
		f.encode(new(fetched), m, style)
	})
}
