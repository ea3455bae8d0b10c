package kafka

import (
	"cmp"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker/dispatch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/queues"
	"galgo/internal/partition/queue"
	"galgo/internal/protocol/kafka/share"
)

// shareExchange is one request of a share session.
type shareExchange struct {
	*request
	of     *shareSession
	parts  []*sharePart // of the response
	byName map[partitionName]*sharePart
	lease  time.Duration // of the messages that it takes, or else the shortest that it may renew

	// changes are the acknowledgements that have no outcome yet, and changed has the partition of each.
	changes []dispatch.Change
	changed []*sharePart
}

// sharePart is a partition in a request and its response.
type sharePart struct {
	*sharePartition
	batches []share.Batch
	refusal apiError // of the batches
	inDoubt bool     // an attempt to apply them may have succeeded

	records  []byte
	acquired []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord
}

var (
	notLeased = newAPIError(kerr.InvalidRecordState, "this session does not hold some of the records; if their locks have run out, renew them or raise %s", queues.ConfigLease)
	badBatch  = newAPIError(kerr.InvalidRequest, "acknowledgements must ascend, and have one known type or one for each offset; a renewal needs IsRenewAck")
)

// beginShareExchange continues or opens a session. A request with the epoch 0 gets cannotOpen, if that is an error.
func beginShareExchange(r *request, group, member *string, epoch int32, cannotOpen apiError) (*shareExchange, apiError) {
	key := shareSessionKey{textOf(group), textOf(member), r.session.Actor}
	switch d := checkShareGroup(r, key.group); {
	case d.failed():
		return nil, d
	case key.member == "" || len(key.member) > metadata.NameMax:
		return nil, newAPIError(kerr.InvalidRequest, "the id of a member must have 1 to %d bytes", metadata.NameMax)
	case epoch == 0 && cannotOpen.failed():
		return nil, cannotOpen
	}
	s, d := r.link.fetches.shares.begin(r, key, epoch)
	return &shareExchange{request: r, of: s, byName: map[partitionName]*sharePart{}}, d
}

// part finds a partition of the response, or adds it.
func (x *shareExchange) part(name partitionName) *sharePart {
	p := x.byName[name]
	if p == nil {
		p = &sharePart{sharePartition: x.of.partition(name)}
		x.byName[name], x.parts = p, append(x.parts, p)
	}
	return p
}

// prepare looks up the partitions, and turns their acknowledgements into changes.
func (x *shareExchange) prepare(renews bool) apiError {
	defer x.quotas.endWork(x.quotas.beginWork())
	for _, p := range x.of.resolve(x.request) {
		x.part(p.partitionName)
	}
	if !x.of.charge() {
		x.link.fetches.shares.end(x.of)
		return refuseByShareLimit(x.request, kerr.ShareSessionLimitReached, limitShareSessions)
	}
	for _, p := range x.parts {
		if len(p.batches) > 0 {
			p.refusal = x.addChange(p, renews)
		}
	}
	return apiError{}
}

func (x *shareExchange) addChange(p *sharePart, renews bool) apiError {
	if p.failure.failed() {
		return p.failure
	}
	lease := share.Lease{Holder: x.of.holder, Base: p.source.Partition.EpochBase()}
	if renews {
		renewal := x.conn.View().QueueSettings(p.source.Queue).Lease
		lease.Renewal, x.lease = dispatch.Millis(renewal), min(renewal, cmp.Or(x.lease, renewal))
	}
	steps, err := lease.Steps(p.batches)
	switch {
	case err == kerr.InvalidRequest:
		return badBatch
	case err != nil || p.leased == 0:
		return notLeased
	case slices.ContainsFunc(steps, func(s queue.Step) bool { return s.Action == queue.Renew }) && configsOfGroup(x.request, x.of.group).Get(shareRenewal) == "false":
		return newAPIError(kerr.InvalidRecordState, "the group has %s=false", shareRenewal)
	}
	x.changes, x.changed = append(x.changes, dispatch.Change{Source: p.source, Steps: steps}), append(x.changed, p)
	return apiError{}
}

