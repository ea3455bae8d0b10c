package iggy

import (
	"context"
	"slices"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/message/codec"
	"galgo/internal/protocol/iggy/classic"
)

const (
	// assignmentTries limits how often a poll starts over because of a concurrent rebalance.
	assignmentTries = 3
	// lastPolledMax limits the groups whose round-robin position is remembered. At the limit all
	// positions are reset.
	lastPolledMax = 1024
)

// pollAsMember serves a poll of a consumer group. Classic clients do not know their assignment. If
// they name no partition, their assigned partitions are polled round-robin. A partition that is not
// assigned to them appears empty.
func (c *classicConn) pollAsMember(ctx context.Context, r *classicRequest, p *groups.Poll) galgo.Code {
	for range assignmentTries {
		assignment, code := c.assignment(r, p.Stream, p.Topic, p.Consumer.ID)
		if code != galgo.CodeOK {
			return code
		}
		one := *p
		if !one.Partition.Present {
			one.Partition = c.next(&assignment)
		}
		if !one.Partition.Present {
			break
		}
		code = c.pollPartition(ctx, r, &one)
		if code == galgo.CodeOK && !p.Partition.Present {
			c.polled(assignment.Group, one.Partition.ID)
		}
		if code != galgo.CodeConsumerGroupPartitionNotOwned {
			return code
		}
	}
	r.response, _, _ = classic.AppendPoll(c.response[:0], r.generation, new(classic.Polled), c.responseMax)
	return galgo.CodeOK
}

// assignment returns the client's partitions in a consumer group. If the client lost its membership
// because its session ended, the code is CodeStaleClient, after which some clients sign in and join
// again.
func (c *classicConn) assignment(r *classicRequest, stream, topic, group galgo.Identifier) (groups.Assignment, galgo.Code) {
	assignment, code := c.Consumer().Assignment(r.session.Caller(0), stream, topic, group)
	switch {
	case code == galgo.CodeConsumerGroupNameNotFound:
		code = galgo.CodeConsumerGroupIDNotFound // classic clients expect one code for ids and names
	case code == galgo.CodeConsumerGroupMemberNotFound && !c.Sessions().IsAlive(r.session):
		c.EndSession(r.session)
		code = galgo.CodeStaleClient
	}
	return assignment, code
}

// next returns the assigned partition that follows the one polled last, round-robin. It is absent
// if the member has no partitions.
func (c *classicConn) next(assignment *groups.Assignment) broker.Chosen {
	if len(assignment.Partitions) == 0 {
		return broker.Chosen{}
	}
	slices.Sort(assignment.Partitions)
	i := 0
	if last, ok := c.lastPolled[assignment.Group]; ok {
		i, _ = slices.BinarySearch(assignment.Partitions, last+1)
	}
	return codec.Partition(assignment.Partitions[i%len(assignment.Partitions)])
}

// polled records the partition that was polled last.
func (c *classicConn) polled(group groups.ID, partition uint32) {
	if _, known := c.lastPolled[group]; !known && len(c.lastPolled) >= lastPolledMax {
		clear(c.lastPolled)
	}
	c.lastPolled[group] = partition
}
