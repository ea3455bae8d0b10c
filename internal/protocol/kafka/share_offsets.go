package kafka

import (
	"cmp"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/broker"
	"galgo/internal/broker/dispatch"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/queues"
	"galgo/internal/partition"
	"galgo/internal/partition/queue"
	"galgo/internal/protocol/kafka/gaps"
	"galgo/internal/protocol/kafka/share"
)

func describeShareGroupOffsets(r *request, q *kmsg.DescribeShareGroupOffsetsRequest) kmsg.Response {
	s, a := r.readGroups(), new(kmsg.DescribeShareGroupOffsetsResponse)
	for item := range distinct(q.Groups, func(g kmsg.DescribeShareGroupOffsetsRequestGroup) string { return g.GroupID }) {
		result := kmsg.DescribeShareGroupOffsetsResponseGroup{GroupID: item.GroupID}
		g, d := openShareGroup(r, item.GroupID)
		if g != nil { // A missing group has no offsets.
			g.snapshotLimit = snapshotLimitIn(&q.UnknownTags)
			result.Topics, d = g.offsets(s, item.Topics)
		}
		result.ErrorCode, result.ErrorMessage = d.code, d.text
		a.Groups = append(a.Groups, result)
	}
	return a
}

// offsets describes the partitions of some topics, or with nil those of all that the user may describe.
func (g *shareGroup) offsets(s *groupReader, topics []kmsg.DescribeShareGroupOffsetsRequestGroupTopic) (all []kmsg.DescribeShareGroupOffsetsResponseGroupTopic, _ apiError) {
	if topics == nil {
		for _, q := range g.queues {
			if e, code := s.lookUpID(topicID(g.view.TopicOfQueue(q))); code == galgo.CodeOK {
				n := int(e.Topic.Partitions)
				whole := share.Window{Topic: share.Topic{Partitions: n}, Count: n}
				topics = append(topics, kmsg.DescribeShareGroupOffsetsRequestGroupTopic{Topic: e.FullName(), Partitions: whole.Indexes()})
			}
		}
	}
	for _, t := range topics {
		if !s.spend(groupEntrySize * len(t.Partitions)) {
			return nil, groupResponseTooLong
		}
		result := kmsg.DescribeShareGroupOffsetsResponseGroupTopic{Topic: t.Topic}
		e, code := s.lookUp(t.Topic, [16]byte{})
		for _, index := range t.Partitions {
			p := kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition{Partition: index, StartOffset: -1, LeaderEpoch: leaderEpoch, Lag: -1}
			switch code {
			case galgo.CodeOK:
				result.TopicID = topicID(e.Topic)
				p.ErrorCode = s.readCode(g.describePartition(s.request, e.Topic, &p))
				snapshot, _ := gaps.In(&p.UnknownTags)
				if !s.spend(len(snapshot)) {
					return nil, groupResponseTooLong
				}
			case galgo.CodeUnauthorized:
				p.ErrorCode = s.code(code)
			}
			result.Partitions = append(result.Partitions, p)
		}
		if code == galgo.CodeOK && g.snapshotLimit > 0 {
			g.addDefinition(e.Topic, &result)
		}
		all = append(all, result)
	}
	return all, apiError{}
}

func (g *shareGroup) describePartition(r *request, t *metadata.Topic, p *kmsg.DescribeShareGroupOffsetsResponseGroupTopicPartition) galgo.Code {
	source, found := findSource(g.view, t, p.Partition, g.name)
	if !found {
		return galgo.CodeOK
	}
	return r.conn.Retry(r.ctx, func() galgo.Code {
		if g.snapshotLimit > 0 {
			return addSnapshot(r, source, g.snapshotLimit, p)
		}
		d, code := dispatchOf(r).Describe(source)
		if code == galgo.CodeOK {
			p.StartOffset, p.Lag = int64(source.Partition.EpochBase()+d.StartOffset()), int64(d.Ready+d.Waiting+d.Leased+d.Delayed)
		}
		return code
	})
}

// polledTopic finds a topic that the user may poll.
func polledTopic(r *request, name string) (*metadata.Topic, apiError) {
	e, code := r.topic(name, [16]byte{})
	if code == kerr.TopicAuthorizationFailed.Code || code == 0 && !r.mayPoll(r.conn.View(), e.Topic) {
		return nil, lacking(r, permission.PollMessages, name)
	}
	return e.Topic, topicError(code, name)
}

