package client

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"galgo"
	"galgo/internal/api/bookmark"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/sys/clock"
)

const (
	// assignmentTTL is how long a member caches its assignment. It refreshes sooner if a poll shows
	// that the assignment has changed.
	assignmentTTL = 5 * time.Second
	// emptyAssignmentTTL is how long a member caches an assignment without partitions.
	emptyAssignmentTTL = time.Second
)

// GroupConsumerSpec selects the topic and the consumer group of a GroupConsumer, and when it
// commits.
type GroupConsumerSpec struct {
	Stream galgo.Identifier
	Topic  galgo.Identifier
	Group  galgo.Identifier
	// Create makes the consumer create the group if it does not exist.
	Create bool
	Commit CommitMode
	// CommitInterval is the interval of CommitAtIntervals; 0 means 1 s.
	CommitInterval time.Duration
	// Count is the maximum number of messages per batch; 0 means 1000.
	Count uint32
	// PollInterval is the longest pause between polls if the consumer cannot wait at the server, as over QUIC and
	// at Apache Iggy; 0 means 100 ms. The first pause is 1 ms, and each is twice as long as the one before.
	PollInterval time.Duration
	// OnOutage is called with the error each time that a call fails for the whole retry budget. The
	// consumer keeps retrying until the context is done.
	OnOutage func(error)
	// OnLost is called if messages were deleted before they were read. Without it, Next and Run return the error, and can be
	// called again.
	OnLost func(*LostError)
}

// GroupConsumer is a member of a consumer group. It reads its assigned partitions, one batch of one
// partition at a time. It joins the group automatically, also after a reconnect, and retries
// through any outage of the servers. When a partition is reassigned, it commits its position there.
// It is not safe for concurrent use.
//
// A client is one member of a group. To have two GroupConsumers in the same group, use two clients.
//
// At Apache Iggy, if a partition is purged and refilled during a commit or in the 100 ms before it, the old offset
// may be stored. The member's next poll of that partition deletes it. If the member exits or loses
// the partition before that poll, the group skips the new messages up to that offset.
type GroupConsumer struct {
	client *Client
	spec   GroupConsumerSpec
	policy commitPolicy
	batch  Batch
	waiter waiter

	assigned    []uint32
	generation  uint64
	syncedAt    time.Time // zero: the assignment is not known
	turn        int       // index in assigned of the next partition to poll
	positions   map[uint32]*partitionState
	beforeBatch position // position in the batch's partition before the batch
}

// partitionState is the member's position in a partition, and the cursor that detects a purge.
type partitionState struct {
	position
	cursor
}

// NewGroupConsumer returns a consumer, which joins the group at the first call of Next or Run.
func (c *Client) NewGroupConsumer(spec GroupConsumerSpec) *GroupConsumer {
	pollDefaults(&spec.Count, &spec.PollInterval)
	return &GroupConsumer{
		client: c, spec: spec, waiter: waiter{client: c}, policy: newCommitPolicy(spec.Commit, spec.CommitInterval), positions: map[uint32]*partitionState{},
	}
}

// Next waits for messages and returns the next batch, which is never empty; its PartitionID
// identifies the partition. The batch is valid until the next call of Next, which also marks it as
// processed.
func (k *GroupConsumer) Next(ctx context.Context) (*Batch, error) {
	if k.policy.dueOnNext() {
		if err := retryOutages(ctx, k.spec.OnOutage, k.commitBeforePoll); err != nil {
			return nil, err
		}
	}
	var backoff clock.Backoff
	for {
		found := false
		err := retryOutages(ctx, k.spec.OnOutage, func(ctx context.Context) error {
			err := k.refresh(ctx)
			if err == nil {
				found, err = k.round(ctx)
			}
			return err
		})
		err = handleLoss(err, k.spec.OnLost)
		if err != nil {
			return nil, err
		}
		if found {
			k.waiter.misled = false
			return &k.batch, nil
		}
		if err := k.waiter.pause(ctx, k.awaited(), backoff.Next(pollDelayMin, k.spec.PollInterval)); err != nil {
			return nil, err
		}
	}
}

// awaited returns what an idle member waits for. It has no targets if the assignment is out of date.
func (k *GroupConsumer) awaited() wire.FetchRequest {
	r := wire.FetchRequest{Consumer: k.consumer(), Stream: k.spec.Stream, Topic: k.spec.Topic}
	if k.syncedAt.IsZero() {
		return r
	}
	for _, partition := range k.assigned {
		from := galgo.FromNext()
		if p := k.positionOf(partition); p.dirty {
			from = p.next()
		}
		r.Targets = append(r.Targets, wire.FetchTarget{Partition: partition, Strategy: from})
	}
	return r
}

