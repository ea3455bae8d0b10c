package client

import (
	"context"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"pgregory.net/rapid"

	"galgo"
	"galgo/client/clienttest"
	"galgo/internal/protocol/iggy/wire"
)

func (c *Client) sendOne(ctx context.Context, payload string) (Placement, error) {
	return c.SendMessages(ctx, orders, events, galgo.ToPartition(0), []galgo.Message{message(payload)})
}

func TestSendReturnsItsPlacement(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		want := Placement{StreamID: 1, TopicID: 2, PartitionID: 3, BaseOffset: 4}
		s.Script(wire.CommandSendMessages, clienttest.OK(wire.AppendSendConfirmations(nil, wire.SendConfirmation(want))))
		got, err := c.SendMessages(t.Context(), orders, events, galgo.ToPartition(3), []galgo.Message{{Payload: []byte("a")}, {Payload: []byte("b")}})
		if err != nil || got != want {
			t.Fatalf("placed at %+v, %v, want %+v", got, err, want)
		}
		r, err := wire.DecodeSendMessagesRequest(s.Requests(wire.CommandSendMessages)[0].Body)
		if err != nil || r.CheckBatch() != nil || r.MessagesCount != 2 || r.Partitioning.PartitionID != 3 {
			t.Fatalf("request %+v, %v", r, err)
		}
		ids := map[[16]byte]bool{}
		for it := r.Batch.Frames(); it.Next(); {
			ids[it.Frame().ID()] = true
		}
		if len(ids) != 2 || ids[[16]byte{}] || r.Batch.OriginTimestamp() != uint64(time.Now().UnixMicro()) {
			t.Fatalf("ids %v at %d, want two ids that are not zero and the present time", ids, r.Batch.OriginTimestamp())
		}
	})
}

func TestSendLeavesTheCallersMessagesAlone(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		s.Handle(wire.CommandSendMessages, new(log).store)
		messages := []galgo.Message{{Payload: []byte("a")}}
		if _, err := c.SendMessages(t.Context(), orders, events, galgo.ToPartition(0), messages); err != nil {
			t.Fatal(err)
		}
		if messages[0].ID != (galgo.MessageID{}) || messages[0].Timestamp != 0 {
			t.Fatalf("message is now %+v", messages[0])
		}
	})
}

func TestSendWithoutAConfirmation(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		for name, payload := range map[string][]byte{"none": nil, "count 0": {0, 0, 0, 0}, "cut": {1, 0, 0, 0, 9}} {
			s.Script(wire.CommandSendMessages, clienttest.OK(payload))
			if _, err := c.sendOne(t.Context(), "a"); err == nil || OutcomeOf(err) != Applied {
				t.Errorf("%s: error %v with outcome %v, want one that says it was applied", name, err, OutcomeOf(err))
			}
		}
	})
}

func TestLostResponsesOfFiveSends(t *testing.T) {
	for _, committed := range []bool{true, false} {
		t.Run(fmt.Sprintf("committed=%v", committed), func(t *testing.T) {
			bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
				var l log
				n := 0
				s.Handle(wire.CommandSendMessages, func(r *clienttest.Request) clienttest.Answer {
					answer := clienttest.Silence()
					if n++; n > 5 {
						return l.store(r)
					}
					if committed {
						l.store(r)
					}
					if n == 5 {
						answer = clienttest.HangUp()
					}
					return answer
				})
				got := make([]uint64, 5)
				errs := make(chan error)
				for i := range got {
					go func() {
						p, err := c.sendOne(background(), fmt.Sprint(i))
						got[i] = p.BaseOffset
						errs <- err
					}()
					synctest.Wait() // so that they go out in this order
				}
				for range got {
					if err := <-errs; err != nil {
						t.Fatal(err)
					}
				}
				if want := []string{"0", "1", "2", "3", "4"}; !slices.Equal(l.payloads, want) {
					t.Fatalf("stored %v, want %v: each once and in order", l.payloads, want)
				}
				if want := []uint64{0, 1, 2, 3, 4}; !slices.Equal(got, want) {
					t.Fatalf("told offsets %v, want those of the first storing, %v", got, want)
				}
			})
		})
	}
}

