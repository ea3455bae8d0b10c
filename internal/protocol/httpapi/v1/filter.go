package v1

import (
	"encoding/json"
	"errors"
	"time"

	"galgo/internal/message/search"
)

// filter returns the filter of a read; nil selects all messages.
func (r *request) filter() *search.Filter {
	f, err := search.New(search.Query{
		Expressions: r.query["filter"], Texts: r.query["contains"], Fields: r.query["field"], Headers: r.query["header"], Keys: r.query["key"], Now: time.Now().UTC(),
	})
	if e, ok := errors.AsType[*search.Error](err); ok {
		name := e.Condition
		if name == "text" {
			name = "contains"
		}
		r.refuse(name, "%s %s", name, e.Reason)
	}
	return f
}

// reportOf returns the report of a search as JSON, or nil if it is empty.
func reportOf(f *search.Filter) []byte {
	report := f.Report()
	if len(report.Missing)+len(report.Found) == 0 && report.Undecided == 0 {
		return nil
	}
	text, _ := json.Marshal(report) // strings and numbers always encode
	return text
}
