package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/api/adminapi"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
)

func mirrorCommand() *command {
	return &command{
		use: "mirror", short: "Follow Kafka, Redpanda or another galgo cluster",
		long: `A mirror copies topics from another cluster, with the same partitions and offsets, and with the
commits of their groups. Its topics can be read, and refuse sends until they are promoted.
It writes nothing to the source.

list and status need read_servers. The others need manage_servers, manage_streams and manage_users.`,
		example: "  galgo mirror create old --from kafka-0:9092\n  galgo mirror status old\n  galgo mirror promote old",
		subs: []*command{
			askingSource(mirrorCreateCommand()), mirrorListCommand(), mirrorStatusCommand(), askingSource(mirrorUpdateCommand()), mirrorPauseCommand(),
			askingSource(mirrorResumeCommand()), askingSource(mirrorVerifyCommand()), askingSource(mirrorPromoteCommand()), mirrorDeleteCommand(),
		},
	}
}

// askingSource makes a command outlast the server's wait for a source, so that it can print why that has failed.
func askingSource(c *command) *command {
	run := c.run
	c.run = func(ctx context.Context, e *env, args []string) error {
		e.globals.timeout += adminapi.MirrorTimeout
		return run(ctx, e, args)
	}
	return c
}

func mirrorTopicsFlag(fs *flagSet, to *[]string) {
	fs.StringSliceVar(to, "topics", nil, "only these topics, separated by commas; * stands for any text")
	refuseEmpty(fs, "topics") // An unset variable must not select all.
	fs.Lookup("topics").DefValue = ""
}

// sayEach prints texts that may come from a source, each on one line.
func sayEach(e *env, prefix string, texts []string) {
	for _, text := range texts {
		e.say("%s%s", prefix, escape.Text(text))
	}
}

// mirrorChangeAttempts bounds how often a command loses against other changes of the settings.
const mirrorChangeAttempts = 5

// changeMirror calls change with the newest status, again if the settings have changed before its update.
func changeMirror(ctx context.Context, c *client.Client, name string, change func(*client.MirrorSettings) error) (m client.Mirror, err error) {
	for range mirrorChangeAttempts {
		if m, err = c.Admin().Mirror(ctx, name); err == nil {
			err = change(&m.Settings)
		}
		if code, _ := galgo.CodeOf(err); code != galgo.CodeLifecycleBusy {
			break
		}
	}
	return m, err
}

// setPaused returns the status from before the change.
func setPaused(ctx context.Context, c *client.Client, name string, paused bool) (client.Mirror, error) {
	return changeMirror(ctx, c, name, func(now *client.MirrorSettings) (err error) {
		r := client.MirrorRequest{Name: name, MirrorSettings: *now, IfSettings: now}
		if r.Paused = paused; now.Paused != paused {
			_, err = c.Admin().UpdateMirror(ctx, r)
		}
		return err
	})
}

func mirrorPauseCommand() *command {
	return &command{
		use: "pause NAME", short: "Stop copying until galgo mirror resume", args: exactly(1), connects: true,
		run: func(ctx context.Context, e *env, args []string) error {
			return e.with(ctx, func(ctx context.Context, c *client.Client) error {
				if _, err := setPaused(ctx, c, args[0], true); err != nil {
					return err
				}
				e.say("Mirror %s is paused. Resume it before the source's retention deletes what is not copied yet.", args[0])
				return printIfJSON(e, map[string]any{"paused": true})
			})
		},
	}
}

func mirrorResumeCommand() *command {
	var acceptLoss bool
	var topics []string
	return &command{
		use: "resume NAME", short: "Go on after a pause, or after a loss at the source", args: exactly(1), connects: true,
		long: `Go on after a pause. With --accept-loss, stopped partitions go on without the records or tombstones
that have expired at the source, and unreadable ones are tried again.`,
		flags: func(fs *flagSet) {
			fs.BoolVar(&acceptLoss, "accept-loss", false, "also resume stopped partitions; galgo mirror status shows what they will lack")
			mirrorTopicsFlag(fs, &topics)
		},
		run: func(ctx context.Context, e *env, args []string) error {
			if topics != nil && !acceptLoss {
				return usagef("--topics needs --accept-loss: a pause applies to the whole mirror")
			}
			return e.with(ctx, func(ctx context.Context, c *client.Client) (err error) {
				accepted := 0
				if acceptLoss {
					if accepted, err = c.Admin().AcceptMirrorLoss(ctx, client.MirrorTopics{Name: args[0], Topics: topics}); err != nil {
						return err
					}
					e.say("Resumed %s.", human.Count(uint64(accepted), "stopped partition"))
				}
				m, err := setPaused(ctx, c, args[0], false)
				switch {
				case err != nil:
					return err
				case m.Settings.Paused:
					e.say("Mirror %s is resumed.", args[0])
				case !acceptLoss:
					e.say("Mirror %s was not paused.", args[0])
				}
				if slices.ContainsFunc(m.Topics, func(t client.MirroredTopic) bool { return t.State == client.MirrorStopped }) {
					e.say("Some partitions are still stopped; galgo mirror status %s says why.", args[0])
				}
				return printIfJSON(e, map[string]any{"paused": false, "accepted": accepted})
			})
		},
	}
}

func mirrorDeleteCommand() *command {
	withTopics := false
	c := destructive(&command{
		use: "delete NAME", short: "Delete a mirror and its credentials", args: exactly(1),
		long: "Delete a mirror and its credentials. Promoted topics stay. If it has others, it needs --with-topics.",
	}, func(ctx context.Context, e *env, yes bool, args []string) error {
		return e.with(ctx, func(limited context.Context, c *client.Client) error {
			d := mirrorDeletion{e, c, client.MirrorDeletion{Name: args[0], WithTopics: withTopics}}
			if !withTopics {
				return d.run(limited)
			}
			return e.confirmThen(ctx, limited, yes, d.loss, d.run)
		})
	})
	return withFlags(c, func(fs *flagSet) {
		fs.BoolVar(&withTopics, "with-topics", false, "also delete its topics here that are not promoted")
	})
}

type mirrorDeletion struct {
	e *env
	c *client.Client
	client.MirrorDeletion
}

func (d *mirrorDeletion) loss(ctx context.Context) (string, error) {
	m, err := d.c.Admin().Mirror(ctx, d.Name)
	state, topics := m.State, slices.DeleteFunc(m.Topics, func(t client.MirroredTopic) bool {
		return t.State == client.MirrorPromoting || t.State == client.MirrorPromoted
	})
	lines := []string{fmt.Sprintf("mirror %s and %s here", d.Name, human.Count(uint64(len(topics)), "topic"))}
	for _, t := range topics {
		line := escape.Text(t.Name)
		if t.State == client.MirrorStopped {
			line += ", which has stopped: the source may no longer have its records"
		}
		lines = append(lines, line)
	}
	if len(topics) > 0 && state != client.MirrorFollowing && state != client.MirrorCopying {
		lines = append(lines, fmt.Sprintf("The mirror is %s. If its source is gone, these may be the only copies; galgo mirror promote %s --lost keeps them", state, d.Name))
	}
	return strings.Join(lines, "\n  "), err
}

func (d *mirrorDeletion) run(ctx context.Context) error {
	if err := d.c.Admin().DeleteMirror(ctx, d.MirrorDeletion); err != nil {
		return err
	}
	if d.WithTopics {
		d.e.say("Mirror %s is deleted, with its topics that were not promoted.", d.Name)
	} else {
		d.e.say("Mirror %s is deleted.", d.Name)
	}
	return printIfJSON(d.e, d.MirrorDeletion)
}
