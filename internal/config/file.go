package config

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/BurntSushi/toml"
)

// DefaultPath is the file that is read when none is named, if it exists.
const DefaultPath = "galgo.toml"

// fileMax is the largest configuration file in bytes.
const fileMax = 1 << 20

// choosePath returns the file to read, or "" for none. DefaultPath is chosen only if it exists; a
// file that was named is read in any case.
func (l *loader) choosePath(in LoadInput, env map[string]string) string {
	for _, path := range []string{in.File, in.Flags[flagConfig], either(env, envConfigPath)} {
		if path != "" {
			return l.resolveNamed("configuration file", path)
		}
	}
	if _, err := os.Stat(DefaultPath); in.NoDefaultFile || errors.Is(err, fs.ErrNotExist) {
		return ""
	}
	return DefaultPath
}

// applyFile reads the file and stores its values.
func (l *loader) applyFile(path string) {
	if path == "" {
		return
	}
	l.sources.File = path
	data, err := readBounded(path, fileMax)
	if err != nil {
		l.fail(ErrInvalid, "configuration file", path, "", err.Error())
		return
	}
	l.applyTOML(path, string(data))
}

// applyTOML stores the values of a file's text.
func (l *loader) applyTOML(path, text string) {
	table := map[string]any{}
	if _, err := toml.Decode(text, &table); err != nil {
		l.fail(ErrInvalid, syntaxKey, "", syntaxWhere(path, err), syntaxWant(err))
		return
	}
	f := &file{loader: l, path: path, lines: indexLines(text)}
	f.walk("", table)
}

func syntaxWhere(path string, err error) string {
	var parse toml.ParseError
	if errors.As(err, &parse) {
		return path + ":" + strconv.Itoa(parse.Position.Line)
	}
	return path
}

func syntaxWant(err error) string {
	var parse toml.ParseError
	if errors.As(err, &parse) && parse.Message != "" {
		return parse.Message
	}
	return err.Error()
}

// file stores the values of a configuration file.
type file struct {
	*loader
	path  string
	lines map[string]int
}

// source returns the file and the line of a key, or of the table that has it.
func (f *file) source(name string) Source {
	for at := name; at != ""; at = section(at) {
		if line, ok := f.lines[at]; ok {
			return Source{LayerFile, fmt.Sprintf("%s:%d", f.path, line)}
		}
	}
	return Source{LayerFile, f.path}
}

func (f *file) walk(prefix string, table map[string]any) {
	for _, name := range slices.Sorted(maps.Keys(table)) {
		f.visit(joinKey(prefix, name), table[name])
	}
}

// joinKey joins a dotted name. A part with a dot in it is quoted, so that it is not taken for two.
func joinKey(prefix, name string) string {
	if name == "" || strings.Contains(name, ".") {
		name = strconv.Quote(name)
	}
	if prefix == "" {
		return name
	}
	return prefix + "." + name
}

func (f *file) visit(name string, value any) {
	sub, isTable := value.(map[string]any)
	switch {
	case name == nodesKey:
		f.nodes(value)
	case name == issuersKey:
		f.issuers(value)
	case lookup(name) != nil:
		f.setValue(name, value)
	case isTable && sections[name]:
		f.walk(name, sub)
	case isTable && len(sub) > 0 && !isRemovedSection(name):
		f.walk(name, sub) // reports each key in it as unknown
	case isTable:
		f.unknownKey(name+".", f.source(name).Where)
	default:
		f.unknownKey(name, f.source(name).Where)
	}
}

func isRemovedSection(name string) bool {
	_, ok := removedKey(name + ".")
	return ok
}

func (f *file) setValue(name string, value any) {
	k, source := lookup(name), f.source(name)
	if text, ok := value.(string); ok && k.simplify != nil {
		value = f.simplified(k, text, source)
	}
	f.setNamed(name, fmt.Sprint(value), source, func(p any) error { return setTOML(p, value) })
}

// tablesOf returns the tables of an array, which may be written as [[name]] or as name = [{...}].
func tablesOf(value any) (tables []map[string]any, ok bool) {
	list, ok := value.([]any)
	if !ok {
		tables, ok = value.([]map[string]any)
		return tables, ok
	}
	for _, element := range list {
		table, ok := element.(map[string]any)
		if !ok {
			return nil, false
		}
		tables = append(tables, table)
	}
	return tables, true
}

// nodes stores the entries of cluster.nodes from the file.
func (f *file) nodes(value any) {
	tables, ok := tablesOf(value)
	if !ok {
		f.fail(ErrInvalid, nodesKey, fmt.Sprint(value), f.source(nodesKey).Where, "want [[cluster.nodes]], one table a node")
		return
	}
	for i, table := range tables {
		f.nodeFields(strconv.Itoa(i), table)
	}
}

// nodeFields stores the fields of an entry of cluster.nodes, or of a table in it.
func (f *file) nodeFields(path string, table map[string]any) {
	for _, name := range slices.Sorted(maps.Keys(table)) {
		at := joinKey(path, name)
		value := table[name]
		if sub, ok := value.(map[string]any); ok {
			f.nodeFields(at, sub)
		} else if subs, ok := tablesOf(value); ok && name == advertisedName {
			for i, sub := range subs {
				f.nodeFields(at+"."+strconv.Itoa(i), sub)
			}
		} else {
			f.setNode(at, fmt.Sprint(value), f.source(nodesKey+"."+at), func(p any) error { return setTOML(p, value) })
		}
	}
}