func TestSendAcrossALostSession(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		var l log
		n := 0
		s.Handle(wire.CommandSendMessages, func(r *clienttest.Request) clienttest.Answer {
			if n++; n == 1 {
				l.store(r)
				return clienttest.HangUp()
			}
			return l.store(r)
		})
		s.Forget()
		if p, err := c.sendOne(t.Context(), "a"); err != nil || p.BaseOffset != 0 || len(l.payloads) != 1 {
			t.Fatalf("offset %d, %v, stored %v: a send does not need the session to be recognised", p.BaseOffset, err, l.payloads)
		}
		sameBytes(t, s.Requests(wire.CommandSendMessages), 2)
	})
}

func TestSendAfterARetriableError(t *testing.T) {
	for _, code := range []galgo.Code{galgo.CodeTransientNotCommitted, galgo.CodeTransientNotAccepted} {
		bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
			var l log
			n := 0
			s.Handle(wire.CommandSendMessages, func(r *clienttest.Request) clienttest.Answer {
				if n++; n == 1 {
					return clienttest.Deny(code)
				}
				return l.store(r)
			})
			if _, err := c.sendOne(t.Context(), "a"); err != nil {
				t.Fatal(err)
			}
			sameBytes(t, s.Requests(wire.CommandSendMessages), 2)
		})
	}
}

func TestSendThatFailsAfterAnUnknownOutcome(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		s.Script(wire.CommandSendMessages, clienttest.HangUp(), clienttest.Deny(galgo.CodeResourceNotFound))
		_, err := c.sendOne(t.Context(), "a")
		wantCode(t, err, galgo.CodeResourceNotFound, Unknown)
	})
}

func TestSendTooLargeForAFrame(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		_, err := c.sendOne(t.Context(), string(make([]byte, 4000)))
		wantCode(t, err, galgo.CodeTooBigMessagePayload, NotApplied)
	}, WithFrameMax(4096))
}

func TestBalancedAndKeyedSends(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		s.Handle(wire.CommandSendMessages, new(log).store)
		s.Script(wire.CommandGetTopic, clienttest.OK(topicReply(3)))
		var got []uint32
		for range 4 {
			p, err := c.SendMessages(t.Context(), orders, events, galgo.Balanced(), []galgo.Message{message("a")})
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, p.PartitionID)
		}
		if want := []uint32{0, 1, 2, 0}; !slices.Equal(got, want) {
			t.Fatalf("balanced over %v, want %v", got, want)
		}
		key := galgo.ByKey([]byte("vec-order-key-1"))
		if p, err := c.SendMessages(t.Context(), orders, events, key, []galgo.Message{message("a")}); err != nil || p.PartitionID != 2 {
			t.Fatalf("key went to partition %d, %v, want 2", p.PartitionID, err)
		}
		if n := len(s.Requests(wire.CommandGetTopic)); n != 1 {
			t.Fatalf("topic read %d times, want once", n)
		}
		time.Sleep(topicCacheTTL + 1)
		s.Script(wire.CommandGetTopic, clienttest.OK(topicReply(0)))
		_, err := c.SendMessages(t.Context(), orders, events, galgo.Balanced(), []galgo.Message{message("a")})
		wantCode(t, err, galgo.CodeNoPartitions, NotApplied)
	})
}

func TestRemovedPartitionIsNoticed(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		var l log
		s.Handle(wire.CommandSendMessages, func(r *clienttest.Request) clienttest.Answer {
			if send, _ := wire.DecodeSendMessagesRequest(r.Body); send.Partitioning.PartitionID > 0 {
				return clienttest.Deny(galgo.CodeResourceNotFound)
			}
			return l.store(r)
		})
		s.Script(wire.CommandGetTopic, clienttest.OK(topicReply(2)), clienttest.OK(topicReply(1)))
		for range 3 {
			if _, err := c.SendMessages(t.Context(), orders, events, galgo.Balanced(), []galgo.Message{message("a")}); err != nil {
				t.Fatal(err)
			}
		}
		_, err := c.SendMessages(t.Context(), orders, events, galgo.ToPartition(1), []galgo.Message{message("a")})
		wantCode(t, err, galgo.CodeResourceNotFound, NotApplied)
	})
}

