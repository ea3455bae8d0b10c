package v1

import (
	"context"
	"math"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/broker/schemas"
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
	sums    *payload.Decoder // never waits for another node, so that a plain read does not
	topic   string
}

func (r *request) view() view {
	v := view{filter: r.filter(), style: messageline.Style{
		Encoding: messageline.Encoding(r.query.Get("encoding")), Truncate: r.query.Has("preview"), Preview: r.number("preview", 0, 0, math.MaxUint64),
	}}
	v.sums, v.topic = &payload.Decoder{Schemas: r.schemas}, topicNameOf(r)
	if r.flag("decode", false) {
		v.schemas = &payload.Decoder{Schemas: r.schemas}
	}
	v.lookUpAs(r.Request)
	return v
}

// lookUpAs has the cluster's registry read with the rights of a request.
func (v *view) lookUpAs(r *httpapi.Request) {
	if v.schemas != nil {
		useRegistry(v.schemas, r, (*schemas.Caller).OfRecord)
	}
	if v.sums != nil {
		useRegistry(v.sums, r, (*schemas.Caller).OfRecordSoFar)
	}
}

// forget drops the schemas of a reader that is going to wait.
func (v *view) forget() {
	v.sums.Cluster.Forget()
	if v.schemas != nil {
		v.schemas.Cluster.Forget()
	}
}

func useRegistry(d *payload.Decoder, r *httpapi.Request, find func(*schemas.Caller, payload.Ref) (schemas.Entry, error)) {
	d.Cluster.Lookup = func(ctx context.Context, ref payload.Ref) (payload.Found, error) {
		registry := r.Conn.Schemas(ctx, &r.Who)
		e, err := find(registry, ref)
		if e.Schema == nil {
			return payload.Found{LastID: registry.LastID(), Expected: registry.HasSubject(ref)}, err
		}
		parsed, err := registry.Parse(e.Schema)
		return payload.Found{Schema: parsed, Subject: e.Name.Subject, Expected: registry.HasSubject(ref)}, err
	}
	d.Cluster.Denies = func(ctx context.Context, subject string) (bool, error) {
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
