package tidy

import (
	"go/ast"
	"slices"
	"strings"
	"testing"
)

// layers lists the server's packages in the order in which a request passes them. A package must
// not import one of an earlier layer. The table of imports_test.go says the rest.
var layers = [][]string{
	{"internal/cli"},
	{"internal/node", "internal/sim"},
	{"internal/protocol"},
	{"internal/cluster/services"}, // It is the part of the assembly that node and sim share.
	{"internal/broker"},
	{"internal/backup"},
	{"internal/cluster"},
	{"internal/engine"},
	{"internal/backend"},
	{"internal/shard"},
	{"internal/replica"},
	{"internal/metadata", "internal/partition"},
	{"internal/storage"},
	{"internal/vsr", "internal/message/batch", "internal/message/codec", "internal/message/compression"},
	{"internal/sys"},
}

// layerOf returns -1 for a package that belongs to no layer.
func layerOf(dir string) int {
	return slices.IndexFunc(layers, func(roots []string) bool { return within(dir, roots) })
}

func TestImportsFollowTheRequests(t *testing.T) {
	tree := mustTree(t)
	for _, p := range tree.pkgs {
		for _, s := range p.sources {
			for name, at := range s.imports() {
				target, own := ownDir(name)
				if layer := layerOf(target); own && !s.test && !isTestSupport(p.dir) && layer >= 0 && layer < layerOf(p.dir) {
					t.Errorf("%s: %s imports %s, which is above it; declare an interface here, and let the node connect the two", tree.where(at), p.dir, target)
				}
			}
		}
	}
}

// isTestSupport reports whether only tests import a package, as with net/http/httptest.
func isTestSupport(dir string) bool { return strings.HasSuffix(dir, "test") }

// Below the protocols, things are named for what they are, whichever protocol needed them first.
func TestNoNameBelowTheProtocolsSaysKafka(t *testing.T) {
	tree := mustTree(t)
	for _, p := range tree.pkgs {
		if layerOf(p.dir) <= layerOf("internal/protocol") {
			continue
		}
		for _, s := range p.sources {
			ast.Inspect(s.ast, func(n ast.Node) bool {
				if id, ok := n.(*ast.Ident); ok && !s.test && strings.Contains(strings.ToLower(id.Name), "kafka") {
					t.Errorf("%s: name %s for what it is, not for the protocol that uses it", tree.where(id.Pos()), id.Name)
				}
				return true
			})
		}
	}
}

// The table of imports sees one step at a time, and would miss a package between the two protocols.
func TestKafkaDependsOnNothingOfIggy(t *testing.T) {
	imported := map[string][]string{}
	for _, p := range mustTree(t).pkgs {
		for _, s := range p.sources {
			for name := range s.imports() {
				if target, own := ownDir(name); own && !s.test {
					imported[p.dir] = append(imported[p.dir], target)
				}
			}
		}
	}
	seen := map[string]bool{}
	var visit func(dir, way string)
	visit = func(dir, way string) {
		if seen[dir] {
			return
		}
		seen[dir] = true
		if within(dir, []string{"internal/protocol/iggy"}) {
			t.Errorf("%s%s: move what both protocols need into the broker, or into protocol/transport", way, dir)
		}
		for _, target := range imported[dir] {
			visit(target, way+dir+" imports ")
		}
	}
	visit("internal/protocol/kafka", "")
	if !seen["internal/broker"] {
		t.Error("the imports of Kafka's protocol were not found")
	}
}
