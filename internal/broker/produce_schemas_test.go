package broker_test

import (
	"encoding/binary"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/schemas"
	"galgo/internal/message/batch"
	"galgo/internal/message/record"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
)

const orderSchema = `{"type":"record","name":"shop.Order","fields":[{"name":"paid","type":"boolean"}]}`

type schemaRig struct {
	*rig
	session *broker.Session
	to      broker.PartitionRef
}

func newSchemaRig(t *testing.T, validation string) *schemaRig {
	r := &schemaRig{rig: newRig(t)}
	r.makeTopic(1)
	r.session = r.signedIn(r.conn, galgo.ClientID{1})
	r.update("t", galgo.OptionValueSchemaValidation, validation)
	to, _ := r.conn.Destination(r.session, stream, topic, galgo.Balanced())
	r.to, _ = to.Choose(galgo.Balanced())
	return r
}

func (r *schemaRig) update(name, option, value string) {
	r.node.AsRoot(r.t, schema.OperationUpdateTopic, schema.UpdateTopicRequest{Stream: stream, Topic: topic, Name: name, Options: schema.AppendOption(nil, option, galgo.StringValue(value))})
}

func (r *schemaRig) registry() *schemas.Caller {
	c, _ := r.connect()
	return c.Schemas(r.t.Context(), new(r.root()))
}

// register returns both prefixes with which a record can name the schema.
func (r *schemaRig) register(subject string, kind subjects.Type, text string) (id, guid string) {
	r.t.Helper()
	e, err := r.registry().Register(schemas.Proposal{Name: subjects.ParseName(subject), Definition: subjects.Definition{Type: kind, Text: text}})
	if err != nil {
		r.t.Fatal(err)
	}
	return string(binary.BigEndian.AppendUint32([]byte{0}, e.Schema.ID)), "\x01" + string(e.Schema.GUID[:])
}

// want sends a message behind a tombstone. An empty refusal means that it must be stored.
func (r *schemaRig) want(refusal, value string, headers ...func(*record.Writer)) {
	r.t.Helper()
	var null, w record.Writer
	null.Null()
	for _, add := range headers {
		add(&w)
	}
	records, _ := batch.Append(nil, []galgo.Message{{UserHeaders: null.Bytes}, {Payload: []byte(value), UserHeaders: w.Bytes}})
	batches := []broker.Batch{{To: r.to, Records: records}}
	r.conn.Begin()
	code := r.conn.Produce(r.t.Context(), r.session, new(int64), batches...)[0].Code
	if m := batches[0].Verdict.Mismatch; refusal == "" && code != galgo.CodeOK ||
		refusal != "" && (code != galgo.CodeSchemaMismatch || m.Record != 1 || !strings.Contains(m.Reason, refusal)) {
		r.t.Errorf("%q: got %v and %v, want the refusal %q", value, code, m, refusal)
	}
}

func namedBy(header string) func(*record.Writer) {
	return func(w *record.Writer) { w.Header([]byte("__value_schema_id"), []byte(header)) }
}

func TestSchemaMustBelongToTheSubject(t *testing.T) {
	r := newSchemaRig(t, "id")
	other, otherGUID := r.register("other-value", subjects.Avro, `"long"`)
	r.want("does not exist yet", other)
	id, guid := r.register("s.t-value", subjects.Avro, orderSchema)
	for range 2 { // The topic knows its ids by the second time.
		r.want("", id+"anything")
		r.want("", guid)
		r.want("", "bare", namedBy(other), namedBy(guid))
		r.want("", "bare", namedBy(id))
		r.want(`not a version of subject "s.t-value"`, other)
		r.want("not a version", id, namedBy(otherGUID))
		r.want("does not begin", "\x00\x00\x00\x00\x00")
		r.want("neither a schema id", id, namedBy("7"))
		r.want("does not begin", id[:4])
		r.want("does not begin", "")
	}
	r.update("t", galgo.OptionKeySchemaValidation, "id")
	r.want("", id)
	r.want(`"s.t-key"`, id, func(w *record.Writer) { w.Key([]byte(id)) })
	for _, refusal := range []string{"", "not a version"} { // softly, and then for good
		if _, err := r.registry().Delete(subjects.ParseName("s.t-value"), 1, refusal != ""); err != nil {
			t.Fatal(err)
		}
		r.want(refusal, id)
	}
	inContext, _ := r.register(":.eu:s.t-value", subjects.Avro, orderSchema)
	r.want("", inContext)
	r.update("u", galgo.OptionKeySchemaValidation, "off")
	r.want("", inContext)
	r.want(`"s.u-value"`, otherGUID)
	r.node.AsRoot(t, schema.OperationUpdateStream, schema.UpdateStreamRequest{Stream: stream, Name: "z"})
	r.want("", inContext)
	r.want(`"z.u-value"`, otherGUID)
}

