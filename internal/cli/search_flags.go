package cli

import (
	"errors"

	"galgo/internal/search"
)

// searchFlags select messages as the parameters contains, field, header and key of /v1 do.
type searchFlags struct{ query search.Query }

func (f *searchFlags) register(fs *flagSet) {
	fs.StringVar(&f.query.Text, "grep", "", "only messages with this text in value, key or headers, ignoring case")
	fs.StringArrayVar(&f.query.Fields, "field", nil, "PATH=VALUE: only JSON messages with this value, such as customer.id=7 (repeat)")
	fs.StringArrayVar(&f.query.Headers, "header", nil, "KEY=VALUE: only messages with this header (repeat)")
	fs.Func("key", "only messages with this `key`; a binary one in hexadecimal", func(key string) error {
		f.query.Key = &key
		return nil
	})
}

// filter returns nil if no flag is given, which selects all messages.
func (f *searchFlags) filter() (*search.Filter, error) {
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
