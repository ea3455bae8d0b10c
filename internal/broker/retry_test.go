package broker_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/partition"
)

// A request is retried until it is decided, or for some seconds. An unknown outcome of any attempt
// is never reported as "not accepted".
func TestInsist(t *testing.T) {
	const refused, open, ok = galgo.CodeTransientNotAccepted, galgo.CodeTransientNotCommitted, galgo.CodeOK
	for name, tc := range map[string]struct {
		codes []galgo.Code // the last one for ever
		want  galgo.Code
		lasts bool
	}{
		"done at once":            {codes: []galgo.Code{ok}, want: ok},
		"refused for good":        {codes: []galgo.Code{galgo.CodeTopicIDNotFound}, want: galgo.CodeTopicIDNotFound},
		"done after some time":    {codes: []galgo.Code{refused, open, refused, ok}, want: ok},
		"never accepted":          {codes: []galgo.Code{refused}, want: refused, lasts: true},
		"never decided":           {codes: []galgo.Code{open}, want: open, lasts: true},
		"accepted once, then not": {codes: []galgo.Code{refused, open, refused}, want: open, lasts: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c, _ := newRig(t).connect()
				start, runs := time.Now(), 0
				got := c.Retry(t.Context(), func() galgo.Code {
					runs++
					return tc.codes[min(runs, len(tc.codes))-1]
				})
				took := time.Since(start)
				if got != tc.want || runs < len(tc.codes) || runs > 100 {
					t.Errorf("%v after %d runs, want %v", got, runs, tc.want)
				}
				if tc.lasts != (took > 5*time.Second) || took > 15*time.Second {
					t.Errorf("it took %v", took)
				}
			})
		})
	}
}

// Retries end with the connection.
func TestInsistEndsWithTheContext(t *testing.T) {
	c, _ := newRig(t).connect()
	ctx, cancel := context.WithCancel(t.Context())
	runs := 0
	got := c.Retry(ctx, func() galgo.Code { runs++; cancel(); return galgo.CodeTransientNotAccepted })
	if got != galgo.CodeTransientNotAccepted || runs != 1 {
		t.Errorf("%v after %d runs, want one", got, runs)
	}
}

// A caller that has nothing else to do waits for a send.
func TestAsk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		r.makeTopic(1)
		who := r.root()
		guest := r.conn.Sessionless(&who, "")
		to, _ := r.conn.Destination(guest, stream, topic, galgo.ToPartition(0))
		place, _ := to.Choose(galgo.ToPartition(0))
		var response func(partition.SendReply)
		heard := uint64(0)
		r.node.OnSend = func(_ partition.SendRequest, done func(partition.SendReply)) bool { response = done; return true } // and nothing comes
		c, _ := r.connect()
		start := time.Now()
		_, ok := broker.Await(t.Context(), c, func(done func(partition.SendReply)) {
			c.Send(guest, broker.Batch{To: place, Records: recordsOf(t, "a")}, done)
		}, func(late partition.SendReply) { heard = late.Base })
		if took := time.Since(start); ok || took != broker.DefaultReplyTimeout {
			t.Errorf("answered: %t, after %v", ok, took)
		}
		synctest.Wait() // the node has set answer on its own goroutine
		if response(partition.SendReply{Base: 7}); heard != 7 {
			t.Error("an answer that came late was not passed on")
		}
	})
}
