package main

import (
	"errors"
	"go/scanner"
	"go/token"
	"go/types"
	"slices"
	"strings"
)

// A word is a token of Go, and its place in a text. Comments and the ends of lines are no words.
type word struct {
	text     string
	from, to int
}

func wordsOf(text string) (words []word) {
	var s scanner.Scanner
	file := token.NewFileSet().AddFile("", -1, len(text))
	s.Init(file, []byte(text), nil, 0)
	for {
		pos, kind, literal := s.Scan()
		if kind == token.EOF {
			return words
		}
		if literal == "" {
			literal = kind.String()
		}
		if at := file.Offset(pos); literal != "\n" {
			words = append(words, word{literal, at, at + len(literal)})
		}
	}
}

func sameWord(a, b word) bool { return a.text == b.text }

func hasWord(words []word, text string) bool {
	return slices.ContainsFunc(words, func(w word) bool { return w.text == text })
}

// commonPrefix returns the number of words with which both a and b begin.
func commonPrefix(a, b []word) (n int) {
	for n < min(len(a), len(b)) && sameWord(a[n], b[n]) {
		n++
	}
	return n
}

// commonSuffix returns the number of words with which both a and b end.
func commonSuffix(a, b []word) (n int) {
	for n < min(len(a), len(b)) && sameWord(a[len(a)-1-n], b[len(b)-1-n]) {
		n++
	}
	return n
}

var (
	errNoMatch   = errors.New("the code after find is not there")
	errAmbiguous = errors.New("the code after find is there more than once")
)

// rewriteLoosely applies an edit to a declaration that is no longer as the edit quotes it. Either names or the context may
// have changed, but not both: more guessing could put the bug in another place, where its detection would say nothing
// about the rule.
func (e edit) rewriteLoosely(text string) (string, error) {
	if changed, err := e.rewriteRenamed(text); !errors.Is(err, errNoMatch) {
		return changed, err
	}
	return e.rewriteInOtherContext(text)
}

// theOnly returns the result of the only place that matched.
func theOnly[T any](results []T) (only T, err error) {
	switch len(results) {
	case 0:
		return only, errNoMatch
	case 1:
		return results[0], nil
	}
	return only, errAmbiguous
}

// rewriteExactly ignores only layout and comments.
func (e edit) rewriteExactly(text string) (string, error) { return e.rewriteWithNames(text, 0) }

// wordsPerRename is how many words an edit must quote for each name that may have changed. A short quotation with
// another name, such as `if done {`, is simply other code.
const wordsPerRename = 6

func (e edit) rewriteRenamed(text string) (string, error) {
	return e.rewriteWithNames(text, min(2, len(wordsOf(e.find))/wordsPerRename))
}

// rewriteWithNames replaces whole lines, in which up to renamesMax names may differ from those of the edit.
func (e edit) rewriteWithNames(text string, renamesMax int) (string, error) {
	words, find := wordsOf(text), wordsOf(e.find)
	var results []string
	for from, to := 0, len(find); to <= len(words); from, to = from+1, to+1 {
		if !beginsLine(text, words, from) || !beginsLine(text, words, to) {
			continue
		}
		if names, ok := renames(find, words[from:to], words); ok && len(names) <= renamesMax {
			results = append(results, text[:words[from].from]+renamed(e.put, names)+text[words[to-1].to:])
		}
	}
	return theOnly(results)
}

// beginsLine reports whether word i is the first of its line, or the end of the text.
func beginsLine(text string, words []word, i int) bool {
	return i == 0 || i == len(words) || strings.Contains(text[words[i-1].to:words[i].from], "\n")
}

// renames maps old names to new ones, if that turns quoted into found. A name counts as changed only if the whole
// declaration no longer has it.
func renames(quoted, found, declaration []word) (names map[string]string, ok bool) {
	names = map[string]string{}
	for i, w := range quoted {
		now := found[i].text
		if now == w.text || names[w.text] == now {
			continue
		}
		if names[w.text] != "" || !isName(w.text) || !isName(now) || hasWord(declaration, w.text) || hasWord(quoted, now) {
			return nil, false
		}
		names[w.text] = now
	}
	return names, true
}

// isName reports whether a word could have been renamed. Predeclared ones, such as true and min, could not.
func isName(text string) bool { return token.IsIdentifier(text) && types.Universe.Lookup(text) == nil }

func renamed(text string, names map[string]string) string {
	for _, w := range slices.Backward(wordsOf(text)) {
		if now, ok := names[w.text]; ok {
			text = text[:w.from] + now + text[w.to:]
		}
	}
	return text
}

// rewriteInOtherContext looks only for the words that the edit changes. The words that find and put share before and
// after those are the context. Where a word could belong to either side, both are tried.
func (e edit) rewriteInOtherContext(text string) (string, error) {
	find, put := wordsOf(e.find), wordsOf(e.put)
	before, after, shorter := commonPrefix(find, put), commonSuffix(find, put), min(len(find), len(put))
	changed, err := e.rewriteBetween(text, before, min(after, shorter-before))
	if errors.Is(err, errNoMatch) {
		return e.rewriteBetween(text, min(before, shorter-after), after)
	}
	return changed, err
}

// rewriteBetween takes the numbers of the words of the context. The changed words must occur only once with the whole
// context of one side, and with at least half of all that the edit quotes.
func (e edit) rewriteBetween(text string, before, after int) (string, error) {
	const wordsMin = 5 // that must match
	words, find, put := wordsOf(text), wordsOf(e.find), wordsOf(e.put)
	old := find[before : len(find)-after]
	var results []string
	for from, to := 1, 1+len(old); to < len(words); from, to = from+1, to+1 {
		if !slices.EqualFunc(words[from:to], old, sameWord) {
			continue
		}
		left, right := commonSuffix(words[:from], find[:before]), commonPrefix(words[to:], find[len(find)-after:])
		if left < before && right < after || left+len(old)+right < max(wordsMin, len(find)/2) {
			continue
		}
		// Lines must still begin where they did, or the edit would cut a longer statement in two.
		if beginsLine(e.find, find, before) && !beginsLine(text, words, from) || beginsLine(e.find, find, len(find)-after) && !beginsLine(text, words, to) {
			continue
		}
		results = append(results, text[:words[from-1].to]+textBetween(e.put, put, before, len(put)-after)+text[words[to].from:])
	}
	return theOnly(results)
}

// textBetween returns words[from:to] with the white space around them, which may end statements.
func textBetween(text string, words []word, from, to int) string {
	if to < len(words) {
		text = text[:words[to].from]
	}
	if from == 0 {
		return "\n" + text
	}
	return text[words[from-1].to:]
}
