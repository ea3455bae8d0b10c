//go:build linux

package test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// numbering sends the numbers from 0 with a Writer, and checks that the members of a group get those of each key in order.
type numbering struct {
	t       *testing.T
	sent    atomic.Int64
	got     atomic.Int64 // without repeats
	mu      sync.Mutex
	next    [numberingKeys]int64 // how many numbers of each key were read
	offsets map[int64]uint64     // by number
}

const numberingKeys = 16

func (n *numbering) write(ctx context.Context, c *client.Client) {
	w := client.NewWriter(c, client.WriterConfig{Topic: "s.t", BufferBytes: 64 << 10})
	var err error
	for i := int64(0); ctx.Err() == nil && err == nil; i = n.sent.Add(1) {
		err = w.Send(context.Background(), galgo.Record{Key: fmt.Append(nil, i%numberingKeys), Value: fmt.Append(nil, i)}, nil)
		if i%50 == 0 {
			time.Sleep(5 * time.Millisecond)
		}
	}
	if err := errors.Join(err, w.Close(context.Background())); err != nil {
		n.t.Error(err)
	}
}

func (n *numbering) read(ctx context.Context, c *client.Client) {
	r, err := client.NewReader(c, client.ReaderConfig{Topics: []string{"s.t"}, Group: "g"})
	if err == nil {
		defer r.Close(ctx)
		err = r.Run(ctx, n.handle)
	}
	if !errors.Is(err, context.Canceled) {
		n.t.Error(err)
	}
}

func (n *numbering) handle(_ context.Context, r *galgo.Record) error {
	i, err := strconv.ParseInt(string(r.Value), 10, 64)
	n.mu.Lock()
	defer n.mu.Unlock()
	switch next := &n.next[i%numberingKeys]; {
	case i/numberingKeys > *next:
		return fmt.Errorf("got %d before %d", i, *next*numberingKeys+i%numberingKeys)
	case i/numberingKeys == *next:
		*next++
		n.offsets[i] = r.Offset
		n.got.Add(1)
	case n.offsets[i] != r.Offset:
		return fmt.Errorf("%d is stored at the offsets %d and %d", i, n.offsets[i], r.Offset)
	}
	return err
}

// killInTurn kills and starts each server while a Writer and two members of a group are at work.
func killInTurn(t *testing.T, f fleet) {
	f.start()
	createTopic(t, f.dial(0), 4)
	n := &numbering{t: t, offsets: map[int64]uint64{}}
	var writer, readers sync.WaitGroup
	defer readers.Wait()
	defer writer.Wait()
	reading, stopReading := context.WithCancel(t.Context())
	defer stopReading()
	writing, stopWriting := context.WithCancel(reading)
	defer stopWriting()
	c := f.dial(0)
	writer.Go(func() { n.write(writing, c) })
	for i := range 2 {
		c := f.dial((1 + i) % len(f))
		readers.Go(func() { n.read(reading, c) })
	}
	progress := func() {
		goal := n.sent.Load() + 1000
		until(t, "the group has read more", func() bool { return n.got.Load() > goal || t.Failed() })
	}
	for _, s := range f {
		progress()
		if s.kill(); len(f) > 1 {
			progress()
		}
		s.start()
	}
	progress()
	stopWriting()
	writer.Wait()
	until(t, "the group has read everything", func() bool { return n.got.Load() == n.sent.Load() || t.Failed() })
}

func TestWriterAndReadersOutliveKilledNodes(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	t.Run("one", func(t *testing.T) { killInTurn(t, fleet{newServer(t)}) })
	t.Run("three", func(t *testing.T) { killInTurn(t, newFleet(t, 3)) })
}

func TestGoClientAtTheEarlierRelease(t *testing.T) {
	if earlierRelease == "" {
		t.Skip("run by make upgrade")
	}
	s := newServer(t)
	s.binary = earlierRelease
	killInTurn(t, fleet{s})
}

func TestReaderOverEveryTransport(t *testing.T) {
	t.Parallel()
	s, cert := securedServer(t)
	s.start()
	at, ctx := s.bound(), t.Context()
	createTopic(t, s.dialOver(at.TCP, cert), 2)
	for transport, address := range map[client.Transport]string{client.TCP: at.TCP, client.QUIC: at.QUIC, client.WebSocket: at.WebSocket} {
		c := s.dialOver(address, cert, client.WithTransport(transport))
		w, sizes := client.NewWriter(c, client.WriterConfig{Topic: "s.t"}), []int{1, 5 << 20, 2}
		var unsent []int
		r, err := client.NewReader(c, client.ReaderConfig{Topics: []string{"s.t"}, Group: fmt.Sprint(transport), Start: client.End(), OnIdle: func() {
			for _, size := range unsent { // The fetch is under way on the same connection.
				check(t, w.Write(ctx, galgo.Record{Value: make([]byte, size)}))
			}
			unsent = nil
		}})
		check(t, err)
		for _, size := range sizes {
			unsent = []int{size}
			if record, err := r.Next(ctx); err != nil || len(record.Value) != size {
				t.Fatalf("%v: no record of %d bytes: %v", transport, size, err)
			}
		}
		check(t, errors.Join(r.Close(ctx), w.Close(ctx)))
	}
}

// A member that has fetched records and will not commit them must not keep a partition for the rebalancing timeout.
func TestReaderReleasesWhatItHasFetchedAhead(t *testing.T) {
	t.Parallel()
	s := newServer(t, "GALGO_CONSUMER_GROUP_REBALANCING_TIMEOUT=1h")
	s.start()
	ctx, c := t.Context(), s.dial()
	createTopic(t, c, 2)
	w := client.NewWriter(c, client.WriterConfig{Topic: "s.t", ManualPartitions: true})
	check(t, errors.Join(w.Write(ctx, galgo.Record{Partition: 0}, galgo.Record{Partition: 1}), w.Close(ctx)))
	member := func() *client.Reader {
		r, err := client.NewReader(s.dial(), client.ReaderConfig{Topics: []string{"s.t"}, Group: "g", ManualCommit: true})
		check(t, err)
		t.Cleanup(func() { r.Close(ctx) })
		return r
	}
	reads := func(r *client.Reader) bool {
		ctx, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
		defer cancel()
		_, err := r.Next(ctx)
		return err == nil
	}
	first, second := member(), member()
	for range 2 {
		_, err := first.Next(ctx)
		check(t, err)
	}
	until(t, "the second member has a partition", func() bool { reads(first); return reads(second) })
}

func TestOnlyTheSeeksOfAReaderAreAudited(t *testing.T) {
	t.Parallel()
	s := newServer(t)
	s.start()
	ctx, c := t.Context(), s.dial()
	createTopic(t, c, 1)
	w := client.NewWriter(c, client.WriterConfig{Topic: "s.t"})
	check(t, errors.Join(w.Write(ctx, make([]galgo.Record, 5)...), w.Close(ctx)))
	r, err := client.NewReader(c, client.ReaderConfig{Topics: []string{"s.t"}, Group: "g"})
	check(t, err)
	for range 5 {
		_, err := r.Next(ctx)
		check(t, errors.Join(err, r.Commit(ctx)))
	}
	check(t, errors.Join(r.Seek(ctx, client.AtOffset(2)), r.Close(ctx)))
	s.stop()
	if n := strings.Count(s.output.String(), "store offset"); n != 1 {
		t.Errorf("%d offsets were audited, want 1:\n%s", n, s.output)
	}
}
