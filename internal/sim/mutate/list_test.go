package main

import (
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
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

func TestChangedFilesChooseTheMutations(t *testing.T) {
	edits := []edit{{".", "f", "a()\n", ""}}
	all := []mutation{
		{name: "simulated", list: "one.txt", edits: edits},
		{name: "tested", list: "two.txt", test: "./internal/node TestNode", edits: edits},
	}
	sources := treeWith(t, "func f() {\na()\n}")
	for changed, want := range map[string]string{
		"":                                "",
		"other.go\ninternal/node/node.go": "",
		"internal/sim/sim_test.go":        "",
		hintsFile:                         "",
		"other.go\np.go":                  "simulated tested ",
		"internal/sim/mutate/trial.go":    "simulated tested ",
		"internal/sim/checks.go":          "simulated ",
		"two.txt":                         "tested ",
		"internal/node/rig_test.go":       "tested ",
	} {
		file := filepath.Join(t.TempDir(), "changed")
		if err := os.WriteFile(file, []byte(changed), 0o644); err != nil {
			t.Fatal(err)
		}
		chosen, err := choose(all, sources, options{changed: file})
		got := ""
		for _, m := range chosen {
			got += m.name + " "
		}
		if err != nil || got != want {
			t.Errorf("%q chose %q, %v; want %q", changed, got, err, want)
		}
	}
	if _, err := choose(all, sources, options{only: "^$"}); err == nil {
		t.Error("a pattern that matches nothing was accepted")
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

func TestSampleDependsOnlyOnTheKey(t *testing.T) {
	all, err := allMutations()
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	for key := range len(all) / 5 {
		first, second := sample(all, 100, strconv.Itoa(key)), sample(all, 100, strconv.Itoa(key))
		if len(first) != 100 || !reflect.DeepEqual(first, second) {
			t.Fatalf("key %d chose %v and then %v", key, first, second)
		}
		for _, m := range first {
			seen[m.name] = true
		}
	}
	if len(seen) != len(all) {
		t.Errorf("the samples cover %d of %d mutations", len(seen), len(all))
	}
}
