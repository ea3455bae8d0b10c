package cli

import (
	"context"
	"errors"
	"fmt"
	"time"

	"galgo"
	"galgo/client"
)

// leaveTimeout limits the request to leave a consumer group. Closing the connection ends the
// membership too.
const leaveTimeout = 5 * time.Second

// asMember joins a consumer group, calls do with the partitions that it gets, and leaves the group, also after
// an interrupt or the end of ctx.
func asMember(ctx context.Context, c *client.Client, stream, topic, group galgo.Identifier, do func(assigned []uint32) error) (err error) {
	if err := c.JoinConsumerGroup(ctx, stream, topic, group); err != nil {
		return err
	}
	defer func() {
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTimeout)
		defer cancel()
		err = errors.Join(err, c.LeaveConsumerGroup(ctx, stream, topic, group))
	}()
	assigned, _, err := c.SyncConsumerGroup(ctx, stream, topic, group)
	if err != nil {
		return err
	}
	return do(assigned.Partitions)
}

// whileIdle calls do as the only member of a consumer group, because the server accepts a group's
// offsets only from members. It refuses a group that has other members, because they would keep
// consuming from their old positions.
func whileIdle(ctx context.Context, c *client.Client, stream, topic, group galgo.Identifier, do func() error) error {
	check := func(members int) error {
		d, err := c.ConsumerGroup(ctx, stream, topic, group)
		if err != nil {
			return err
		}
		if others := len(d.Members) - members; others > 0 {
			name := findTopicLabel(ctx, c, stream, topic)
			return fmt.Errorf("consumer group %s of topic %s has members (%d), which would keep their positions: stop them and try again; galgo group get %s %s shows them",
				d.Name, name, others, name, shellWord(argumentFor(group)))
		}
		return nil
	}
	if err := check(0); err != nil {
		return err
	}
	err := c.Admin().CheckSeek(ctx, stream, topic, group)
	if err != nil && !isUnknownCall(err) { // A server without the call lets every member seek.
		return err
	}
	return asMember(ctx, c, stream, topic, group, func([]uint32) error {
		if err := check(1); err != nil { // another client joined concurrently
			return err
		}
		err := do()
		if code, _ := galgo.CodeOf(err); code == galgo.CodeResourceNotFound {
			return fmt.Errorf("a client has joined the group meanwhile, and has the partition: stop it and try again (%v)", err)
		}
		return err
	})
}
