package client

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/client/clienttest"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// queue makes operations wait behind one whose response the server delays. Each creates a stream.
type queue struct {
	t       *testing.T
	s       *clienttest.Server
	release chan struct{}
	ended   map[string]chan error
	cancel  map[string]context.CancelFunc
}

func queued(t *testing.T, s *clienttest.Server, c *Client, names ...string) *queue {
	q := &queue{t, s, make(chan struct{}), map[string]chan error{}, map[string]context.CancelFunc{}}
	s.Script(wire.CommandDeleteStream, clienttest.OK(nil).After(q.release))
	s.Handle(wire.CommandCreateStream, func(r *clienttest.Request) clienttest.Answer { return clienttest.OK(created(r.Body).Body) })
	go c.DeleteStream(t.Context(), orders)
	synctest.Wait()
	for _, name := range names {
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		q.ended[name], q.cancel[name] = ended, cancel
		go func() {
			stream, err := c.CreateStream(ctx, name)
			if err == nil && stream.Name != name {
				t.Errorf("%s gets the answer of %s", name, stream.Name)
			}
			ended <- err
		}()
		synctest.Wait()
	}
	return q
}

func offerBundles(s *clienttest.Server) {
	s.Script(wire.CommandGetAbilities, clienttest.OK(wire.AbilityBundles.Append(nil)))
}

func streamName(body []byte) string {
	r, _ := schema.DecodeCreateStreamRequest(body)
	return r.Name
}

func created(body []byte) schema.Part {
	if streamName(body) == "taken" {
		return schema.Part{Operation: schema.OperationCreateStream, Code: galgo.CodeStreamNameAlreadyExists}
	}
	return schema.Part{Operation: schema.OperationCreateStream, Body: schema.StreamInfo{Name: streamName(body)}.Append(nil)}
}

// runs returns the results of the first n operations of a bundle.
func runs(n int) clienttest.Handler {
	return func(r *clienttest.Request) clienttest.Answer {
		parts, _ := schema.DecodeBundle(r.Body)
		var results schema.Bundle
		for _, p := range parts[:min(n, len(parts))] {
			results = append(results, created(p.Body))
		}
		return clienttest.OK(results.Append(nil))
	}
}

// first gives these responses to the first bundles, and runs all later ones.
func first(results ...clienttest.Answer) clienttest.Handler {
	return func(r *clienttest.Request) (a clienttest.Answer) {
		if len(results) == 0 {
			return runs(schema.BundleMax)(r)
		}
		a, results = results[0], results[1:]
		return a
	}
}

func (q *queue) succeed(names ...string) {
	q.t.Helper()
	for _, name := range names {
		if err := <-q.ended[name]; err != nil {
			q.t.Fatalf("%s: %v", name, err)
		}
	}
}

// wantSent compares the bundles, and then the operations that were sent alone.
func (q *queue) wantSent(want ...string) {
	q.t.Helper()
	var sent []string
	for _, r := range q.s.Requests(wire.CommandBundle) {
		parts, _ := schema.DecodeBundle(r.Body)
		var names []string
		for _, p := range parts {
			names = append(names, streamName(p.Body))
		}
		sent = append(sent, strings.Join(names, "+"))
	}
	for _, r := range q.s.Requests(wire.CommandCreateStream) {
		sent = append(sent, streamName(r.Body))
	}
	if !slices.Equal(sent, want) {
		q.t.Fatalf("sent %q, want %q", sent, want)
	}
}

func TestQueuedOperationsAreBundled(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		offerBundles(s)
		s.Handle(wire.CommandBundle, runs(2))
		q := queued(t, s, c, "a", "taken", "c", "d", "e")
		close(q.release)
		q.succeed("a", "c", "d", "e")
		wantCode(t, <-q.ended["taken"], galgo.CodeStreamNameAlreadyExists, NotApplied)
		q.wantSent("a+taken+c+d+e", "c+d+e", "e")
	})
}

func TestSequentialOperationsDoNotProbeForBundles(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		s.Script(wire.CommandDeleteStream, clienttest.OK(nil))
		for range 3 {
			if err := c.DeleteStream(t.Context(), orders); err != nil {
				t.Fatal(err)
			}
		}
		if n := len(s.Requests(wire.CommandGetAbilities)); n != 0 {
			t.Fatalf("asked %d times", n)
		}
	})
}

func TestServerWithoutBundles(t *testing.T) {
	for name, abilities := range map[string]clienttest.Answer{
		"does not know the question": clienttest.Deny(galgo.CodeInvalidCommand),
		"answers it without a body":  clienttest.OK(nil),
		"has other abilities":        clienttest.OK((^wire.AbilityBundles).Append(nil)),
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
				s.Script(wire.CommandGetAbilities, abilities)
				q := queued(t, s, c, "a", "b")
				close(q.release)
				q.succeed("a", "b")
				q.wantSent("a", "b")
				if n := len(s.Requests(wire.CommandGetAbilities)); n != 1 {
					t.Fatalf("asked %d times", n)
				}
			})
		})
	}
}

