package cli

import (
	"context"
	"slices"
	"strings"

	"galgo/internal/api/when"
	"galgo/internal/message/messageline"
)

// messageTable is the output of message poll. It holds all rows, because the last one may add a column.
type messageTable struct {
	e            *env
	showsHeaders bool
	rows         []messageRow
	headerNames  []string
	hasKeys      bool
}

type messageRow struct {
	cells   []any
	headers []messageline.PrintedHeader
	key     string
}

func (t *messageTable) print(_ context.Context, m *readMessage) error {
	value := string(m.Value) // The table quotes what is not text.
	if m.Tombstone && t.e.humanized() {
		value = "(tombstone)"
	}
	id := string(messageline.AppendPrintedID(nil, m.stored.ID))
	row := messageRow{cells: []any{m.Offset, when.Timestamp(m.stored.ServerTimestamp), id, sizeCell(uint64(len(m.Value))), value}, key: string(m.Key)}
	if t.showsHeaders {
		row.headers = messageline.PrintedHeaders(m.Record, &m.stored)
	}
	for _, h := range row.headers {
		if !slices.Contains(t.headerNames, h.Key) {
			t.headerNames = append(t.headerNames, h.Key)
		}
	}
	t.rows, t.hasKeys = append(t.rows, row), t.hasKeys || m.Key != nil
	return nil
}

func (t *messageTable) flush() error { return nil }

// finish prints the table, unless the read has failed.
func (t *messageTable) finish(succeeded bool) error {
	if !succeeded {
		return nil
	}
	all := table{{"Offset", "Timestamp", "ID", "Length", "Payload"}}
	for _, name := range t.headerNames {
		all[0] = append(all[0], name)
	}
	showsKeys := t.hasKeys && t.e.humanized() // Piped output keeps its columns, for scripts.
	if showsKeys {
		all[0] = append(all[0], "Key")
	}
	for _, row := range t.rows {
		for _, name := range t.headerNames {
			row.cells = append(row.cells, headerCell(row.headers, name))
		}
		if showsKeys {
			row.cells = append(row.cells, row.key)
		}
		all.add(row.cells...)
	}
	return t.e.print(nil, all)
}

// headerCell joins the values of the headers that have a key.
func headerCell(headers []messageline.PrintedHeader, key string) string {
	var values []string
	for _, h := range headers {
		switch {
		case h.Key != key:
		case h.Value == nil:
			values = append(values, "(null)")
		default:
			values = append(values, *h.Value)
		}
	}
	return strings.Join(values, ", ")
}
