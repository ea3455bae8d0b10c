package cli

import (
	"context"
	"fmt"
	"strings"
	"time"

	"galgo/client"
	"galgo/internal/api/topicname"
	"galgo/internal/cli/human"
)

// pausedTopicsNamed limits the topics that a line about paused retention names.
const pausedTopicsNamed = 10

func restoreStatusCommand(f *restoreFlags) *command {
	return &command{
		use: "status", short: "Show the running or the last restore", args: exactly(0), connects: true,
		long: "Show the running or the last restore, and the restored topics whose retention is paused. Needs read_servers.",
		run: func(ctx context.Context, e *env, _ []string) error {
			if *f != (restoreFlags{}) {
				return errRestoreFlags
			}
			return e.with(ctx, func(ctx context.Context, c *client.Client) error {
				s, err := c.Admin().Restores(ctx)
				if err != nil {
					return err
				}
				defer sayPaused(e, &s)
				if s.Restore == nil {
					e.say("This cluster has had no restore.")
					return printIfJSON(e, s)
				}
				return e.print(s, restoreTable(s.Restore))
			})
		},
	}
}

var errRestoreFlags = usagef("a flag before the subcommand belongs to galgo restore itself; leave it out")

func restoreTable(r *client.Restore) table {
	t := table{{"Property", "Value"}, {"Phase", r.Phase}, {"Restores", restoredPart(r)}, {"Store", r.URL}, {"Backup", r.Backup}}
	t.add("Time", dateCell(uint64(r.Time.UnixMicro())))
	t.add("Topics", r.Topics)
	t.add("Progress", restoreProgress(r))
	t.add("Started", dateCell(uint64(r.StartedAt.UnixMicro())))
	if !r.EndedAt.IsZero() {
		t.add("Ended", dateCell(uint64(r.EndedAt.UnixMicro())))
	}
	if r.UsersSkipped > 0 {
		t.add("Users skipped", r.UsersSkipped)
	}
	if r.Failure != "" {
		t.add("Failure", r.Failure)
	}
	return t
}

func restoreCancelCommand(f *restoreFlags) *command {
	return &command{
		use: "cancel", short: "Cancel the running restore", args: exactly(0), connects: true,
		long: "Cancel the running restore, and wait until it has removed what it had created. Needs manage_servers.",
		run: func(ctx context.Context, e *env, _ []string) error {
			if *f != (restoreFlags{}) {
				return errRestoreFlags
			}
			var r awaitedRestore
			work := clusterWork{check: r.check, hint: "The removal goes on; galgo restore status shows it."}
			work.start = func(ctx context.Context, c *client.Client) error { return c.Admin().CancelRestore(ctx) }
			if err := work.run(ctx, e); err != nil {
				return err
			}
			e.say("Cancelled the restore of %s, and removed what it had created, except any schemas.", restoredPart(r.Restore))
			return printIfJSON(e, r.RestoreStatus)
		},
	}
}

func resumeRetentionCommand(f *restoreFlags) *command {
	return &command{
		use: "resume-retention", short: "Let retention delete messages of restored topics again", args: exactly(0), connects: true,
		long: `Resume the retention and the compaction of restored topics: of all, unless a flag selects some.
Messages keep their times in a restore, so those that are older than the expiry of their topic are
deleted then. Needs manage_servers.`,
		example: "  galgo restore resume-retention --topic shop.orders",
		flags: func(fs *flagSet) {
			fs.StringVar(&f.stream, "stream", "", "only the topics of this stream")
			fs.StringVar(&f.topic, "topic", "", "only this topic, such as shop.orders")
			refuseEmpty(fs, "stream", "topic")
		},
		run: func(ctx context.Context, e *env, _ []string) error {
			if *f != (restoreFlags{stream: f.stream, topic: f.topic}) {
				return errRestoreFlags
			}
			stream, topic, err := f.selection()
			if err != nil {
				return err
			}
			return e.with(ctx, func(ctx context.Context, c *client.Client) error {
				resumed, err := c.Admin().ResumeRetention(ctx, stream, topic)
				switch {
				case err != nil:
					return err
				case resumed == 0:
					e.say("No retention was paused there.")
				default:
					e.say("Resumed the retention of %s.", human.Count(uint64(resumed), "topic"))
				}
				return printIfJSON(e, map[string]int{"resumed": resumed})
			})
		},
	}
}

