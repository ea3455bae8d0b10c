//go:build linux

package test

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"galgo"
	"galgo/client"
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
