package cli

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// This file has the words that people bring from rpk, kcat, nats and Kafka's scripts. A word that means the same here
// is obeyed; see also foreignCommands and foreignFlags. Any other gets a hint.

// verbAliases apply to every subcommand of that name.
var verbAliases = map[string][]string{
	"get":    {"describe"},
	"list":   {"ls"},
	"create": {"add"},
	"update": {"alter"},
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
	"security":            "galgo user",
	"consumer":            "galgo consume, or galgo group",
	"copy":                hintCopy,
	"topic restore":       "galgo restore --topic",
	"stream restore":      "galgo restore --stream",
	"topic copy":          hintCopy,
	"stream view":         "galgo consume TOPIC --to end",
	"group offset-delete": "galgo offset delete",
	"send":                "galgo produce",
	"read":                "galgo consume",
	"consumer-groups":     "galgo group",
	"backup restore":      "galgo restore",
	"cluster health":      "galgo cluster status",
}

const (
	hintAddress   = "Give --address HOST:PORT, with galgo's own port, by default 8090, and not that of Kafka."
	hintTopic     = "The topic is an argument, such as shop.orders."
	hintOptions   = "galgo topic create and update take --retention, --max-topic-size, --compact and --set KEY=VALUE, also with Kafka's configs."
	hintPlaces    = "galgo consume takes --from and --to, each with start, end, a time or an offset."
	hintSubjects  = "A topic is what NATS calls a stream with one subject: galgo topic create STREAM.TOPIC."
	hintCopy      = "galgo topic export FROM | galgo topic import TO"
	hintReset     = "Without the current password, use galgo user reset-password USER."
	hintSubaction = "The action is a subcommand, as in galgo topic list."
)

// flagHints says what to write for a flag that a command lacks. An entry that names the command goes first.
var flagHints = map[string]string{
	"--bootstrap-server": hintAddress, "--brokers": hintAddress, "--broker-list": hintAddress, "--server": hintAddress, "-b": hintAddress, "-X": hintAddress,
	"--config": hintOptions, "--topic-config": hintOptions, "--add-config": hintOptions,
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
	"-c":           "galgo consume stops after --count messages.",
	"-n":           "galgo consume stops after --count messages.",
	"-f":           "galgo consume takes --format.",
	"-k":           "galgo produce takes --key.",

	"topic get -c":          "galgo topic get always shows the configs.",
	"topic trim --to":       "Give --offset or --timestamp.",
	"produce -Z":            "galgo produce deletes keys with --tombstone.",
	"user password --reset": hintReset, "user password --new-password": hintReset,
}

// pathOf returns the words of a command without the name of the program.
func pathOf(c *cobra.Command) string { return strings.TrimPrefix(c.CommandPath(), rootUse+" ") }

func hintForFlag(c *cobra.Command, missing *pflag.NotExistError) string {
	flag := "--" + missing.GetSpecifiedName()
	if missing.GetSpecifiedShortnames() != "" {
		flag = flag[1:]
	}
	if flag == "--topic" && takesTopic(c) {
		return hintTopic
	}
	return orElse(flagHints[pathOf(c)+" "+flag], flagHints[flag])
}

func takesTopic(c *cobra.Command) bool { return strings.Contains(c.Use, "TOPIC") }

// explainArguments catches -t TOPIC, which is how kcat takes the topic.
func explainArguments(c *cobra.Command, args []string, err error) error {
	if err != nil && len(args) == 0 && takesTopic(c) && c.Flags().Changed("token") {
		return withHint(err, hintTopic+" -t is --token.")
	}
	return err
}

// aliasFlags makes each key of aliases another name of the flag that is its value.
func aliasFlags(fs *flagSet, aliases map[string]string) {
	fs.SetNormalizeFunc(func(_ *flagSet, name string) pflag.NormalizedName {
		return pflag.NormalizedName(orElse(aliases[name], name))
	})
}
