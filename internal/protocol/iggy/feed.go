package iggy

import (
	"encoding/binary"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/feed"
)

// The codec of metadata changes is here and not in package wire, because the Go client links that package and must not
// link the state machine.

func (r *reader) metadataChanges(body []byte) galgo.Code {
	query, err := decodeFeedQuery(body)
	if err != nil {
		return galgo.CodeInvalidCommand
	}
	page, code := r.MetadataChanges(query)
	if code == galgo.CodeOK {
		r.body = appendFeedPage(r.body, &page)
	}
	return code
}

// decodeFeedQuery reads and validates a request for metadata changes.
//
//	size  field
//	   1  start
//	  44  cursor      zero unless the start is feed.After
//	 1+8  since       a flag, and the time only if that is 1
//	 1+8  until       likewise
//	   4  limit
//	 1+n  groups      none means all
//	 2+n  page token  or nothing
func decodeFeedQuery(body []byte) (q feed.Query, err error) {
	c := codec.NewReader("metadata changes", body)
	q.Start = feed.Start(c.Uint8("start"))
	cursor := c.Bytes("cursor", feed.CursorSize)
	q.Since, q.Until, q.Limit = readFeedTime(&c, "since"), readFeedTime(&c, "until"), c.Uint32("limit")
	for _, code := range c.Bytes8("groups") {
		if !feed.Group(code).Known() {
			c.Fail("groups", "has an unknown group")
			break
		}
		q.Groups = q.Groups.With(feed.Group(code))
	}
	if q.Groups == 0 {
		q.Groups = feed.AllGroups
	}
	token := c.Bytes("page token", uint64(c.Uint16("page token")))
	if err := c.End(); err != nil {
		return q, err
	}
	if q.Cursor, err = feed.DecodeCursor(cursor); err != nil {
		return q, err
	}
	if len(token) > 0 {
		q.Token = new(feed.PageToken)
		if *q.Token, err = feed.DecodePageToken(token); err != nil {
			return q, err
		}
	}
	return q, q.Validate()
}

func readFeedTime(c *codec.Reader, field string) *uint64 {
	switch c.Uint8(field) {
	case 0:
	case 1:
		return new(c.Uint64(field))
	default:
		c.Fail(field, "has a flag other than 0 and 1")
	}
	return nil
}

// appendFeedPage appends the response to a request for metadata changes.
//
//	size  field
//	   1  status
//	   1  phase       1 for the current state
//	1+16  log id      after a flag
//	  24  oldest op, retained since, head op
//	1+44  next        a flag, and the cursor only if that is 1
//	   1  more
//	 4+n  records     a count; each: op 8, ordinal 4, checksum 16, time 8, actor 1 or 1+4, group 1, kind 1, body 4+n
//	 4+n  items       a count; each: group 1, body 4+n
//	 2+n  page token  or nothing
func appendFeedPage(b []byte, p *feed.Page) []byte {
	e := &feedEncoder{codec.AppendBool(append(b, uint8(p.Status)), p.Current)}
	e.b = append(append(e.b, 1), p.Log[:]...)
	e.Uint64("", p.OldestOp)
	e.Uint64("", p.RetainedSince)
	e.Uint64("", p.HeadOp)
	e.b = codec.AppendBool(e.b, p.Next != nil)
	if p.Next != nil {
		e.b = p.Next.Append(e.b)
	}
	e.b = codec.AppendBool(e.b, p.More)
	e.Uint32("", uint32(len(p.Records)))
	for _, r := range p.Records {
		e.Uint64("", r.Op)
		e.Uint32("", r.Ordinal)
		e.b = append(e.b, r.Checksum[:]...)
		e.Uint64("", r.Timestamp)
		e.Optional("", r.Actor, r.HasActor)
		e.b = append(e.b, uint8(r.Kind.Group()), uint8(r.Kind))
		e.body(r.Encode, p.Defaults)
	}
	e.Uint32("", uint32(len(p.Items)))
	for i := range p.Items {
		e.b = append(e.b, uint8(p.Items[i].Group))
		e.body(p.Items[i].Encode, p.Defaults)
	}
	var token []byte
	if p.Token != nil {
		token = p.Token.Append(nil)
	}
	return append(binary.LittleEndian.AppendUint16(e.b, uint16(len(token))), token...)
}

// feedEncoder is the feed.Encoder of the binary protocol, whose fields have no names.
type feedEncoder struct{ b []byte }

// body appends a length and the fields of a record or item.
func (e *feedEncoder) body(encode func(feed.Encoder, feed.Defaults), d feed.Defaults) {
	e.Uint32("", 0)
	start := len(e.b)
	encode(e, d)
	binary.LittleEndian.PutUint32(e.b[start-4:], uint32(len(e.b)-start))
}

func (e *feedEncoder) Uint32(_ string, v uint32)           { e.b = binary.LittleEndian.AppendUint32(e.b, v) }
func (e *feedEncoder) Uint64(_ string, v uint64)           { e.b = binary.LittleEndian.AppendUint64(e.b, v) }
func (e *feedEncoder) Expiry(_ string, at uint64)          { e.Uint64("", at) }
func (e *feedEncoder) Name(_, name string)                 { e.b = codec.AppendBytes8(e.b, name) }
func (e *feedEncoder) Enum(_ string, code uint8, _ string) { e.b = append(e.b, code) }
func (e *feedEncoder) Client(_ string, id galgo.ClientID)  { e.b = append(e.b, id[:]...) }
func (e *feedEncoder) Numbers(_ string, list []uint32)     { e.b = codec.AppendNumbers(e.b, list) }

func (e *feedEncoder) Optional(_ string, v uint32, present bool) {
	e.b = codec.AppendBool(e.b, present)
	if present {
		e.Uint32("", v)
	}
}

// Permissions appends no length, unlike other responses.
func (e *feedEncoder) Permissions(_ string, p *galgo.Permissions) {
	e.b = codec.AppendBool(e.b, p != nil)
	if p != nil {
		e.b = codec.AppendPermissions(e.b, *p)
	}
}

// Options begins with a 0, which says that they are readable.
func (e *feedEncoder) Options(_ string, set, derived codec.Options) {
	e.b = codec.AppendBytes32(codec.AppendBytes32(append(e.b, 0), []byte(set)), []byte(derived))
}
