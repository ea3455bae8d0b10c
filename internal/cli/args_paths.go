package cli

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"galgo/internal/config"
)

// pathVariables are the variables of commands that name a file or a directory.
var pathVariables = []string{"GALGO_HOME", "GALGO_TLS_CA_FILE", "GALGO_TLS_CERT_FILE", "GALGO_TLS_KEY_FILE", "GALGO_SYSTEM_ENCRYPTION_KEY_FILE"}

// resolvePaths expands ~ and variables in the flags whose names end in file or dir: a shell does not
// expand the ~ of --dir=~/x, and a service manager expands nothing.
func (e *env) resolvePaths(c *command, flags *flagSet) (err error) {
	flags.VisitAll(func(f *pflag.Flag) {
		isPath := slices.Contains([]string{"file", "dir"}, f.Name[strings.LastIndexByte(f.Name, '-')+1:])
		if isPath && f.Value.Type() == "string" && err == nil {
			var path string
			path, err = e.resolvePath("--"+f.Name, f.Value.String())
			_ = f.Value.Set(path) // cannot fail for a string flag
		}
	})
	for _, name := range pathVariables {
		if c.use != "server" && err == nil { // the server reads its own variables
			_, err = e.resolvePath(name, config.VariableText(e.rawVariable(name)))
		}
	}
	return err
}

// resolvePathArguments does the same in the arguments that the usage calls FILE or DIRECTORY.
func (e *env) resolvePathArguments(c *command, args []string) (err error) {
	names := strings.Fields(c.use)[1:]
	for i := 0; i < len(args) && len(names) > 0 && err == nil; i++ {
		if name := strings.Trim(names[min(i, len(names)-1)], "[]."); name == "FILE" || name == "DIRECTORY" {
			args[i], err = e.resolvePath(name, args[i])
		}
	}
	return err
}

func (e *env) resolvePath(what, typed string) (string, error) {
	path, err := config.ResolvePath(typed, e.rawVariable)
	if err != nil {
		return path, usagef("%s %q: %v", what, typed, err)
	}
	return path, nil
}