// awaitedRestore is the latest status of the restore that a command waits for. If Restore is nil, that is the current one.
type awaitedRestore struct{ client.RestoreStatus }

func (a *awaitedRestore) check(ctx context.Context, c *client.Client) (progress string, _ error) {
	s, err := c.Admin().Restores(ctx)
	switch {
	case err != nil:
		return "", err
	case s.Restore == nil || a.Restore != nil && s.Restore.Number < a.Restore.Number:
		return "Waiting for this node to catch up", nil
	case a.Restore != nil && s.Restore.Number > a.Restore.Number:
		return "", fmt.Errorf("restore %d has ended and another has begun, so its outcome is not known; galgo topic list shows the topics", a.Restore.Number)
	}
	a.RestoreStatus = s
	if !s.Restore.EndedAt.IsZero() {
		return "", nil
	}
	return fmt.Sprintf("Restore (%s): %s", s.Restore.Phase, restoreProgress(s.Restore)), nil
}

func (a *awaitedRestore) sayDone(e *env) {
	r := a.Restore
	size := human.Size(r.BytesTotal)
	if r.PointInTime { // The total is known before the messages are cut at that time.
		size = "at most " + size
	}
	e.say("Restored %s: %s, %s, %s, in %v.", restoredPart(r), human.Count(r.Topics, "topic"), human.Count(r.Partitions, "partition"), size,
		max(0, r.EndedAt.Sub(r.StartedAt)).Round(10*time.Millisecond))
	if r.UsersSkipped > 0 {
		e.say("Skipped %s of the backup whose name exists here. Those keep their passwords and permissions.", human.Count(r.UsersSkipped, "user"))
	}
	if r.Stream != "" {
		e.say("Permissions on single streams and topics are not restored; galgo user grant gives them.")
	} else {
		e.say("Restored users have the passwords, tokens and rights of the backup. Withdraw again what you have withdrawn since.")
	}
	sayRestart(e, r)
	sayPaused(e, &a.RestoreStatus)
}

func sayPaused(e *env, s *client.RestoreStatus) {
	if s.Paused == 0 {
		return
	}
	names := s.PausedTopics[:min(len(s.PausedTopics), pausedTopicsNamed)]
	list := ""
	if len(names) > 0 {
		list = ": " + strings.Join(names, ", ")
		if more := s.Paused - len(names); more > 0 {
			list += fmt.Sprintf(" and %d more", more)
		}
	}
	e.say("Retention is paused for %s%s. Old messages stay until you run: galgo restore resume-retention", human.Count(uint64(s.Paused), "restored topic"), list)
}

func describeRestore(r *client.Restore) string {
	if r.PointInTime {
		return fmt.Sprintf("%s up to %s from backup %s", restoredPart(r), human.DateOfTime(r.Time), r.Backup)
	}
	return fmt.Sprintf("%s from backup %s of %s", restoredPart(r), r.Backup, human.DateOfTime(r.Time))
}

func restoredPart(r *client.Restore) string {
	kind, from, to := "the stream ", r.Stream, orElse(r.AsStream, r.Stream)
	switch {
	case r.Stream == "":
		return "everything"
	case r.Topic != "":
		kind, from, to = "the topic ", topicname.Join(from, r.Topic), topicname.Join(to, orElse(r.AsTopic, r.Topic))
	}
	if from == to {
		return kind + from
	}
	return kind + from + " as " + to
}

func restoreProgress(r *client.Restore) string {
	text := fmt.Sprintf("%s, %s of %s", human.Progress(r.BytesDone, r.BytesTotal), human.Number(r.PartitionsDone), human.Count(r.Partitions, "partition"))
	if r.Delay != "" {
		text += fmt.Sprintf("; %s waits, and keeps trying: %s", orElse(r.DelayedNode, "a node"), r.Delay)
	}
	return text
}
