package main

import (
	"maps"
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
	for i := range list {
		if _, err := list[i].apply("../../.."); err != nil {
			t.Error(err)
		}
	}
}

func TestInvalidListsAreRejected(t *testing.T) {
	const good = "mutation m\nrule r\nfile f\nfind\na\nput\nb\nend\n"
	if list, err := parseList(good); err != nil || len(list) != 1 || list[0].edits[0] != (edit{"f", "a\n", "b\n"}) {
		t.Fatal(list, err)
	}
	for name, text := range map[string]string{
		"a rule before the first": "rule r\n",
		"twice":                   good + good,
		"no rule":                 strings.Replace(good, "rule r\n", "", 1),
		"no edit":                 "mutation m\nrule r\n",
		"no find":                 strings.Replace(good, "find\n", "", 1),
		"no end":                  strings.Replace(good, "end\n", "", 1),
		"another word":            good + "word\n",
	} {
		if _, err := parseList(text); err == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}

func TestSampleDependsOnlyOnTheKey(t *testing.T) {
	all, err := allMutations()
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	for key := range 200 {
		o := options{sample: 20, key: strconv.Itoa(key)}
		first, _ := choose(all, o)
		second, _ := choose(all, o)
		if len(first) != 20 || !reflect.DeepEqual(first, second) {
			t.Fatalf("key %d chose %v and then %v", key, first, second)
		}
		for _, m := range first {
			seen[m.name] = true
		}
	}
	if len(seen) != len(all) {
		t.Errorf("the samples cover %d of %d mutations", len(seen), len(all))
	}
	if _, err := choose(all, options{only: "^$"}); err == nil {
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