// TestWindowKeepsSendsRecognisable stores, refuses and retries sends in random order at a server
// that remembers 64 of them. The server must deduplicate every retry.
func TestWindowKeepsSendsRecognisable(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w, l := newWindow(), log{}
		var out []uint64 // numbers of unacknowledged sends
		stored := map[uint64]bool{}
		t.Repeat(map[string]func(*rapid.T){
			"send": func(t *rapid.T) {
				if n, _ := w.try(); n != 0 {
					out = append(out, n)
				}
			},
			"arrive": func(t *rapid.T) {
				if len(out) == 0 {
					t.Skip()
				}
				i := rapid.IntRange(0, len(out)-1).Draw(t, "which")
				n := out[i]
				_, known := l.bases[n]
				switch {
				case known:
				case stored[n]:
					t.Fatalf("send %d was stored and is forgotten: it would be stored again or refused", n)
				case n <= l.floor:
					t.Fatalf("send %d is new and looks too old: forgotten up to %d", n, l.floor)
				default:
					l.remember(n, n)
					stored[n] = true
				}
				if rapid.Bool().Draw(t, "answered") {
					out = slices.Delete(out, i, i+1)
					w.release(n)
				}
			},
			"": func(t *rapid.T) {
				if len(out) > SendsInFlightMax {
					t.Fatalf("%d sends are out, limit %d", len(out), SendsInFlightMax)
				}
			},
		})
	})
}

func TestWindowWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWindow()
		for n := range uint64(SendsInFlightMax) {
			if got := w.acquire(t.Context(), nil); got != n+1 {
				t.Fatalf("number %d, want %d", got, n+1)
			}
		}
		w.release(2) // not the lowest: no room
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if got := w.acquire(ctx, nil); got != 0 {
			t.Fatalf("number %d beyond the window", got)
		}
		got := make(chan uint64)
		go func() { got <- w.acquire(t.Context(), nil) }()
		synctest.Wait()
		w.release(1)
		if n := <-got; n != SendsInFlightMax+1 {
			t.Fatalf("number %d, want %d", n, SendsInFlightMax+1)
		}
	})
}

// TestWindowAtItsWorst stores a send, then all others that can be stored before its retry: those
// with lower numbers that were in flight with it, and all with higher numbers that the window
// allows.
func TestWindowAtItsWorst(t *testing.T) {
	w, l := newWindow(), log{}
	take := func() uint64 {
		n, _ := w.try()
		if n == 0 {
			t.Fatal("the window is full too early")
		}
		return n
	}
	store := func(n uint64) { l.remember(n, n); w.release(n) }
	var lower []uint64
	for range SendsInFlightMax - 1 {
		lower = append(lower, take())
	}
	first := take()
	l.remember(first, first) // its answer is lost
	for _, n := range lower {
		store(n)
	}
	for range SendsInFlightMax - 1 {
		store(take())
	}
	if n, _ := w.try(); n != 0 {
		t.Fatalf("number %d is given out while %d waits", n, first)
	}
	if _, known := l.bases[first]; !known {
		t.Fatalf("send %d is forgotten by a server that remembers %d", first, ringSize)
	}
}

// TestFrameIsNotReusedWhileItIsWritten has a server answer before it has read the whole
// request. The bytes that it reads later must still be those of the request, even if the
// client sends others in the meantime.
func TestFrameIsNotReusedWhileItIsWritten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		theirs, ours := net.Pipe()
		defer ours.Close()
		c, err := Dial(t.Context(), "pipe", WithHeartbeat(0), WithDialer(func(context.Context, string) (net.Conn, error) { return theirs, nil }))
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		done := make(chan error, 1)
		send := func(payload string) {
			_, err := c.sendOne(background(), payload)
			done <- err
		}
		go send(strings.Repeat("a", 4000))
		head := make([]byte, wire.HeaderSize)
		if _, err := io.ReadFull(ours, head); err != nil {
			t.Fatal(err)
		}
		h, err := wire.DecodeRequestHeader(head)
		if err != nil {
			t.Fatal(err)
		}
		reply := wire.ReplyTo(&h, galgo.CodeOK)
		if _, err := ours.Write(reply.AppendFrame(nil, wire.AppendSendConfirmations(nil, wire.SendConfirmation{}))); err != nil {
			t.Fatal(err)
		}
		if err := <-done; err != nil {
			t.Fatal(err)
		}
		go send(strings.Repeat("b", 4000))
		synctest.Wait()
		body := make([]byte, h.Size-wire.HeaderSize)
		if _, err := io.ReadFull(ours, body); err != nil {
			t.Fatal(err)
		}
		if !h.ChecksumMatches(body) {
			t.Fatal("the body does not match the checksum: its memory was used for the next request")
		}
		ours.Close()
		go io.Copy(io.Discard, ours)
		c.calls.pending.fail(ErrClosed) // there is no server to answer the second
		<-done
	})
}