// round polls the assigned partitions in turn until one has messages.
func (k *GroupConsumer) round(ctx context.Context) (found bool, err error) {
	if i := slices.IndexFunc(k.assigned, k.waiter.isReady); i >= 0 {
		k.turn = i
	}
	k.waiter.ready = nil
	for range k.assigned {
		partition := k.assigned[k.turn%len(k.assigned)]
		k.turn++
		if err := k.poll(ctx, partition); err != nil {
			return false, err
		}
		if k.batch.PartitionID != partition { // the partition was reassigned
			k.syncedAt = time.Time{}
			return false, nil
		}
		if k.batch.Len() > 0 {
			if k.spec.Commit != CommitOnPoll {
				p := k.positionOf(partition)
				k.beforeBatch = p.position
				p.mark(k.batch.LastOffset())
			}
			return true, nil
		}
	}
	return false, nil
}

func (k *GroupConsumer) poll(ctx context.Context, partition uint32) error {
	p, strategy := k.positionOf(partition), galgo.FromNext()
	if p.dirty {
		strategy = p.next()
	} else if !p.stored || k.spec.Commit == CommitOnPoll {
		p.bookmark = bookmark.Bookmark{} // a purge deletes the stored offset too, so there is nothing to check
	}
	v, err := p.poll(ctx, strategy, &k.batch)
	if v.Lost() {
		p.dirty, p.stored = false, false // continue after the stored offset
	}
	lost, isLoss := errors.AsType[*LostError](err)
	if isLoss && p.dirty { // Otherwise the server moves the member past the loss.
		p.mark(lost.Offset + lost.Count - 1)
	}
	if isGone(err) { // deleted between the poll and its check
		k.syncedAt = time.Time{}
		return nil
	}
	return err
}

func (k *GroupConsumer) consumer() galgo.Consumer {
	return galgo.Consumer{Kind: galgo.ConsumerGroup, ID: k.spec.Group}
}

func (k *GroupConsumer) positionOf(partition uint32) *partitionState {
	p := k.positions[partition]
	if p == nil {
		p = &partitionState{cursor: cursor{client: k.client, request: PollRequest{
			Consumer: k.consumer(), Stream: k.spec.Stream, Topic: k.spec.Topic, Partition: partition,
			Count: k.spec.Count, AutoCommit: k.spec.Commit == CommitOnPoll,
		}}}
		k.positions[partition] = p
	}
	return p
}

// refresh fetches the assignment if it is unknown or stale, and joins the group if the client is
// not a member.
func (k *GroupConsumer) refresh(ctx context.Context) error {
	fresh := assignmentTTL
	if len(k.assigned) == 0 {
		fresh = emptyAssignmentTTL
	}
	if !k.syncedAt.IsZero() && time.Since(k.syncedAt) < fresh {
		return nil
	}
	a, member, err := k.client.SyncConsumerGroup(ctx, k.spec.Stream, k.spec.Topic, k.spec.Group)
	if err == nil && !member {
		if err = k.join(ctx); err == nil {
			a, member, err = k.client.SyncConsumerGroup(ctx, k.spec.Stream, k.spec.Topic, k.spec.Group)
		}
	}
	if err != nil {
		return err
	}
	if !member { // the membership has ended already, for example with the connection
		a = GroupAssignment{}
	}
	return k.assign(ctx, a)
}

// join makes the client a member. It forgets the positions of an earlier membership, as
// other members may have read further since.
func (k *GroupConsumer) join(ctx context.Context) error {
	err := joinGroup(ctx, k.client, topicKey{k.spec.Stream, k.spec.Topic}, k.spec.Group, k.spec.Create)
	if err != nil {
		return err
	}
	for _, p := range k.positions { // A topic that was created again has ended the membership too, and that may be a loss.
		w := p.watch
		*p = partitionState{cursor: cursor{client: k.client, request: p.request, watch: lossWatch{begun: w.begun, incarnation: w.incarnation, next: w.next, last: w.last}}}
	}
	return nil
}

// joinGroup joins a group. If the group does not exist and create is set, it creates it first.
func joinGroup(ctx context.Context, c *Client, in topicKey, group galgo.Identifier, create bool) error {
	err := c.JoinConsumerGroup(ctx, in.stream, in.topic, group)
	if !create || group.Kind != galgo.IdentifierNamed || !refused(err, galgo.CodeConsumerGroupIDNotFound) {
		return err
	}
	_, err = c.CreateConsumerGroup(ctx, in.stream, in.topic, group.Name)
	if err != nil && !refused(err, galgo.CodeConsumerGroupNameAlreadyExists) {
		return err
	}
	return c.JoinConsumerGroup(ctx, in.stream, in.topic, group)
}

