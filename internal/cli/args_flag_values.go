package cli

import (
	"errors"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"galgo/internal/cli/human"
)

// flagError rewrites an error of the flag parser, which would name Go functions instead of the
// accepted values.
func flagError(c *cobra.Command, err error) error {
	if own, ok := errors.AsType[*usageError](err); ok {
		return own
	}
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		if forms := flagForms(invalid.GetFlag()); forms != "" {
			return usagef("--%s %q: want %s", invalid.GetFlag().Name, invalid.GetValue(), forms)
		}
	}
	missing, isUnknown := errors.AsType[*pflag.NotExistError](err)
	if isUnknown && strings.Contains(missing.GetSpecifiedShortnames(), "=") { // as in -Xsasl.password=secret
		err = errors.New("unknown shorthand flag: -" + missing.GetSpecifiedName())
	}
	if isUnknown && hintForFlag(c, missing) != "" {
		return withHint(usagef("%v", err), hintForFlag(c, missing))
	}
	return usagef("%v", err)
}

// flagForms describes the values that a flag accepts; empty if its type does not determine them.
func flagForms(f *pflag.Flag) string {
	switch kind := f.Value.Type(); {
	case kind == "bool":
		return "true or false, or no value"
	case kind == "duration":
		return "a time with its unit, such as 500ms, 30s or 1h30m"
	case kind == "uint32":
		return uint32Forms
	case strings.HasPrefix(kind, "uint"):
		return uint64Forms
	case strings.HasPrefix(kind, "int"):
		return "a whole number"
	}
	return ""
}

// acceptCommas makes a numeric flag accept thousands separators, as tables print them.
func acceptCommas(fs *flagSet, name string) {
	f := fs.Lookup(name)
	f.Value = commaValue{f.Value}
}

type commaValue struct{ pflag.Value }

func (v commaValue) Set(s string) error { return v.Value.Set(human.WithoutCommas(s)) }
