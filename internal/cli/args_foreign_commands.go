package cli

import (
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// foreignCommands has galgo's words for commands of rpk that mean the same.
var foreignCommands = map[string]string{
	"profile":              "context",
	"security user":        "user",
	"security acl":         "acl",
	"topic produce":        "produce",
	"topic consume":        "consume",
	"topic add-partitions": "partition create",
	"cluster info":         "cluster status",
}

// actionFlags are how Kafka's scripts name a subcommand of topic and group.
var actionFlags = map[string]string{"--list": "list", "--create": "create", "--describe": "get", "--delete": "delete", "--alter": "update", "--reset-offsets": "seek"}

// translateCommand splits a command line before the name of its command, and puts that into galgo's words.
func translateCommand(args []string) (leading, words []string) {
	_, words, err := parseGlobals(args)
	if err != nil { // Cobra explains it.
		return nil, args
	}
	leading = args[:len(args)-len(words)]
	for n := min(2, len(words)); n > 0; n-- {
		if ours, ok := foreignCommands[strings.Join(words[:n], " ")]; ok {
			words = slices.Concat(strings.Fields(ours), words[n:])
			break
		}
	}
	if len(words) > 1 && (words[0] == "topic" || words[0] == "group") && strings.HasPrefix(words[1], "--") {
		words = translateAction(words)
	}
	return leading, words
}

// parseGlobals reads the flags before the name of a command.
func parseGlobals(args []string) (_ *globals, rest []string, err error) {
	fs, e := pflag.NewFlagSet("", pflag.ContinueOnError), new(env)
	fs.SetOutput(io.Discard)
	fs.SetInterspersed(false)
	addGlobalFlags(fs, e, &command{use: rootUse})
	err = fs.Parse(args)
	return &e.globals, fs.Args(), err
}

func translateAction(words []string) []string {
	i := slices.IndexFunc(words, func(word string) bool { return actionFlags[word] != "" })
	if i < 0 || slices.Contains(words[:i], "--") {
		return words
	}
	action := []string{words[0], actionFlags[words[i]]}
	if words[i] == "--reset-offsets" && !slices.Contains(words, "--execute") { // Kafka's script then only shows the plan.
		action = append(action, "--dry-run")
	}
	return slices.Concat(action, words[1:i], words[i+1:])
}
