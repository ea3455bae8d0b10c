package client

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/client/clienttest"
	"galgo/internal/protocol/iggy/wire"
)

func hasPartitions(s *clienttest.Server, n uint32) {
	ref, _ := json.Marshal(TopicRef{Name: "orders.events", Stream: "orders", Topic: "events", Partitions: n})
	s.Script(wire.CommandFindTopic, clienttest.OK(ref))
}

func valued(value string) galgo.Record { return galgo.Record{Key: []byte("k"), Value: []byte(value)} }

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestWriterKeepsTheOrderThroughRetries(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		hasPartitions(s, 1)
		var l log
		requests := 0
		s.Handle(wire.CommandSendMessages, func(r *clienttest.Request) clienttest.Answer {
			switch requests++; requests % 3 {
			case 0:
				return l.store(r)
			case 1:
				return clienttest.Deny(galgo.CodeTransientNotAccepted)
			}
			l.store(r)
			return clienttest.HangUp()
		})
		w := NewWriter(c, WriterConfig{Topic: "orders.events", BatchBytes: 1000})
		var want []string
		var next uint64
		for i := range 50 {
			want = append(want, fmt.Sprint(i))
			noError(t, w.Send(t.Context(), valued(want[i]), func(s Stored, err error) {
				if err != nil || s != (Stored{"orders.events", 0, uint64(i)}) || next != uint64(i) {
					t.Errorf("result %d is that of record %d: %+v, %v", next, i, s, err)
				}
				next++
			}))
		}
		noError(t, w.Close(t.Context()))
		if !slices.Equal(l.payloads, want) || next != 50 {
			t.Errorf("stored %v with %d results", l.payloads, next)
		}
		wantErr(t, w.Send(t.Context(), valued("late"), nil), ErrWriterClosed, NotApplied)
	})
}

func TestWriterGathersWhileABatchIsInFlight(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		hasPartitions(s, 1)
		var l log
		ready := make(chan struct{})
		s.Handle(wire.CommandSendMessages, func(r *clienttest.Request) clienttest.Answer { return l.store(r).After(ready) })
		w, want := NewWriter(c, WriterConfig{Topic: "orders.events"}), []string{"0", "1", "2", "3", "4"}
		for _, value := range want {
			noError(t, w.Send(t.Context(), valued(value), nil))
			synctest.Wait()
		}
		inFlight := len(s.Requests(wire.CommandSendMessages))
		close(ready)
		noError(t, w.Close(t.Context()))
		all := len(s.Requests(wire.CommandSendMessages))
		if inFlight != 1 || all != 2 || !slices.Equal(l.payloads, want) {
			t.Errorf("%d of %d batches were in flight at first, and they had %q; want 1 of 2", inFlight, all, l.payloads)
		}
	})
}

func TestWriterStoresNothingBehindAFailure(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		hasPartitions(s, 1)
		fail := make(chan struct{})
		s.Script(wire.CommandSendMessages, clienttest.Deny(galgo.CodeInvalidFormat).After(fail))
		w := NewWriter(c, WriterConfig{Topic: "orders.events"})
		noError(t, w.Send(t.Context(), valued("fails"), nil))
		synctest.Wait()
		var l log
		s.Handle(wire.CommandSendMessages, l.store)
		behind := make(chan error, 1)
		noError(t, w.Send(t.Context(), valued("behind"), func(_ Stored, err error) { behind <- err }))
		close(fail)
		wantCode(t, <-behind, galgo.CodeInvalidFormat, NotApplied)
		wantCode(t, w.Send(t.Context(), valued("refused"), nil), galgo.CodeInvalidFormat, NotApplied)
		wantCode(t, w.Flush(t.Context()), galgo.CodeInvalidFormat, NotApplied)
		noError(t, w.Write(t.Context(), valued("after")))

		s.Script(wire.CommandSendMessages, clienttest.Deny(galgo.CodeInvalidFormat))
		wantCode(t, w.Write(t.Context(), valued("reported at once")), galgo.CodeInvalidFormat, NotApplied)
		s.Handle(wire.CommandSendMessages, l.store)
		noError(t, w.Write(t.Context(), valued("needs no flush")))
		noError(t, w.Close(t.Context()))
		if want := []string{"after", "needs no flush"}; !slices.Equal(l.payloads, want) {
			t.Errorf("stored %q, want %q", l.payloads, want)
		}
	})
}

func TestWriterWaitsAtItsBufferLimit(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		hasPartitions(s, 4)
		s.Script(wire.CommandSendMessages, clienttest.Silence())
		w := NewWriter(c, WriterConfig{Topic: "orders.events", BufferBytes: 10_000})
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		accepted, failed := 0, 0
		for accepted <= 10 && w.Send(ctx, galgo.Record{Value: make([]byte, 1000)}, func(_ Stored, err error) { failed++ }) == nil {
			accepted++
		}
		wantErr(t, w.Close(ctx), context.DeadlineExceeded, Unknown)
		if accepted < 5 || accepted > 10 || failed != accepted {
			t.Errorf("accepted %d records of 1000 bytes, and reported %d", accepted, failed)
		}
	})
}

func TestWriterFollowsAddedPartitions(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		hasPartitions(s, 1)
		s.Handle(wire.CommandSendMessages, new(log).store)
		w, manual := NewWriter(c, WriterConfig{Topic: "orders.events"}), NewWriter(c, WriterConfig{Topic: "orders.events", ManualPartitions: true})
		noError(t, w.Write(t.Context(), galgo.Record{}))
		wantCode(t, manual.Write(t.Context(), galgo.Record{Partition: 2}), galgo.CodePartitionNotFound, NotApplied)
		hasPartitions(s, 3)
		noError(t, manual.Write(t.Context(), galgo.Record{Partition: 2}))
		time.Sleep(writerTopicTTL)
		used := map[uint32]bool{}
		for range 3 {
			records := []galgo.Record{{}}
			noError(t, w.Write(t.Context(), records...))
			used[records[0].Partition] = true
		}
		if len(used) != 3 {
			t.Errorf("three records without a key went to %v", used)
		}
		noError(t, errors.Join(w.Close(t.Context()), manual.Close(t.Context())))
	})
}

func TestWriterRefusesBadRecords(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		hasPartitions(s, 1)
		s.Handle(wire.CommandSendMessages, new(log).store)
		w, good := NewWriter(c, WriterConfig{}), galgo.Record{Topic: "orders.events"}
		large := galgo.Record{Topic: "orders.events", Value: make([]byte, 4096)}
		wantCode(t, w.Write(t.Context(), galgo.Record{}), galgo.CodeInvalidConfiguration, NotApplied)
		wantCode(t, w.Write(t.Context(), large, good), galgo.CodeTooBigMessagePayload, NotApplied)
		wantCode(t, w.Write(t.Context(), good, large), galgo.CodeTooBigMessagePayload, Unknown)
		noError(t, w.Close(t.Context()))
	}, WithFrameMax(4096))
}
