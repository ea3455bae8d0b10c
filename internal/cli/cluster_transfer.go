package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/human"
	"galgo/internal/config"
)

// queryTransfers fetches a node's progress in catching up.
func queryTransfers(ctx context.Context, c *client.Client, a *nodeStatus) error {
	transfers, err := c.Transfers().Status(ctx)
	if err != nil {
		return fmt.Errorf("get transfers: %w", err)
	}
	a.Transfers = &transfers
	return nil
}

// printTransfers prints a line for each node that is catching up.
func (e *env) printTransfers(statuses []nodeStatus) {
	for i := range statuses {
		name, t := escape.Text(statuses[i].Name), statuses[i].Transfers
		if t == nil || t.Partitions == 0 {
			continue
		}
		end := "time left unknown"
		if t.SecondsLeft > 0 {
			end = fmt.Sprint("about ", time.Duration(t.SecondsLeft)*time.Second, " to go")
		}
		e.say("%s: catching up in %s: %s done, %s left, %s/s (limit: %s), %s", name, human.Count(uint64(t.Partitions), "partition"), human.Size(t.BytesDone), human.Size(t.BytesLeft), human.Size(t.Rate), rateLimitText(t.RateLimit), end)
		if t.WithoutSpace > 0 {
			e.say("%s: %d of them WAIT FOR DISK SPACE: free some, or lower the retention of their topics", name, t.WithoutSpace)
		}
	}
}

func rateLimitText(bytes uint64) string {
	if bytes == 0 {
		return "none"
	}
	return human.Size(bytes) + "/s"
}

// transferRateMax is the upper bound of cluster.transfer_rate.
const transferRateMax = 1 << 40

func parseRate(name, text string) (uint64, error) {
	rate, err := config.ParseSize(strings.TrimSuffix(text, "/s"))
	if err != nil || rate > transferRateMax || rate > 0 && strings.Trim(text, "0123456789./s") == "" { // 50 is hardly meant as 50 B.
		return 0, usagef("%s %q: want bytes per second with a unit, such as 50MB, up to 1 TiB, or none", name, text)
	}
	return uint64(rate), nil
}

func transferRateCommand() *command {
	var node string
	return &command{
		use: "transfer-rate SIZE", short: "Limit the rate at which nodes catch up", args: exactly(1), connects: true,
		long: `Set the bytes per second at which each node copies old messages from other nodes, as after
--replace or a long absence. 0 or "none" removes the limit. Messages that arrive meanwhile are not
limited. The limit applies at once, and lasts until the node restarts with cluster.transfer_rate.
The limit of galgo cluster balance applies instead where that is lower.
Requires the permission manage_servers. The exit status is 1 if a node has not taken the limit.`,
		example: "  galgo cluster transfer-rate 50MB\n  galgo cluster transfer-rate none --node n2",
		flags:   func(fs *flagSet) { fs.StringVar(&node, "node", "", "set it only on this node (default: all)") },
		run: func(ctx context.Context, e *env, args []string) error {
			rate, err := parseRate("SIZE", args[0])
			if err != nil {
				return err
			}
			return e.with(ctx, func(ctx context.Context, c *client.Client) error {
				return setTransferRate(ctx, e, c, node, rate)
			})
		},
	}
}

type transferRateView struct {
	Name  string  `json:"name"`
	Limit *uint64 `json:"rate_limit,omitempty"`
	Error string  `json:"error,omitempty"`
}

var errRateNotSet = errors.New("a node has not taken the limit")

func setTransferRate(ctx context.Context, e *env, c *client.Client, node string, rate uint64) error {
	statuses, options, err := e.clusterNodes(ctx, c)
	if err != nil {
		return err
	}
	statuses = slices.DeleteFunc(statuses, func(a nodeStatus) bool { return node != "" && a.Name != node })
	if len(statuses) == 0 {
		return usagef("the cluster has no node %q; galgo cluster status lists them", node)
	}
	queryNodes(ctx, statuses, options, func(ctx context.Context, c *client.Client, _ *nodeStatus) error {
		_, err := c.Transfers().SetRate(ctx, rate)
		return err
	})
	var views []transferRateView
	t := table{{"Name", "Limit", "Error"}}
	for _, a := range statuses {
		v, limit := transferRateView{a.Name, &rate, a.Error}, rateLimitText(rate)
		if a.Error != "" {
			v.Limit, limit, err = nil, "", errRateNotSet
		}
		views = append(views, v)
		t.add(a.Name, limit, a.Error)
	}
	return errors.Join(e.print(views, t), err)
}
