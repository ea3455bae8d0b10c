package cli

import (
	"bufio"
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"text/tabwriter"

	"galgo/internal/cli/escape"
)

const (
	outputTable = "table"
	outputWords = "words" // a table in the form for a terminal
	outputJSON  = "json"
)

// table is data to print. Its first row is the header.
type table [][]any

// add adds a row. Values other than a dualCell are printed as by fmt.Print.
func (t *table) add(values ...any) { *t = append(*t, values) }

// print prints data to stdout: v as JSON or the table t, as --output says.
func (e *env) print(v any, t table) error {
	if e.globals.output == outputJSON {
		return e.printJSON(v)
	}
	humanized := e.humanized()
	buffered := bufio.NewWriterSize(e.program.Stdout, 64<<10) // A tabwriter writes each cell and each padding apart.
	w := tabwriter.NewWriter(buffered, 0, 0, 2, ' ', 0)
	for _, row := range t {
		cells := make([]string, len(row))
		for i, cell := range row {
			cells[i] = escape.Text(cellText(cell, humanized))
		}
		fmt.Fprintln(w, strings.Join(cells, "\t"))
	}
	return cmp.Or(w.Flush(), buffered.Flush())
}

func (e *env) printJSON(v any) error {
	enc := json.NewEncoder(escape.JSON(e.program.Stdout))
	enc.SetEscapeHTML(false)
	if isTerminal(e.program.Stdout) {
		enc.SetIndent("", "  ")
	}
	return enc.Encode(v)
}

// printIfJSON is for a command whose other output is only what it says.
func printIfJSON(e *env, v any) error {
	if e.globals.output != outputJSON {
		return nil
	}
	return e.printJSON(v)
}

// say prints a line for people to stderr, unless --quiet is set.
func (e *env) say(format string, args ...any) { e.sayInline(format+"\n", args...) }

func (e *env) sayInline(format string, args ...any) {
	if e.globals.quiet {
		return
	}
	const clearLine = "\r\x1b[K"
	rest := strings.TrimPrefix(format, clearLine)
	fmt.Fprint(e.program.Stderr, format[:len(format)-len(rest)], escape.Lines(fmt.Sprintf(rest, args...)))
}

func (e *env) humanized() bool {
	return e.globals.output == outputWords || isTerminal(e.program.Stdout)
}
