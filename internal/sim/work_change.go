package sim

import (
	"bytes"
	"encoding/binary"
	"fmt"

	"galgo"
	"galgo/internal/engine"
	"galgo/internal/message/codec"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr"
)

// changeRecord is a metadata operation of a client, over all its attempts.
type changeRecord struct {
	client  *client
	op      schema.Operation
	input   changeInput
	parts   []changeInput // of a bundle, whose first is input
	body    []byte
	request uint64
	born    uint64 // session.born when it was first sent
	began   int64
	tries   int
	// mayLackFence means that it changes partitions in a run with ordered queues.
	mayLackFence bool
}

// change begins a metadata operation. A client may have one at a time.
func (c *client) change(kind work) {
	if c.changes > 0 {
		return
	}
	if c.session.epoch == 0 {
		c.login()
		return
	}
	in, op, body := c.drawChange(kind)
	c.session.request++
	r := &changeRecord{client: c, op: op, input: in, body: body, request: c.session.request, born: c.session.born, began: c.w.now}
	r.bundle(kind)
	c.changes++
	c.begun()
	c.w.cover.Changes++
	r.mayLackFence = (kind == workGrow || kind == workShrink) && c.w.plan.work.queues.controls
	if r.mayLackFence {
		c.fence(in)
	}
	r.attempt()
}

// fence stands in for the broker, which these clients pass by. Without a fence, a topic with an ordered queue keeps its partitions.
func (c *client) fence(in changeInput) {
	view := c.w.model.metadata.View()
	t, err := view.Topic(galgo.NamedID(in.stream), galgo.NamedID(in.topic))
	if err != nil || c.node.engine == nil || !view.NeedsFence(t, t.Partitions+1, t.Options.KeyHash) {
		return
	}
	step := metadata.KeyMoveStep{Stream: t.Stream, Topic: t.ID, CreatedAt: t.CreatedAt, From: t.Options.KeyMoves(), To: schema.MoveFenced}
	c.node.engine.Metadata(metadata.Request{Operation: schema.OperationStepKeyMove, Body: step.Encode()}, func(metadata.Response) {})
}

func (c *client) drawChange(kind work) (changeInput, schema.Operation, []byte) {
	p := &c.w.plan.work
	in := changeInput{
		stream: fmt.Sprintf("s%d", c.rng.IntN(p.streams)), topic: fmt.Sprintf("t%d", c.rng.IntN(p.topics)),
		other: fmt.Sprintf("t%d", c.rng.IntN(p.topics)), count: uint32(1 + c.rng.IntN(p.partitions)),
	}
	if names := c.w.history.restored; len(names) > 0 && kind != workCreate && kind != workRename && oneIn(c.rng, 6) {
		in.stream = names[len(names)-1]
	}
	v := c.w.model.metadata.View()
	if aim, ok := v.PartitionOf(uint64(c.aim)); ok {
		s, _ := v.Stream(galgo.NumericID(aim.Stream))
		t, _ := v.TopicOf(aim)
		in.stream, in.topic = s.Name, t.Name
	}
	stream, topic := galgo.NamedID(in.stream), galgo.NamedID(in.topic)
	whole := oneIn(c.rng, 4) // Target the stream instead of a topic.
	switch kind {
	case workCreate:
		if _, ok := c.w.model.metadata.View().Stream(stream); !ok || oneIn(c.rng, 10) {
			in.kind = createStream
			return in, schema.OperationCreateStream, schema.CreateStreamRequest{Name: in.stream}.Append(nil)
		}
		in.kind = createTopic
		return in, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: stream, Partitions: in.count, Name: in.topic, Options: c.topicOptions()}.Append(nil)
	case workRemove:
		if whole {
			in.kind = deleteStream
			return in, schema.OperationDeleteStream, schema.StreamRequest{Stream: stream}.Append(nil)
		}
		in.kind = deleteTopic
		return in, schema.OperationDeleteTopic, schema.TopicRequest{Stream: stream, Topic: topic}.Append(nil)
	case workGrow:
		in.kind = createPartitions
		return in, schema.OperationCreatePartitions, schema.PartitionsRequest{Stream: stream, Topic: topic, Count: in.count}.Append(nil)
	case workShrink:
		in.kind = deletePartitions
		return in, schema.OperationDeletePartitions, schema.PartitionsRequest{Stream: stream, Topic: topic, Count: in.count}.Append(nil)
	case workPurge:
		if whole {
			in.kind = purgeStream
			return in, schema.OperationPurgeStream, schema.StreamRequest{Stream: stream}.Append(nil)
		}
		in.kind = purgeTopic
		return in, schema.OperationPurgeTopic, schema.TopicRequest{Stream: stream, Topic: topic}.Append(nil)
	case workRename:
		if whole { // Keep the name, so that clients still find the stream's topics.
			in.kind = unchecked
			return in, schema.OperationUpdateStream, schema.UpdateStreamRequest{Stream: stream, Name: in.stream}.Append(nil)
		}
		in.kind = renameTopic
		return in, schema.OperationUpdateTopic, schema.UpdateTopicRequest{Stream: stream, Topic: topic, Name: in.other}.Append(nil)
	case workTier:
		in.kind = unchecked
		return in, schema.OperationUpdateTopic, schema.UpdateTopicRequest{Stream: stream, Topic: topic, Name: in.topic, Options: c.w.tier.options()}.Append(nil)
	case workUser:
		return c.drawUser(in)
	case workSegments:
		in.kind = deleteSegments
		if s, t, p, ok := c.longest(); ok && !oneIn(c.rng, 4) {
			in.stream, in.topic, in.count = s, t, p+1
			stream, topic = galgo.NamedID(s), galgo.NamedID(t)
		}
		return in, schema.OperationDeleteSegments, schema.DeleteSegmentsRequest{Stream: stream, Topic: topic, PartitionID: in.count - 1, Segments: uint32(c.rng.IntN(4))}.Append(nil)
	case workJoin, workLeave:
		in.other = fmt.Sprintf("g%d", c.rng.IntN(3))
		if names := c.w.model.groupNames(); len(names) > 0 && !oneIn(c.rng, 8) {
			in.stream, in.topic, in.other = names[0][0], names[0][1], names[0][2] // all join the same group
			stream, topic = galgo.NamedID(in.stream), galgo.NamedID(in.topic)
		}
		body := schema.GroupRequest{Stream: stream, Topic: topic, Group: galgo.NamedID(in.other)}.Append(nil)
		in.kind = joinGroup
		if kind == workJoin {
			return in, schema.OperationJoinConsumerGroup, body
		}
		in.kind = unchecked // The response depends on connections, which the history does not model.
		return in, schema.OperationLeaveConsumerGroup, body
	default:
		return c.drawGroup(in, stream, topic)
	}
}

