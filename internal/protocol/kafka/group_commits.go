package kafka

import (
	"cmp"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/kafka/coordinator"
)

// commit is the part of a request for one partition. It is skipped if its code is already set.
type commit struct {
	metadata.Commit
	topic    *metadata.Topic
	code     int16
	repeated bool // it succeeds without a write
}

var commitErrors = map[metadata.CommitResult]*kerr.Error{
	metadata.CommitPartitionGone: kerr.UnknownTopicOrPartition,
	metadata.CommitGroupOccupied: kerr.UnknownMemberID, // as for any non-member that commits in a group with members
	metadata.CommitNotAdopted:    kerr.CoordinatorLoadInProgress,
	metadata.CommitTooManyGroups: kerr.PolicyViolation,
	metadata.CommitIsQueue:       kerr.GroupIDNotFound, // as for a group of another type
	metadata.CommitRestoring:     kerr.CoordinatorLoadInProgress,

	// This node may have taken the offset for one of the previous transaction. The retry finds out whether the producer is fenced.
	metadata.CommitTransactionEnded: kerr.CoordinatorLoadInProgress,
	metadata.CommitTransactionsFull: kerr.CoordinatorNotAvailable,
}

// offsetTopic finds a topic whose offsets a request reads or writes. The code is Kafka's.
func (r *request) offsetTopic(view *metadata.View, name string, id [16]byte) (*metadata.Topic, int16) {
	e, code := r.lookUp(name, id)
	switch {
	case code == galgo.CodeTopicIDNotFound && id != [16]byte{}:
		return nil, kerr.UnknownTopicID.Code
	case code == galgo.CodeOK && !r.mayPoll(view, e.Topic) && (needsOf(r).topic != policy.ACLDescribe || !seesOffsets(view, r.session.Actor, e.Topic)):
		code = galgo.CodeUnauthorized
	}
	return e.Topic, r.code(code)
}

// commitIn builds the commit for one partition, given the results of offsetTopic.
func commitIn(view *metadata.View, t *metadata.Topic, code int16, q kmsg.OffsetCommitRequestTopicPartition) commit {
	if code != 0 {
		return commit{code: code}
	}
	text := *cmp.Or(q.Metadata, new(""))
	switch p, ok := partitionIn(view, t, q.Partition); {
	case view.IsRestoring(t):
		return commit{code: commitErrors[metadata.CommitRestoring].Code}
	case !ok:
		return commit{code: kerr.UnknownTopicOrPartition.Code}
	case len(text) > schema.CommitTextMax:
		return commit{code: kerr.OffsetMetadataTooLarge.Code}
	default:
		return commit{Commit: metadata.CommitIn(p, p.FromMonotonicOffset(q.Offset), q.LeaderEpoch, text), topic: t}
	}
}

// Report implements groups.CommitReporter.
func (c *commit) Report(result metadata.CommitResult) {
	if result != metadata.CommitDone {
		c.code = coordinator.Code(commitErrors[result])
	}
}

// commitCall stores commits on the host of a group, unless check refuses, and sets their codes.
type commitCall struct {
	groups.Call[*hostedGroup]
	list  []commit
	check func(*groupHost) *kerr.Error
	// fromOutside means that the commits name no member, so that they may be a seek.
	fromOutside bool

	by        *request
	refusal   *kerr.Error // of check
	forbidden bool        // The user may not use the group in some topic.
}

// isFromOutside reports whether a commit names no member of its group.
func isFromOutside(generation int32, member string) bool { return generation < 0 || member == "" }

// run returns the error of the whole request. After one the call must not be read, because the host may still write to it.
func (call *commitCall) run(r *request, group string) *kerr.Error {
	err := r.mayCallGroup(group)
	if err != nil {
		return err
	}
	if call.Run == nil {
		call.Run = call.runOnHost
	}
	call.by, call.forbidden = r, false
	err = r.groupError(r.server.groups.Run(r.ctx, group, &call.Call))
	if err != nil {
		return err
	}
	if call.forbidden {
		r.refuseGroup(group)
	}
	return call.refusal
}

func (call *commitCall) runOnHost(h *groupHost) {
	h.Group().fenceMembersOfRestoredTopics()
	h.BeginCommits(call.by.session.Actor, call.by.conn.Address)
	call.refusal = call.check(h)
	for i := range call.list {
		c := &call.list[i]
		if call.refusal != nil || c.code != 0 || c.repeated {
			continue
		}
		if call.fromOutside && !h.MayCommitFromOutside(c.topic) || !h.Commit(c.topic, c.Commit, c) {
			call.forbidden, c.code = true, kerr.GroupAuthorizationFailed.Code
		}
	}
	h.Respond(&call.Call)
}

func offsetDelete(r *request, q *kmsg.OffsetDeleteRequest) kmsg.Response {
	view := r.conn.View()
	var list []commit
	var offsets []string
	for _, requested := range q.Topics {
		t, code := r.offsetTopic(view, requested.Topic, [16]byte{})
		for _, p := range requested.Partitions {
			c := commitIn(view, t, code, kmsg.OffsetCommitRequestTopicPartition{Partition: p.Partition})
			c.Forget = true
			list, offsets = append(list, c), append(offsets, fmt.Sprintf("%.249s/%d", requested.Topic, p.Partition))
		}
	}
	call := commitCall{list: list, check: func(h *groupHost) *kerr.Error { return h.Group().mayDeleteOffsets(list) }}
	err := call.run(r, q.Group)
	r.auditOffsets(q.Group, list, err, offsets)
	if err != nil {
		return &kmsg.OffsetDeleteResponse{ErrorCode: err.Code}
	}
	a := new(kmsg.OffsetDeleteResponse)
	for _, requested := range q.Topics {
		t := kmsg.OffsetDeleteResponseTopic{Topic: requested.Topic}
		for i, p := range requested.Partitions {
			t.Partitions = append(t.Partitions, kmsg.OffsetDeleteResponseTopicPartition{Partition: p.Partition, ErrorCode: list[i].code})
		}
		a.Topics, list = append(a.Topics, t), list[len(requested.Partitions):]
	}
	return a
}

// mayDeleteOffsets refuses to delete the offsets of topics that members read.
func (g *hostedGroup) mayDeleteOffsets(list []commit) *kerr.Error {
	switch {
	case !g.host.Exists():
		return kerr.GroupIDNotFound
	case len(g.Members) > 0 && g.Type != coordinator.ConsumerType:
		return kerr.NonEmptyGroup
	}
	read := map[[16]byte]bool{}
	for _, m := range g.Members {
		g.eachRead(m, func(t *metadata.Topic, _ []int32) { read[topicID(t)] = true })
	}
	for i, c := range list {
		if c.code == 0 && (read[topicID(c.topic)] || groups.HasNativeMembers(g.host.View(), c.topic, g.host.Name())) {
			list[i].code = kerr.GroupSubscribedToTopic.Code
		}
	}
	return nil
}
