package cli

import (
	"errors"
	"time"

	"galgo/internal/message/search"
)

const filterHelp = `--filter takes a condition on value, key, headers, partition, offset, time,
sent_at, size and tombstone, in the syntax of Expr:

  value.status != "paid" and value.total >= 290
  value.country in ["de", "fr"] or headers.source matches "^web-"
  any(value.items, .sku startsWith "A-")

A path that no message has is named on standard error. If a condition fails on
a message, as when it compares text with a number, the command fails.`

// searchFlags select messages as the parameters filter, contains, field, header and key of /v1 do.
type searchFlags struct{ query search.Query }

func (f *searchFlags) register(fs *flagSet) {
	fs.StringArrayVar(&f.query.Expressions, "filter", nil, "only messages that meet this `condition` (repeat: all of them)")
	fs.StringArrayVar(&f.query.Texts, "grep", nil, "only messages with this `text` in value, key or headers, ignoring case (repeat: any of them)")
	fs.StringArrayVar(&f.query.Fields, "field", nil, "PATH=VALUE, or != < <= > >=: only JSON messages with such a value, as in customer.id=7 (repeat: all of them)")
	fs.StringArrayVar(&f.query.Headers, "header", nil, "KEY=VALUE, or != < <= > >=: only messages with such a header (repeat: all of them)")
	fs.StringArrayVar(&f.query.Keys, "key", nil, "only messages with this `key`; a binary one in hexadecimal (repeat: any of them)")
}

// filter returns nil if no flag is given, which selects all messages.
func (f *searchFlags) filter() (*search.Filter, error) {
	f.query.Now = time.Now()
	filter, err := search.New(f.query)
	if e, ok := errors.AsType[*search.Error](err); ok {
		name := e.Condition
		if name == "text" {
			name = "grep"
		}
		return nil, usagef("--%s %s", name, e.Reason)
	}
	return filter, err
}
