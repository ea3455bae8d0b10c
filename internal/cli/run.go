package cli

import (
	"context"
	"io"
	"slices"
	"strings"
	"sync"

	"galgo/internal/config"
)

// Version is the version of galgo. The Makefile reads this line, and sets the version of its builds.
var Version = "0.6.0-dev"

// RunServer runs a server until ctx ends, then stops it gracefully and returns nil. The server logs
// to stderr.
type RunServer func(ctx context.Context, in config.LoadInput, stdout, stderr io.Writer) error

// Program has the arguments, environment and streams of the process. The package uses only these, so
// that tests can run it.
type Program struct {
	Args    []string // with the name of the program first, as os.Args
	Environ []string // as os.Environ
	Stdin   io.Reader
	Stdout  io.Writer
	Stderr  io.Writer
	Server  RunServer // nil in a program without a server
}

// Run runs one command and returns the exit status.
func Run(ctx context.Context, p Program) int {
	var args []string
	if len(p.Args) > 0 {
		args = p.Args[1:]
	}
	if len(args) == 1 && (args[0] == "--version" || args[0] == "-V") {
		args = []string{"version"}
	}
	e := &env{program: p}
	err := execute(ctx, e, args)
	if err != nil {
		e.reportError(err)
	}
	e.printShorthandNotes(err)
	return int(statusOf(err))
}

// env is the environment of a command.
type env struct {
	program Program
	globals globals
	// ignoreLogin makes the command log in without the saved login.
	ignoreLogin    bool
	targetOnce     sync.Once // guards found and targetErr; see target
	found          target
	targetErr      error
	fullName       string     // of the topic, if an argument has given it; see splitTopicArgument
	namedByFlag    bool       // The topic was given with --topic, so it is a full name.
	leading        []string   // the global flags before the name of the command
	words          []string   // the command line from the name of the command on
	shorthandNotes []string   // see legacyShorthand
	topics         []topicIDs // see restoreBehind
}

// getenv returns the value of an environment variable. It reads galgo's own variables by the same
// rules as the server.
func (e *env) getenv(name string) string {
	value := e.rawVariable(name)
	if strings.HasPrefix(name, "GALGO_") || strings.HasPrefix(name, "IGGY_") {
		value = config.VariableText(value)
	}
	if slices.Contains(pathVariables, name) {
		value, _ = config.ResolvePath(value, e.rawVariable) // resolvePaths has reported the error
	}
	return value
}

// rawVariable returns the text of a variable; the last one if there are several.
func (e *env) rawVariable(name string) (value string) {
	for _, v := range e.program.Environ {
		if rest, ok := strings.CutPrefix(v, name+"="); ok {
			value = rest
		}
	}
	return value
}
