package cli

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"galgo/internal/config"
)

// pathVariables are the variables of commands that name a file or a directory.
var pathVariables = []string{"GALGO_HOME", "GALGO_TLS_CA_FILE", "GALGO_SYSTEM_ENCRYPTION_KEY_FILE"}

// resolvePaths expands ~ and variables in the paths of a command line: a shell does not expand the
// ~ of --dir=~/x, and a service manager expands nothing. Paths are the flags whose names end in
// file or dir, and the arguments that the usage calls FILE or DIRECTORY.
func (e *env) resolvePaths(c *command, flags *flagSet, args []string) (err error) {
	resolve := func(what, typed string) string {
		path, wrong := config.ResolvePath(typed, e.rawVariable)
		if wrong != nil {
			err = usagef("%s %q: %v", what, typed, wrong)
		}
		return path
	}
	flags.VisitAll(func(f *pflag.Flag) {
		isPath := slices.Contains([]string{"file", "dir"}, f.Name[strings.LastIndexByte(f.Name, '-')+1:])
		if isPath && f.Value.Type() == "string" {
			_ = f.Value.Set(resolve("--"+f.Name, f.Value.String())) // cannot fail for a string flag
		}
	})
	names := strings.Fields(c.use)[1:]
	for i := 0; i < len(args) && len(names) > 0; i++ {
		name := strings.Trim(names[min(i, len(names)-1)], "[].")
		if name == "FILE" || name == "DIRECTORY" {
			args[i] = resolve(name, args[i])
		}
	}
	if c.use != "server" { // the server reads its own variables
		for _, name := range pathVariables {
			resolve(name, config.VariableText(e.rawVariable(name)))
		}
	}
	return err
}
