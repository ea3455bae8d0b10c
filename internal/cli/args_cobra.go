package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// flagSet is what a command declares its flags on.
type flagSet = pflag.FlagSet

// command is one command, or a group of them.
type command struct {
	use     string // the name, then the arguments
	aliases []string
	short   string // one line, no full stop
	group   string // one of helpGroups, for a command of the first level
	long    string
	example string
	args    argRange
	flags   func(*flagSet)
	// connects: the command connects to a server and has the flags for that.
	connects bool
	// plain: the command prints no data and has no --output.
	plain  bool
	hidden bool
	// legacyShorthands maps the shorthand of a global flag to the command's own flag that uses it
	// instead; see legacyShorthand.
	legacyShorthands map[string]string
	run              func(ctx context.Context, e *env, args []string) error
	subs             []*command
}

// withFlags adds flags to those that a command has.
func withFlags(c *command, more func(*flagSet)) *command {
	own := c.flags
	c.flags = func(fs *flagSet) {
		own(fs)
		more(fs)
	}
	return c
}

// argRange is how many arguments a command takes; max -1 is any number.
type argRange struct{ min, max int }

func exactly(n int) argRange    { return argRange{n, n} }
func atLeast(n int) argRange    { return argRange{n, -1} }
func between(a, b int) argRange { return argRange{a, b} }

// execute finds the command that args name and runs it.
func execute(ctx context.Context, e *env, args []string) error {
	e.leading, e.words = translateCommand(args)
	args = slices.Concat(e.leading, e.words)
	root := build(rootCommand(), e, func(name string) bool { return slices.Contains(args, name) })
	root.SilenceErrors, root.SilenceUsage = true, true
	// Global flags may also come before the command's name. In that position each keeps its
	// shorthand, even if the command uses that letter for another flag.
	root.TraverseChildren = true
	root.SetArgs(append([]string{}, args...)) // For nil, cobra reads those of the process.
	root.SetIn(e.program.Stdin)
	root.SetOut(e.program.Stdout)
	root.SetErr(e.program.Stderr)
	root.SetUsageFunc(func(c *cobra.Command) error { return writeUsage(c.OutOrStderr(), c) })
	root.SetHelpFunc(func(c *cobra.Command, _ []string) {
		fmt.Fprintf(c.OutOrStdout(), "%s\n\n", orElse(c.Long, c.Short))
		_ = writeUsage(c.OutOrStdout(), c)
	})
	err := root.ExecuteContext(ctx)
	if isCobraUsage(err) && !errors.Is(err, errUsage) {
		return flagError(root, err)
	}
	return err
}

// isCobraUsage reports whether err is one of cobra's usage errors, which have no distinct type.
func isCobraUsage(err error) bool {
	if err == nil {
		return false
	}
	for _, start := range []string{"unknown command ", "unknown flag: ", "unknown shorthand flag: "} {
		if strings.HasPrefix(err.Error(), start) {
			return true
		}
	}
	return false
}

// build makes a command and its subcommands for cobra. A subcommand gets the global flags only if one of its names is
// wanted: declaring them for all takes milliseconds, and a command line cannot reach a command that it does not name.
func build(c *command, e *env, wanted func(name string) bool) *cobra.Command {
	cc := buildWithOwnFlags(c, "", e, wanted)
	addGlobalFlags(cc.Flags(), e, c)
	return cc
}

func everyCommand(string) bool { return true }

// buildWithOwnFlags takes the words of the command, without the name of the program, as path.
func buildWithOwnFlags(c *command, path string, e *env, wanted func(name string) bool) *cobra.Command {
	cc := &cobra.Command{
		Use: c.use, Aliases: c.aliases, Short: c.short, Long: c.long, Example: c.example, Hidden: c.hidden,
		DisableFlagsInUseLine: true, SuggestionsMinimumDistance: 2, Annotations: map[string]string{groupMark: c.group},
	}
	if c.flags != nil {
		c.flags(cc.Flags())
	}
	cc.SetFlagErrorFunc(func(cc *cobra.Command, err error) error {
		if words := cc.Flags().Args(); c.run == nil && len(words) > 0 {
			return cc.Args(cc, words) // The flag belongs to a command that does not exist.
		}
		return flagError(cc, err)
	})
	for _, sub := range c.subs {
		subPath := strings.TrimSpace(path + " " + commandPath("", sub))
		built := buildWithOwnFlags(sub, subPath, e, wanted)
		built.Aliases = aliasesOf(sub, c)
		if wanted(built.Name()) || slices.ContainsFunc(built.Aliases, wanted) {
			addGlobalFlags(built.Flags(), e, sub)
			addForeignFlags(built.Flags(), sub, subPath)
		}
		cc.AddCommand(built)
	}
	if c.run == nil {
		cc.Args = func(cc *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			hint := ""
			if ours := commandHints[strings.TrimPrefix(cc.CommandPath()+" "+args[0], rootUse+" ")]; ours != "" {
				hint = ": here that is " + ours
			} else if near := cc.SuggestionsFor(args[0]); len(near) > 0 {
				hint = ": did you mean " + strings.Join(near, " or ") + "?"
			}
			return usagef("unknown command %q for %q%s", args[0], cc.CommandPath(), hint)
		}
		cc.RunE = func(cc *cobra.Command, _ []string) error { return cc.Help() }
		return cc
	}
	cc.Args, cc.ValidArgsFunction = cobra.ArbitraryArgs, e.completeTopicNames(c)
	cc.RunE = func(cc *cobra.Command, args []string) error { return runCommand(e, c, cc, args) }
	return cc
}