// leaveGroup leaves a group, and succeeds if the client is not a member.
func leaveGroup(ctx context.Context, c *Client, in topicKey, group galgo.Identifier) error {
	err := c.LeaveConsumerGroup(ctx, in.stream, in.topic, group)
	if refused(err, galgo.CodeConsumerGroupMemberNotFound) || refused(err, galgo.CodeConsumerGroupIDNotFound) {
		return nil
	}
	return err
}

// assign replaces the assignment.
//
//   - It commits the offsets of revoked partitions, because their next owners wait for
//     that. With CommitManually it keeps the positions until the caller commits.
//   - It drops the positions of newly assigned partitions, because other members may have
//     read further.
func (k *GroupConsumer) assign(ctx context.Context, a GroupAssignment) error {
	if a.Generation != k.generation {
		k.turn = 0
	}
	maps.DeleteFunc(k.positions, func(partition uint32, _ *partitionState) bool {
		return slices.Contains(a.Partitions, partition) && !slices.Contains(k.assigned, partition)
	})
	k.assigned, k.generation, k.syncedAt = a.Partitions, a.Generation, time.Now()
	for partition, p := range k.positions {
		if slices.Contains(k.assigned, partition) {
			continue
		}
		if k.policy.dueAtEnd() {
			if err := k.commit(ctx, p, false); err != nil {
				return err
			}
		}
		if !p.dirty || k.policy.dueAtEnd() {
			delete(k.positions, partition)
		}
	}
	return nil
}

// Commit stores the consumer's position in each partition, if it is not stored yet. It skips a
// partition that was reassigned, without an error: the new owner processes those messages again.
func (k *GroupConsumer) Commit(ctx context.Context) error { return k.commitAll(ctx, false) }

func (k *GroupConsumer) commitBeforePoll(ctx context.Context) error { return k.commitAll(ctx, true) }

func (k *GroupConsumer) commitAll(ctx context.Context, pollFollows bool) error {
	for _, p := range k.positions {
		if err := k.commit(ctx, p, pollFollows); err != nil {
			return err
		}
	}
	k.policy.done()
	return nil
}

func (k *GroupConsumer) commit(ctx context.Context, p *partitionState, pollFollows bool) error {
	if !p.dirty {
		if pollFollows {
			return nil
		}
		return p.finishCheck(ctx)
	}
	_, err := p.store(ctx, p.last, pollFollows)
	switch {
	case err == nil:
		p.dirty = false
		return nil
	case refused(err, galgo.CodeResourceNotFound), refused(err, galgo.CodeConsumerGroupPartitionNotOwned), refused(err, galgo.CodeInvalidOffset): // reassigned, or purged
		p.dirty = false // the bookmark stays, for the rest of the batch
		k.syncedAt = time.Time{}
		return nil
	}
	return err
}

// Run calls handle for each message, until handle returns an error or ctx is done, and returns that
// error. The memory of a message is reused after handle returns. Before Run returns it stores the
// offsets of the last handled messages, unless the mode is CommitManually or CommitOnPoll. If ctx
// is done, that commit takes at most 2 s. The client stays a member until Close.
func (k *GroupConsumer) Run(ctx context.Context, handle func(ctx context.Context, partition uint32, m galgo.Message) error) error {
	for {
		b, err := k.Next(ctx)
		if err == nil {
			err = k.handle(ctx, b, handle)
		}
		if err != nil {
			return k.policy.finish(ctx, err, k.Commit)
		}
	}
}

func (k *GroupConsumer) handle(ctx context.Context, b *Batch, handle func(context.Context, uint32, galgo.Message) error) error {
	keeps := k.spec.Commit != CommitOnPoll
	if keeps {
		k.positionOf(b.PartitionID).position = k.beforeBatch
	}
	for m := range b.Messages() {
		if err := handle(ctx, b.PartitionID, m); err != nil {
			k.positionOf(b.PartitionID).watch.next = m.Offset
			return err
		}
		if keeps {
			k.positionOf(b.PartitionID).mark(m.Offset)
		}
		if k.policy.dueOnMessage() {
			if err := retryOutages(ctx, k.spec.OnOutage, k.commitBeforePoll); err != nil {
				return err
			}
		}
	}
	return nil
}

// Close stores the offsets of the processed messages, unless the mode is CommitManually or
// CommitOnPoll, and leaves the group, so that its partitions are reassigned immediately. The client
// stays open.
func (k *GroupConsumer) Close(ctx context.Context) error {
	var err error
	if k.policy.dueAtEnd() {
		err = k.Commit(ctx)
	}
	k.assigned, k.syncedAt = nil, time.Time{}
	clear(k.positions)
	return errors.Join(err, leaveGroup(ctx, k.client, topicKey{k.spec.Stream, k.spec.Topic}, k.spec.Group))
}
