package main

import (
	"errors"
	"go/format"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

func treeWith(t *testing.T, code string) *tree {
	root := t.TempDir()
	if err := os.WriteFile(filepath.Join(root, "p.go"), []byte("package main\n"+code), 0o644); err != nil {
		t.Fatal(err)
	}
	return newTree(root)
}

func TestEditsSurviveHarmlessChanges(t *testing.T) {
	var (
		guard    = edit{".", "f", "if req.op > head && !durable { // why\n", "if req.op > head {\n"}
		deletion = edit{".", "f", "log.sync(op, true)\nlog.ack(op)\n", "log.ack(op)\n"}
		addition = edit{".", "f", "head := log.head()\n", "head := log.head()\nlog.release(head)\n"}
		short    = edit{".", "f", "if ok {\n", "if false {\n"}
		flag     = edit{".", "f", "log.sync(op, true)\n", "log.sync(op, false)\n"}
	)
	for name, c := range map[string]struct {
		edit
		code, want string // | ends a line
		err        error
	}{
		"comment and layout":    {guard, "func f() {|if req.op>head && // new|!durable {|}|}", "func f() {|if req.op > head {|}|}", nil},
		"renamed variable":      {guard, "func f() {|if r.op > head && !durable {|}|}", "func f() {|if r.op > head {|}|}", nil},
		"renamed function":      {guard, "func g() {|if req.op > head && !durable {|}|}", "func g() {|if req.op > head {|}|}", nil},
		"another condition":     {guard, "func f() {|if open && req.op > head && !durable {|}|}", "func f() {|if open && req.op > head {|}|}", nil},
		"a line in between":     {deletion, "func f() {|log.sync(op, true)|count++|log.ack(op)|}", "func f() {|count++|log.ack(op)|}", nil},
		"renamed in added line": {addition, "func f() {|head := wal.head()|g()|}", "func f() {|head := wal.head()|wal.release(head)|g()|}", nil},
		"a last argument":       {flag, "func f() {|log.sync(op, true, done)|}", "func f() {|log.sync(op, false, done)|}", nil},
		"a twin elsewhere":      {short, "func f() {|if ok {|}|}|func g() {|if ok {|}|}", "func f() {|if false {|}|}|func g() {|if ok {|}|}", nil},

		"the rule is gone":        {guard, "func f() {|if req.op > head {|}|}", "", errNoMatch},
		"the rule is reversed":    {flag, "func f() {|log.sync(op, false)|}", "", errNoMatch},
		"only a twin is left":     {short, "func f() {|}|func g() {|if ok {|}|}", "", errNoMatch},
		"similar and short":       {short, "func f() {|if done {|}|}", "", errNoMatch},
		"another variable":        {guard, "func f(durable bool) {|if req.op > head && !closed {|}|}", "", errNoMatch},
		"renamed and changed":     {guard, "func g() {|if r.op > head && !durable {|}|}", "", errNoMatch},
		"now part of a statement": {deletion, "func f() {|err = log.sync(op, true)|count++|log.ack(op)|}", "", errNoMatch},
		"twice":                   {short, "func f() {|if ok {|}|if ok {|}|}", "", errAmbiguous},
	} {
		changed := map[string]source{}
		err := treeWith(t, strings.ReplaceAll(c.code, "|", "\n")).apply(c.edit, &mutant{files: changed})
		if !errors.Is(err, c.err) {
			t.Errorf("%s: %v, want %v", name, err, c.err)
		} else if got := string(changed["p.go"].text); err == nil && !slices.Equal(linesOf(t, got), linesOf(t, "package main\n"+strings.ReplaceAll(c.want, "|", "\n"))) {
			t.Errorf("%s: got\n%s\nwant %s", name, got, c.want)
		}
	}
}

func linesOf(t *testing.T, code string) []string {
	text, err := format.Source([]byte(code))
	if err != nil {
		t.Fatal(err)
	}
	return strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' })
}
