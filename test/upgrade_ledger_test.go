//go:build linux

package test

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"sync"

	"galgo"
	"galgo/client"
)

// acknowledgements is the ledger of what a cluster had acknowledged when it was killed under load.
type acknowledgements struct {
	Messages [3]int `json:"messages"` // of each producer, in s.t
	Streams  int    `json:"streams"`
}

// lateTopic is created when one node of a cluster is dead already, which so knows nothing of it.
const lateTopic = "s.late"

// killUnderLoad kills the last node before the others, so that their logs end at different ops.
func (r *release) killUnderLoad() (acknowledged acknowledgements) {
	ctx, cancel := context.WithCancel(r.t.Context())
	admin := r.dial(0)
	createTopic(r.t, admin, 1)
	var clients sync.WaitGroup
	var mu sync.Mutex
	repeat := func(count *int, request func(c *client.Client, n int) error) {
		c := r.dial(0)
		clients.Go(func() {
			for n := 0; request(c, n) == nil; n++ {
				mu.Lock()
				*count = n + 1
				mu.Unlock()
			}
		})
	}
	for producer := range acknowledged.Messages {
		repeat(&acknowledged.Messages[producer], func(c *client.Client, n int) error {
			_, err := c.SendMessages(ctx, loadStream, loadTopic, galgo.ToPartition(0), []galgo.Message{{Payload: fmt.Appendf(nil, "%d %d", producer, n)}})
			return err
		})
	}
	repeat(&acknowledged.Streams, func(c *client.Client, n int) error {
		_, err := c.CreateStream(ctx, fmt.Sprint("created ", n))
		return err
	})
	awaitMore := func() {
		mu.Lock()
		before := acknowledged
		mu.Unlock()
		until(r.t, "more is acknowledged", func() bool {
			mu.Lock()
			defer mu.Unlock()
			return acknowledged.Streams > before.Streams+10 && acknowledged.Messages[0] > before.Messages[0]+20
		})
	}

	awaitMore()
	if len(r.fleet) > 1 {
		r.fleet[len(r.fleet)-1].kill()
	}
	_, err := admin.CreateTopic(ctx, loadStream, client.TopicSpec{Name: "late", Partitions: 1})
	r.check(err)
	r.sendTo(admin, lateTopic, "stored", false)
	awaitMore()
	for _, s := range r.fleet {
		if s.cmd != nil {
			s.kill()
		}
	}
	cancel()
	clients.Wait()
	return acknowledged
}

// wantLedger checks that the cluster has all that the ledger in a file lists, once and in order. It may have a little more.
func (r *release) wantLedger(c *client.Client, path string) {
	r.t.Helper()
	var acknowledged acknowledgements
	text, err := os.ReadFile(path)
	r.check(err)
	r.check(json.Unmarshal(text, &acknowledged))

	var next [3]int
	for i, record := range recordsOf(r.t, c, "s.t") {
		var producer, n int
		_, err := fmt.Sscan(string(record.Value), &producer, &n)
		if err != nil || record.Offset != uint64(i) || n != next[producer] {
			r.t.Fatalf("message %d of s.t is %q at offset %d; the producers were at %v", i, record.Value, record.Offset, next)
		}
		next[producer]++
	}
	for producer, want := range acknowledged.Messages {
		if next[producer] < want {
			r.t.Errorf("s.t has %d messages of producer %d, but %d were acknowledged", next[producer], producer, want)
		}
	}
	if late := recordsOf(r.t, c, lateTopic); len(late) != 3 {
		r.t.Errorf("%s has %d messages, want 3", lateTopic, len(late))
	}
	streams, err := c.Streams(r.t.Context())
	r.check(err)
	exists := map[string]bool{}
	for _, s := range streams {
		exists[s.Name] = true
	}
	for n := range acknowledged.Streams {
		if !exists[fmt.Sprint("created ", n)] {
			r.t.Fatalf("stream %d of %d acknowledged ones is lost", n, acknowledged.Streams)
		}
	}
}
