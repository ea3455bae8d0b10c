package v1

import (
	"math"

	"galgo/internal/api/topicname"
	"galgo/internal/message/messageline"
	"galgo/internal/message/payload"
	"galgo/internal/message/search"
)

// view says which messages a read shows, and how.
type view struct {
	filter  *search.Filter // nil selects all
	style   messageline.Style
	schemas *payload.Schemas // nil unless values are decoded
	topic   string
}

func (r *request) view() view {
	v := view{filter: r.filter(), style: messageline.Style{
		Encoding: messageline.Encoding(r.query.Get("encoding")), Truncate: r.query.Has("preview"), Preview: r.number("preview", 0, 0, math.MaxUint64),
	}}
	switch text, given := r.value("decode"); {
	case text == "true":
		v.schemas, v.topic = r.schemas, topicname.Join(r.path.Stream, r.path.Topic)
	case given && text != "false":
		r.refuse("decode", "decode is %q, want true or false", text)
	}
	return v
}
