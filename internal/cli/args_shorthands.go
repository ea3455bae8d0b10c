package cli

import (
	"fmt"
	"slices"

	"github.com/spf13/pflag"
)

// legacyShorthand is the shorthand of a global flag that a command has always used for its own
// flag. These stay because scripts rely on them; do not add new ones.
type legacyShorthand struct {
	e           *env
	own, global *pflag.Flag
	letter      string
}

// keepLegacyShorthand moves the shorthand that two flags share to a third, hidden flag, which can
// detect that the shorthand was used instead of a long name.
func keepLegacyShorthand(e *env, own, global *pflag.Flag) *pflag.Flag {
	l := &legacyShorthand{e: e, own: own, global: global, letter: global.Shorthand}
	global.Shorthand = ""
	own.Usage += fmt.Sprintf("; also -%s, which is --%s elsewhere", l.letter, global.Name)
	return &pflag.Flag{Name: l.letter, Shorthand: l.letter, Value: l, NoOptDefVal: own.NoOptDefVal, Hidden: true}
}

func (l *legacyShorthand) String() string { return l.own.Value.String() }
func (l *legacyShorthand) Type() string   { return l.own.Value.Type() }

func (l *legacyShorthand) Set(value string) error {
	note := fmt.Sprintf("In this command -%s is --%s; if you mean --%s, write that.", l.letter, l.own.Name, l.global.Name)
	if !slices.Contains(l.e.shorthandNotes, note) {
		l.e.shorthandNotes = append(l.e.shorthandNotes, note)
	}
	if l.own.Value.Set(value) != nil {
		return usagef("-%s: want %s", l.letter, flagForms(l.own)) // without the value: it may be a password
	}
	return nil
}

// printShorthandNotes explains the legacy shorthands on the command line, after an error or on a
// terminal.
func (e *env) printShorthandNotes(err error) {
	for _, note := range e.shorthandNotes {
		if err != nil || isTerminal(e.program.Stderr) && !e.globals.quiet {
			fmt.Fprintln(e.program.Stderr, note)
		}
	}
}

func isOutputFormat(s string) bool { return s == outputJSON || s == outputTable || s == outputWords }
