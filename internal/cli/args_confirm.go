package cli

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
)

// destructive adds the --yes flag to a command that deletes data, and passes its value to run.
func destructive(c *command, run func(ctx context.Context, e *env, yes bool, args []string) error) *command {
	yes := false
	c.connects = true
	c.flags = func(fs *flagSet) { registerYes(fs, &yes) }
	c.run = func(ctx context.Context, e *env, args []string) error { return run(ctx, e, yes, args) }
	return c
}

func registerYes(fs *flagSet, yes *bool) {
	fs.BoolVarP(yes, "yes", "y", false, "do not ask for confirmation; implied without a terminal")
}

// asks reports whether there is somebody to ask, who has not agreed already.
func (e *env) asks(yes bool) bool {
	return !yes && isTerminal(e.program.Stdin) && isTerminal(e.program.Stderr)
}

// confirmThen calls change. On a terminal and without yes, it first prints what will be lost and
// asks for confirmation. limited is ctx with the command's timeout. The wait for the user must not
// count against that timeout, so after a prompt change gets a new one.
func (e *env) confirmThen(ctx, limited context.Context, yes bool, loss func(context.Context) (string, error), change func(context.Context) error) error {
	if !e.asks(yes) {
		return change(limited)
	}
	what, err := loss(limited)
	if errors.Is(err, errCatchingUp) && what != "" && !hasNextAddress(e) { // The deletion may be what a full node needs to catch up.
		what += ", or more: some partitions cannot be counted now"
	} else if err != nil {
		return err
	}
	if err := e.confirm(ctx, "This deletes "+what, "nothing is deleted"); err != nil {
		return err
	}
	limited, cancel := context.WithTimeout(ctx, e.globals.timeout)
	defer cancel()
	return change(limited)
}

const replyMax = 1024

// confirm prompts the user, and returns an error unless the reply is yes.
func (e *env) confirm(ctx context.Context, effect, otherwise string) error {
	fmt.Fprintf(e.program.Stderr, "%s.\nContinue? [y/N] ", escape.Lines(effect))
	reply := make(chan string, 1)
	go func() { // an interrupt does not unblock a read
		b := make([]byte, replyMax)
		n, _ := e.program.Stdin.Read(b) // a terminal returns whole lines; an error counts as no
		reply <- string(b[:n])
	}()
	select {
	case <-ctx.Done():
		fmt.Fprintln(e.program.Stderr)
		return ctx.Err()
	case a := <-reply:
		a = strings.ToLower(strings.TrimSpace(a))
		if a != "y" && a != "yes" {
			return errors.New(otherwise + ": the answer was not yes")
		}
		return nil
	}
}

// onlyContent is the prefix, in a prompt, of a stream or topic that is purged instead of deleted.
const onlyContent = "all messages and offsets of "

// confirmOnStream calls change with the stream that arg names, after confirmation, and prints done.
// before is empty or onlyContent.
func (e *env) confirmOnStream(ctx context.Context, yes bool, arg, before, done string, change func(*client.Client, context.Context, galgo.Identifier) error) error {
	return e.inStream(ctx, arg, func(limited context.Context, c *client.Client, stream galgo.Identifier) error {
		if before == onlyContent {
			warnOfUnavailable(limited, e, c, stream, galgo.Identifier{})
		}
		loss := func(ctx context.Context) (string, error) {
			d, err := completeStream(ctx, c, stream)
			if d.TopicsCount > 0 {
				queueLosses{e, c}.inStream(ctx, d.ID)
			}
			return fmt.Sprintf("%sstream %s: %s, %s, %s", before, escape.Text(d.Name),
				human.Count(uint64(d.TopicsCount), "topic"), human.Count(d.MessagesCount, "message"), human.Size(d.Size)), err
		}
		return e.confirmThen(ctx, limited, yes, loss, func(ctx context.Context) error {
			if err := change(c, ctx, stream); err != nil {
				return err
			}
			e.say(done, argumentFor(stream))
			return nil
		})
	})
}

// confirmOnTopic is confirmOnStream for a topic, which the first two arguments name.
func (e *env) confirmOnTopic(ctx context.Context, yes bool, args []string, before, done string, change func(*client.Client, context.Context, galgo.Identifier, galgo.Identifier) error) error {
	return e.inTopic(ctx, args, func(limited context.Context, c *client.Client, stream, topic galgo.Identifier) error {
		if before == onlyContent {
			warnOfUnavailable(limited, e, c, stream, topic)
		}
		name := findTopicLabel(limited, c, stream, topic)
		loss := func(ctx context.Context) (string, error) {
			d, err := completeTopic(ctx, c, stream, topic)
			queueLosses{e, c}.inTopic(ctx, stream, topic, partitionsFrom(0))
			return fmt.Sprintf("%stopic %s: %s, %s, %s", before, name,
				human.Count(uint64(d.PartitionsCount), "partition"), human.Count(d.MessagesCount, "message"), human.Size(d.Size)), err
		}
		return e.confirmThen(ctx, limited, yes, loss, func(ctx context.Context) error {
			if err := change(c, ctx, stream, topic); err != nil {
				return err
			}
			e.say(done, name)
			return nil
		})
	})
}
