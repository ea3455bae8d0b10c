//go:build linux

package main

import (
	"fmt"
	"slices"
	"strings"
)

// table holds the results of all clients.
type table struct {
	steps   []step
	rows    []row
	remarks []footnote
}

// row holds one client's results for a set of transports and cluster sizes.
type row struct {
	client            string
	transports, nodes []string
	cells             []string // a word for each step
}

// footnote is a remark with the setups (transport and cluster size) in which it was made.
type footnote struct {
	about, text string
	setups      []string
}

func (k remark) String() string {
	if k.count == 0 {
		return k.text
	}
	return fmt.Sprintf("%s: %d", k.text, k.count)
}

// remark adds a remark about a client in one setup.
func (t *table) remark(about, setup string, k remark) {
	if k.count > 0 {
		setup += fmt.Sprintf(": %d", k.count)
	}
	at := slices.IndexFunc(t.remarks, func(p footnote) bool { return p.about == about && p.text == k.text })
	if at < 0 {
		t.remarks = append(t.remarks, footnote{about: about, text: k.text})
		at = len(t.remarks) - 1
	}
	t.remarks[at].setups = append(t.remarks[at].setups, setup)
}

// failed is the table entry of a failed step.
const failed = "**no**"

// String is the table in Markdown. Rows with equal results are merged.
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
		fmt.Fprintf(b, "- %s (%s): %s\n", k.about, strings.Join(k.setups, "; "), k.text)
	}
	return b.String()
}

// merge combines the rows of a client that differ only in the cluster size, and then the rows
// that differ only in the transport.
func merge(rows []row) []row {
	rows = joined(rows, func(r row) string { return fmt.Sprint(r.client, r.transports, r.cells) }, func(r *row) *[]string { return &r.nodes })
	return joined(rows, func(r row) string { return fmt.Sprint(r.client, r.nodes, r.cells) }, func(r *row) *[]string { return &r.transports })
}

// joined combines the rows with the same key, and concatenates one of their fields.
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