func runCommand(e *env, c *command, cc *cobra.Command, args []string) (err error) {
	l := newCommandLine(e, c, cc.Flags(), args)
	defer func() { err = l.explainPasswordLetter(pathOf(cc), err) }()
	if err := l.obeyForeignFlags(pathOf(cc)); err != nil {
		return err
	}
	err = cmp.Or(l.checkSharedLetters(pathOf(cc)), explainArguments(cc, l.args, c.acceptedArgs().check(cc.UseLine(), len(l.args))), l.checkRepeats(), e.globals.check())
	if err != nil {
		return err
	}
	if err := e.resolvePaths(c, cc.Flags()); err != nil {
		return err
	}
	args, err = e.splitTopicArgument(cc.Context(), c, l.args)
	if err != nil {
		return err
	}
	if err := e.resolvePathArguments(c, args); err != nil {
		return err
	}
	return e.explainMissingTopic(c.run(cc.Context(), e, args))
}

func (r argRange) check(use string, n int) error {
	switch {
	case n < r.min:
		return usagef("too few arguments (%d): %s", n, use)
	case r.max >= 0 && n > r.max:
		return usagef("too many arguments (%d): %s", n, use)
	}
	return nil
}

// globalMark is the annotation of global flags.
const globalMark = "global"

// addGlobalFlags adds the global flags to those of a command. If the command uses the shorthand of
// a global flag for its own flag, the global flag has only its long name there.
func addGlobalFlags(fs *flagSet, e *env, c *command) {
	global := pflag.NewFlagSet("global", pflag.ContinueOnError)
	root := c.use == rootUse
	if root || !c.plain {
		e.globals.outputFlags(global)
	}
	if root || c.connects {
		e.globals.connectFlags(global)
	}
	global.VisitAll(func(f *pflag.Flag) {
		if fs.Lookup(f.Name) != nil {
			return
		}
		if name, old := c.legacyShorthands[f.Shorthand]; old {
			fs.AddFlag(keepLegacyShorthand(e, fs.Lookup(name), f))
		}
		f.Annotations = map[string][]string{globalMark: nil}
		fs.AddFlag(f)
	})
}

func writeUsage(w io.Writer, c *cobra.Command) error {
	var b strings.Builder
	section := func(title, body string) {
		if body != "" {
			fmt.Fprintf(&b, "%s:\n%s\n\n", title, strings.TrimRight(body, "\n"))
		}
	}
	use := c.UseLine() + " [flags]"
	switch {
	case !c.HasAvailableSubCommands():
	case c.Use == c.Name():
		use = c.CommandPath() + " COMMAND"
	default: // It also runs by itself, with arguments.
		use += "\n  " + c.CommandPath() + " COMMAND"
	}
	if splitsTopic(c.Use) {
		use = strings.Replace(use, streamAndTopic, "STREAM.TOPIC", 1) + "\n  " + use
	}
	section("Usage", "  "+use)
	if len(c.Aliases) > 0 {
		section("Aliases", "  "+strings.Join(append([]string{c.Name()}, c.Aliases...), ", "))
	}
	section("Examples", c.Example)
	if c.HasParent() {
		section("Commands", commandList(c, ""))
	} else {
		for _, g := range helpGroups {
			section(g, commandList(c, g))
		}
	}
	section("Flags", flagUsages(c, false))
	section("Global flags", flagUsages(c, true))
	_, err := io.WriteString(w, strings.TrimRight(b.String(), "\n")+"\n")
	return err
}

// groupMark is the annotation with the title under which the first page of help lists a command.
const groupMark = "group"

// commandList lists the subcommands of a group, or all for "".
func commandList(c *cobra.Command, group string) string {
	var b strings.Builder
	for _, sub := range c.Commands() {
		if sub.IsAvailableCommand() && (group == "" || group == orElse(sub.Annotations[groupMark], groupOther)) {
			fmt.Fprintf(&b, "  %-*s %s\n", sub.NamePadding(), sub.Name(), sub.Short)
		}
	}
	return b.String()
}

func flagUsages(c *cobra.Command, global bool) string {
	fs := pflag.NewFlagSet(c.Name(), pflag.ContinueOnError)
	c.Flags().VisitAll(func(f *pflag.Flag) {
		if _, marked := f.Annotations[globalMark]; marked == global {
			fs.AddFlag(f)
		}
	})
	return strings.TrimRight(flagLines(fs), "\n")
}

// flagLines describes flags, one per line.
func flagLines(of *flagSet) string {
	fs := pflag.NewFlagSet("", pflag.ContinueOnError)
	of.VisitAll(func(f *pflag.Flag) {
		shown := *f
		if f.Value.Type() == "bool" { // hide IsBoolFlag, or pflag prints [=true|false] after every switch
			shown.Value = struct{ pflag.Value }{f.Value}
		}
		fs.AddFlag(&shown)
	})
	return fs.FlagUsages()
}