func alterShareGroupOffsets(r *request, q *kmsg.AlterShareGroupOffsetsRequest) kmsg.Response {
	d, g := checkShareCoordinator(r, q.GroupID), findShareGroup(r, q.GroupID)
	if !d.failed() {
		d = g.checkChange(r)
	}
	a, outcome := &kmsg.AlterShareGroupOffsetsResponse{ErrorCode: d.code, ErrorMessage: d.text}, d.code
	var offsets []string
	for t, repeated := range distinct(q.Topics, func(t kmsg.AlterShareGroupOffsetsRequestTopic) string { return t.Topic }) {
		refusal := d
		if repeated {
			refusal = cmp.Or(d, namedTwice)
		}
		result := g.seekQueue(r, t, refusal)
		for i, p := range t.Partitions {
			if outcome = cmp.Or(outcome, result.Partitions[i].ErrorCode); len(offsets) < auditedOffsetsMax {
				offsets = append(offsets, fmt.Sprintf("%.249s/%d=%d", t.Topic, p.Partition, p.StartOffset))
			}
		}
		a.Topics = append(a.Topics, result)
	}
	r.auditGroup(q.GroupID, outcome, slog.String("offsets", strings.Join(offsets, " ")))
	return a
}

var negativeStart = newAPIError(kerr.InvalidRequest, "a start offset cannot be negative")

// seekQueue moves the start of partitions, in a queue that it creates if necessary. If d is an error, all partitions get that instead.
func (g *shareGroup) seekQueue(r *request, item kmsg.AlterShareGroupOffsetsRequestTopic, d apiError) kmsg.AlterShareGroupOffsetsResponseTopic {
	result := kmsg.AlterShareGroupOffsetsResponseTopic{Topic: item.Topic}
	t, missing := polledTopic(r, item.Topic)
	if d = cmp.Or(d, missing); slices.ContainsFunc(item.Partitions, func(p kmsg.AlterShareGroupOffsetsRequestTopicPartition) bool { return p.StartOffset < 0 }) {
		d = cmp.Or(d, negativeStart)
	}
	var changes []dispatch.Change
	var fit broker.KeyFit
	if !d.failed() {
		existed := r.conn.View().Queues().Has(t.Stream, t.ID, g.name)
		q, refusal := ensureQueue(r, g.name, t)
		d, result.TopicID = refusal, topicID(t)
		if !d.failed() && (existed || q.Creator != r.session.Actor) { // Whoever creates a queue chooses its start, as with galgo queue create.
			d = g.checkReset(r, t, q, item.Partitions)
		}
		if !d.failed() {
			changes = startsOf(r, t, q)
			fit, d = g.checkReplay(r, q, changes, item.Partitions)
		}
		if d.failed() {
			changes = nil
		}
	}
	for _, p := range item.Partitions {
		if uint(p.Partition) < uint(len(changes)) {
			to := seekTarget(r, changes[p.Partition].Source.Partition, uint64(p.StartOffset))
			changes[p.Partition].Steps = []queue.Step{fit.Seek(to)}
			g.warnOfSkip(r, item.Topic, changes[p.Partition].Source, to)
		}
	}
	dispatchOf(r).Apply(changes)
	for _, p := range item.Partitions {
		outcome := cmp.Or(d, apiError{code: kerr.UnknownTopicOrPartition.Code})
		if uint(p.Partition) < uint(len(changes)) {
			outcome = seekOutcome(r, changes[p.Partition].Code)
		}
		result.Partitions = append(result.Partitions, kmsg.AlterShareGroupOffsetsResponseTopicPartition{Partition: p.Partition, ErrorCode: outcome.code, ErrorMessage: outcome.text})
	}
	return result
}

func seekOutcome(r *request, code galgo.Code) apiError {
	if code == partition.CodeKeysMoved {
		return newAPIError(kerr.CoordinatorLoadInProgress, "the ordered queue has not moved here, because a change of its topic's hash or partitions has begun; try again")
	}
	return apiError{code: r.code(code)}
}

// seekTarget turns the earliest offset that Kafka's tools are told into the real one. The jobs before it are those that queues
// keep beyond retention, and a reset to the earliest must not skip them.
func seekTarget(r *request, p *metadata.Partition, start uint64) uint64 {
	to := max(start, p.EpochBase()) - p.EpochBase()
	stats, _ := r.conn.Fetcher().Stats(r.ctx, p.Group)
	if to == stats.AfterRemains() {
		return stats.FirstOffset
	}
	return to
}

