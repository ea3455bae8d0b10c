package cli

import (
	"cmp"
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

// asMember joins consumer groups, calls do, and leaves them, also after an interrupt or the end of ctx.
func asMember(ctx context.Context, c *client.Client, parts []groupPart, do func() error) error {
	joined, err := changeEach(ctx, parts, func(ctx context.Context, p groupPart) error {
		return c.JoinConsumerGroup(ctx, p.stream, p.topic, p.group)
	})
	if err == nil {
		err = do()
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), leaveTimeout)
	defer cancel()
	_, notLeft := changeEach(ctx, joined.done, func(ctx context.Context, p groupPart) error {
		return c.LeaveConsumerGroup(ctx, p.stream, p.topic, p.group)
	})
	if ctx.Err() != nil { // A finished change must not look as if it should be repeated.
		return err
	}
	return errors.Join(err, notLeft)
}

// whileIdle calls do as the only member of consumer groups, because the server accepts a group's
// offsets only from members. It refuses a group that has other members, because they would keep
// consuming from their old positions.
func whileIdle(ctx context.Context, c *client.Client, parts []groupPart, do func() error) error {
	err := checkEach(ctx, parts, func(ctx context.Context, p groupPart) error {
		err := p.refuseOthers(ctx, c, 0)
		if err == nil {
			err = c.Admin().CheckSeek(ctx, p.stream, p.topic, p.group)
		}
		if isUnknownCall(err) { // A server without the call lets every member seek.
			return nil
		}
		return err
	})
	if err != nil {
		return err
	}
	return asMember(ctx, c, parts, func() error {
		err := checkEach(ctx, parts, func(ctx context.Context, p groupPart) error {
			_, _, err := c.SyncConsumerGroup(ctx, p.stream, p.topic, p.group)
			return cmp.Or(err, p.refuseOthers(ctx, c, 1)) // Another client may have joined at the same time.
		})
		if err != nil {
			return err
		}
		err = do()
		code, _ := galgo.CodeOf(err)
		if code == galgo.CodeResourceNotFound {
			return fmt.Errorf("a client has joined the group meanwhile, and has the partition: stop it and try again (%v)", err)
		}
		return err
	})
}

// refuseOthers fails if the group has more members than those of this command.
func (p groupPart) refuseOthers(ctx context.Context, c *client.Client, own int) error {
	d, err := c.ConsumerGroup(ctx, p.stream, p.topic, p.group)
	if err != nil || len(d.Members) <= own {
		return err
	}
	name := findTopicLabel(ctx, c, p.stream, p.topic)
	return fmt.Errorf("consumer group %s of topic %s has members (%d), which would keep their positions: stop them and try again; galgo group get %s %s shows them",
		d.Name, name, len(d.Members)-own, name, shellWord(argumentFor(p.group)))
}
