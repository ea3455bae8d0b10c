package cli

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"galgo/internal/topicname"
	"galgo/internal/when"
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
	topicFlags   = map[string]foreignFlag{
		"r": sameAs("replication-factor"), "c": sameAs("set"), "s": sameAs("set"), "config": sameAs("set"), "topic-config": sameAs("set"), "add-config": {obey: setConfigList},
	}
)

// foreignFlags has those of each command. A name of one letter is written with one dash.
var foreignFlags = map[string]map[string]foreignFlag{
	"consume": {
		"g": sameAs("group"), "G": sameAs("group"), "f": sameAs("format"), "c": sameAs("count"), "k": sameAs("key"), "C": implied, "read-committed": implied,
		"from-beginning": switchFor("from", "start"), "e": switchFor("to", "end"), "J": switchFor("output", outputJSON), "offset": {obey: setOffsets},
		"K": {obey: setFormat}, "D": {obey: setFormat}, "property": {obey: setFormat}, "formatter-property": {obey: setFormat},
	},
	"produce": {
		"k": sameAs("key"), "l": sameAs("file"), "P": implied, "f": {obey: setInputFormat}, "property": {obey: setKeySeparator}, "reader-property": {obey: setKeySeparator},
	},
	"topic create":     topicFlags,
	"topic update":     topicFlags,
	"partition create": {"n": lastArgument, "num": lastArgument},
	"group get":        {"group": lastArgument},
	"group delete":     {"group": lastArgument},
	"group seek": {
		"group": lastArgument, "topics": sameAs("topic"), "execute": implied, "to-earliest": switchFor("to", "start"), "to-latest": switchFor("to", "end"),
		"to-offset": sameAs("offset"), "shift-by": sameAs("by"), "to-datetime": {obey: setDatetime},
	},
	"token create": {"expiry": lastArgument, "expires": lastArgument, "ttl": lastArgument},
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
	if path == "topic create" {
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
	return l.obeySharedLetters(path)
}

// topicAfterTokenFlagMax is shorter than any token, so that no error shows one as the name of a missing topic.
const topicAfterTokenFlagMax = 60

// obeySharedLetters reads -t, -p and -o as other tools do, if their value cannot be a token, a password or a format.
func (l *commandLine) obeySharedLetters(path string) error {
	g := &l.e.globals
	if (path == "consume" || path == "produce") && len(l.args) == 0 && len(l.values("token")) == 1 && len(g.token) <= topicAfterTokenFlagMax && topicname.IsLegal(g.token) {
		l.args, g.token = []string{g.token}, ""
	}
	flag := map[string]string{"consume": "partition", "produce": "partition", "topic create": "partitions"}[path]
	hasCount := path == "topic create" && (len(l.args) > 1 || l.flags.Changed(flag))
	if numbers := l.values("password"); flag != "" && !hasCount && len(numbers) > 0 && !slices.ContainsFunc(numbers, l.mayBePassword) {
		g.password = ""
		for _, n := range numbers {
			if err := l.set(flag, n); err != nil {
				return err
			}
		}
	}
	if path != "consume" || len(l.values("output")) == 0 {
		return nil
	}
	g.output = outputTable
	for _, value := range l.values("output") {
		if isOutputFormat(value) {
			g.output = value
		} else if setOffsets(l, value) != nil {
			return usagef("--output %s: want table, words or json; or a place, as for --from", value)
		}
	}
	return nil
}

var smallNumbers = regexp.MustCompile(`^\d{1,3}(,\d{1,3})*$`)

func (l *commandLine) mayBePassword(value string) bool {
	const passwordMin = 3
	hasUser := cmp.Or(l.e.globals.username, l.e.getenv("GALGO_USERNAME"), l.e.getenv("IGGY_USERNAME")) != ""
	return !smallNumbers.MatchString(value) || hasUser && len(value) >= passwordMin
}

// setOffsets reads rpk's FROM, FROM:TO and @TIME:TIME, and kcat's s@TIME and e@TIME.
func setOffsets(l *commandLine, text string) error {
	side, rest, isTime := strings.Cut(text, "@")
	if !isTime {
		rest = text
	}
	from, to, _ := strings.Cut(rest, ":")
	if strings.Count(rest, ":") > 1 || strings.Contains(from, " ") { // The colons are those of a time of day.
		from, to = strings.TrimSuffix(rest, ":end"), ""
		if from != rest {
			to = "end"
		}
	}
	switch {
	case isTime && side == "e":
		from, to = "", from
	case isTime && to != "" && to != "end" && !isUnixTime(to): // For rpk, a duration there counts from the start.
		return usagef("--offset %s: give the two times as --from and --to", text)
	}
	for _, place := range []givenFlag{{"from", from}, {"to", to}} {
		if place.value == "" {
			continue
		}
		if isTime && isUnixTime(place.value) {
			place.value = "time:" + place.value
		} else if isTime {
			place.value = inUTC(place.value)
		}
		if _, err := new(consumeFlags).place("--offset", place.value); err != nil {
			return err
		}
		if err := l.set(place.name, place.value); err != nil {
			return err
		}
	}
	return nil
}

var isUnixTime = regexp.MustCompile(`^\d+$`).MatchString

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
	for _, text := range slices.Concat(l.values("property"), l.values("formatter-property"), l.values("reader-property")) {
		name, value, _ := strings.Cut(text, "=")
		old, ok := known[name]
		if isSwitch := old == "true" || old == "false"; isSwitch {
			value = strings.ToLower(value)
			ok = value == "true" || value == "false"
		}
		if !ok {
			return nil, usagef("--property %s is not supported; use %s", text, otherwise)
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
	if err != nil {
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
