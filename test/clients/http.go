//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync/atomic"
	"syscall"

	"galgo"
	"galgo/client"
)

// alsoOverHTTP adds checks to the steps with these titles. Each client parses the JSON differently, and HTTP requests have no
// request numbers to detect a retry by.
var alsoOverHTTP = map[string]act{
	"create":     alone("manage", exactly(facts{"users": 2, "root": "iggy", "tokens": 1, "streams": 1, "topics": 1, "groups": 1, "partitions": 3})),
	"send, read": (*scene).readAllKinds,
	"kill":       (*scene).loseResponse,
}

// readAllKinds has the client read a message that came over TCP, with the highest id and a header of each kind.
func (s *scene) readAllKinds(ctx context.Context) (_ []remark, err error) {
	var headers []galgo.Header
	for kind := galgo.KindRaw; kind.Known(); kind++ {
		headers = append(headers, galgo.Header{Key: galgo.StringValue(kind.String()), Value: galgo.Value{Kind: kind, Data: bytes.Repeat([]byte{1}, max(kind.Width(), 1))}})
	}
	m := galgo.Message{ID: galgo.MessageID(bytes.Repeat([]byte{0xff}, 16)), Payload: []byte("0")}
	if m.UserHeaders, err = client.EncodeHeaders(headers...); err != nil {
		return nil, err
	}
	own, id := s.cluster.own, galgo.NamedID("kinds")
	if _, err := own.CreateStream(ctx, id.Name); err != nil {
		return nil, err
	}
	if _, err := own.CreateTopic(ctx, id, client.TopicSpec{Name: id.Name, Partitions: 1}); err != nil {
		return nil, err
	}
	if _, err := own.SendMessages(ctx, id, id, galgo.ToPartition(0), []galgo.Message{m}); err != nil {
		return nil, err
	}
	return alone("kinds", exactly(facts{"headers": []int{len(headers), 0}}))(s, ctx)
}

// loseResponse cuts the connection of a produce request and kills the partition's primary. The
// client retries the request, and its messages must be stored once.
func (s *scene) loseResponse(ctx context.Context) ([]remark, error) {
	nodes := s.cluster.nodes
	if len(nodes) == 1 || s.client.language == "Java" || s.client.speaks012() { // These clients do not retry such a request.
		return nil, nil
	}
	for _, n := range nodes {
		if err := n.serves(ctx); err != nil {
			return nil, err
		}
	}
	if _, err := s.ask(ctx, "feed"); err != nil {
		return nil, err
	}
	primary, err := s.cluster.primary(ctx, "shared") // of the last partition
	if err != nil {
		return nil, err
	}
	asked := nodes[(slices.Index(nodes, primary)+1)%len(nodes)]
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: asked.address("http")})
	var sends atomic.Int64
	cut := errors.New("the test did not get to cut the connection of a produce request")
	proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if strings.HasSuffix(r.URL.Path, "/messages") && sends.Add(1) == 4 {
			cut = s.cluster.abandon(r, asked)
			s.cluster.awaitMessages(ctx, "shared", 2*feed)
			primary.kill()
			panic(http.ErrAbortHandler)
		}
		forward.ServeHTTP(w, r)
	}))
	s.first = &node{ports: map[string]string{"HTTP": fmt.Sprint(proxy.Listener.Addr().(*net.TCPAddr).Port)}}
	_, err = s.ask(ctx, "feed")
	proxy.Close()
	if err := errors.Join(err, cut); err != nil {
		return nil, err
	}
	s.first = asked
	return alone("feed", exactly(facts{"sent": 3 * feed}))(s, ctx) // the count includes the messages already in the topic
}

// abandon sends a request to a node and disconnects. The other nodes are paused, so the request
// cannot commit before the disconnect.
func (c *cluster) abandon(r *http.Request, at *node) error {
	for _, n := range c.nodes {
		if n != at {
			n.cmd.Process.Signal(syscall.SIGSTOP)
			defer n.cmd.Process.Signal(syscall.SIGCONT)
		}
	}
	conn, err := net.Dial("tcp", at.address("http"))
	if err != nil {
		return err
	}
	defer conn.Close()
	if err := errors.Join(r.Write(conn), conn.(*net.TCPConn).CloseWrite()); err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, conn)
	return err
}

// awaitMessages waits until a topic has count messages. A timeout is no failure, because an
// abandoned request may be lost.
func (c *cluster) awaitMessages(ctx context.Context, topic string, count uint64) {
	ctx, cancel := context.WithTimeout(ctx, failoverMax)
	defer cancel()
	if err := until(ctx, "the abandoned send is stored", func() bool {
		t, err := c.own.Topic(ctx, galgo.NamedID(topic), galgo.NamedID(topic))
		return err == nil && t.MessagesCount >= count
	}); err != nil {
		say("\t%v", err)
	}
}
