package tidy

import (
	"go/ast"
	"regexp"
	"strings"
	"testing"
)

// fieldWords maps words that readers from Kafka, etcd or pebble would not understand to those that
// they would search for.
var fieldWords = map[string]string{
	"anew": "again", "condemned": "corrupt", "court": "vote", "farewell": "detach request", "insane": "invalid",
	"lobby": "pending handshakes", "mend": "repair", "mends": "repairs", "patience": "timeout", "placer": "direct writer",
	"roster": "membership", "rover": "salvage reader", "tenure": "owner epoch", "vouch": "confirm", "wound": "corrupt range",
}

var wordOfName = regexp.MustCompile(`[A-Za-z][a-z]*`)

// Names and comments use the words of the field. Text in quotes may name a file, a fault or a kind
// of record that has to keep its released name.
func TestWordsOfTheField(t *testing.T) {
	tree := mustTree(t)
	quoted := regexp.MustCompile(`"[^"]*"`)
	check := func(at ast.Node, text string) {
		for _, word := range wordOfName.FindAllString(quoted.ReplaceAllString(text, ""), -1) {
			if instead, ok := fieldWords[strings.ToLower(word)]; ok {
				t.Errorf("%s: write %q instead of %q", tree.where(at.Pos()), instead, word)
			}
		}
	}
	for _, p := range tree.pkgs {
		for _, s := range p.sources {
			if s.test {
				continue
			}
			for _, group := range s.ast.Comments {
				check(group, group.Text())
			}
			ast.Inspect(s.ast, func(n ast.Node) bool {
				if id, ok := n.(*ast.Ident); ok {
					check(id, id.Name)
				}
				return true
			})
		}
	}
}
