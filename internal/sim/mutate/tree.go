package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/types"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// A tree has galgo's sources, and reads each package once.
type tree struct {
	root     string
	packages map[string]map[string]source // by directory and path, both relative to root
}

func newTree(root string) *tree { return &tree{root, map[string]map[string]source{}} }

// files returns the sources of a package without its tests.
func (t *tree) files(dir string) (map[string]source, error) {
	if files, ok := t.packages[dir]; ok {
		return files, nil
	}
	entries, err := os.ReadDir(filepath.Join(t.root, dir))
	if err != nil {
		return nil, err
	}
	files := map[string]source{}
	for _, entry := range entries {
		name := path.Join(dir, entry.Name())
		if path.Ext(name) != ".go" || strings.HasSuffix(name, "_test.go") {
			continue
		}
		text, err := os.ReadFile(filepath.Join(t.root, name))
		if err != nil {
			return nil, err
		}
		if files[name], err = parse(text); err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
	}
	t.packages[dir] = files
	return files, nil
}

// original returns a file of a package that was read.
func (t *tree) original(name string) source { return t.packages[path.Dir(name)][name] }

// A mutant is a mutation with the files that it changes, keyed by their path relative to the root.
type mutant struct {
	mutation
	files   map[string]source
	inexact bool // The code is no longer as an edit quotes it.
}

// mutants applies each mutation on its own, and reports all that do not apply.
func (t *tree) mutants(list []mutation) (all []mutant, failures error) {
	for _, m := range list {
		applied := mutant{mutation: m, files: map[string]source{}}
		for _, e := range m.edits {
			if err := t.apply(e, &applied); err != nil {
				failures = errors.Join(failures, fmt.Errorf("mutation %q, in %s %s: %w; adapt it in %s", m.name, e.dir, e.declaration, err, m.list))
			}
		}
		all = append(all, applied)
	}
	return all, failures
}

// apply adds an edit to a mutant. If its declaration was renamed, the whole package is searched, and then
// only for the exact code.
func (t *tree) apply(e edit, m *mutant) error {
	originals, err := t.files(e.dir)
	if err != nil {
		return err
	}
	var all, named []declaration
	for _, name := range slices.Sorted(maps.Keys(originals)) {
		file, ok := m.files[name]
		if !ok {
			file = originals[name]
		}
		for _, d := range file.tree.Decls {
			if all = append(all, declaration{name, file, d}); slices.Contains(declaredNames(d), e.declaration) {
				named = append(named, declaration{name, file, d})
			}
		}
	}
	if err := rewriteOne(named, e.rewriteExactly, m.files); !errors.Is(err, errNoMatch) {
		return err
	}
	m.inexact = true
	if len(named) == 0 {
		return rewriteOne(all, e.rewriteExactly, m.files)
	}
	return rewriteOne(named, e.rewriteLoosely, m.files)
}

// A declaration is a function, or a group of constants, variables or types.
type declaration struct {
	path string
	file source
	ast.Decl
}

// rewriteOne changes the only declaration that rewrite accepts.
func rewriteOne(candidates []declaration, rewrite func(string) (string, error), changed map[string]source) error {
	type result struct{ path, text string }
	var results []result
	for _, d := range candidates {
		f := d.file
		text, err := rewrite(f.between(d.Pos(), d.End()))
		if err == nil {
			results = append(results, result{d.path, f.between(f.tree.FileStart, d.Pos()) + text + f.between(d.End(), f.tree.FileEnd)})
		} else if !errors.Is(err, errNoMatch) {
			return err
		}
	}
	only, err := theOnly(results)
	if err != nil {
		return err
	}
	mutated, err := parse([]byte(only.text))
	if err != nil {
		return fmt.Errorf("the edit leaves no valid Go: %s:%w", only.path, err)
	}
	changed[only.path] = mutated
	return nil
}

// declaredNames returns the names in a declaration. That of a method is Type.method.
func declaredNames(d ast.Decl) (names []string) {
	switch d := d.(type) {
	case *ast.FuncDecl:
		if d.Recv == nil {
			return []string{d.Name.Name}
		}
		receiver, _, _ := strings.Cut(strings.TrimPrefix(types.ExprString(d.Recv.List[0].Type), "*"), "[")
		return []string{receiver + "." + d.Name.Name}
	case *ast.GenDecl:
		for _, spec := range d.Specs {
			switch spec := spec.(type) {
			case *ast.TypeSpec:
				names = append(names, spec.Name.Name)
			case *ast.ValueSpec:
				for _, name := range spec.Names {
					names = append(names, name.Name)
				}
			}
		}
	}
	return names
}
