package config

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strings"
)

// Prefixes of variables. galgo also reads the variables of Apache Iggy's server, which it can
// replace. If both are set, the one with galgo's prefix wins.
const (
	ownPrefix       = "GALGO_"
	referencePrefix = "IGGY_"
)

// Variables without a key, by the part after the prefix.
const (
	envConfigPath = "CONFIG_PATH"
	envEnvPath    = "ENV_PATH"
)

// foreignVariables have one of the prefixes but belong to other programs, so they are ignored. A
// name that ends in _ matches all names that begin with it.
var foreignVariables = map[string][]string{
	ownPrefix: {"USERNAME", "PASSWORD", "HOME", "URL", "URI", "DSN", "ENDPOINT", "BROKERS", "BOOTSTRAP_SERVERS", "VERSION", "IMAGE", "DEV_",
		"CLIENT_", "CLIENTS_", "BENCH_", "CHAOS_", "SIM_", "TEST_", "VIRTUAL_"},
	referencePrefix: {"USERNAME", "PASSWORD", "HOME", "CONNECTORS_", "MCP_", "BENCH_", "TEST_", "CI_BUILD",
		"SHARD_RUNTIME_CAPACITY", "SHARD_EVENT_INTERVAL"},
}

// levelVariable sets the log level of Apache Iggy's server. Here GALGO_SYSTEM_LOGGING_LEVEL
// wins over it.
const levelVariable = "RUST_LOG"

// variable is an assignment in the process environment, or in the file that ENV_PATH names.
type variable struct {
	name, text string
	where      string // file:line, empty for the process
}

// readEnvironment returns the variables for this server by name, also those in the file that
// ENV_PATH names. Variables of the process win over that file. Empty variables are left out.
func (l *loader) readEnvironment(in LoadInput) map[string]string {
	env := map[string]string{}
	collect := func(variables []variable) {
		for _, v := range variables {
			if v.text != "" && concerns(v, in.OtherEnv) {
				env[v.name], l.variables[v.name] = v.text, v.where
			}
			if slices.Contains(in.OtherEnv, v.name) {
				l.variableOfOthers[v.name] = v.text
			}
		}
	}
	process := processVariables(in.Env)
	collect(process)
	var ofFile []variable
	if path := l.resolveNamed(envEnvPath, either(env, envEnvPath)); path != "" {
		ofFile = l.readEnvFile(path, in.OtherEnv)
		collect(ofFile)
		collect(process)
	}
	for _, v := range slices.Concat(process, ofFile) {
		if _, _, ok := splitPrefix(v.name); !ok {
			l.checkPrefix(v)
		}
	}
	return env
}

func processVariables(environ []string) []variable {
	var variables []variable
	for _, line := range environ {
		if name, text, ok := strings.Cut(line, "="); ok {
			variables = append(variables, variable{name: name, text: VariableText(text)})
		}
	}
	return variables
}

// VariableText strips trailing newlines and enclosing quotes from the value of a variable. Secrets
// that were read from a file end with a newline, and docker run --env-file passes quotes through.
func VariableText(text string) string {
	return unquote(strings.TrimRight(text, "\r\n"))
}

// concerns reports whether the variable is for this server.
func concerns(v variable, others []string) bool {
	if v.name == levelVariable {
		return true
	}
	_, _, ok := splitPrefix(v.name)
	return ok && !belongsElsewhere(v, others)
}

// belongsElsewhere reports whether the variable has one of the prefixes, but is for something else.
func belongsElsewhere(v variable, others []string) bool {
	prefix, suffix, ok := splitPrefix(v.name)
	return ok && (slices.Contains(others, v.name) || isForeign(prefix, suffix) || isOfService(suffix, v.text))
}

func splitPrefix(name string) (prefix, suffix string, ok bool) {
	for _, prefix := range []string{ownPrefix, referencePrefix} {
		if suffix, ok := strings.CutPrefix(name, prefix); ok {
			return prefix, suffix, true
		}
	}
	return "", "", false
}

func isForeign(prefix, suffix string) bool {
	return slices.ContainsFunc(foreignVariables[prefix], func(s string) bool {
		return suffix == s || strings.HasSuffix(s, "_") && strings.HasPrefix(suffix, s)
	})
}

