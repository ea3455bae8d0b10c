package payload

import (
	"encoding/json"
	"errors"
	"unicode/utf8"

	"galgo/internal/message/jsonscan"
)

// jsonSchema only names a value, which is JSON already. Reading validates nothing.
type jsonSchema struct{ title string }

func parseJSONSchema(text string) jsonSchema {
	var s struct{ Title string }
	if json.Unmarshal([]byte(text), &s) != nil || len(s.Title) > NameSizeMax { // true is a schema too.
		return jsonSchema{}
	}
	return jsonSchema{s.Title}
}

func (s jsonSchema) decode(value []byte, framed bool) Decoded {
	d := Decoded{Format: JSONSchema, Schema: s.title}
	switch {
	case !utf8.Valid(value) || !json.Valid(value):
		if d.Err = errNotJSON; framed {
			d.Err = errors.New("the bytes after the schema id are not JSON")
		}
	case !jsonscan.IsPortable(value):
		d.Err = errors.New("the JSON is nested too deeply, or has a number or an escape that usual parsers refuse")
	default:
		d.JSON = jsonscan.AppendCompact(nil, value)
	}
	return d
}
