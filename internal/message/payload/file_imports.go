package payload

import (
	"encoding/json"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile"
)

// ImportsOf returns the files that a schema names, except for those that are built in. Avro names none. A malformed text
// has none either, and Parse says what is wrong with it.
func ImportsOf(f Format, text string) (names []string) {
	var tree any
	if f == JSONSchema && json.Unmarshal([]byte(text), &tree) == nil {
		refs, ids := map[string]bool{}, map[string]bool{"": true}
		collectFileRefs(tree, refs, ids)
		return slices.DeleteFunc(slices.Sorted(maps.Keys(refs)), func(name string) bool { return ids[name] || strings.Contains(name, ":") })
	}
	if f != Protobuf {
		return nil
	}
	file, err := parseProtoFile("schema", text)
	if err != nil {
		return nil
	}
	builtIn := withBuiltIn(func(string) (protocompile.SearchResult, error) { return protocompile.SearchResult{}, fs.ErrNotExist })
	for _, name := range descriptorOf(file).GetDependency() {
		if _, err := builtIn(name); err != nil {
			names = append(names, name)
		}
	}
	return names
}

// FindImport returns the path of a file that another imports, or "". Protobuf's imports are relative to the root of a
// project, so it also looks for them above the directory of the importer.
func FindImport(f Format, importer, name string) string {
	dir, err := filepath.Abs(importer)
	for err == nil && dir != filepath.Dir(dir) {
		dir = filepath.Dir(dir)
		if info, err := os.Stat(filepath.Join(dir, name)); err == nil && info.Mode().IsRegular() {
			return filepath.Join(dir, name)
		}
		if f != Protobuf {
			break
		}
	}
	return ""
}

func collectFileRefs(tree any, refs, ids map[string]bool) {
	parts, _ := tree.([]any)
	if members, ok := tree.(map[string]any); ok {
		ref, _ := members["$ref"].(string)
		id, _ := members["$id"].(string)
		ref, _, _ = strings.Cut(ref, "#")
		refs[ref], ids[id], parts = true, true, slices.Collect(maps.Values(members))
	}
	for _, part := range parts {
		collectFileRefs(part, refs, ids)
	}
}
