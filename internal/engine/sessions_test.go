package engine

import (
	"fmt"
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/storage/disk/memdisk"
)

// The client table has room for two, so a third login evicts a client. What that client repeats in
// its old session is not run: the answer is that the session was evicted, also after a restart.
func TestRepeatAfterEviction(t *testing.T) {
	c := worldConfig()
	d := healthy()
	w, err := open(t, d, c, 1, 1_000_000)
	if err != nil {
		t.Fatal(err)
	}
	w.bootstrap()
	body, err := metadata.Configure{Settings: metadata.Settings{ClientsMax: 2}}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	if _, ok := w.metadata(metadata.Request{Operation: schema.OperationConfigure, Body: body}); !ok {
		t.Fatal(w.failed)
	}
	a, _ := w.login(galgo.ClientID{1})
	request := metadata.Request{
		Operation: schema.OperationCreateStream, Client: a.id, Session: a.epoch, Request: 1, Body: schema.CreateStreamRequest{Name: "once"}.Append(nil),
	}
	if r, ok := w.metadata(request); !ok || r.Outcome != metadata.OutcomeReply {
		t.Fatalf("%+v", r)
	}
	for i := range 3 {
		if _, ok := w.login(galgo.ClientID{byte(10 + i)}); !ok {
			t.Fatal(w.failed)
		}
	}
	for _, when := range []string{"at once", "after a restart"} {
		r, ok := w.metadata(request)
		if !ok || r.Outcome != metadata.OutcomeEvict || r.Reason != schema.EndUnknown {
			t.Errorf("%s: %+v, want an eviction", when, r)
		}
		if n := w.engine.View().Counts().Streams; n != 1 {
			t.Errorf("%s: %d streams: the request ran again", when, n)
		}
		if w, err = open(t, d.PowerLoss(nil), c, 2, 2_000_000); err != nil {
			t.Fatal(err)
		}
	}
	// A login tells the client whether the table still has its earlier requests.
	born := func(id galgo.ClientID) uint64 {
		r, _ := w.metadata(metadata.Request{Operation: schema.OperationRegister, Client: id, Body: rootPassword(2)})
		return r.Born
	}
	kept, anew := galgo.ClientID{12}, a.id
	first := born(kept)
	if w, err = open(t, w.disk.(*memdisk.Disk).PowerLoss(nil), c, 3, 3_000_000); err != nil {
		t.Fatal(err)
	}
	if again := born(kept); first == 0 || again != first {
		t.Errorf("an entry that was kept is told as %d, before as %d", again, first)
	}
	if again := born(anew); again == a.epoch || again <= first {
		t.Errorf("an entry that was evicted is told as %d, before as %d", again, a.epoch)
	}
}

// A session that logged out stays gone after a restart, from the log and from a snapshot.
func TestLogoutOverARestart(t *testing.T) {
	for _, checkpoint := range []bool{false, true} {
		d := healthy()
		w, c := openWithTopic(t, d, 1)
		s, _ := w.login(galgo.ClientID{5})
		if r, ok := w.metadata(metadata.Request{Operation: schema.OperationLogout, Client: s.id, Session: s.epoch, Request: 1}); !ok || r.Outcome != metadata.OutcomeReply {
			t.Fatalf("%+v", r)
		}
		if checkpoint && !w.checkpoint() {
			t.Fatal(w.failed)
		}
		w, err := open(t, d.PowerLoss(nil), worldConfig(), 2, 2_000_000)
		if err != nil {
			t.Fatal(err)
		}
		if r, _ := w.call(s, schema.OperationCreateStream, schema.CreateStreamRequest{Name: "x"}.Append(nil)); r.Outcome != metadata.OutcomeEvict {
			t.Errorf("checkpoint %v: a session that logged out gets %+v", checkpoint, r)
		}
		if r, _ := w.call(c.admin, schema.OperationCreateStream, schema.CreateStreamRequest{Name: "x"}.Append(nil)); r.Outcome != metadata.OutcomeReply {
			t.Errorf("checkpoint %v: the other session gets %+v", checkpoint, r)
		}
	}
}

// A thousand clients connect and disconnect. The client table keeps to its configured size, nobody
// is refused, and a client that is still connected is not evicted to make room.
func TestAThousandClientsComeAndGo(t *testing.T) {
	w, c := openWithTopic(t, healthy(), 1)
	for i := range 1000 {
		s, ok := w.login(galgo.ClientID{byte(i), byte(i >> 8), 1})
		if !ok {
			t.Fatalf("login %d: %v", i, w.failed)
		}
		if _, ok := w.metadata(metadata.Request{Operation: schema.OperationDetach, Client: s.id, Session: s.epoch}); !ok {
			t.Fatalf("detach %d: %v", i, w.failed)
		}
	}
	if n := w.engine.View().Counts().Clients; n > 64 {
		t.Errorf("%d sessions in a table of 64", n)
	}
	if !c.call(w, schema.OperationCreateStream, schema.CreateStreamRequest{Name: "still here"}.Append(nil)) {
		t.Error("the session that stayed is gone")
	}
}

// A client has at most one metadata request in the pipeline, so that its request numbers commit in
// order.
func TestOneMetadataRequestOfAClient(t *testing.T) {
	w, err := open(t, healthy(), worldConfig(), 1, 1_000_000)
	if err != nil {
		t.Fatal(err)
	}
	w.bootstrap()
	s, _ := w.login(galgo.ClientID{1})
	var answers []metadata.Response
	for n := range uint64(2) {
		w.engine.Metadata(metadata.Request{
			Operation: schema.OperationCreateStream, Client: s.id, Session: s.epoch, Request: n + 1, Body: schema.CreateStreamRequest{Name: fmt.Sprint(n)}.Append(nil),
		}, func(r metadata.Response) { answers = append(answers, r) })
	}
	w.settle()
	if len(answers) != 2 || answers[0].Code != galgo.CodeTransientNotCommitted || answers[1].Outcome != metadata.OutcomeReply {
		t.Errorf("answers %+v; want the second to wait and the first to run", answers)
	}
}

// When a client is told that an operation is done, every reader sees the result, and the
// partitions of a new topic take messages.
func TestAnswersComeAfterWhatTheySay(t *testing.T) {
	w, err := open(t, healthy(), worldConfig(), 1, 1_000_000)
	if err != nil {
		t.Fatal(err)
	}
	w.bootstrap()
	s, _ := w.login(galgo.ClientID{1})
	answered := 0
	ask := func(op schema.Operation, body []byte, check func() bool) {
		s.request++
		w.engine.Metadata(metadata.Request{Operation: op, Client: s.id, Session: s.epoch, Request: s.request, Body: body}, func(r metadata.Response) {
			answered++
			if !check() {
				t.Errorf("operation %v is answered before it shows", op)
			}
			if w.engine.CommitOp() < r.Op {
				t.Errorf("operation %v is answered at op %d, readers are at op %d", op, r.Op, w.engine.CommitOp())
			}
		})
		w.settle()
	}
	ask(schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s"}.Append(nil), func() bool {
		_, ok := w.engine.View().Stream(galgo.NamedID("s"))
		return ok
	})
	ask(schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Partitions: 3, Name: "t"}.Append(nil), func() bool {
		return len(w.engine.data[0].Groups()) == 3
	})
	ask(schema.OperationDeleteTopic, topicBody("t"), func() bool { return len(w.engine.data[0].Groups()) == 0 })
	if answered != 3 {
		t.Fatalf("%d answers (%v)", answered, w.failed)
	}
}
