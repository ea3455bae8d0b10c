package config

import (
	"fmt"
	"strconv"
	"strings"
	"text/tabwriter"
	"unicode"
	"unicode/utf8"
)

// Display returns the text that a server prints at its start: the file that was read, and a
// line for each active key with its value and source. Secrets are hidden.
func Display(c Config, sources Sources) string {
	var b strings.Builder
	if sources.File == "" {
		b.WriteString("configuration, without a file:\n")
	} else {
		fmt.Fprintf(&b, "configuration, with the file %s:\n", printable(sources.File))
	}
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, row := range Rows(c, sources) {
		fmt.Fprintf(w, "  %s\t%s\t%s\n", row.Key, printable(row.Value), printable(row.Source))
	}
	w.Flush() // cannot fail with a strings.Builder
	return b.String()
}

// printable quotes values that are empty or have control characters, which could change the
// terminal or break the table.
func printable(s string) string {
	if s == "" || !utf8.ValidString(s) || strings.ContainsFunc(s, func(r rune) bool { return !unicode.IsGraphic(r) }) {
		return strconv.Quote(s)
	}
	return s
}
