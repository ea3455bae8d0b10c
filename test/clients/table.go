//go:build linux

package main

import (
	"fmt"
	"slices"
	"strings"
)

// table is what all clients did.
type table struct {
	steps   []step
	rows    []row
	remarks []placed
}

// row is what a client did over some transports on some numbers of nodes.
type row struct {
	client            string
	transports, nodes []string
	cells             []string // a word for each step
}

// placed is a remark that holds in some places. Their counts may differ.
type placed struct {
	about, text string
	places      []string
}

func (k remark) String() string {
	if k.count == 0 {
		return k.text
	}
	return fmt.Sprintf("%s: %d", k.text, k.count)
}

// remark adds a remark about a client, made in one place.
func (t *table) remark(about, place string, k remark) {
	if k.count > 0 {
		place += fmt.Sprintf(": %d", k.count)
	}
	at := slices.IndexFunc(t.remarks, func(p placed) bool { return p.about == about && p.text == k.text })
	if at < 0 {
		t.remarks = append(t.remarks, placed{about: about, text: k.text})
		at = len(t.remarks) - 1
	}
	t.remarks[at].places = append(t.remarks[at].places, place)
}

// failed stands for a step that a client did not get through.
const failed = "**no**"

// String is the table in Markdown. Rows that say the same are one.
func (t *table) String() string {
	if len(t.rows)+len(t.remarks) == 0 {
		return ""
	}
	b := new(strings.Builder)
	line := func(cells []string) { fmt.Fprintf(b, "| %s |\n", strings.Join(cells, " | ")) }
	titles := []string{"Client", "Over", "Nodes"}
	for _, s := range t.steps {
		titles = append(titles, s.title)
	}
	line(titles)
	line(slices.Repeat([]string{"---"}, len(titles)))
	for _, r := range merge(t.rows) {
		line(append([]string{r.client, strings.Join(r.transports, ", "), strings.Join(r.nodes, ", ")}, r.cells...))
	}
	b.WriteString("\n")
	for _, k := range t.remarks {
		fmt.Fprintf(b, "- %s (%s): %s\n", k.about, strings.Join(k.places, "; "), k.text)
	}
	return b.String()
}

// merge makes one row of those of a client that differ in the number of nodes only, and then of those
// that differ in the transport only.
func merge(rows []row) []row {
	rows = joined(rows, func(r row) string { return fmt.Sprint(r.client, r.transports, r.cells) }, func(r *row) *[]string { return &r.nodes })
	return joined(rows, func(r row) string { return fmt.Sprint(r.client, r.nodes, r.cells) }, func(r *row) *[]string { return &r.transports })
}

// joined makes one row of those with the same key, and joins one field of them.
func joined(rows []row, key func(row) string, field func(*row) *[]string) (all []row) {
	for _, r := range rows {
		at := slices.IndexFunc(all, func(o row) bool { return key(o) == key(r) })
		if at < 0 {
			all = append(all, r)
			continue
		}
		into := field(&all[at])
		*into = slices.Concat(*into, *field(&r))
	}
	return all
}
