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
	// assignmentTries limits how often a poll starts over because of a concurrent rebalance.
	shareTries = 3
	// lastPolledMax limits the groups whose round-robin position is remembered. At the limit all
	// positions are reset.
	turnsKept = 1024
)

// pollAsMember serves a poll of a consumer group. Classic clients do not know their assignment. If
// they name no partition, their assigned partitions are polled round-robin. A partition that is not
// assigned to them appears empty.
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

// assignment returns the client's partitions in a consumer group. If the client lost its membership
// because its session ended, the code is CodeStaleClient, after which some clients sign in and join
// again.
func (c *classicConn) share(r *classicRequest, stream, topic, group galgo.Identifier) (broker.Share, galgo.Code) {
	share, code := c.Share(r.session, stream, topic, group)
	switch {
	case code == galgo.CodeConsumerGroupNameNotFound:
		code = galgo.CodeConsumerGroupIDNotFound // classic clients expect one code for ids and names
	case code == galgo.CodeConsumerGroupMemberNotFound && !c.IsAlive(r.session):
		c.EndSession(r.session)
		code = galgo.CodeStaleClient
	}
	return share, code
}

// next returns the assigned partition that follows the one polled last, round-robin. It is absent
// if the member has no partitions.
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

// polled records the partition that was polled last.
func (c *classicConn) polled(group broker.Membership, partition uint32) {
	if _, known := c.turns[group]; !known && len(c.turns) >= turnsKept {
		clear(c.turns)
	}
	c.turns[group] = partition
}
