package httpapi

import (
	"cmp"
	"errors"

	"galgo"
	"galgo/internal/broker"
)

// whyMirrored names the mirror of the topic or stream in the path, or returns "". It reads the path as namesRestoringTopic does.
func whyMirrored(r *Request) string {
	if r.Session == nil {
		return ""
	}
	view, topic := r.Conn.View(), galgo.NamedID(r.PathValue("topic"))
	stream := galgo.NamedID(r.PathValue("stream"))
	if _, ok := view.Stream(stream); !ok {
		stream, _ = r.Identifier("stream") // An invalid one finds nothing.
	}
	if _, err := view.Topic(stream, topic); err != nil && topic.Name != "" {
		topic, _ = r.Identifier("topic")
	}
	e, _ := errors.AsType[*galgo.Error](broker.MirrorRefusal(view, r.Session, stream, topic))
	return cmp.Or(e, new(galgo.Error)).Detail
}
