//go:build linux

package test

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"golang.org/x/sync/errgroup"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// slowLink lets its connections trickle after their first mebibyte, until it is fast.
type slowLink struct {
	responses atomic.Int32 // large ones that have begun
	fast      context.Context
}

func (l *slowLink) dial(ctx context.Context, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	return &slowConn{Conn: conn, link: l}, err
}

type slowConn struct {
	net.Conn
	link *slowLink
	read int
}

func (c *slowConn) Read(b []byte) (int, error) {
	const quick = 1 << 20
	if c.read >= quick && c.link.fast.Err() == nil {
		time.Sleep(200 * time.Millisecond)
	}
	n, err := c.Conn.Read(b[:min(len(b), 64<<10)])
	if c.read < quick && c.read+n >= quick {
		c.link.responses.Add(1)
	}
	c.read += n
	return n, err
}

// slowReader reads the first message of s.large at a node, and returns the bytes of its payload, or of its text.
type slowReader func(r *smallNodes, node int, dial client.Dialer) (int, error)

func slowPoll(consumer uint32, commit bool) slowReader {
	return func(r *smallNodes, node int, dial client.Dialer) (size int, _ error) {
		c, err := client.Dial(r.t.Context(), r.fleet[node].address, client.WithPassword("iggy", "iggy"), client.WithDialer(dial), client.WithAnswerTimeout(10*time.Minute))
		if err != nil {
			return 0, err
		}
		defer c.Close()
		b, err := c.Poll(r.t.Context(), client.PollRequest{
			Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(consumer)}, Stream: loadStream, Topic: galgo.NamedID("large"), Count: 1, AutoCommit: commit,
		})
		for m := range b.Messages() {
			size = len(m.Payload)
		}
		return size, err
	}
}

func slowFetch(r *smallNodes, node int, dial client.Dialer) (int, error) {
	k, err := kgo.NewClient(kgo.SeedBrokers(r.kafka[node]), kgo.ConsumeTopics("s.large"), kgo.RequestTimeoutOverhead(10*time.Minute),
		kgo.Dialer(func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx, r.kafka[node]) }))
	if err != nil {
		return 0, err
	}
	defer k.Close()
	fetches := k.PollRecords(r.t.Context(), 1)
	if fetches.Err() != nil {
		return 0, fetches.Err()
	}
	return len(fetches.Records()[0].Value), nil
}

// slowGet reads up to the end of the first long line.
func slowGet(path string) slowReader {
	return func(r *smallNodes, node int, dial client.Dialer) (int, error) {
		request, _ := http.NewRequestWithContext(r.t.Context(), http.MethodGet, "http://"+r.http[node]+path, nil)
		request.Header.Set("Authorization", "Bearer "+r.token)
		c := http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, address string) (net.Conn, error) { return dial(ctx, address) }}}
		response, err := c.Do(request)
		if err != nil {
			return 0, err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			text, _ := io.ReadAll(response.Body)
			return 0, fmt.Errorf("status %d: %s", response.StatusCode, text)
		}
		for lines := bufio.NewReader(response.Body); ; {
			line, err := lines.ReadBytes('\n')
			if err != nil || len(line) > 1<<20 {
				return len(line), err
			}
		}
	}
}

// Each slow reader is in the middle of its response while the next begins, while a fast one reads, and while the node replicates.
func TestSlowReadersOfALargerNodeAllFinish(t *testing.T) {
	testenv.Long(t)
	const size, node = 40e6, 2 // No two such batches have a turn at once.
	r := newSmallNodes(t, 3)
	small := r.fleet[node]
	small.limitMemory(t, shippedBinary(t), 256<<20)
	r.start()
	r.eventually(0, "topic create s.large", "")
	r.httpToken()
	send, _ := iggyClients(r, 0, "large", 0)
	_, read := iggyClients(r, node, "large", 0)
	replicate := func(offset int) {
		r.check(send(incompressible(size)))
		until(t, fmt.Sprint("the small node serves offset ", offset), func() bool {
			sizes, err := read(offset)
			return err == nil && len(sizes) > 0
		})
	}
	replicate(0)

	fast, speedUp := context.WithCancel(t.Context())
	defer speedUp()
	var reading errgroup.Group
	links := map[string]*slowLink{}
	var failed atomic.Pointer[error]
	for name, reader := range map[string]slowReader{
		"a fetch": slowFetch, "a poll": slowPoll(1, false), "a poll that commits": slowPoll(2, true),
		"a page":                    slowGet("/v1/streams/s/topics/large/messages?partition=0&offset=0"),
		"a feed":                    slowGet("/v1/streams/s/topics/large/events?partition=0&offset=0"),
		"an HTTP poll that commits": slowGet("/streams/s/topics/large/messages?partition_id=0&consumer_id=3&count=1&auto_commit=true"),
	} {
		link, began := &slowLink{fast: fast}, time.Now()
		reading.Go(func() error {
			got, err := reader(r, node, link.dial)
			if err != nil || got < size || fast.Err() == nil {
				err = fmt.Errorf("%s ends with %d bytes and the error %v", name, got, err)
				failed.Store(&err)
			}
			return err
		})
		until(t, name+" has begun", func() bool { return link.responses.Load() > 0 || failed.Load() != nil })
		t.Logf("%s begins after %v", name, time.Since(began))
		links[name] = link
	}
	replicate(1)
	for name, link := range links {
		if link.responses.Load() != 1 {
			t.Errorf("%s has begun %d times", name, link.responses.Load())
		}
	}
	speedUp()
	r.check(r.await(&reading))
	small.mustHaveSurvived(nil)
	if strings.Contains(small.output.String(), "disconnected") {
		t.Errorf("a client was disconnected\n%s", small.output)
	}
}
