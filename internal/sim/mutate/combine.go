package main

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"path"
	"slices"
	"strings"
)

// selectorEnv is the environment variable that selects one of the mutations of a combined binary by its number.
// With 0 the binary runs galgo as it is.
const selectorEnv = "TEST_MUTATION"

// selectorFile is added to each package that has combined mutations.
const selectorFile = `package %s

import (
	"os"
	"strconv"
)

var selectedMutation, _ = strconv.Atoi(os.Getenv(%q))
`

// combine returns sources that contain many mutations, keyed by their path relative to the root, and the number that selects
// each of these mutations. One build then serves them all, and a build takes longer than most searches.
//
// A function that a mutation changes begins with its mutated body, which runs instead if the mutation is selected. A
// mutation that changes anything but the bodies of functions gets no number, and needs its own build.
func combine(originals *tree, list []mutant) (sources map[string][]byte, numbers map[string]int) {
	files, numbers := map[string]*combinedFile{}, map[string]int{}
	for i, m := range list {
		copies, fits := map[string][]mutatedFunc{}, true
		for name, mutated := range m.files {
			if files[name] == nil {
				files[name] = &combinedFile{source: originals.original(name)}
			}
			copies[name] = files[name].mutatedFuncs(mutated, i+1)
			fits = fits && len(copies[name]) > 0
		}
		if fits {
			numbers[m.name] = i + 1
			for name, funcs := range copies {
				files[name].funcs = append(files[name].funcs, funcs...)
			}
		}
	}
	sources = map[string][]byte{}
	for name, f := range files {
		sources[name] = f.bytes()
		sources[path.Join(path.Dir(name), "selected_mutation.go")] = fmt.Appendf(nil, selectorFile, f.tree.Name.Name, selectorEnv)
	}
	return sources, numbers
}

// source is a parsed Go file.
type source struct {
	text []byte
	tree *ast.File
}

func parse(text []byte) (source, error) {
	tree, err := parser.ParseFile(token.NewFileSet(), "", text, parser.SkipObjectResolution)
	return source{text, tree}, err
}

func (s source) offset(p token.Pos) int { return int(p - s.tree.FileStart) }

func (s source) between(from, to token.Pos) string {
	return string(s.text[s.offset(from):s.offset(to)])
}

// combinedFile is a file of galgo, and the mutated bodies of its functions.
type combinedFile struct {
	source
	funcs []mutatedFunc
}

type mutatedFunc struct {
	at        int    // the offset of the first statement of the original
	statement string // to insert there
}

// mutatedFuncs returns the functions in which mutated differs from the file, or nil if anything else differs.
func (f *combinedFile) mutatedFuncs(mutated source, number int) (funcs []mutatedFunc) {
	if len(mutated.tree.Decls) != len(f.tree.Decls) {
		return nil
	}
	for i, before := range f.tree.Decls {
		after := mutated.tree.Decls[i]
		if f.between(before.Pos(), before.End()) == mutated.between(after.Pos(), after.End()) {
			continue
		}
		a, wasFunc := before.(*ast.FuncDecl)
		b, isFunc := after.(*ast.FuncDecl)
		if !wasFunc || !isFunc || f.between(a.Pos(), a.Body.Pos()) != mutated.between(b.Pos(), b.Body.Pos()) {
			return nil
		}
		funcs = append(funcs, mutatedFunc{
			at:        f.offset(a.Body.Lbrace) + 1,
			statement: fmt.Sprintf("if selectedMutation == %d { %s };", number, asLiteral(mutated, b)),
		})
	}
	return funcs
}

// asLiteral returns statements that run the body of a function and return. In a function literal the body has its own
// labels and results, and still sees the receiver and the type parameters. It gets the parameters as arguments, so that
// := assigns to them as it does in the original.
func asLiteral(s source, f *ast.FuncDecl) string {
	var params, args []string
	for _, p := range f.Type.Params.List {
		for _, name := range p.Names {
			if name.Name == "_" {
				continue
			}
			params, args = append(params, name.Name+" "+s.between(p.Type.Pos(), p.Type.End())), append(args, name.Name)
			if _, variadic := p.Type.(*ast.Ellipsis); variadic {
				args[len(args)-1] += "..."
			}
		}
	}
	call := fmt.Sprintf("func(%s)%s(%s)", strings.Join(params, ", "), s.between(f.Type.Params.End(), f.End()), strings.Join(args, ", "))
	if f.Type.Results == nil {
		return call + "; return"
	}
	return "return " + call
}

// bytes returns the file with the mutated bodies.
func (f *combinedFile) bytes() []byte {
	statements, text := map[int]string{}, bytes.Clone(f.text)
	for _, fn := range f.funcs {
		statements[fn.at] += fn.statement
	}
	for _, at := range slices.Backward(slices.Sorted(maps.Keys(statements))) {
		text = slices.Insert(text, at, []byte(statements[at])...)
	}
	return text
}