func (c *client) drawGroup(in changeInput, stream, topic galgo.Identifier) (changeInput, schema.Operation, []byte) {
	in.other = fmt.Sprintf("g%d", c.rng.IntN(3))
	if oneIn(c.rng, 3) {
		in.kind = deleteGroup
		return in, schema.OperationDeleteConsumerGroup, schema.GroupRequest{Stream: stream, Topic: topic, Group: galgo.NamedID(in.other)}.Append(nil)
	}
	in.kind = createGroup
	return in, schema.OperationCreateConsumerGroup, schema.CreateGroupRequest{Stream: stream, Topic: topic, Name: in.other}.Append(nil)
}

// topicOptions returns the options of a new topic, with the smallest allowed segments.
func (c *client) topicOptions() codec.Options {
	headers := []galgo.Header{
		{Key: galgo.StringValue(galgo.OptionMessageExpiry), Value: galgo.Uint64Value(c.w.plan.work.expiry)},
		{Key: galgo.StringValue(galgo.OptionMaxTopicSize), Value: galgo.Uint64Value(c.w.plan.work.maxSize)},
		{Key: galgo.StringValue(galgo.OptionSegmentSize), Value: galgo.Uint64Value(galgo.SegmentSizeMin)},
		{Key: galgo.StringValue(galgo.OptionMessagesRequiredToSave), Value: galgo.Uint32Value(c.w.plan.work.saved)},
	}
	if oneIn(c.rng, c.w.plan.work.memory) {
		headers = append(headers, galgo.Header{Key: galgo.StringValue(galgo.OptionEnforceFsync), Value: galgo.BoolValue(false)})
	}
	options, err := codec.NewOptions(headers)
	if err != nil {
		panic(err)
	}
	return options
}

func (r *changeRecord) attempt() {
	c := r.client
	r.tries++
	var sum [16]byte
	binary.LittleEndian.PutUint64(sum[:], r.request)
	n := c.node
	c.twin()
	try(c, r.input.kind.String(), func(e *engine.Engine, done func(metadata.Response)) {
		e.Metadata(metadata.Request{
			Operation: r.op, Client: c.id, Session: c.session.epoch, Request: r.request, RequestSum: sum, Body: r.body,
		}, func(reply metadata.Response) {
			c.w.checks.usable(n, reply)
			if c.w.plan.work.forwarded {
				e.AnnounceCommit()
			}
			done(reply)
		})
	}, r.ended)
}

// ended handles the result of one attempt.
func (r *changeRecord) ended(reply metadata.Response, f attemptResult) {
	c := r.client
	if f != responded {
		c.move()
		r.retryLater()
		return
	}
	c.w.logf("request %d of %v, session %d, at n%d: outcome %d, %v", r.request, c, c.session.epoch, c.node.id, reply.Outcome, reply.Code)
	switch reply.Outcome {
	case metadata.OutcomeReply:
		r.replied(reply)
	case metadata.OutcomeStatus:
		r.finish([]outcome{{r.input, reply.Code}})
	case metadata.OutcomeResult:
		if reply.Code == galgo.CodeRequestAlreadyApplied {
			c.w.fail("once", "%v: the response to its last request, %d, is no longer cached", c, r.request)
			return
		}
		c.moveIfRefused(reply.Code)
		r.retryLater()
	case metadata.OutcomeEvict:
		c.evicted(reply.Reason)
		c.register(r.resume)
	default:
		entry, _ := c.w.model.metadata.View().Client(c.id)
		c.w.fail("sessions", "%v gets no response to request %d of session %d (entry created by op %d); the client table has %+v", c, r.request, c.session.epoch, c.session.born, entry)
	}
}

