package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
)

// A record is the instructions of one node for a batch or a commit, as in counts.txt.
type record map[recordKey]int64

// The key has the platform, because the counts of two platforms cannot be compared.
type recordKey struct{ platform, row string }

const recordHead = "# The platform, the row, and the instructions of one node for a batch or a commit. See README.md.\n"

// tolerance is the change in percent from which a count is reported. Runs of one binary differ by a few percent.
const tolerance = 10

func recordCommand(file string) string { return "make count BENCH='-record " + file + "'" }

// openRecord reads the file of -check or -record. That of -check must have all rows.
func (o *options) openRecord(platform string, chosen []row) (record, error) {
	file := cmp.Or(o.checkFile, o.recordFile)
	if file == "" {
		return nil, nil
	}
	text, err := os.ReadFile(file)
	if err != nil && !errors.Is(err, os.ErrNotExist) {
		return nil, err
	}
	recorded, err := parseRecord(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	for _, r := range chosen {
		if o.checkFile != "" && recorded[recordKey{platform, r.name}] == 0 {
			return nil, fmt.Errorf("%s has no count of %s on %s; at a commit whose speed is accepted, run %s", file, r.name, platform, recordCommand(file))
		}
	}
	return recorded, nil
}

func parseRecord(text string) (record, error) {
	r := record{}
	for i, line := range strings.Split(text, "\n") {
		if strings.TrimSpace(line) == "" || line[0] == '#' {
			continue
		}
		var key recordKey
		var instructions int64
		_, err := fmt.Sscanln(line, &key.platform, &key.row, &instructions)
		if err != nil || instructions <= 0 || r[key] != 0 {
			return nil, fmt.Errorf("line %d is %q, want a platform, a row that it has only once, and a count above 0; correct or remove the line", i+1, line)
		}
		r[key] = instructions
	}
	return r, nil
}

func (r record) keys() []recordKey {
	return slices.SortedFunc(maps.Keys(r), func(a, b recordKey) int {
		return cmp.Or(cmp.Compare(a.platform, b.platform), cmp.Compare(a.row, b.row))
	})
}

func (r record) write(file string) error {
	text := []byte(recordHead)
	for _, key := range r.keys() {
		text = fmt.Appendf(text, "%-11s %-13s %8d\n", key.platform, key.row, r[key])
	}
	return os.WriteFile(file, text, 0o644)
}

// check fails if a count has grown by the tolerance. One that has fallen as much gets a note, because a stale record
// would let it grow back.
func (r record) check(counted record, file string, out io.Writer) error {
	var grown []string
	for _, key := range counted.keys() {
		was, is := r[key], counted[key]
		change := fmt.Sprintf("%s has %d instructions, %+.1f %% against the recorded %d", key.row, is, 100*float64(is-was)/float64(was), was)
		switch {
		case 100*is >= (100+tolerance)*was:
			grown = append(grown, change)
		case 100*is <= (100-tolerance)*was:
			fmt.Fprintf(out, "%s; keep the gain with %s\n", change, recordCommand(file))
		default:
			fmt.Fprintln(out, change)
		}
	}
	if len(grown) == 0 {
		return nil
	}
	return fmt.Errorf("counts have grown by %d %% or more:\n  %s\nfind the cause with make count BENCH='-functions 40' before and after the change; if the cost is intended, run %s",
		tolerance, strings.Join(grown, "\n  "), recordCommand(file))
}
