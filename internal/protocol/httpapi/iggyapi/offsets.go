package iggyapi

import (
	"cmp"
	"encoding/json"
	"net/http"
	"slices"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/message/codec"
	"galgo/internal/partition"
	"galgo/internal/protocol/httpapi"
)

// cursor is a consumer in a partition.
type cursor struct {
	stream, topic galgo.Identifier
	partition     broker.Chosen
	consumer      galgo.Consumer
}

var consumerKinds = map[galgo.ConsumerKind]string{
	galgo.ConsumerSingle: "consumer", galgo.ConsumerGroup: "consumer_group", galgo.ConsumerExternal: "external_group",
}

// writingKinds lacks consumer groups, because only a member may write their offsets, and a member must be a connection.
var writingKinds = []galgo.ConsumerKind{galgo.ConsumerSingle, galgo.ConsumerExternal}

// cursor rejects the kinds that are not allowed. Ignoring the kind would use the offset of a single consumer instead.
func (p *params) cursor(kind, consumer string, partition uint32, allowed []galgo.ConsumerKind) cursor {
	words := each(allowed, func(k galgo.ConsumerKind) string { return consumerKinds[k] })
	at := max(slices.Index(words, p.oneOf("consumer_kind", cmp.Or(kind, "consumer"), words...)), 0)
	id, err := galgo.ParseIdentifier(cmp.Or(consumer, "1"))
	if err != nil {
		p.fail(httpapi.Invalid("consumer_id", "consumer_id is neither a number nor a name of 1 to %d bytes of UTF-8", galgo.NameMax))
	}
	return cursor{p.id("stream"), p.id("topic"), codec.Partition(partition), galgo.Consumer{Kind: allowed[at], ID: id}}
}

func (p *params) cursorInURL(allowed ...galgo.ConsumerKind) cursor {
	return p.cursor(p.query.Get("consumer_kind"), cmp.Or(p.r.PathValue("consumer"), p.query.Get("consumer_id")), p.queryNumber("partition_id", "0"), allowed)
}

// refusal is the error for a code; nil for CodeOK.
func (c *cursor) refusal(r *httpapi.Request, code galgo.Code) error {
	if code == galgo.CodeConsumerOffsetNotFound {
		return galgo.Errorf(code, "partition %d has no offset of consumer %q", c.partition.ID, c.consumer.ID)
	}
	return namePartition(r.Refusal(code), c.partition.ID)
}

type offset struct {
	PartitionID uint32 `json:"partition_id"`
	Current     uint64 `json:"current_offset"`
	Stored      uint64 `json:"stored_offset"`
}

func getOffset(r *httpapi.Request) error {
	p := paramsOf(r)
	c := p.cursorInURL(galgo.ConsumerSingle, galgo.ConsumerGroup, galgo.ConsumerExternal)
	if p.err != nil {
		return p.err
	}
	var o groups.Offset
	code := r.Try(func() (code galgo.Code) {
		o, code = r.Conn.Consumer().Offset(r.Context(), r.Session.Actor, c.consumer, c.stream, c.topic, c.partition)
		return code
	})
	if code != galgo.CodeOK || !o.Found {
		return c.refusal(r, cmp.Or(code, galgo.CodeConsumerOffsetNotFound))
	}
	return r.JSON(http.StatusOK, offset{o.Partition, o.Current, o.Stored})
}

func storeOffset(r *httpapi.Request) error {
	var in struct {
		Kind        string           `json:"consumer_kind"`
		Consumer    json.RawMessage  `json:"consumer_id"`
		PartitionID uint32           `json:"partition_id"`
		Offset      *uint64          `json:"offset"`
		Context     partitionContext `json:"context"`
	}
	p := paramsOf(r)
	p.body(&in)
	consumer, _ := p.scalar("consumer_id", in.Consumer)
	offset := required(p, "offset", in.Offset)
	c := p.cursor(in.Kind, consumer, in.PartitionID, writingKinds)
	return writeOffset(p, c, in.Context, func(to *groups.OffsetTarget, done func(partition.OffsetReply)) {
		// A consumer's commit follows its poll and moves forward. Any other offset write is audited as a seek.
		// External groups read elsewhere.
		before, _ := r.Conn.Consumer().Offset(r.Context(), r.Session.Actor, c.consumer, c.stream, c.topic, c.partition)
		if offset < before.Stored || c.consumer.Kind == galgo.ConsumerSingle && !r.PolledRecently() {
			r.Conn.Consumer().ExpectSeek()
		}
		r.Conn.Consumer().StoreOffset(to, offset, done)
	})
}

func deleteOffset(r *httpapi.Request) error {
	p := paramsOf(r)
	return writeOffset(p, p.cursorInURL(writingKinds...), p.contextInQuery(), func(to *groups.OffsetTarget, done func(partition.OffsetReply)) {
		r.Conn.Consumer().DeleteOffset(to, done)
	})
}

// writeOffset needs no deduplication, because offset writes are idempotent.
func writeOffset(p *params, c cursor, at partitionContext, write func(*groups.OffsetTarget, func(partition.OffsetReply))) error {
	want := groups.Position{Incarnation: p.incarnation(at)}
	if p.err != nil {
		return p.err
	}
	r, open := p.r, false
	code := r.Try(func() galgo.Code {
		to, code := r.Conn.Consumer().OffsetTarget(r.Session.Caller(1), c.consumer, c.stream, c.topic, c.partition)
		if code == galgo.CodeOK {
			code = to.Expect(r.Conn.View(), want)
		}
		if code != galgo.CodeOK {
			return code
		}
		reply, ok := broker.Await(r.Context(), r.Conn, func(done func(partition.OffsetReply)) { write(&to, done) }, nil)
		switch {
		case !ok || reply.Code == galgo.CodeTransientNotCommitted:
			open = true
			return galgo.CodeTransientNotCommitted
		case open && reply.Code == galgo.CodeConsumerOffsetNotFound:
			return galgo.CodeOK // an earlier try has deleted it
		}
		return reply.Code
	})
	if code != galgo.CodeOK {
		return c.refusal(r, code)
	}
	return r.NoContent()
}
