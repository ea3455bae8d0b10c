package cli

import (
	"context"
	"fmt"
	"runtime"
	"slices"
)

const rootUse = "galgo"

func rootCommand() *command {
	return &command{
		use:   rootUse,
		short: "A message-streaming server and its tools",
		long: `galgo is a message-streaming server for Kafka's clients, with topics, consumer
groups and job queues. This program is the server and everything to work with it:

  galgo dev
  galgo topic create shop.orders
  galgo produce shop.orders hello
  galgo consume shop.orders --from start --to end

Exit status: 0 done, 1 failed, 2 wrong usage, 3 not found, 4 denied,
5 no connection, 6 outcome unknown, 7 exists already, 130 interrupted.`,
		subs: slices.Concat(
			grouped(groupRun, devCommand(), serverCommand(), configCommand(), demoCommand()),
			grouped(groupMessages, produceCommand(), consumeCommand(), workCommand()),
			grouped(groupTopics, streamCommand(), topicCommand(), schemaCommand(), partitionCommand(), segmentCommand(), groupCommand(), queueCommand(), offsetCommand(), transactionCommand(), optionsCommand()),
			grouped(groupAccess, userCommand(), aclCommand(), tokenCommand(), auditCommand(), loginCommand(), logoutCommand(), sessionCommand(), contextCommand(), meCommand()),
			grouped(groupCluster, healthCommand(), pingCommand(), statsCommand(), clientCommand(), clusterCommand(), nodeCommand(), backupCommand(), restoreCommand(), storeCommand(), mirrorCommand()),
			grouped(groupRepair, snapshotCommand(), inspectCommand(), verifyCommand(), trustCommand()),
			grouped(groupOther, messageCommand(), tailCommand(), mcpCommand(), benchCommand(), simCommand(), versionCommand(), sleepCommand()),
		),
	}
}

const (
	groupRun      = "Run a server"
	groupMessages = "Send and read"
	groupTopics   = "Topics and groups"
	groupAccess   = "Users and logins"
	groupCluster  = "Cluster and backups"
	groupRepair   = "Diagnose and repair"
	groupOther    = "Other commands"
)

var helpGroups = []string{groupRun, groupMessages, groupTopics, groupAccess, groupCluster, groupRepair, groupOther}

func grouped(group string, all ...*command) []*command {
	for _, c := range all {
		c.group = group
	}
	return all
}

func versionCommand() *command {
	return &command{
		use: "version", short: "Print the version", args: exactly(0),
		run: func(_ context.Context, e *env, _ []string) error {
			v := struct {
				Version string `json:"version"`
				Go      string `json:"go"`
				Commit  string `json:"commit,omitempty"`
			}{Version, runtime.Version(), Commit}
			if e.globals.output == outputJSON {
				return e.printJSON(v)
			}
			line := fmt.Sprintf("galgo %s (%s)", v.Version, v.Go)
			if v.Commit != "" {
				line += " commit " + v.Commit
			}
			_, err := fmt.Fprintln(e.program.Stdout, line)
			return err
		},
	}
}
