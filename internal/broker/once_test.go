package broker_test

import (
	"sync"
	"testing"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

const deleteTopic = schema.OperationDeleteTopic

var topicBody = schema.TopicRequest{Stream: stream, Topic: topic}

func createStream(c *broker.Conn, t *testing.T, name string) func(*broker.Session, broker.RequestID) metadata.Response {
	return func(s *broker.Session, r broker.RequestID) metadata.Response {
		return c.Change(t.Context(), s, r, broker.ChangeOf(schema.OperationCreateStream, schema.CreateStreamRequest{Name: name}))
	}
}

func codeOf(t *testing.T, a metadata.Response) galgo.Code {
	t.Helper()
	if a.Outcome != metadata.OutcomeReply {
		return a.Code
	}
	code, _, err := schema.SplitResult(a.Body)
	if err != nil {
		t.Fatal(err)
	}
	return code
}

// A caller without a session changes something once for each key, and each time without one.
func TestOnce(t *testing.T) {
	r := newRig(t)
	who := r.root()
	once := func(key string, sum byte, name string) metadata.Response {
		c, _ := r.connect()
		return c.ChangeOnce(t.Context(), &who, key, [16]byte{sum}, createStream(c, t, name))
	}
	firstAnswer := once("k", 1, "a")
	if code := codeOf(t, firstAnswer); code != galgo.CodeOK {
		t.Fatal(code)
	}
	if again := once("k", 1, "a"); codeOf(t, again) != galgo.CodeOK || again.Op != firstAnswer.Op {
		t.Errorf("the same key again: %+v, want the answer of op %d", again, firstAnswer.Op)
	}
	if other := once("k", 2, "b"); other.Outcome != metadata.OutcomeDrop {
		t.Errorf("another change under the same key: %+v", other)
	}
	if code := codeOf(t, once("other", 1, "a")); code != galgo.CodeStreamNameAlreadyExists {
		t.Errorf("the same change under another key: %v", code)
	}
	if code := codeOf(t, once("", 1, "b")); code != galgo.CodeOK {
		t.Errorf("without a key: %v", code)
	}
	if code := codeOf(t, once("", 1, "b")); code != galgo.CodeStreamNameAlreadyExists {
		t.Errorf("without a key again: %v", code)
	}
	if n := r.node.View().Counts().Streams; n != 2 {
		t.Errorf("%d streams, want 2", n)
	}
}

// Concurrent requests with one key take effect once, and every response is that of the one change.
func TestOnceAtTheSameTime(t *testing.T) {
	r := newRig(t)
	who := r.root()
	var all sync.WaitGroup
	for range 20 {
		all.Go(func() {
			c, _ := r.connect()
			a := c.ChangeOnce(t.Context(), &who, "k", [16]byte{1}, createStream(c, t, "a"))
			if code := codeOf(t, a); code != galgo.CodeOK && code != galgo.CodeTransientNotAccepted {
				t.Errorf("%+v", a)
			}
		})
	}
	all.Wait()
	if n := r.node.View().Counts().Streams; n != 1 {
		t.Errorf("%d streams, want 1", n)
	}
}

// A sessionless client that retries a send under its key stores one batch.
func TestGuestSendsOnce(t *testing.T) {
	r := newRig(t)
	r.makeTopic(1)
	who := r.root()
	for range 2 {
		if got := r.send(r.conn.Sessionless(&who, "k"), galgo.ToPartition(0), 1, "a"); got.Code != galgo.CodeOK || got.Base != 0 {
			t.Errorf("stored at %+v, want offset 0", got)
		}
	}
	if got := r.send(r.conn.Sessionless(&who, "other"), galgo.ToPartition(0), 1, "a"); got.Base != 1 {
		t.Errorf("another key: %+v, want offset 1", got)
	}
}