// checkReset keeps a reader from changing jobs that it has not received. Kafka asks only for Read, which every worker
// has. That stays enough for a reset that changes no job.
func (g *shareGroup) checkReset(r *request, t *metadata.Topic, q *queues.Queue, starts []kmsg.AlterShareGroupOffsetsRequestTopicPartition) apiError {
	changesJobs := func(start kmsg.AlterShareGroupOffsetsRequestTopicPartition) bool {
		p, exists := g.view.Partition(t, uint32(start.Partition))
		if !exists {
			return false
		}
		status := g.seen[p.Group] // It has no epoch if the partition is unavailable.
		return status.Epoch == 0 || status.IsUsed() || status.Failed > 0 || uint64(start.StartOffset) > p.EpochBase()
	}
	if !slices.ContainsFunc(starts, changesJobs) {
		return apiError{}
	}
	err := r.conn.View().AuthorizeQueueManager(r.session.Actor, policy.ACLDelete, t, q.Name)
	if err != nil {
		r.refuseGroup(q.Name)
		return newAPIError(kerr.GroupAuthorizationFailed, "the reset would skip or repeat jobs, and %s", detailOf(err))
	}
	return apiError{}
}

func (g *shareGroup) checkReplay(r *request, q *queues.Queue, all []dispatch.Change, starts []kmsg.AlterShareGroupOffsetsRequestTopicPartition) (broker.KeyFit, apiError) {
	var moves []fetch.Jobs
	for _, start := range starts {
		if uint(start.Partition) < uint(len(all)) {
			p := all[start.Partition].Source.Partition
			status := g.seen[p.Group]
			moves = append(moves, fetch.Jobs{Partition: p, From: seekTarget(r, p, uint64(start.StartOffset)), Below: status.StartOffset()})
		}
	}
	fit, err := r.conn.CheckReplay(r.ctx, r.session.Actor, q, moves)
	if err == nil {
		err = r.conn.SettleBacklog(r.ctx, fit)
	}
	switch code, _ := galgo.CodeOf(err); {
	case code.Retriable():
		return fit, newAPIError(kerr.CoordinatorLoadInProgress, "%s", detailOf(err))
	case err != nil:
		return fit, newAPIError(kerr.PolicyViolation, "%s", detailOf(err))
	}
	return fit, apiError{}
}

// warnOfSkip precedes a seek. Kafka's requests cannot be forced, so unfinished messages only cause a warning.
func (g *shareGroup) warnOfSkip(r *request, topic string, s dispatch.Source, to uint64) {
	if status := g.seen[s.Partition.Group]; status.Epoch != 0 && status.StartOffset() < to {
		r.conn.Warn("a Kafka client moves a queue past unfinished messages, which may be delayed ones; to have them delivered, seek to the first with galgo queue seek",
			slog.String("topic", topic), slog.String("queue", s.Queue.Name), slog.Uint64("partition", uint64(s.Partition.ID)), slog.Uint64("first", status.StartOffset()))
	}
}

func deleteShareGroupOffsets(r *request, q *kmsg.DeleteShareGroupOffsetsRequest) kmsg.Response {
	g, d := openShareGroup(r, q.GroupID)
	if !d.failed() {
		d = g.checkChange(r)
	}
	a := &kmsg.DeleteShareGroupOffsetsResponse{ErrorCode: d.code, ErrorMessage: d.text}
	if d.failed() {
		r.auditGroup(q.GroupID, d.code)
		return a
	}
	for _, item := range q.Topics {
		result := kmsg.DeleteShareGroupOffsetsResponseTopic{Topic: item.Topic}
		t, d := polledTopic(r, item.Topic)
		switch {
		case d.failed():
		case r.conn.View().Queues().Has(t.Stream, t.ID, g.name):
			result.TopicID, d = topicID(t), g.deleteQueue(r, t)
		default:
			d = newAPIError(kerr.UnknownTopicOrPartition, "the share group has no offsets in this topic")
		}
		result.ErrorCode, result.ErrorMessage = d.code, d.text
		a.Topics = append(a.Topics, result)
	}
	return a
}
