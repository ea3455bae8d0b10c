package main

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// The text of each mutation is still in the sources, so that none is lost when code changes.
func TestMutationsApply(t *testing.T) {
	list, err := allMutations()
	if err != nil {
		t.Fatal(err)
	}
	mutants, err := newTree("../../..").mutants(list)
	if err != nil {
		t.Fatal(err)
	}
	for _, m := range mutants {
		if m.inexact {
			t.Logf("%q quotes code that has changed", m.name)
		}
	}
}

func TestInvalidListsAreRejected(t *testing.T) {
	const good = "mutation m\nrule r\nin d f\nfind\na\nput\nb\nend\n"
	if list, err := parseList(good); err != nil || len(list) != 1 || list[0].edits[0] != (edit{"d", "f", "a\n", "b\n"}) {
		t.Fatal(list, err)
	}
	for name, text := range map[string]string{
		"a rule before the first": "rule r\n",
		"twice":                   good + good,
		"no rule":                 strings.Replace(good, "rule r\n", "", 1),
		"no edit":                 "mutation m\nrule r\n",
		"no find":                 strings.Replace(good, "find\n", "", 1),
		"no end":                  strings.Replace(good, "end\n", "", 1),
		"no declaration":          strings.Replace(good, "in d f", "in d", 1),
		"no change":               strings.Replace(good, "put\nb", "put\n\ta // b", 1),
		"another word":            good + "word\n",
	} {
		if _, err := parseList(text); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

func TestNamesChooseTheMutations(t *testing.T) {
	edits := []edit{{".", "f", "a()\n", ""}}
	all, sources := []mutation{{name: "one", edits: edits}, {name: "two", edits: edits}}, treeWith(t, "func f() {\na()\n}")
	chosen, err := choose(all, sources, "^t")
	if err != nil || len(chosen) != 1 || chosen[0].name != "two" {
		t.Errorf("chose %v, %v; want two", chosen, err)
	}
	_, err = choose(all, sources, "^$")
	if err == nil {
		t.Error("a pattern that matches nothing was accepted")
	}
}

func TestSharesHaveEachMutationOnce(t *testing.T) {
	var list []mutant
	for i, test := range []string{"./b T", "", "./a T", "./b T", "", "./a T", "./c T"} {
		list = append(list, mutant{mutation: mutation{name: fmt.Sprint(i), test: test}})
	}
	for n := 1; n <= len(list); n++ {
		var got []string
		for k := 1; k <= n; k++ {
			share, err := shareOf(list, fmt.Sprintf("%d/%d", k, n))
			if err != nil || len(share) < len(list)/n {
				t.Fatalf("share %d/%d has %d mutations, %v", k, n, len(share), err)
			}
			for _, m := range share {
				got = append(got, m.name)
			}
		}
		want := strings.Fields("1 4 2 5 0 3 6")
		if !slices.Equal(got, want) {
			t.Errorf("%d shares have %v, want %v", n, got, want)
		}
	}
	for _, share := range []string{"", "1", "0/2", "3/2", "1/8", "1/2x"} {
		_, err := shareOf(list, share)
		if err == nil {
			t.Errorf("the share %q was accepted", share)
		}
	}
}

func TestHintsRoundTrip(t *testing.T) {
	if _, err := readHints(filepath.Base(hintsFile)); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "hints.txt")
	known := hints{"a b": {7, false}, "c: d": {2571, true}, "removed": {1, false}}
	if err := known.write(path, []mutation{{name: "a b"}, {name: "c: d"}, {name: "new"}}); err != nil {
		t.Fatal(err)
	}
	delete(known, "removed")
	if got, err := readHints(path); err != nil || !maps.Equal(got, known) {
		t.Fatalf("read %v, %v; want %v", got, err, known)
	}
}
