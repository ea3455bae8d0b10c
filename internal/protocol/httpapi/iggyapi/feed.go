package iggyapi

import (
	"encoding/hex"
	"maps"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/feed"
	"galgo/internal/protocol/httpapi"
)

func getMetadataChanges(r *httpapi.Request) error {
	p := paramsOf(r)
	query := p.feedQuery()
	return respondOne(p, feedPageOf, func(q *broker.Query) (feed.Page, galgo.Code) { return q.MetadataChanges(query) })
}

var feedStarts = map[string]feed.Start{"earliest": feed.Earliest, "latest": feed.Latest, "current": feed.Current}

// feedQuery refuses parameters that it does not know, because a misspelled filter would change the result unnoticed.
func (p *params) feedQuery() feed.Query {
	q := feed.Query{Groups: feed.AllGroups, Limit: feed.LimitDefault}
	if p.query.Has("from") == p.query.Has("after") {
		p.fail(httpapi.Invalid("from", "the query must have either from or after").Advise("from is earliest, latest or current; after is a cursor"))
	}
	for _, name := range slices.Sorted(maps.Keys(p.query)) {
		if len(p.query[name]) > 1 {
			p.fail(httpapi.Invalid(name, "the query has %s more than once", name))
		}
		var err error
		switch text := p.query.Get(name); name {
		case "from":
			q.Start = feedStarts[p.oneOf(name, text, "earliest", "latest", "current")]
		case "after":
			q.Start = feed.After
			q.Cursor, err = feed.ParseCursor(text)
		case "current_after":
			q.Token = new(feed.PageToken)
			*q.Token, err = feed.ParsePageToken(text)
		case "groups":
			q.Groups = p.feedGroups(text)
		case "since":
			q.Since = new(p.number(name, text, 64))
		case "until":
			q.Until = new(p.number(name, text, 64))
		case "limit":
			q.Limit = uint32(p.number(name, text, 32))
		default:
			p.fail(httpapi.Invalid(name, "there is no parameter %q", name).Advise("use from, after, current_after, groups, since, until and limit"))
		}
		if err != nil {
			p.fail(httpapi.Invalid(name, "%s cannot be read: %v", name, err))
		}
	}
	p.fail(q.Validate())
	return q
}

func (p *params) feedGroups(text string) (groups feed.Groups) {
	if text == "" {
		return feed.AllGroups
	}
	for name := range strings.SplitSeq(text, ",") {
		g, ok := feed.GroupNamed(name)
		if !ok {
			p.fail(httpapi.Invalid("groups", "there is no group %q", name))
			break
		}
		groups = groups.With(g)
	}
	return groups
}

type feedPage struct {
	Status        string       `json:"status"`
	Phase         string       `json:"phase"`
	LogID         string       `json:"log_id"`
	OldestOp      uint64       `json:"oldest_op"`
	RetainedSince uint64       `json:"retained_since"`
	HeadOp        uint64       `json:"head_op"`
	Next          *string      `json:"next"`
	HasMore       bool         `json:"has_more"`
	Records       []feedObject `json:"records"`
	Items         []feedObject `json:"items"`
	Token         *string      `json:"current_page_token"`
}

func feedPageOf(p feed.Page) feedPage {
	out := feedPage{
		Status: p.Status.String(), Phase: "changes", LogID: hex128(p.Log), OldestOp: p.OldestOp, RetainedSince: p.RetainedSince,
		HeadOp: p.HeadOp, HasMore: p.More,
		Records: each(p.Records, func(r *feed.Record) feedObject { return feedRecordOf(r, p.Defaults) }),
		Items:   each(p.Items, func(item feed.Item) feedObject { return feedItemOf(item, p.Defaults) }),
	}
	if p.Current {
		out.Phase = "current"
	}
	if p.Next != nil {
		out.Next = new(p.Next.String())
	}
	if p.Token != nil {
		out.Token = new(p.Token.String())
	}
	return out
}

func feedRecordOf(r *feed.Record, d feed.Defaults) feedObject {
	o := feedObject{
		"op": r.Op, "ordinal": r.Ordinal, "checksum": hex128(r.Checksum), "timestamp": r.Timestamp,
		"group": r.Kind.Group().String(), "kind": r.Kind.String(),
	}
	o.Optional("actor_user_id", r.Actor, r.HasActor)
	r.Encode(o, d)
	return o
}

func feedItemOf(item feed.Item, d feed.Defaults) feedObject {
	o := feedObject{"group": item.Group.String()}
	item.Encode(o, d)
	return o
}

// hex128 formats the number that the binary protocol sends as these bytes, in little-endian order.
func hex128(b [16]byte) string {
	slices.Reverse(b[:])
	return hex.EncodeToString(b[:])
}

// feedObject is a record or item in JSON, and its feed.Encoder.
type feedObject map[string]any

func (o feedObject) Uint32(field string, v uint32)                  { o[field] = v }
func (o feedObject) Uint64(field string, v uint64)                  { o[field] = v }
func (o feedObject) Name(field, name string)                        { o[field] = name }
func (o feedObject) Enum(field string, _ uint8, name string)        { o[field] = name }
func (o feedObject) Client(field string, id galgo.ClientID)         { o[field] = hex128(id) }
func (o feedObject) Numbers(field string, list []uint32)            { o[field] = append([]uint32{}, list...) }
func (o feedObject) Permissions(field string, p *galgo.Permissions) { o[field] = permissionsOf(p) }

func (o feedObject) Optional(field string, v uint32, present bool) {
	if present {
		o[field] = v
	}
}

func (o feedObject) Expiry(field string, at uint64) {
	if at != 0 {
		o[field] = at
	}
}

func (o feedObject) Options(field string, set, derived codec.Options) {
	o[field] = optionsOf(set, derived)
}
