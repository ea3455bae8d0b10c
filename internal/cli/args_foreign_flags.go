package cli

import (
	"regexp"
	"slices"
	"strings"

	"galgo/internal/api/when"
)

// foreignFlag is a flag of rpk, kcat or Kafka's scripts that a command obeys. Its help does not list it.
type foreignFlag struct {
	isSwitch bool
	obey     func(l *commandLine, value string) error
}

// sameAs is another name of a flag.
func sameAs(flag string) foreignFlag {
	return foreignFlag{obey: func(l *commandLine, value string) error { return l.set(flag, value) }}
}

// switchFor is a switch that stands for a flag with a value.
func switchFor(flag, value string) foreignFlag {
	return foreignFlag{isSwitch: true, obey: func(l *commandLine, _ string) error { return l.set(flag, value) }}
}

var (
	// implied is a switch for what the command does anyway.
	implied      = foreignFlag{isSwitch: true, obey: func(*commandLine, string) error { return nil }}
	lastArgument = foreignFlag{obey: func(l *commandLine, value string) error { l.args = append(l.args, value); return nil }}
)

// withConfigFlags adds the flags that set configs of a topic.
func withConfigFlags(flags map[string]foreignFlag) map[string]foreignFlag {
	for _, name := range []string{"c", "config"} {
		flags[name] = sameAs("set")
	}
	flags["add-config"] = foreignFlag{obey: setConfigList}
	return flags
}

// foreignFlags has those of each command. A name of one letter is written with one dash.
var foreignFlags = map[string]map[string]foreignFlag{
	"consume": {
		"g": sameAs("group"), "f": {obey: setForeignFormat}, "c": sameAs("count"),
		"from-beginning": switchFor("from", "start"), "e": {isSwitch: true, obey: stopAtEnd}, "J": switchFor("output", outputJSON),
		"K": {obey: setFormat}, "D": {obey: setFormat}, "property": {obey: setFormat}, "include": {obey: setInclude},
	},
	"produce": {
		"k": sameAs("key"), "l": sameAs("file"), "f": {obey: setInputFormat}, "property": {obey: setKeySeparator},
	},
	"topic create":     withConfigFlags(map[string]foreignFlag{"r": sameAs("replication-factor")}),
	"topic update":     withConfigFlags(map[string]foreignFlag{"delete": sameAs("delete-config")}),
	"topic trim":       {"f": sameAs("from-file")},
	"partition create": {"num": lastArgument},
	"group get":        {"group": {obey: setGroup}},
	"group delete":     {"group": {obey: setGroup}},
	"group seek": {
		"group": {obey: setGroup}, "execute": implied, "to-earliest": switchFor("to", "start"), "to-latest": switchFor("to", "end"),
		"to-offset": sameAs("offset"), "shift-by": sameAs("by"), "to-datetime": {obey: setDatetime},
	},
}

// foreignMark is the annotation of foreign flags.
const foreignMark = "foreign"

// addForeignFlags adds those whose name a command does not use itself.
func addForeignFlags(fs *flagSet, c *command, path string) {
	add := func(name string, isSwitch bool) {
		letter := ""
		if len(name) == 1 {
			letter = name
		}
		if fs.Lookup(name) != nil || fs.ShorthandLookup(letter) != nil {
			return
		}
		if isSwitch {
			fs.BoolP(name, letter, false, "")
		} else {
			fs.StringArrayP(name, letter, nil, "")
		}
		f := fs.Lookup(name)
		f.Hidden, f.Annotations = true, map[string][]string{foreignMark: nil}
	}
	for name, f := range foreignFlags[path] {
		add(name, f.isSwitch)
	}
	if topicPosition(c, path) >= 0 {
		add("topic", false)
	}
}

func topicPosition(c *command, path string) int {
	if path == "topic create" || path == "topic trim" || path == "group delete" {
		return 0
	}
	return c.topicIndex()
}

// obeyForeignFlags turns them into the command's own flags and arguments.
func (l *commandLine) obeyForeignFlags(path string) error {
	var topics []string
	for _, g := range slices.Clone(l.given) {
		f := l.flags.Lookup(g.name)
		switch _, foreign := f.Annotations[foreignMark]; {
		case !foreign || f.Value.String() == "false":
		case g.name == "topic":
			topics = append(topics, g.value)
		default:
			if err := foreignFlags[path][g.name].obey(l, g.value); err != nil {
				return err
			}
		}
	}
	if len(topics) > 1 && path != "consume" && path != "topic delete" {
		return usagef("--topic is given twice, and takes one topic; run the command for each")
	}
	if len(topics) > 0 {
		l.args, l.e.namedByFlag = slices.Insert(l.args, min(topicPosition(l.command, path), len(l.args)), topics...), true
	}
	return nil
}

