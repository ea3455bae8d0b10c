package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"galgo/client"
	"galgo/internal/api/topicname"
	"galgo/internal/api/when"
)

type auditFlags struct {
	filter       client.AuditFilter
	since, until string
	limit        int
}

func auditCommand() *command {
	var f auditFlags
	return &command{
		use: "audit", short: "Show who has recently changed what", args: exactly(0), connects: true,
		long: `Show the audit records, newest first, and from when they are complete. The newest 1 MiB of
records is replicated and survives restarts. Filters take the names that things had at the time.
Needs manage_servers.`,
		example: "  galgo audit --user ann --since 2h\n  galgo audit --topic shop.orders --limit 0",
		flags: func(fs *flagSet) {
			fs.IntVar(&f.limit, "limit", 50, "how many records; 0 for all")
			fs.StringVar(&f.filter.User, "user", "", "only what this user has done or tried")
			fs.StringVar(&f.filter.Stream, "stream", "", "only about this stream and its topics")
			fs.StringVar(&f.filter.Topic, "topic", "", "only about this topic, such as shop.orders")
			fs.StringVar(&f.filter.Group, "group", "", "only about this consumer group")
			fs.StringVar(&f.filter.TargetUser, "target-user", "", "only about this user, its permissions and tokens")
			fs.StringVar(&f.filter.Contains, "contains", "", "only records with this text in a field")
			fs.StringVar(&f.since, "since", "", "only from this time on; times as for consume")
			fs.StringVar(&f.until, "until", "", "only before this time")
		},
		run: func(ctx context.Context, e *env, _ []string) error {
			if err := f.parse(time.Now()); err != nil {
				return err
			}
			return e.with(ctx, func(ctx context.Context, c *client.Client) error {
				f.filter.Stream = withoutWholeStream(ctx, c, f.filter.Stream)
				log, err := c.Admin().Audit(ctx, f.filter, f.limit)
				if err != nil {
					return err
				}
				sayAuditCoverage(e, log)
				return e.print(append([]client.AuditRecord{}, log.Records...), auditTable(log.Records))
			})
		},
	}
}

// parse completes the filter.
func (f *auditFlags) parse(now time.Time) (err error) {
	if f.limit < 0 {
		return usagef("--limit %d: want 0 or more", f.limit)
	}
	if stream, topic, ok := topicname.Split(f.filter.Topic); ok && (f.filter.Stream == "" || f.filter.Stream == stream) {
		f.filter.Stream, f.filter.Topic = stream, topic
	}
	moment := func(flag, text string) time.Time {
		if text == "" || err != nil {
			return time.Time{}
		}
		var µs uint64
		µs, err = parseWhen(flag, text, now)
		return time.UnixMicro(int64(µs))
	}
	f.filter.Since, f.filter.Until = moment("--since", f.since), moment("--until", f.until)
	if err == nil && f.until != "" && !f.filter.Since.Before(f.filter.Until) {
		return usagef("--until %q is not later than --since %q, so no record can match", f.until, f.since)
	}
	return err
}

func sayAuditCoverage(e *env, log client.AuditLog) {
	date := func(t time.Time) string { return when.Timestamp(uint64(t.UnixMicro())) }
	// The other nodes have the replicated records of one that is down.
	sayMissingNodes(e, slices.DeleteFunc(log.Nodes, func(n client.ReportingNode) bool { return !n.Answered }))
	if !log.CompleteSince.IsZero() {
		e.say("The records are complete since %s. For older ones, search the logs of the nodes for log=audit.", date(log.CompleteSince))
	}
	for _, g := range log.Gaps {
		e.say("User %q has more %s than are kept: some before %s are missing.", g.User, g.Kind, date(g.Before))
	}
}

func auditTable(records []client.AuditRecord) table {
	t := table{{"Time", "Node", "User", "Action", "Outcome", "Details"}}
	for _, r := range records {
		var details []string
		for _, key := range slices.Sorted(maps.Keys(r.Details)) {
			details = append(details, fmt.Sprintf("%s=%q", key, r.Details[key]))
		}
		t.add(dateCell(uint64(r.Time.UnixMicro())), r.Node, r.User, r.Action, strings.TrimSpace(r.Outcome+" "+r.Reason), strings.Join(details, " "))
	}
	return t
}
