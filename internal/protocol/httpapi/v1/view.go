package v1

import (
	"context"
	"math"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/message/messageline"
	"galgo/internal/message/payload"
	"galgo/internal/message/search"
	"galgo/internal/protocol/httpapi"
)

// view says which messages a read shows, and how.
type view struct {
	filter  *search.Filter // nil selects all
	style   messageline.Style
	schemas *payload.Decoder // nil unless values are decoded
	topic   string
}

func (r *request) view() view {
	v := view{filter: r.filter(), style: messageline.Style{
		Encoding: messageline.Encoding(r.query.Get("encoding")), Truncate: r.query.Has("preview"), Preview: r.number("preview", 0, 0, math.MaxUint64),
	}}
	if r.flag("decode", false) {
		v.schemas, v.topic = &payload.Decoder{Schemas: r.schemas}, topicNameOf(r)
		v.lookUpAs(r.Request)
	}
	return v
}

// lookUpAs has the cluster's registry read with the rights of a request.
func (v *view) lookUpAs(r *httpapi.Request) {
	v.schemas.Cluster.Lookup = func(ctx context.Context, ref payload.Ref) (payload.Found, error) {
		registry := r.Conn.Schemas(ctx, &r.Who)
		e, err := registry.OfRecord(ref)
		if e.Schema == nil {
			return payload.Found{LastID: registry.LastID(), Expected: registry.HasSubject(ref)}, err
		}
		parsed, err := registry.Parse(e.Schema)
		return payload.Found{Schema: parsed, Subject: e.Name.Subject, Expected: registry.HasSubject(ref)}, err
	}
	v.schemas.Cluster.Denies = func(ctx context.Context, subject string) (bool, error) {
		return !r.Conn.Schemas(ctx, &r.Who).MayReadSubject(subject), nil
	}
}

// topicNameOf returns the full name. That of a topic with a very long name is made of its id.
func topicNameOf(r *request) string {
	if t, err := r.Conn.View().Topic(galgo.NamedID(r.path.Stream), galgo.NamedID(r.path.Topic)); err == nil {
		return topicname.Of(r.path.Stream, t.Name, topicname.NewID(t.CreatedAt, t.Stream, t.ID))
	}
	return topicname.Join(r.path.Stream, r.path.Topic)
}

func (r *request) flag(name string, absent bool) bool {
	text, given := r.value(name)
	if given && text != "true" && text != "false" {
		r.refuse(name, "%s is %q, want true or false", name, text)
	}
	return text == "true" || !given && absent
}
