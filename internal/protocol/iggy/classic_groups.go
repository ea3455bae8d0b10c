package iggy

import (
	"context"
	"slices"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/codec"
	"galgo/internal/protocol/iggy/classic"
)

const (
	// shareTries bounds how often a poll starts over because the partitions were assigned anew meanwhile.
	shareTries = 3
	// turnsKept bounds the groups whose turn is remembered. Beyond it all start anew.
	turnsKept = 1024
)

// pollAsMember serves a poll of a consumer group. Clients know nothing of assignments: if they name no partition, theirs
// take turns, and a partition that they may not poll looks empty.
func (c *classicConn) pollAsMember(ctx context.Context, r *classicRequest, p *broker.Poll) galgo.Code {
	for range shareTries {
		share, code := c.share(r, p.Stream, p.Topic, p.Consumer.ID)
		if code != galgo.CodeOK {
			return code
		}
		one := *p
		if !one.Partition.Present {
			one.Partition = c.next(&share)
		}
		if !one.Partition.Present {
			break
		}
		code = c.pollPartition(ctx, r, &one)
		if code == galgo.CodeOK && !p.Partition.Present {
			c.polled(share.Of, one.Partition.ID)
		}
		if code != galgo.CodeConsumerGroupPartitionNotOwned {
			return code
		}
	}
	r.answer, _, _ = classic.AppendPoll(c.answer[:0], r.generation, new(classic.Polled), c.answerMax)
	return galgo.CodeOK
}

// share is what the client has of a consumer group. If it is no member because its session has ended, it is told that:
// some clients sign in and join again then.
func (c *classicConn) share(r *classicRequest, stream, topic, group galgo.Identifier) (broker.Share, galgo.Code) {
	share, code := c.Share(r.session, stream, topic, group)
	switch {
	case code == galgo.CodeConsumerGroupNameNotFound:
		code = galgo.CodeConsumerGroupIDNotFound // clients get the same code for both
	case code == galgo.CodeConsumerGroupMemberNotFound && !c.IsAlive(r.session):
		c.EndSession(r.session)
		code = galgo.CodeStaleClient
	}
	return share, code
}

// next is the partition whose turn it is: that with the next number behind the one that was polled last. It is absent if
// the member has none.
func (c *classicConn) next(share *broker.Share) broker.Chosen {
	if len(share.Partitions) == 0 {
		return broker.Chosen{}
	}
	slices.Sort(share.Partitions)
	i := 0
	if last, ok := c.turns[share.Of]; ok {
		i, _ = slices.BinarySearch(share.Partitions, last+1)
	}
	return codec.Partition(share.Partitions[i%len(share.Partitions)])
}

// polled notes whose turn it was.
func (c *classicConn) polled(group broker.Membership, partition uint32) {
	if _, known := c.turns[group]; !known && len(c.turns) >= turnsKept {
		clear(c.turns)
	}
	c.turns[group] = partition
}
