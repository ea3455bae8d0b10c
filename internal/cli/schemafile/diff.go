package schemafile

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"galgo/client"
)

// Readable indents a schema that is JSON. Protobuf is stored that way.
func Readable(text string) string {
	var indented bytes.Buffer
	if json.Indent(&indented, []byte(text), "", "  ") == nil {
		text = indented.String()
	}
	return strings.TrimSpace(text)
}

// Lines returns a schema and its imports in a form that does not depend on how they were spaced.
func Lines(s client.Schema) (lines []string, _ error) {
	all := append(slices.Clip(s.Imports), client.SchemaImport{Text: s.Text})
	for i, part := range slices.Backward(all) {
		s.Text, s.Imports = part.Text, all[:i]
		parsed, err := Parse(s)
		if err != nil {
			return nil, err
		}
		if part.Name != "" {
			lines = append(lines, "", "// "+part.Name)
		}
		lines = append(lines, strings.Split(Readable(parsed.Canonical()), "\n")...)
	}
	return lines, nil
}

const (
	// linesAround are shown on each side of a change.
	linesAround = 3
	// cellsMax bounds time and memory. Beyond it, all from the first change to the last counts as replaced.
	cellsMax = 16 << 20
)

// Diff returns the changed lines and those around them, each after "-", "+" or " ". The line "..." stands for others.
func Diff(from, to []string) (shown []string) {
	all := edits(from, to)
	last := -1
	for i, line := range all {
		if !slices.ContainsFunc(all[max(i-linesAround, 0):min(i+linesAround+1, len(all))], func(l string) bool { return l[0] != ' ' }) {
			continue
		}
		if i > last+1 {
			shown = append(shown, "...")
		}
		shown, last = append(shown, line), i
	}
	return shown
}

// edits marks all lines by their longest common subsequence.
func edits(from, to []string) (all []string) {
	add := func(mark string, lines ...string) {
		for _, line := range lines {
			all = append(all, mark+line)
		}
	}
	for ; len(from) > 0 && len(to) > 0 && from[0] == to[0]; from, to = from[1:], to[1:] {
		add(" ", from[0])
	}
	n, m := len(from), len(to)
	for n > 0 && m > 0 && from[n-1] == to[m-1] {
		n, m = n-1, m-1
	}
	i, j := 0, 0
	if n <= cellsMax/(m+1) {
		for common := commonLengths(from[:n], to[:m]); i < n && j < m; {
			switch {
			case from[i] == to[j]:
				add(" ", from[i])
				i, j = i+1, j+1
			case common[i+1][j] >= common[i][j+1]:
				add("-", from[i])
				i++
			default:
				add("+", to[j])
				j++
			}
		}
	}
	add("-", from[i:n]...)
	add("+", to[j:m]...)
	add(" ", from[n:]...)
	return all
}

// commonLengths has at [i][j] how many lines a[i:] and b[j:] have in common.
func commonLengths(a, b []string) [][]uint16 {
	common := make([][]uint16, len(a)+1)
	for i := len(a); i >= 0; i-- {
		common[i] = make([]uint16, len(b)+1)
		for j := len(b) - 1; j >= 0 && i < len(a); j-- {
			if common[i][j] = max(common[i+1][j], common[i][j+1]); a[i] == b[j] {
				common[i][j] = common[i+1][j+1] + 1
			}
		}
	}
	return common
}
