package tidy

import (
	"go/ast"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"galgo/internal/metadata/schema"
)

// mayKnowOldLevels has the directories and files that may name a level below the newest, each with the reason.
var mayKnowOldLevels = map[string]string{
	"internal/metadata/":                 "it replays old logs, and decodes and encodes old snapshots",
	"internal/cluster/upgrade/":          "it is the gate",
	"internal/cluster/recovery/run.go":   "a recovery takes the place of the gate",
	"internal/node/level.go":             "it keeps earlier releases from the links until the raise",
	"internal/engine/open.go":            "it closes the shards until the raise, and recovers what release 0.4.0 has written",
	"internal/backup/collect_uploads.go": "it reads backups of earlier releases",
	"internal/sim/":                      "it plays old clusters",
}

// oldLevelNames returns the names in package schema that stand for a level below the newest.
func oldLevelNames(tree *tree) map[string]bool {
	names := map[string]bool{"LevelServed": true}
	for level := schema.Level1; level < schema.LevelKnown; level++ {
		names["Level"+string(rune('0'+level))] = true
	}
	for _, s := range tree.find("internal/metadata/schema").sources {
		ast.Inspect(s.ast, func(n ast.Node) bool {
			spec, ok := n.(*ast.ValueSpec)
			if !ok || len(spec.Values) != 1 {
				return true
			}
			call, ok := spec.Values[0].(*ast.CallExpr)
			if ok && isIdent(call.Fun, func(name string) bool { return name == "since" }) && isIdent(call.Args[0], func(name string) bool { return names[name] }) {
				names[spec.Names[0].Name] = true
			}
			return true
		})
	}
	return names
}

func isIdent(e ast.Expr, matches func(name string) bool) bool {
	id, ok := e.(*ast.Ident)
	return ok && matches(id.Name)
}

func usesOfOldLevels(tree *tree, s *source, old map[string]bool) (complaints []string) {
	ast.Inspect(s.ast, func(n ast.Node) bool {
		selector, ok := n.(*ast.SelectorExpr)
		if ok && isIdent(selector.X, func(name string) bool { return name == "schema" }) && old[selector.Sel.Name] {
			complaints = append(complaints, tree.where(n.Pos())+": schema."+selector.Sel.Name+" stands for an old level. Every cluster that serves has it, so assume it")
		}
		return true
	})
	return complaints
}

// A node raises an old cluster before it serves, so no feature has a behaviour for an old level.
func TestOnlyReplayAndTheGateKnowOldLevels(t *testing.T) {
	tree := mustTree(t)
	old, used := oldLevelNames(tree), map[string]bool{}
	for _, p := range tree.pkgs {
		for _, s := range p.sources {
			complaints := usesOfOldLevels(tree, s, old)
			if s.test || len(complaints) == 0 {
				continue
			}
			exempt := false
			for place := range mayKnowOldLevels {
				if strings.HasPrefix(s.name, place) {
					exempt, used[place] = true, true
				}
			}
			if !exempt {
				report(t, complaints)
			}
		}
	}
	for place := range mayKnowOldLevels {
		if !used[place] {
			t.Errorf("%s names no old level any more; remove its exception", place)
		}
	}
}

func TestUsesOfOldLevelsAreFound(t *testing.T) {
	tree := newTree()
	s, err := tree.parseText("x.go", []byte("package x\nvar _ = []any{schema.Level5, l.Has(schema.Membership), schema.LevelKnown, l.Has(schema.UniformRules)}"))
	if err != nil {
		t.Fatal(err)
	}
	if got := usesOfOldLevels(tree, s, oldLevelNames(mustTree(t))); len(got) != 2 {
		t.Errorf("%q, want the level and the capability of an old one", got)
	}
}

func TestOnlyThePageOnUpgradesNamesALevel(t *testing.T) {
	numbered := regexp.MustCompile(`(?i)\blevels?(_max)?[ =:]*(is |of |at )?\d\b`)
	others := []string{"docs/operate/upgrade.md", "CHANGELOG.md", "ARCHITECTURE.md", "CONTRIBUTING.md"}
	err := walkTree(func(name string) error {
		if !strings.HasSuffix(name, ".md") || strings.HasPrefix(name, "docs/internals/") || slices.Contains(others, name) {
			return nil
		}
		text, err := os.ReadFile(filepath.Join(root, name))
		for _, found := range numbered.FindAll(text, -1) {
			t.Errorf("%s says %q; the manual describes the newest level, and only docs/operate/upgrade.md names one", name, found)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}