// setGroup refuses a second group, because the first would then be read as a topic.
func setGroup(l *commandLine, name string) error {
	if len(l.values("group")) > 1 {
		return usagef("--group is given twice, and takes one group; run the command for each")
	}
	return lastArgument.obey(l, name)
}

// stopAtEnd is kcat's -e. An end that --to gives goes first.
func stopAtEnd(l *commandLine, _ string) error {
	if l.flags.Changed("to") {
		return nil
	}
	return l.flags.Set("to", "end")
}

// setInclude takes an expression that must match the whole name, as in Kafka.
func setInclude(l *commandLine, expression string) error {
	if len(l.args)+len(l.values("topic")) > 0 {
		return usagef("--include excludes other topics; join all names in it with |")
	}
	l.args = []string{"^(?:" + expression + ")$"}
	return l.set("regex", "true")
}

// setForeignFormat reads -f, where rpk's %d is what kcat calls %T.
func setForeignFormat(l *commandLine, format string) error {
	return l.set("format", strings.NewReplacer("%%", "%%", "%d", "%T").Replace(format))
}

// inUTC adds the zone that rpk and Kafka's scripts assume for a date or a time without one.
func inUTC(text string) string {
	for _, zoned := range []string{text + "Z", text + "T00:00:00Z"} {
		if _, ok := when.ParseZoned(zoned); ok {
			return zoned
		}
	}
	return text
}

func setDatetime(l *commandLine, text string) error { return l.set("timestamp", inUTC(text)) }

// properties returns those of Kafka's console tools, over their defaults. It refuses any other.
func (l *commandLine) properties(known map[string]string, otherwise string) (map[string]string, error) {
	for _, text := range l.values("property") {
		name, value, _ := strings.Cut(text, "=")
		old, ok := known[name]
		if isSwitch := old == "true" || old == "false"; isSwitch {
			value = strings.ToLower(value)
			ok = value == "true" || value == "false"
		}
		if !ok {
			return nil, usagef("--property %s is not supported, or not with this value; use %s", name, otherwise) // The value may be a password.
		}
		known[name] = value
	}
	return known, nil
}

// setFormat reads kcat's -K and -D and the properties of kafka-console-consumer, all of them at each call.
func setFormat(l *commandLine, _ string) error {
	p, err := l.properties(map[string]string{
		"print.partition": "false", "print.offset": "false", "print.key": "false", "print.value": "true", "key.separator": `\t`, "line.separator": `\n`,
	}, "--format")
	if err != nil || len(l.values("f"))+len(l.values("J")) > 0 { // In kcat these go before -K.
		return err
	}
	for _, separator := range l.values("K") {
		p["print.key"], p["key.separator"] = "true", separator
	}
	for _, separator := range l.values("D") {
		p["line.separator"] = separator
	}
	var fields []string
	for _, field := range [][2]string{{"partition", "Partition:%p"}, {"offset", "Offset:%o"}, {"key", "%k"}, {"value", "%v"}} {
		if p["print."+field[0]] == "true" {
			fields = append(fields, field[1])
		}
	}
	literal := strings.NewReplacer("%", "%%").Replace
	return l.set("format", strings.Join(fields, literal(p["key.separator"]))+literal(p["line.separator"]))
}

// setKeySeparator reads the properties of kafka-console-producer.
func setKeySeparator(l *commandLine, _ string) error {
	p, err := l.properties(map[string]string{"parse.key": "false", "key.separator": `\t`}, "--key-separator, --headers or --tombstone")
	if err != nil || p["parse.key"] != "true" {
		return err
	}
	return l.set("key-separator", p["key.separator"])
}

var lineFormat = regexp.MustCompile(`^(?:%k([^%{]+))?%v(?:\\n|\n)$`)

// setInputFormat reads the formats of rpk that have a record on each line.
func setInputFormat(l *commandLine, format string) error {
	switch m := lineFormat.FindStringSubmatch(format); {
	case m == nil:
		return usagef(`-f %s: want '%%v\n', or a key before it, as in '%%k %%v\n'; --file reads a file, and --format takes json and csv`, format)
	case m[1] != "":
		return l.set("key-separator", m[1])
	}
	return l.set("format", "lines")
}

var colonHeader = regexp.MustCompile(`^([^:=]+):([^:=]*|\w+://.*)$`)

// translateHeader turns rpk's KEY:VALUE into KEY=VALUE, unless it can be a header with a kind.
func translateHeader(text string) string {
	if _, err := parseHeader(text); err == nil {
		return text
	}
	return colonHeader.ReplaceAllString(text, "$1:string:$2")
}

var configInList = regexp.MustCompile(`(?:\[[^]]*]|[^,])+`)

// setConfigList reads a=1,b=[x,y], as kafka-configs does.
func setConfigList(l *commandLine, list string) error {
	for _, item := range configInList.FindAllString(list, -1) {
		if err := l.set("set", strings.NewReplacer("[", "", "]", "").Replace(item)); err != nil {
			return err
		}
	}
	return nil
}
