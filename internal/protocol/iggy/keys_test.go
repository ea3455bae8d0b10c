package iggy

import (
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/record"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/protocol/iggy/wire"
)

func TestHashedKeyIsStoredInATopicThatOtherToolsShare(t *testing.T) {
	r, stored := newRig(t), make(chan string, 1)
	r.node.OnSend = func(q partition.SendRequest, _ func(partition.SendReply)) bool {
		var first record.Record
		first.Read(batch.AppendMessages(nil, q.Batch)[0].UserHeaders)
		stored <- string(first.Key)
		return false
	}
	present, to := r.signedIn(), galgo.ByKey([]byte("ada"))
	present.makeTopic(1)
	classic := r.classicSignedIn()
	wantKey := func(want string) {
		t.Helper()
		present.must(wire.OperationSendMessages, sendBody(t, s0, t0, to, "text"))
		got := <-stored
		classic.wantStatus(wire.CommandSendMessages, classic.sendBody(to, textMessages("text")...), galgo.CodeOK)
		if also := <-stored; got != want || also != want {
			t.Errorf("the keys are %q and %q, want %q", got, also, want)
		}
	}
	wantKey("")
	hash := schema.AppendOption(nil, galgo.OptionKeyHash, galgo.StringValue("kafka"))
	present.must(wire.OperationUpdateTopic, schema.UpdateTopicRequest{Stream: s0, Topic: t0, Name: "t", Options: hash}.Append(nil))
	wantKey("ada")
}
