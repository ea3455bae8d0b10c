package cli

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// This file has the words that people bring from rpk, kcat, nats and Kafka's scripts. A word that means the same here
// is an alias, and any other gets a hint.

// verbAliases apply to every subcommand of that name.
var verbAliases = map[string][]string{
	"get":    {"describe", "info"},
	"list":   {"ls"},
	"create": {"add"},
	"update": {"edit", "alter"},
	"delete": {"rm"},
}

// aliasesOf returns the aliases of a subcommand, without words that another subcommand has.
func aliasesOf(sub, parent *command) []string {
	all := slices.Clone(sub.aliases)
	for _, alias := range verbAliases[commandPath("", sub)] {
		if !slices.ContainsFunc(parent.subs, func(c *command) bool { return commandPath("", c) == alias || slices.Contains(c.aliases, alias) }) {
			all = append(all, alias)
		}
	}
	return all
}

// commandHints has galgo's words for commands that it lacks.
var commandHints = map[string]string{
	"acl":                  "galgo user grant",
	"security":             "galgo user",
	"consumer":             "galgo consume, or galgo group",
	"send":                 "galgo produce",
	"read":                 "galgo consume",
	"list":                 "galgo topic list",
	"ls":                   "galgo topic list",
	"describe":             "galgo topic get",
	"profile":              "galgo context",
	"topic add-partitions": "galgo partition create TOPIC COUNT",
	"topic partitions":     "galgo partition list TOPIC",
	"topic trim-prefix":    "galgo segment delete, or galgo topic purge",
	"topic tail":           "galgo consume TOPIC --from end",
	"stream view":          "galgo consume TOPIC --to end",
	"stream report":        "galgo topic list",
	"stream subjects":      "galgo topic list STREAM",
	"group reset-offsets":  "galgo group seek",
	"group offset-delete":  "galgo offset delete",
	"cluster health":       "galgo cluster status",
	"cluster info":         "galgo cluster status",
}

const (
	hintAddress   = "Give --address HOST:PORT, with galgo's own port, by default 8090, and not that of Kafka."
	hintTopic     = "The topic is an argument, such as shop.orders."
	hintOptions   = "galgo topic create and update take --retention, --max-topic-size, --compact and --set KEY=VALUE; galgo options topic lists the keys."
	hintPlaces    = "galgo consume takes --from and --to, each with start, end, a time or an offset."
	hintSubjects  = "A topic is what NATS calls a stream with one subject: galgo topic create STREAM.TOPIC."
	hintSubaction = "The action is a subcommand, as in galgo topic list."
)

// flagHints says what to write for a flag that a command lacks.
var flagHints = map[string]string{
	"--bootstrap-server": hintAddress, "--brokers": hintAddress, "--broker-list": hintAddress, "--server": hintAddress, "-b": hintAddress, "-X": hintAddress,
	"--topic": hintTopic, "--config": hintOptions, "--topic-config": hintOptions, "--add-config": hintOptions,
	"--offset": hintPlaces, "--from-beginning": hintPlaces, "-e": hintPlaces, "--subjects": hintSubjects,
	"--list": hintSubaction, "--create": hintSubaction, "--describe": hintSubaction, "--delete": hintSubaction, "--alter": hintSubaction,
	"--user":       "Give --username and --password.",
	"--partitions": "galgo partition create TOPIC COUNT adds partitions to a topic.",
	"--property":   "galgo produce takes --key-separator, and galgo consume --format '%k %v\\n'.",
	"-P":           "galgo produce TOPIC sends messages.",
	"-C":           "galgo consume TOPIC reads messages.",
	"-L":           "galgo topic list shows the topics.",
	"-G":           "galgo consume TOPIC --group NAME reads in a group.",
	"-g":           "galgo consume takes --group.",
	"-J":           "--output json prints JSON.",
	"-c":           "galgo consume stops after --count messages, and galgo topic create takes options as --set KEY=VALUE.",
	"-n":           "galgo consume stops after --count messages.",
	"-f":           "galgo consume takes --format.",
	"-k":           "galgo produce takes --key.",
	"-r":           "Every node stores every partition, so a topic needs no number of replicas.",
}

func hintForFlag(missing *pflag.NotExistError) string {
	if missing.GetSpecifiedShortnames() != "" {
		return flagHints["-"+missing.GetSpecifiedName()]
	}
	return flagHints["--"+missing.GetSpecifiedName()]
}

// aliasFlags makes each key of aliases another name of the flag that is its value.
func aliasFlags(fs *flagSet, aliases map[string]string) {
	fs.SetNormalizeFunc(func(_ *flagSet, name string) pflag.NormalizedName {
		return pflag.NormalizedName(orElse(aliases[name], name))
	})
}

// refuseNumberAsPassword catches -p 3, which other tools read as a partition or their number.
func (g *globals) refuseNumberAsPassword(meant string) error {
	if g.username == "" && g.password != "" && len(g.password) <= 3 && strings.Trim(g.password, "0123456789,") == "" {
		return usagef("-p is --password: write %s; or give --username too, if that is the password", meant)
	}
	return nil
}
