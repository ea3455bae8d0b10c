package httpapi

import (
	"context"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/partition"
)

const send, withKey = "POST /send/s/t", "Idempotency-Key: k"

// answerSends makes the node respond to its next sends with a code. It stores those whose outcome
// it reports as unknown.
func (r *rig) answerSends(code galgo.Code, times int) {
	r.node.Between(func() {
		r.node.OnSend = func(req partition.SendRequest, done func(partition.SendReply)) bool {
			if times--; times < 0 {
				return false
			}
			if code == galgo.CodeTransientNotCommitted {
				r.node.Store(req)
			}
			done(partition.SendReply{Code: code})
			return true
		}
	})
}

const always = 1 << 30

// hangUp sends a request and closes the connection without reading the response.
func (r *rig) hangUp(line string) {
	c := r.pipes.dial()
	c.Write([]byte(line + " HTTP/1.1\r\nHost: localhost\r\nAuthorization: Bearer " + r.token + "\r\n\r\n"))
	synctest.Wait()
	c.Close()
	synctest.Wait()
}

func TestEqualSendsThatAreAnsweredAreTwo(t *testing.T) {
	inRig(t, func(r *rig) {
		for range 7 {
			r.want(200, send, "a b")
		}
		r.wantStored(14)
		if n := len(r.senders.free); n != 1 {
			t.Errorf("%d client ids for one request at a time", n)
		}
	})
}

func TestTheServerRetriesASendWithUnknownOutcome(t *testing.T) {
	inRig(t, func(r *rig) {
		r.answerSends(galgo.CodeTransientNotCommitted, 5)
		r.want(200, send, "a b c d")
		r.wantStored(4)
	})
}

func TestRetryAfterAnUnknownOutcome(t *testing.T) {
	inRig(t, func(r *rig) {
		r.answerSends(galgo.CodeTransientNotAccepted, always)
		r.want(503, send, "a")
		r.answerSends(galgo.CodeTransientNotCommitted, always)
		r.want(504, send, "a")
		r.answerSends(galgo.CodeTransientNotAccepted, always)
		r.want(504, send, "a") // 503 would say that nothing was stored
		r.answerSends(0, 0)
		r.want(200, send, "b")
		r.signIn("iggy", "iggy").want(200, send, "a") // of another client
		r.wantStored(3)
		r.want(200, send, "a")
		r.wantStored(3)
		r.want(200, send, "a")
		r.wantStored(4)
	})
}

func TestASendThatComesAgainAfterALostConnection(t *testing.T) {
	for pause, want := range map[time.Duration]uint64{unacknowledgedTTL / 2: 1, unacknowledgedTTL: 2} {
		inRig(t, func(r *rig) {
			r.answerSends(galgo.CodeTransientNotCommitted, always)
			ctx, cancel := context.WithTimeout(r.Context(), time.Second)
			defer cancel()
			if _, _, err := r.do(ctx, send, "a"); err == nil {
				r.Fatal("an open outcome was told within a second")
			}
			time.Sleep(pause)
			r.answerSends(0, 0)
			r.want(200, send, "a")
			r.wantStored(want)
		})
	}
}

func TestARefusalNamesThePartsThatAreStored(t *testing.T) {
	inRig(t, func(r *rig) {
		r.answerSends(galgo.CodeTopicFull, 1)
		if got := r.want(400, send, "a b c"); !strings.Contains(got, "for the partitions 1 2") {
			t.Error(got)
		}
	})
}

func TestASendWithAKey(t *testing.T) {
	inRig(t, func(r *rig) {
		r.want(200, send, "turn") // so that the round-robin positions of the two servers differ
		r.answerSends(galgo.CodeTransientNotCommitted, 9)
		var atOnce sync.WaitGroup
		for range 8 {
			atOnce.Go(func() { r.do(r.Context(), send, "a b", withKey) })
		}
		atOnce.Wait()
		if here, there := r.want(200, send, "a b", withKey), newRig(r.T, r.node).want(200, send, "a b", withKey); here != there {
			t.Errorf("one node answers %s, another %s", here, there)
		}
		r.want(422, send, "c", withKey)
		r.want(400, send, "c", withKey+strings.Repeat("k", idempotencyKeyMax))
		r.wantStored(3)
		newRig(r.T, r.node).want(200, send, "c", withKey) // it cannot recognise the retry, and must not drop the message
		r.wantStored(4)
		r.node.AddUser(t, "ann", "secret", true, new(galgo.AllPermissions()))
		r.signIn("ann", "secret").want(200, send, "a b", withKey)
		r.wantStored(6)
	})
}

func TestAChangeRunsOnce(t *testing.T) {
	inRig(t, func(r *rig) {
		want := func(partitions, clients int) {
			t.Helper()
			if n := r.node.View().Counts(); int(n.Partitions) != partitions || int(n.Clients) != clients {
				r.Fatalf("%d partitions and %d entries of the client table, want %d and %d", n.Partitions, n.Clients, partitions, clients)
			}
		}
		r.onGrowth(never)
		r.hangUp("POST /grow")
		want(4, 1)
		r.want(200, "POST /grow", "")
		want(4, 0)
		r.onGrowth(func(done func(metadata.Response)) {
			done(metadata.Response{Outcome: metadata.OutcomeResult, Code: galgo.CodeTransientNotCommitted})
		})
		r.want(200, "POST /grow", "")
		want(5, 0)
		r.want(200, "POST /grow", "", withKey)
		newRig(r.T, r.node).want(200, "POST /grow", "", withKey)
		newRig(r.T, r.node).want(422, "POST /grow?other", "", withKey)
		want(6, 1)
	})
}

func TestAPollThatCommitsComesAgain(t *testing.T) {
	inRig(t, func(r *rig) {
		r.want(200, send, "a b c d e f g h i")
		first := r.want(200, "GET /next", "")
		r.hangUp("GET /next")
		if got := first + r.want(200, "GET /next", "") + r.want(200, "GET /next", ""); got != "012" {
			t.Errorf("the client got the offsets %s", got)
		}
	})
}

func TestStatusesThatClientsWouldMisread(t *testing.T) {
	inRig(t, func(r *rig) {
		r.answerSends(galgo.CodeTransientNotCommitted, always)
		for client, status := range map[string]int{"0.8.0&context=csharp-sdk": 500, "0.9.0&context=csharp-sdk": 504, "0.11.0": 409, "0.11.1-edge.9": 504} {
			r.signIn("iggy", "iggy?version="+client).want(status, send, "a")
		}
	})
}

func TestAttemptCacheIsBounded(t *testing.T) {
	s := attemptCache{weightMax: cacheWeightMax}
	for i := range cacheWeightMax {
		s.put(&attempt{name: digestOf("%d", i), send: sending{parts: make([]sentPart, 3)}}, time.Hour)
	}
	if len(s.byName) != cacheWeightMax/4 || s.take(digestOf("%d", cacheWeightMax-1)) == nil {
		t.Errorf("%d attempts are kept, want the newest %d", len(s.byName), cacheWeightMax/4)
	}
}
