//go:build linux

package test

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// stallingConn stops reading within a large response.
type stallingConn struct {
	net.Conn
	read    int
	stalled func()
}

func (c *stallingConn) Read(b []byte) (int, error) {
	if c.read > 1<<20 {
		c.stalled()
		return 0, net.ErrClosed
	}
	n, err := c.Conn.Read(b[:min(len(b), 64<<10)])
	c.read += n
	return n, err
}

// stallers ask a node for the first message of s.large.
var stallers = map[string]func(ctx context.Context, r *smallNodes, node int, dial client.Dialer){
	"iggy": func(ctx context.Context, r *smallNodes, node int, dial client.Dialer) {
		c, err := client.Dial(ctx, r.fleet[node].address, client.WithPassword("iggy", "iggy"), client.WithDialer(dial))
		if err == nil {
			defer c.Close()
			c.Poll(ctx, client.PollRequest{Stream: loadStream, Topic: galgo.NamedID("large"), Count: 1})
		}
	},
	"kafka": func(ctx context.Context, r *smallNodes, node int, dial client.Dialer) {
		k, err := kgo.NewClient(kgo.SeedBrokers(r.kafka[node]), kgo.ConsumeTopics("s.large"),
			kgo.Dialer(func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx, r.kafka[node]) }))
		if err == nil {
			defer k.Close()
			k.PollFetches(ctx)
		}
	},
	"http": func(ctx context.Context, r *smallNodes, node int, dial client.Dialer) {
		request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+r.http[node]+"/v1/streams/s/topics/large/messages?partition=0&offset=0", nil)
		request.Header.Set("Authorization", "Bearer "+r.token)
		c := http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, address string) (net.Conn, error) { return dial(ctx, address) }}}
		response, err := c.Do(request)
		if err == nil {
			defer response.Body.Close()
			io.Copy(io.Discard, response.Body)
		}
	},
}

// stall returns when a client has stopped reading its response.
func (r *smallNodes) stall(protocol string, node int) (leave func()) {
	ctx, cancel := context.WithCancel(r.t.Context())
	stalled := make(chan struct{})
	note := sync.OnceFunc(func() { close(stalled) })
	var running sync.WaitGroup
	running.Go(func() {
		stallers[protocol](ctx, r, node, func(dialing context.Context, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(dialing, "tcp", address)
			return &stallingConn{Conn: conn, stalled: func() { note(); <-ctx.Done() }}, err
		})
	})
	select {
	case <-stalled:
	case <-time.After(time.Minute):
		r.t.Errorf("the %s client gets no response", protocol)
	}
	return func() { cancel(); running.Wait() }
}

// With its response in memory, such a client would keep the turn until its write times out, after 30 s at the least.
func TestStalledReaderOfALargerNodeDelaysNobody(t *testing.T) {
	testenv.Long(t)
	const size, tolerated = 60e6, 25 * time.Second
	r := newSmallNodes(t, 3)
	small := r.fleet[2]
	small.limitMemory(t, shippedBinary(t), 256<<20)
	r.start()
	r.eventually(0, "topic create s.large", "")
	r.httpToken()
	send, _ := iggyClients(r, 0, "large", 0)
	_, read := iggyClients(r, 2, "large", 0)
	sent := 0
	await := func(offset int) {
		until(t, fmt.Sprint("the small node serves offset ", offset), func() bool {
			sizes, err := read(offset)
			return err == nil && len(sizes) > 0
		})
	}
	replicate := func() {
		r.check(send(incompressible(size)))
		await(sent)
		sent++
	}
	replicate()
	for protocol := range stallers {
		for name, other := range map[string]func(){"replication": replicate, "a reader": func() { await(0) }} {
			leave, began := r.stall(protocol, 2), time.Now()
			other()
			t.Logf("%s takes %v beside a stalled %s client", name, time.Since(began), protocol)
			if time.Since(began) > tolerated {
				t.Errorf("that is more than %v\n%s", tolerated, small.output)
			}
			leave()
		}
	}
	small.mustHaveSurvived(nil)
}

// consumeWithCommits expects each offset once, in order.
func (r *smallNodes) consumeWithCommits(c *client.Client, topic string, messages uint64) {
	poll := client.PollRequest{
		Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: loadStream, Topic: galgo.NamedID(topic),
		Strategy: galgo.FromNext(), Count: 10, AutoCommit: true,
	}
	next := uint64(0)
	until(r.t, "a poll that commits has got all messages", func() bool {
		r.mustAllRun()
		b, err := c.Poll(r.t.Context(), poll)
		if err != nil {
			r.t.Log(err)
			return false
		}
		for m := range b.Messages() {
			if m.Offset != next {
				r.t.Fatalf("got offset %d, want %d", m.Offset, next)
			}
			next++
		}
		return next == messages
	})
}