func TestNextServerIsProbedForBundles(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		offerBundles(s)
		q := queued(t, s, c, "a", "b")
		s.Script(wire.CommandGetAbilities, clienttest.Deny(galgo.CodeInvalidCommand))
		s.Script(wire.CommandDeleteStream, clienttest.OK(nil))
		s.HangUp()
		q.succeed("a", "b")
		q.wantSent("a", "b")
	})
}

func TestBundleIsRetriedUnchanged(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		offerBundles(s)
		s.Handle(wire.CommandBundle, first(clienttest.HangUp(), clienttest.Reject(galgo.CodeTransientNotCommitted)))
		q := queued(t, s, c, "a", "b")
		close(q.release)
		q.succeed("a", "b")
		sameBytes(t, s.Requests(wire.CommandBundle), 3)
	})
}

func TestNoBundleIsMadeWithoutAConnection(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		offerBundles(s)
		q := queued(t, s, c, "a", "b")
		s.Script(wire.CommandGetAbilities, clienttest.Deny(galgo.CodeInvalidCommand))
		s.Refuse(io.EOF)
		s.HangUp()
		time.Sleep(c.conn.opts.retryBudget + time.Second) // the change before them fails
		s.Refuse(nil)
		q.succeed("a", "b")
		q.wantSent("a", "b")
	})
}

// No operation of a bundle that may have been applied is resent under another request number.
func TestBundleOfUnknownOutcome(t *testing.T) {
	deleted := schema.Part{Operation: schema.OperationDeleteStream}
	one := created(nil)
	for name, c := range map[string]struct {
		results []clienttest.Answer
		want    error
	}{
		"refused when it is repeated": {[]clienttest.Answer{clienttest.HangUp(), clienttest.Deny(galgo.CodeFeatureUnavailable)}, &galgo.Error{Code: galgo.CodeFeatureUnavailable}},
		"answer not kept":             {[]clienttest.Answer{clienttest.Reject(galgo.CodeRequestAlreadyApplied).At(7)}, &galgo.Error{Code: galgo.CodeRequestAlreadyApplied}},
		"no answers":                  {[]clienttest.Answer{clienttest.OK(nil)}, ErrProtocol},
		"too many answers":            {[]clienttest.Answer{clienttest.OK(schema.Bundle{one, one, one}.Append(nil))}, ErrProtocol},
		"answers of others":           {[]clienttest.Answer{clienttest.OK(deleted.Append(nil))}, ErrProtocol},
	} {
		t.Run(name, func(t *testing.T) {
			bubble(t, func(t *testing.T, s *clienttest.Server, client *Client) {
				offerBundles(s)
				s.Handle(wire.CommandBundle, first(c.results...))
				q := queued(t, s, client, "a", "b")
				close(q.release)
				wantErr(t, <-q.ended["a"], c.want, Unknown)
				wantErr(t, <-q.ended["b"], c.want, Unknown)
				q.wantSent(slices.Repeat([]string{"a+b"}, len(c.results))...)
			})
		})
	}
}

func TestCallerLeavesABundle(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		offerBundles(s)
		answer := make(chan struct{})
		s.Handle(wire.CommandBundle, func(r *clienttest.Request) clienttest.Answer { return runs(1)(r).After(answer) })
		q := queued(t, s, c, "a", "b", "c", "d")
		q.cancel["b"]()
		wantErr(t, <-q.ended["b"], context.Canceled, NotApplied)
		close(q.release)
		synctest.Wait()
		q.cancel["c"]()
		wantErr(t, <-q.ended["c"], context.Canceled, Unknown)
		close(answer)
		q.succeed("a", "d")
		q.wantSent("a+c+d", "d")
	})
}

func TestBundleWithoutCallersIsCancelled(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		offerBundles(s)
		s.Script(wire.CommandBundle, clienttest.Silence())
		q := queued(t, s, c, "a", "b")
		close(q.release)
		synctest.Wait()
		q.cancel["a"]()
		q.cancel["b"]()
		start := time.Now()
		if _, err := c.CreateStream(t.Context(), "c"); err != nil || time.Since(start) > 0 {
			t.Fatalf("the next change ends after %v with %v", time.Since(start), err)
		}
	})
}

func TestCloseFailsQueuedOperations(t *testing.T) {
	bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
		offerBundles(s)
		q := queued(t, s, c, "a", "b")
		c.Close()
		wantErr(t, <-q.ended["a"], ErrClosed, NotApplied)
		wantErr(t, <-q.ended["b"], ErrClosed, NotApplied)
	})
}
