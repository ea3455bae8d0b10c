package tidy

import (
	"cmp"
	"go/ast"
	"go/types"
	"maps"
	"slices"
	"strings"
	"testing"
)

// Bounds that nothing outside tests may pass. They are far above what is usual
// (files under 500 lines, functions of some ten): a bound of 70 would be argued
// with every week, this one is not.
const (
	fileLinesMax     = 800
	functionLinesMax = 100
)

func TestSizes(t *testing.T) {
	tree := mustTree(t)
	for _, p := range tree.pkgs {
		for _, s := range p.sources {
			if s.test {
				continue
			}
			if s.size > fileLinesMax {
				t.Errorf("%s has %d lines, at most %d; split it by concept", s.name, s.size, fileLinesMax)
			}
			for _, d := range s.ast.Decls {
				if f, ok := d.(*ast.FuncDecl); ok {
					checkFunction(t, tree, f)
				}
			}
		}
	}
}

func checkFunction(t *testing.T, tree *tree, f *ast.FuncDecl) {
	t.Helper()
	first, last := tree.fset.Position(f.Pos()).Line, tree.fset.Position(f.End()).Line
	if lines := last - first + 1; lines > functionLinesMax {
		t.Errorf("%s: %s has %d lines, at most %d; keep the branches and move the straight parts into helpers",
			tree.where(f.Pos()), f.Name.Name, lines, functionLinesMax)
	}
}

// methodsMax limits the methods of a type. The limits of files and functions do not stop a type
// from growing across many small files.
const methodsMax = 70

// largeTypes are exempt from methodsMax. Each is one algorithm whose invariants span all its state.
var largeTypes = []string{"internal/vsr.Core", "internal/storage/wal.Log"}

// TestMethodsOfTypes also prints the largest types: go test -v -run TestMethodsOfTypes.
func TestMethodsOfTypes(t *testing.T) {
	counts := methodCounts(mustTree(t))
	names := slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(counts[b]-counts[a], cmp.Compare(a, b))
	})
	for i, name := range names {
		if i < 12 {
			t.Logf("%3d %s", counts[name], name)
		}
		if counts[name] > methodsMax && !slices.Contains(largeTypes, name) {
			t.Errorf("%s has %d methods, at most %d; move a part of its state, with its methods, into a type of its own", name, counts[name], methodsMax)
		}
	}
	for _, name := range largeTypes {
		if counts[name] <= methodsMax {
			t.Errorf("%s has %d methods; remove it from largeTypes", name, counts[name])
		}
	}
}

// methodCounts counts the methods that are declared outside tests, by directory and type.
func methodCounts(tree *tree) map[string]int {
	counts := map[string]int{}
	for _, p := range tree.pkgs {
		for _, s := range p.sources {
			for _, d := range s.ast.Decls {
				if f, ok := d.(*ast.FuncDecl); ok && f.Recv != nil && !s.test {
					name, _, _ := strings.Cut(strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*"), "[")
					counts[p.dir+"."+name]++
				}
			}
		}
	}
	return counts
}
