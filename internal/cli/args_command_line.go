package cli

import (
	"io"
	"slices"
	"strings"

	"github.com/spf13/pflag"
)

// commandLine is a parsed command line before its command runs.
type commandLine struct {
	e       *env
	command *command
	flags   *flagSet
	args    []string
	given   []givenFlag // in their order
}

type givenFlag struct{ name, value string }

// newCommandLine reads e.words a second time, because a flag keeps only its last value.
func newCommandLine(e *env, c *command, flags *flagSet, args []string) *commandLine {
	l := &commandLine{e: e, command: c, flags: flags, args: args}
	again := pflag.NewFlagSet("", pflag.ContinueOnError)
	again.SetOutput(io.Discard)
	again.SetNormalizeFunc(flags.GetNormalizeFunc())
	again.AddFlagSet(flags)
	_ = again.ParseAll(e.words, func(f *pflag.Flag, value string) error { // The first reading has reported what is wrong.
		if old, ok := f.Value.(*legacyShorthand); ok {
			f = old.own
		}
		l.given = append(l.given, givenFlag{f.Name, value})
		return nil
	})
	return l
}

func (l *commandLine) values(flag string) (all []string) {
	for _, g := range l.given {
		if g.name == flag {
			all = append(all, g.value)
		}
	}
	return all
}

// usesLetter reports whether a flag was given by its shorthand, after the name of the command.
func (l *commandLine) usesLetter(flag string) bool {
	return slices.ContainsFunc(l.values(flag), func(value string) bool { return !l.isSpelledOut(flag, value) })
}

// isSpelledOut reports whether a value was given with the long name of a flag.
func (l *commandLine) isSpelledOut(flag, value string) bool {
	for i, word := range l.e.words {
		if word == "--"+flag+"="+value || word == value && i > 0 && l.e.words[i-1] == "--"+flag {
			return true
		}
	}
	return false
}

// set acts as if the user had written the flag.
func (l *commandLine) set(flag, value string) error {
	l.given = append(l.given, givenFlag{flag, value})
	if err := l.flags.Set(flag, value); err != nil {
		return usagef("--%s %q: want %s", flag, value, orElse(flagForms(l.flags.Lookup(flag)), "another value"))
	}
	return nil
}

// dataFlags name what a command works on. If only the last of two counted, it would do a part of its job and report success.
var dataFlags = strings.Fields(`as at backup by consumer contains data file from from-file group input-file key key-field key-file message-key message-type node
	offset output-file partition partition-id schema-file schema-id since stream target-user timestamp to topic until user`)

// checkRepeats handles a flag that takes one value and was given two. Other flags than dataFlags say how a command works.
// There the last one counts, because scripts and aliases override them.
func (l *commandLine) checkRepeats() error {
	first := map[string]string{}
	for _, g := range l.given {
		f := l.flags.Lookup(g.name)
		earlier, repeated := first[g.name]
		_, isList := f.Value.(pflag.SliceValue)
		_, isGlobal := f.Annotations[globalMark]
		switch first[g.name] = g.value; {
		case !repeated || earlier == g.value || isList || isGlobal:
		case slices.Contains(dataFlags, g.name):
			return usagef("--%s is given twice, as %q and %q, and takes one value; run the command for each", g.name, earlier, g.value)
		default:
			l.e.say("--%s is given twice; the last one counts.", g.name)
		}
	}
	return nil
}
