package iggy

import (
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/protocol/iggy/wire"
)

func TestSchemaIsDemandedInEveryDialect(t *testing.T) {
	r := newRig(t)
	r.node.OnSend = func(q partition.SendRequest, done func(partition.SendReply)) bool {
		if q.IsProbe() {
			done(partition.SendReply{Code: galgo.CodeSchemaMismatch})
		}
		return q.IsProbe()
	}
	present := r.signedIn()
	present.makeTopic(1)
	demand := schema.AppendOption(nil, galgo.OptionValueSchemaValidation, galgo.StringValue("id"))
	present.must(wire.OperationUpdateTopic, schema.UpdateTopicRequest{Stream: s0, Topic: t0, Name: "t", Options: demand}.Append(nil))

	to, classic, newest := galgo.ToPartition(0), r.classicSignedIn(), r.root012()
	reply := present.ask(present.header(wire.OperationSendMessages), sendBody(t, s0, t0, to, "text"))
	if present.wantStatus(reply, galgo.CodeSchemaMismatch); len(reply) != wire.HeaderSize {
		t.Errorf("a client that expects no reason gets %q", reply[wire.HeaderSize:])
	}
	classic.wantStatus(wire.CommandSendMessages, classic.sendBody(to, textMessages("text")...), galgo.CodeSchemaMismatch)
	newest.want(galgo.CodeSchemaMismatch, wire.CommandSendMessages, newest.route(0), sendBody(t, s0, t0, to, "text"))
	if got := present.sees(); len(got) > 0 {
		t.Errorf("%v is stored", got)
	}
}
