package tidy

import (
	"go/ast"
	"go/types"
	"strings"
	"testing"
)

// Most of the server imports the metadata, and would compile these methods again and again; see package cow.
func TestMetadataHasNoGenericMethods(t *testing.T) {
	tree := mustTree(t)
	check := func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			if n.Recv != nil && strings.Contains(types.ExprString(n.Recv.List[0].Type), "[") {
				t.Errorf("%s: each importer compiles the methods of a generic type again; make %s a function", tree.where(n.Pos()), n.Name)
			}
		case *ast.StructType:
			if strings.Contains(types.ExprString(n), "btree.") {
				t.Errorf("%s: each importer compiles the methods of a B-tree in a field again; hold it as any", tree.where(n.Pos()))
			}
		}
		return true
	}
	for _, p := range tree.pkgs {
		for _, s := range p.sources {
			if !s.test && within(p.dir, []string{"internal/metadata"}) {
				ast.Inspect(s.ast, check)
			}
		}
	}
}
