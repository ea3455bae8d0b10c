package cli

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
)

// stopsNamed limits the stops of one topic that galgo mirror status prints.
const stopsNamed = 5

func mirrorListCommand() *command {
	return &command{
		use: "list", short: "List the mirrors", args: exactly(0), connects: true,
		run: func(ctx context.Context, e *env, _ []string) error {
			return e.with(ctx, func(ctx context.Context, c *client.Client) error {
				all, err := c.Admin().Mirrors(ctx)
				if err != nil {
					return err
				}
				t := table{{"Name", "State", "Source", "Topics", "Copied", "Lag", "Complete as of"}}
				for _, m := range all {
					copied, lag := mirrorProgress(m.Topics...)
					var complete any = "-"
					if !m.CompleteAt.IsZero() {
						complete = dateCell(uint64(m.CompleteAt.UnixMicro()))
					}
					t.add(m.Name, m.State, strings.Join(m.Settings.Brokers, ","), len(m.Topics), copied, lag, complete)
				}
				return e.print(all, t)
			})
		},
	}
}

// mirrorProgress returns two cells for the topics that are not promoted. A partition that was not measured must not pass for
// one without lag.
func mirrorProgress(topics ...client.MirroredTopic) (copied, lag any) {
	var sum client.MirroredTopic
	for _, t := range topics {
		if t.State != client.MirrorPromoted {
			sum.Partitions, sum.Measured, sum.Copied, sum.Lag = sum.Partitions+t.Partitions, sum.Measured+t.Measured, sum.Copied+t.Copied, sum.Lag+t.Lag
		}
	}
	percent := 100
	switch {
	case sum.Partitions == 0:
		return "-", "-"
	case sum.Measured < sum.Partitions && sum.Lag > 0:
		return "unknown", dualCell{fmt.Sprint(sum.Lag, "+"), "at least " + human.Number(sum.Lag)}
	case sum.Measured < sum.Partitions:
		return "unknown", "unknown"
	case sum.Lag > 0:
		percent = min(99, int(100*float64(sum.Copied)/float64(sum.Copied+sum.Lag)))
	}
	return fmt.Sprint(percent, "%"), numberCell(sum.Lag)
}

func mirrorStatusCommand() *command {
	return &command{
		use: "status NAME", short: "Show the progress, the lag and the stops of a mirror", args: exactly(1), connects: true,
		long: `Show the progress of each topic that you may see. Lag counts offsets, and Behind is the time since
its slowest partition had all that the source had. -o json also has the settings.`,
		run: func(ctx context.Context, e *env, args []string) error {
			return e.with(ctx, func(ctx context.Context, c *client.Client) error {
				m, err := c.Admin().Mirror(ctx, args[0])
				if err != nil {
					return err
				}
				t := table{{"Topic", "State", "Partitions", "Copied", "Lag", "Behind"}}
				for _, topic := range m.Topics {
					copied, lag := mirrorProgress(topic)
					behind := "-"
					if topic.Measured > 0 && topic.State != client.MirrorPromoted {
						behind = (time.Duration(topic.LagMillis) * time.Millisecond).Round(100 * time.Millisecond).String()
					}
					t.add(topic.Name, topic.State, topic.Partitions, copied, lag, behind)
				}
				defer sayMirrorState(e, &m)
				return e.print(m, t)
			})
		},
	}
}

func sayMirrorState(e *env, m *client.Mirror) {
	e.say("Mirror %s of %s is %s.", m.Name, escape.Text(strings.Join(m.Settings.Brokers, ",")), m.State)
	if m.State != client.MirrorPromoted {
		complete := "The copy is not complete yet."
		if !m.CompleteAt.IsZero() {
			complete = "Records and commits are complete as of " + human.DateOfTime(m.CompleteAt) + "."
			if m.State == client.MirrorStopped {
				complete += " That leaves out what has stopped."
			}
		}
		if !m.ConsistentAt.IsZero() {
			complete += "\nThe last consistent point is of " + human.DateOfTime(m.ConsistentAt) + "."
		}
		if m.LacksPoint {
			complete += "\nWarning: it has no consistent point, because its copy is behind the source's compaction, or the source tells none." +
				" Until it has one, a takeover needs promote --lost --partial-transactions."
		}
		if m.Throttled {
			complete = "A quota of the source limits that; consumer_byte_rate of the mirror's login sets it.\n" + complete
		}
		e.say("It fetches %s/s (limit for each node: %s).\n%s", human.Size(m.BytesPerSecond), rateLimitText(m.Settings.Rate), complete)
	}
	sayEach(e, "Waiting: ", m.Delays)
	sayOmissions(e, m.Omissions)
	for _, t := range m.Topics {
		name := escape.Text(t.Name)
		for _, label := range []string{"Stopped", "Skipped", "Unverified"} {
			sayStops(e, label+": "+name, slices.DeleteFunc(slices.Clone(t.Stops), func(s client.MirrorStop) bool { return stopLabel(s) != label }))
		}
		if len(t.Queues) > 0 {
			e.say("Queues of %s, which open at its promotion: %s.", name, escape.Text(strings.Join(t.Queues, ", ")))
		}
		if t.Stray > 0 {
			e.say("Warning: %s has got %s at the source since the promotion, which are missing here. Stop its producers there.", name, human.Count(t.Stray, "offset"))
		}
		if t.RetentionPaused {
			e.say("Retention is paused for %s. Old messages stay until you run: galgo restore resume-retention --topic %[1]s", name)
		}
	}
}

func stopLabel(s client.MirrorStop) string {
	switch {
	case !s.Accepted:
		return "Stopped"
	case s.Reason == "unverified":
		return "Unverified"
	}
	return "Skipped"
}

func sayStops(e *env, prefix string, stops []client.MirrorStop) {
	for _, s := range stops[:min(len(stops), stopsNamed)] {
		if s.Partition < 0 {
			e.say("%s: %s", prefix, escape.Text(s.Text))
		} else {
			e.say("%s, partition %d: %s", prefix, s.Partition, escape.Text(s.Text))
		}
	}
	if more := len(stops) - stopsNamed; more > 0 {
		e.say("%s, %s; -o json lists all.", prefix, human.Count(uint64(more), "more partition"))
	}
}