func TestSchemaValidationReadsWholeValues(t *testing.T) {
	for kind, c := range map[subjects.Type]struct{ text, indexes, good, bad string }{
		subjects.Avro:     {orderSchema, "", "\x01", "\x07"},
		subjects.JSON:     {`{"properties":{"paid":{"type":"boolean"}}}`, "", `{"paid":true}`, `{"paid":7}`},
		subjects.Protobuf: {`syntax="proto3"; message A {} message B { string paid = 1; }`, "\x02\x02", "\x0a\x01y", "\x0a\x01\xff"},
	} {
		r := newSchemaRig(t, "full")
		id, guid := r.register("s.t-value", kind, c.text)
		r.want("", id+c.indexes+c.good)
		r.want("paid", id+c.indexes+c.bad)
		r.want("", c.good, namedBy(guid+c.indexes))
		r.want("paid", c.bad, namedBy(guid+c.indexes))
		if got := r.broker.Counters().Totals(); got.SchemaMismatches != 2 || got.MessagesIn != 4 {
			t.Errorf("%v: %d mismatches and %d messages are counted, want 2 and 4", kind, got.SchemaMismatches, got.MessagesIn)
		}
	}
}

func TestSchemaOfAnotherNodeIsAwaited(t *testing.T) {
	r := newSchemaRig(t, "id")
	r.node.OnFresh = func() {
		r.node.OnFresh = nil
		r.register("s.t-value", subjects.Avro, orderSchema)
	}
	r.want("", "\x00\x00\x00\x00\x01")
	r.node.OnFresh = func() { r.node.Stale.Store(true) }
	if got := r.send(r.session, galgo.Balanced(), 0, "\x00\x00\x00\x00\x02").Code; got != galgo.CodeTransientNotAccepted {
		t.Errorf("without fresh metadata: got %v, want a code for a retry", got)
	}
}

func TestSchemaMismatchRefusesTheWholeRequest(t *testing.T) {
	r := newSchemaRig(t, "id")
	id, _ := r.register("s.t-value", subjects.Avro, orderSchema)
	r.conn.Produce(t.Context(), r.session, new(int64), broker.Batch{To: r.to, Records: recordsOf(t, id)}, broker.Batch{To: r.to, Records: recordsOf(t, "text")})
	r.send(r.session, galgo.Balanced(), 0, id, "text") // as a protocol that asks for no verdict
	if got := r.send(r.session, galgo.Balanced(), 0, id); got.Code != galgo.CodeOK || got.Base != 0 {
		t.Errorf("got %+v, want the first offset", got)
	}
}

func TestSchemaIDsAllocateNothingPerRecord(t *testing.T) {
	r := newSchemaRig(t, "id")
	id, guid := r.register("s.t-value", subjects.Avro, orderSchema)
	var values []string
	for range 50 {
		values = append(values, id, guid)
	}
	b := broker.Batch{To: r.to, Records: recordsOf(t, values...)}
	if got := testing.AllocsPerRun(20, func() {
		b.Verdict = broker.Verdict{}
		r.conn.CheckSchemas(t.Context(), r.session, &b)
	}); got > 5 || b.Verdict != (*broker.Screen)(nil).Passed() {
		t.Errorf("100 records take %v allocations, and get %+v", got, b.Verdict)
	}
}

// Each batch of an idempotent producer has a Session of its own.
func TestCheckOfABatchLeavesItsSessionOnTheStack(t *testing.T) {
	r := newSchemaRig(t, "off")
	b := broker.Batch{To: r.to, Records: recordsOf(t, "text")}
	allocations := testing.AllocsPerRun(100, func() {
		b.Verdict = broker.Verdict{}
		r.conn.CheckSchemas(t.Context(), &broker.Session{Actor: r.session.Actor}, &b)
	})
	if allocations > 0 {
		t.Errorf("a batch takes %v allocations, want none", allocations)
	}
}
