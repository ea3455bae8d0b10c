package broker_test

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/broker/fetch"
	"galgo/internal/broker/groups"
	"galgo/internal/message/batch"
)

func payloads(t *testing.T, m *fetch.Messages) (texts []string) {
	t.Helper()
	for rest := slices.Concat(m.Chunks...); len(rest) > 0; {
		record, tail, err := batch.Split(rest)
		if err != nil {
			t.Fatal(err)
		}
		for _, message := range batch.AppendMessages(nil, record) {
			texts = append(texts, string(message.Payload))
		}
		rest = tail
	}
	return texts
}

// A node that lags behind does not say that something does not exist: its client may just have made it.
func TestPollOfWhatIsNotKnownYet(t *testing.T) {
	r := newRig(t)
	r.makeTopic(1)
	who := r.root()
	guest := r.conn.Sessionless(&who, "")
	for stale, want := range map[bool]galgo.Code{false: galgo.CodePartitionNotFound, true: galgo.CodeTransientNotAccepted} {
		r.node.Stale.Store(stale)
		if _, code := r.conn.Consumer().Poll(t.Context(), guest.Caller(1), first(1, 1)); code != want {
			t.Errorf("lags behind: %t: %v, want %v", stale, code, want)
		}
	}
}

func fetchOf(p *groups.Poll) *groups.Fetch {
	return &groups.Fetch{
		Consumer: p.Consumer, Stream: p.Stream, Topic: p.Topic, Count: p.Count, Bytes: p.Bytes,
		Targets: []groups.Target{{Partition: p.Partition.ID, Strategy: p.Strategy}},
	}
}

// A poll that waits is woken by what arrives, at once, and needs nothing while nothing happens.
func TestPollThatWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.makeTopic(1)
		who := r.root()
		guest := r.conn.Sessionless(&who, "")
		type response struct {
			texts []string
			code  galgo.Code
			took  time.Duration
		}
		poll := func(wait time.Duration, least uint32) chan response {
			c, _ := r.connect()
			done := make(chan response, 1)
			go func() {
				start := time.Now()
				f := fetchOf(first(0, 100))
				f.Wait, f.MinCount = wait, least
				sections, code := c.Consumer().Fetch(t.Context(), guest.Caller(1), f)
				a := response{code: code, took: time.Since(start)}
				if code == galgo.CodeOK && sections[0].Messages != nil {
					a.texts = payloads(t, sections[0].Messages)
				}
				sections.Release()
				done <- a
			}()
			return done
		}
		if a := <-poll(0, 1); a.took != 0 || len(a.texts) != 0 {
			t.Errorf("a poll that does not wait: %+v", a)
		}
		if a := <-poll(time.Minute, 1); a.took != 30*time.Second || len(a.texts) != 0 || a.code != galgo.CodeOK {
			t.Errorf("nothing arrives within the longest wait: %+v", a)
		}
		any, much := poll(time.Hour, 1), poll(time.Hour, 3)
		synctest.Wait()
		if n := r.node.Watching(); n != 2 {
			t.Fatalf("%d polls wait, want 2", n)
		}
		time.Sleep(time.Second)
		r.send(guest, galgo.ToPartition(0), 0, "a")
		if a := <-any; a.took != time.Second || !slices.Equal(a.texts, []string{"a"}) {
			t.Errorf("one message arrives after a second: %+v", a)
		}
		time.Sleep(time.Second)
		r.send(guest, galgo.ToPartition(0), 0, "b")
		synctest.Wait()
		select {
		case a := <-much:
			t.Errorf("served with less than it wants: %+v", a)
		default:
		}
		time.Sleep(time.Second)
		r.send(guest, galgo.ToPartition(0), 0, "c")
		if a := <-much; a.took != 3*time.Second || !slices.Equal(a.texts, []string{"a", "b", "c"}) {
			t.Errorf("enough arrives after three seconds: %+v", a)
		}
		if n := r.node.Watching(); n != 0 {
			t.Errorf("%d polls are still waited for", n)
		}
		// What is there is served when the time is over, be it enough or not.
		if a := <-poll(time.Second, 4); a.took != time.Second || len(a.texts) != 3 {
			t.Errorf("less than enough: %+v", a)
		}
		r.node.AsRoot(t, deleteTopic, topicBody)
		if a := <-poll(time.Second, 1); a.code != galgo.CodeTopicNameNotFound && a.code != galgo.CodeTopicIDNotFound {
			t.Errorf("a topic that is gone: %+v", a)
		}
	})
}
