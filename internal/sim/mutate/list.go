package main

import (
	"embed"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// A mutation is a deliberate bug: it removes one correctness rule from galgo's source.
type mutation struct {
	name   string
	rule   string // the invariant that the mutation breaks
	faults string // the faults to inject, as in galgo sim --faults; if empty, each seed chooses its own
	test   string // a package and a test in it that detects the mutation, if the simulator cannot
	edits  []edit
	list   string // the path of the file that defines it
}

// An edit replaces lines that occur once in a declaration of the package in dir.
type edit struct{ dir, declaration, find, put string }

//go:embed mutations/*.txt
var lists embed.FS

// allMutations reads the lists of all layers.
func allMutations() ([]mutation, error) {
	names, err := fs.Glob(lists, "mutations/*.txt")
	if err != nil {
		return nil, err
	}
	var all []mutation
	for _, name := range names {
		text, err := lists.ReadFile(name)
		if err != nil {
			return nil, err
		}
		list, err := parseList(string(text))
		if err != nil {
			return nil, fmt.Errorf("%s: %w", name, err)
		}
		for _, m := range list {
			m.list = path.Join(ownDir, name)
			all = append(all, m)
		}
	}
	return all, checkList(all)
}

// parseList reads a list of mutations:
//
//	mutation <name>
//	rule <text>
//	faults <name>,<name>  (optional: the faults that expose the mutation soonest)
//	test <package> <name>  (optional: run this test instead of the simulator)
//	in <directory> <function, Type.method, constant, variable or type>
//	find
//	<lines>
//	put
//	<lines>
//	end
//
// with in..end as often as needed. Lines that begin with # between mutations, and
// empty ones, are skipped. The lines after "find" must occur in the declaration once; see tree.apply. Where
// another rule would hide the difference, a mutation removes both.
func parseList(text string) (list []mutation, err error) {
	lines := strings.Split(text, "\n")
	for n := 0; n < len(lines); n++ {
		line := lines[n]
		keyword, rest, _ := strings.Cut(line, " ")
		switch {
		case line == "" || keyword == "#":
		case keyword == "mutation":
			list = append(list, mutation{name: rest})
		case len(list) == 0:
			return nil, fmt.Errorf("line %d: %q before the first mutation", n+1, line)
		case keyword == "rule":
			list[len(list)-1].rule = rest
		case keyword == "faults":
			list[len(list)-1].faults = rest
		case keyword == "test":
			list[len(list)-1].test = rest
		case keyword == "in":
			var e edit
			e.dir, e.declaration, _ = strings.Cut(rest, " ")
			if e.find, e.put, n, err = parseEdit(lines, n+1); err != nil {
				return nil, err
			}
			if find := wordsOf(e.find); e.declaration == "" || len(find) == 0 || slices.EqualFunc(find, wordsOf(e.put), sameWord) {
				return nil, fmt.Errorf("line %d: an edit needs a directory, a declaration, code to find, and other code to put", n+1)
			}
			m := &list[len(list)-1]
			m.edits = append(m.edits, e)
		default:
			return nil, fmt.Errorf("line %d: unknown keyword in %q", n+1, line)
		}
	}
	return list, checkList(list)
}

func parseEdit(lines []string, n int) (find, put string, end int, err error) {
	if n >= len(lines) || lines[n] != "find" {
		return "", "", 0, fmt.Errorf("line %d: want the keyword find after the line with in", n+1)
	}
	to := &find
	for n++; n < len(lines); n++ {
		switch lines[n] {
		case "put":
			to = &put
		case "end":
			return find, put, n, nil
		default:
			*to += lines[n] + "\n"
		}
	}
	return "", "", 0, fmt.Errorf("line %d: the last edit lacks the keyword end", n)
}

func checkList(list []mutation) error {
	seen := map[string]bool{}
	for _, m := range list {
		if m.name == "" || m.rule == "" || len(m.edits) == 0 || seen[m.name] {
			return fmt.Errorf("mutation %q needs a unique name, a rule and an edit", m.name)
		}
		seen[m.name] = true
	}
	return nil
}