// either returns the variable with galgo's prefix, else the one with Apache Iggy's.
func either(env map[string]string, suffix string) string {
	if text, ok := env[ownPrefix+suffix]; ok {
		return text
	}
	return env[referencePrefix+suffix]
}

// readBounded reads a file of at most limit bytes.
func readBounded(path string, limit int64) ([]byte, error) {
	info, err := os.Stat(path)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, errWant("there is no such file")
	case err != nil:
		return nil, err
	case !info.Mode().IsRegular():
		return nil, errWant("want a regular file")
	case info.Size() > limit:
		return nil, errWant(fmt.Sprintf("the file has %d bytes, want at most %d", info.Size(), limit))
	}
	return os.ReadFile(path)
}

// applyEnvironment applies the variables in rising order of precedence: those with Apache Iggy's
// prefix, then levelVariable, then those with galgo's prefix.
func (l *loader) applyEnvironment(env map[string]string) {
	names := slices.Sorted(maps.Keys(env))
	l.applyPrefixed(env, names, referencePrefix)
	if text, ok := env[levelVariable]; ok {
		l.applyLevelVariable(text)
	}
	l.applyPrefixed(env, names, ownPrefix)
}

func (l *loader) applyPrefixed(env map[string]string, names []string, prefix string) {
	for _, name := range names {
		suffix, ok := strings.CutPrefix(name, prefix)
		if !ok {
			continue
		}
		if _, own := env[ownPrefix+suffix]; own && prefix != ownPrefix {
			continue
		}
		l.applyVariable(name, suffix, env[name])
	}
}

func (l *loader) applyVariable(name, suffix, text string) {
	source := Source{LayerEnvironment, name}
	if suffix == envConfigPath || suffix == envEnvPath {
		return // used already
	}
	if k := byEnv[suffix]; k != nil {
		l.setNamedText(k.name, text, source)
		return
	}
	if alias := aliasByEnv[suffix]; alias != "" {
		l.setNamedText(alias, text, source)
		return
	}
	if path, ok := nodePath(suffix); ok {
		l.setNode(path, text, source, func(p any) error { return setText(p, text) })
		return
	}
	if l.setIssuerFromEnv(suffix, text, source) {
		return
	}
	if key, successor, ok := removedEnv(suffix); ok {
		l.fail(ErrMoved, key, "", name, successor)
		return
	}
	l.unknownVariable(name, text)
}

// unknownVariable reports a variable that matches no key. With galgo's prefix it is misspelt, and
// an error. With Apache Iggy's prefix it may belong to another program, and is a warning unless it
// is critical.
func (l *loader) unknownVariable(name, text string) {
	prefix, suffix, _ := splitPrefix(name)
	want := cmp.Or(sharedTLSHint(suffix), hint(name, knownVariables(prefix)))
	if prefix == ownPrefix {
		l.fail(ErrUnknown, "variable "+name, "", l.variables[name], want)
		return
	}
	if isCritical(suffix) && !isOff(text) {
		l.fail(ErrUnknown, "variable "+name, "", l.variables[name], strings.TrimSpace(
			"it may be meant to configure encryption, TLS, authentication or a directory, so correct it or unset it; "+want))
		return
	}
	where := l.variables[name]
	if where != "" {
		where += ": "
	}
	l.warn(where, strings.TrimSpace("variable "+name+" is not a key of the server and was ignored; "+want))
}

func knownVariables(prefix string) []string {
	names := []string{prefix + envConfigPath, prefix + envEnvPath}
	for _, name := range knownKeys() {
		names = append(names, prefix+envSuffix(name))
	}
	return names
}

// applyLevelVariable reads the level from a filter such as "info,hyper=debug". A filter without
// a level is only a warning, as it may be meant for another program.
func (l *loader) applyLevelVariable(text string) {
	level, _ := splitFilter(text)
	if !slices.Contains(levels, level) {
		l.warn(levelVariable, " was ignored: it names none of the levels ", orList(levels))
		return
	}
	l.setKeyText(byName["system.logging.level"], text, Source{LayerEnvironment, levelVariable})
}