// resume continues after a new login. If the client table still has the entry under which the
// request was first sent, the request is retried. Otherwise its outcome stays unknown to the
// client.
func (r *changeRecord) resume() {
	if r.client.session.born != r.born {
		c := r.client
		if c.guest {
			r.over()
			return
		}
		c.w.history.open = append(c.w.history.open, r)
		r.over()
		return
	}
	r.attempt()
}

func (r *changeRecord) retryLater() { r.client.w.after(r.client.backoff(), r.attempt) }

// replied compares a response with the result of its op in the metadata log.
func (r *changeRecord) replied(reply metadata.Response) {
	w, c := r.client.w, r.client
	if reply.Op == 0 || reply.Op > uint64(len(w.model.results)) {
		w.fail("acknowledged", "%v: request %d gets a response with op %d, but the metadata log has ops 1 to %d", c, r.request, reply.Op, len(w.model.results))
		return
	}
	at := &w.model.results[reply.Op-1]
	switch {
	case at.client != c.id || at.request != r.request || at.output.Verdict.Kind != metadata.VerdictNew:
		w.fail("acknowledged", "%v: request %d gets a response with op %d, which is request %d of %v (%v)", c, r.request, reply.Op, at.request, at.client, at.output.Verdict.Kind)
		return
	case (r.op == schema.OperationCreateToken || r.op == schema.OperationCreateUserToken) && r.tries > 1 && bytes.Equal(reply.Body, tokenExistsResult):
		// A retry gets no token, because the server does not store it in plaintext.
	case !bytes.Equal(at.output.Body, reply.Body):
		w.fail("acknowledged", "%v: request %d, op %d gets a response with %x, but the logged result is %x", c, r.request, reply.Op, reply.Body, at.output.Body)
		return
	}
	outcomes, err := r.outcomes(&at.output)
	if err != nil {
		w.fail("acknowledged", "%v: request %d: %v", c, r.request, err)
		return
	}
	if r.tries > 1 {
		w.cover.AnsweredFromTable++
	}
	w.cover.ChangesAcked++
	if r.op == schema.OperationJoinConsumerGroup && outcomes[0].code == galgo.CodeOK && !w.faultsEnded {
		for range c.w.plan.work.partitions { // as consumers do
			c.pollAsMember()
		}
	}
	if r.input.kind == joinGroup && outcomes[0].code == galgo.CodeConsumerGroupMemberNotFound {
		c.session.epoch = 0 // It was detached because its node has restarted.
	}
	for _, change := range at.output.Changes {
		switch change.Kind {
		case metadata.GroupCreated:
			if change.Group > 1 {
				w.cover.Recreated++
			}
		case metadata.GroupPurged:
			w.cover.Purges++
			w.checks.purged(change)
		case metadata.GroupTruncated:
			w.checks.truncated(change)
		}
	}
	if c.guest {
		for _, o := range outcomes {
			r.guestIn(reply.Op, o.code)
		}
		r.over()
		return
	}
	r.finish(outcomes)
}

// tokenExistsResult is the response to a retried creation of a token.
var tokenExistsResult = schema.AppendResultError(nil, galgo.CodePersonalAccessTokenAlreadyExists)

func (r *changeRecord) finish(outcomes []outcome) {
	r.client.w.history.note(r, outcomes, r.client.w.now)
	r.over()
}

func (r *changeRecord) over() {
	r.client.changes--
	r.client.done()
}

// usable checks that a node has a partition as soon as it acknowledges its creation.
func (k *checks) usable(n *node, reply metadata.Response) {
	if reply.Outcome != metadata.OutcomeReply || reply.Op == 0 || reply.Op > uint64(len(k.w.model.results)) {
		return
	}
	for _, change := range k.w.model.results[reply.Op-1].output.Changes {
		if change.Kind != metadata.GroupCreated || !k.w.model.exists(vsr.GroupID(change.Group)) {
			continue
		}
		if _, ok := n.engine.Status(vsr.GroupID(change.Group)); !ok && n.isMember(vsr.GroupID(change.Group)) && !n.w.plan.grows {
			k.w.fail("created", "node %d acknowledges op %d, which creates group %d, but does not have the group", n.id, reply.Op, change.Group)
		}
	}
}

// purged checks that an acknowledged purge has been applied to the partition.
func (k *checks) purged(change metadata.Change) {
	id := vsr.GroupID(change.Group)
	if g := k.w.model.group(id); g.generation() < change.Generation && k.w.model.exists(id) {
		k.w.fail("purged", "purge %d of group %d is acknowledged, but no replica has applied it", change.Generation, id)
	}
}
