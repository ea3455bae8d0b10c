package cli

import (
	"context"
	"fmt"
	"regexp"
	"strings"

	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/cluster/resize"
	"galgo/internal/config"
)

// joinAddressesMax keeps the line of a large cluster short.
const joinAddressesMax = 5

func joinLineCommand() *command {
	return &command{
		use: "join-command HOST", short: "Print the command that starts the next node", args: exactly(1), connects: true,
		long: `Print the command that adds the machine with this IP address or host name to the cluster. Run it
there, with the shared secret of the other nodes, which no node reveals. It serves for later starts too.`,
		example: "  galgo node join-command 10.0.0.4",
		run: func(ctx context.Context, e *env, args []string) error {
			if err := config.CheckHost(args[0]); err != nil {
				return usagef("HOST %q: %v", args[0], err)
			}
			return e.with(ctx, func(ctx context.Context, c *client.Client) error { return printJoinLine(ctx, e, c, args[0]) })
		},
	}
}

func printJoinLine(ctx context.Context, e *env, c *client.Client, host string) error {
	list, err := c.Admin().Nodes(ctx)
	if err != nil {
		return err
	}
	cluster, err := c.ClusterMetadata(ctx)
	if err != nil {
		return err
	}
	e.say("Run this on %s, with the cluster's secret in GALGO_CLUSTER_AUTH_SHARED_SECRET or cluster.auth.secret_file, and any settings that all nodes share, as for TLS:", host)
	if len(list.Nodes) == 1 {
		defer e.say("warning: %s", resize.TwoNodes)
	}
	if list.Unnamed {
		cluster.Name = ""
	}
	line := joinLine(cluster.Name, list.Nodes, host)
	if e.globals.output == outputJSON {
		return e.printJSON(map[string]string{"command": line})
	}
	_, err = fmt.Fprintln(e.program.Stdout, line)
	return err
}

// joinLine names the node after its host, because the name of a machine or a container may be shared, or change.
func joinLine(cluster string, nodes []client.ListedNode, host string) string {
	var up, others []string
	for _, n := range nodes {
		if n.Up && n.State != "draining" {
			up = append(up, n.PeerAddress)
		} else if n.PeerAddress != "" {
			others = append(others, n.PeerAddress)
		}
	}
	addresses := append(up, others...)
	line := fmt.Sprintf("galgo server --host %s --join %s", shellWord(host), shellWord(strings.Join(addresses[:min(len(addresses), joinAddressesMax)], ",")))
	if cluster != "" {
		line += " --set cluster.name=" + shellWord(cluster)
	}
	return line + " --set cluster.node_name=" + shellWord(host)
}

var plainShellWord = regexp.MustCompile(`^[\w.,:-]+$`)

func shellWord(text string) string {
	if plainShellWord.MatchString(text) {
		return text
	}
	if escape.Text(text) == text {
		return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
	}
	word := []byte("$'") // Only this form keeps characters that a terminal must not get.
	for _, b := range []byte(text) {
		word = fmt.Appendf(word, `\x%02x`, b)
	}
	return string(word) + "'"
}