// acknowledge applies the remaining changes. It retries through a failover, because clients drop an acknowledgement that has failed.
func (x *shareExchange) acknowledge() {
	if len(x.changes) == 0 {
		return
	}
	x.conn.Retry(x.ctx, func() galgo.Code {
		dispatchOf(x.request).Apply(x.changes)
		if x.noteOutcomes(); len(x.changes) > 0 {
			return galgo.CodeTransientNotAccepted
		}
		return galgo.CodeOK
	})
	x.changes, x.changed = nil, nil
}

// noteOutcomes keeps only the changes that are worth another attempt.
func (x *shareExchange) noteOutcomes() {
	changes, changed := x.changes, x.changed
	x.changes, x.changed = nil, nil
	for i, change := range changes {
		p := changed[i]
		if p.refusal = (apiError{code: x.code(change.Code)}); change.Code == galgo.CodeOK {
			p.noteResults(&change)
		}
		if change.Code == galgo.CodeTransientNotCommitted {
			// With the epoch an accept succeeds again. The first attempt lacks it, because Kafka refuses a late one.
			p.inDoubt, change.Steps = true, mapped(change.Steps, func(s queue.Step) queue.Step { s.Epoch = p.epoch; return s })
		}
		if p.inDoubt && p.refusal.failed() {
			p.refusal = apiError{code: kerr.RequestTimedOut.Code}
		}
		if change.Code.Retriable() {
			x.changes, x.changed = append(x.changes, change), append(x.changed, p)
		}
	}
}

func (p *sharePart) noteResults(change *dispatch.Change) {
	for i, step := range change.Steps {
		refused := queue.Count(change.Results[i].Runs)
		if refused > 0 {
			p.refusal = notLeased
		}
		if step.Action != queue.Renew && !p.inDoubt {
			p.leased -= min(p.leased, step.To-step.From-refused)
		}
	}
}

// finish applies the remaining acknowledgements, ends the session if the request asks for that, and returns the lease in ms.
func (x *shareExchange) finish(epoch int32) int32 {
	if x.acknowledge(); epoch == leavingEpoch {
		x.link.fetches.shares.end(x.of)
	}
	if x.lease == 0 && len(x.of.sources) > 0 {
		x.lease = x.conn.View().QueueSettings(x.of.sources[0].Queue).Lease
	}
	slices.SortStableFunc(x.parts, func(a, b *sharePart) int { return slices.Compare(a.id[:], b.id[:]) })
	return int32(cmp.Or(x.lease, shareDefaults.Lease).Milliseconds())
}

var onlyFetchOpens = newAPIError(kerr.InvalidShareSessionEpoch, "only ShareFetch can open a session")

func shareAcknowledge(r *request, q *kmsg.ShareAcknowledgeRequest) kmsg.Response {
	x, d := beginShareExchange(r, q.GroupID, q.MemberID, q.ShareSessionEpoch, onlyFetchOpens)
	if d.failed() {
		return &kmsg.ShareAcknowledgeResponse{ErrorCode: d.code, ErrorMessage: d.text}
	}
	for _, t := range q.Topics {
		for _, item := range t.Partitions {
			p := x.part(partitionName{id: t.TopicID, index: item.Partition})
			for _, b := range item.AcknowledgementBatches {
				p.batches = append(p.batches, share.Batch(b))
			}
		}
	}
	named := len(x.parts)
	if d := x.prepare(q.IsRenewAck); d.failed() {
		return &kmsg.ShareAcknowledgeResponse{ErrorCode: d.code, ErrorMessage: d.text}
	}
	x.parts = x.parts[:named]
	a := &kmsg.ShareAcknowledgeResponse{AcquisitionLockTimeoutMillis: x.finish(q.ShareSessionEpoch)}
	for i, p := range x.parts {
		if i == 0 || p.id != x.parts[i-1].id {
			a.Topics = append(a.Topics, kmsg.ShareAcknowledgeResponseTopic{TopicID: p.id})
		}
		item := kmsg.ShareAcknowledgeResponseTopicPartition{Partition: p.index, ErrorCode: p.refusal.code, ErrorMessage: p.refusal.text}
		item.CurrentLeader.LeaderID, item.CurrentLeader.LeaderEpoch = -1, leaderEpoch
		t := &a.Topics[len(a.Topics)-1]
		t.Partitions = append(t.Partitions, item)
	}
	return a
}
