package v1

import (
	"errors"

	"galgo/internal/search"
)

// filter returns the filter of a read; nil selects all messages.
func (r *request) filter() *search.Filter {
	f, err := search.New(search.Query{Text: r.query.Get("contains"), Fields: r.query["field"], Headers: r.query["header"], Key: optional(r.value("key"))})
	if e, ok := errors.AsType[*search.Error](err); ok {
		name := e.Condition
		if name == "text" {
			name = "contains"
		}
		r.refuse(name, "%s %s", name, e.Reason)
	}
	return f
}
