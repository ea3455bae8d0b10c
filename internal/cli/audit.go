package cli

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"galgo/client"
)

func auditCommand() *command {
	limit := 50
	return &command{
		use: "audit", short: "Show who has recently changed what", args: exactly(0), connects: true,
		long: `Show the recent audit records of all nodes, newest first. Each node keeps its last 1,000
changes and 1,000 refusals in memory, until it stops; its log has all. Needs manage_servers.`,
		flags: func(fs *flagSet) { fs.IntVar(&limit, "limit", limit, "how many records; 0 for all") },
		run: func(ctx context.Context, e *env, _ []string) error {
			if limit < 0 {
				return usagef("--limit %d: want 0 or more", limit)
			}
			return e.with(ctx, func(ctx context.Context, c *client.Client) error {
				records, nodes, err := c.Admin().AuditRecords(ctx, limit)
				if err != nil {
					return err
				}
				sayMissingNodes(e, nodes)
				return e.print(append([]client.AuditRecord{}, records...), auditTable(records))
			})
		},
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
