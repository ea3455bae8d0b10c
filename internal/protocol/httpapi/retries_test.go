package httpapi

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// watched is a client that acts as soon as the server flushes its response.
type watched struct {
	*httptest.ResponseRecorder
	flushed func() error
}

func (w watched) FlushError() error { return w.flushed() }

// direct serves a request without a connection, and returns the status. ctx ends when net/http sees the client close.
func (r *rig) direct(ctx context.Context, line, body string, flushed func() error) int {
	method, path, _ := strings.Cut(line, " ")
	request := httptest.NewRequestWithContext(ctx, method, path, strings.NewReader(body))
	request.Header.Set("Authorization", "Bearer "+r.token)
	w := watched{httptest.NewRecorder(), flushed}
	r.ServeHTTP(w, request)
	synctest.Wait()
	return w.Code
}

// onGrowth makes the node apply the next change of POST /grow, and then respond as instructed.
func (r *rig) onGrowth(answer func(done func(metadata.Response))) {
	r.node.Between(func() {
		r.node.OnMetadata = func(req metadata.Request, done func(metadata.Response)) bool {
			if req.Operation != schema.OperationCreatePartitions {
				return false
			}
			r.node.OnMetadata = nil
			r.node.Decide(req)
			answer(done)
			return true
		}
	})
}

func never(func(metadata.Response)) {}

func (r *rig) wantPartitions(want int) {
	r.Helper()
	if got := int(r.node.View().Counts().Partitions); got != want {
		r.Fatalf("%d partitions, want %d", got, want)
	}
}

func (r *rig) asAnn() *rig {
	r.node.AddUser(r.T, "ann", "secret", true, new(galgo.AllPermissions()))
	return r.signIn("ann", "secret")
}

func (r *rig) grantAnn(p *galgo.Permissions) {
	r.node.AsRoot(r.T, schema.OperationUpdatePermissions, metadata.NewPermissions{User: galgo.NamedID("ann"), Permissions: p})
}

// crowdOut fills the client table with new sessions.
func (r *rig) crowdOut() {
	r.node.Between(func() {
		settings := r.node.View().Settings()
		settings.ClientsMax = 2
		body, _ := metadata.Configure{Settings: settings}.Encode() // Apply panics without one
		r.node.Apply(metadata.Input{Operation: schema.OperationConfigure, Body: body})
		root, _ := r.node.View().User(galgo.NumericID(0))
		for i := range byte(2) {
			r.node.Decide(metadata.Request{Operation: schema.OperationRegister, Client: galgo.ClientID{9, i}, Body: metadata.PasswordOf(root).Append(nil)})
		}
	})
}

// lateSend is a send whose route takes a second before it answers.
func (r *rig) lateSend() string {
	r.Handle(Route{Pattern: "POST /late/{stream}/{topic}", Serve: func(r *Request) error {
		stored, err := storeWords(r)
		time.Sleep(time.Second)
		return tell(r, stored, err)
	}})
	return "POST /late/s/t"
}

func TestARetryThatFollowsTheErrorAtOnce(t *testing.T) {
	inRig(t, func(r *rig) {
		r.answerSends(galgo.CodeTransientNotCommitted, always)
		repeated := false
		repeat := func() error {
			r.answerSends(0, 0)
			r.want(200, send, "a")
			repeated = true
			return nil
		}
		if r.direct(r.Context(), send, "a", repeat); !repeated { // net/http flushes when the handler returns
			repeat()
		}
		r.wantStored(1)
	})
}

func TestARetryWhileTheFirstRequestRuns(t *testing.T) {
	inRig(t, func(r *rig) {
		late := r.lateSend()
		ctx, cancel := context.WithTimeout(r.Context(), time.Millisecond)
		defer cancel()
		r.do(ctx, late, "a")
		synctest.Wait()
		r.want(200, late, "a")
		r.wantStored(1)

		go r.do(r.Context(), late, "a") // its client waits, so the next one is another send
		r.want(200, late, "a")
		r.wantStored(3)
	})
}

func TestEverySendThatIsAcknowledgedIsStored(t *testing.T) {
	t.Run("the client closes when it has the status", func(t *testing.T) {
		inRig(t, func(r *rig) {
			for range 3 {
				r.direct(r.Context(), send, "a", func() error { return http.ErrAbortHandler })
			}
			r.wantStored(3)
		})
	})
	t.Run("the client closes its half and reads on", func(t *testing.T) {
		inRig(t, func(r *rig) {
			late := r.lateSend()
			for range 3 {
				ctx, cancel := context.WithTimeout(r.Context(), time.Millisecond)
				if status := r.direct(ctx, late, "a", func() error { return nil }); status != 504 {
					t.Errorf("status %d for a send that the next equal one is taken to repeat", status)
				}
				cancel()
			}
			r.wantStored(1)
		})
	})
}

func TestARetryNeedsThePermission(t *testing.T) {
	inRig(t, func(r *rig) {
		ann := r.asAnn()
		r.answerSends(galgo.CodeTopicFull, 1)
		ann.want(400, send, "a b", withKey)
		r.grantAnn(nil)
		ann.want(403, send, "a b", withKey)
		r.wantStored(1)
	})
}

func TestARetryAfterTheTopicIsDeleted(t *testing.T) {
	inRig(t, func(r *rig) {
		r.answerSends(galgo.CodeTransientNotCommitted, always)
		r.want(504, send, "a")
		r.answerSends(galgo.CodeTransientNotAccepted, always) // as for any group that the node does not have
		r.node.AsRoot(t, schema.OperationDeleteTopic, schema.TopicRequest{Stream: stream, Topic: topic})
		r.want(404, send, "a")
	})
}

func TestARefusedRetryLeavesASendUnknown(t *testing.T) {
	inRig(t, func(r *rig) {
		r.answerSends(galgo.CodeTransientNotCommitted, always)
		r.want(504, send, "a")
		r.answerSends(galgo.CodeUnauthorized, 1) // as a leader responds before it checks the request number
		r.want(504, send, "a")
		r.want(200, send, "a")
		r.wantStored(1)
	})
}

func TestARefusedRetryLeavesAChangeUnknown(t *testing.T) {
	inRig(t, func(r *rig) {
		ann := r.asAnn()
		r.onGrowth(never)
		time.AfterFunc(time.Second, func() { r.node.AsRoot(t, schema.OperationDeleteUser, schema.UserRequest{User: galgo.NamedID("ann")}) })
		ann.want(504, "POST /grow", "")
		r.wantPartitions(4)
	})
}

func TestAChangeThatTheClientTableHasForgotten(t *testing.T) {
	t.Run("answered", func(t *testing.T) {
		inRig(t, func(r *rig) {
			r.want(200, "POST /grow", "", withKey)
			r.crowdOut()
			r.want(409, "POST /grow", "", withKey)
			r.want(409, "POST /grow", "", withKey)
			r.wantPartitions(4)
		})
	})
	t.Run("open", func(t *testing.T) {
		inRig(t, func(r *rig) {
			r.onGrowth(never)
			time.AfterFunc(time.Second, r.crowdOut)
			r.want(504, "POST /grow", "")
			r.wantPartitions(4)
		})
	})
}

func TestARetriedPollCommitsNoFurtherMessages(t *testing.T) {
	inRig(t, func(r *rig) {
		r.Handle(Route{Pattern: "GET /all", Serve: func(r *Request) error {
			consumer := galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}
			m, err := r.Poll(groups.Poll{Consumer: consumer, Stream: stream, Topic: topic, Strategy: galgo.FromNext(), Count: 10, Bytes: 1 << 20, Commit: true})
			if err != nil {
				return err
			}
			return tell(r, m.Messages.Count, nil)
		}})
		r.want(200, send, "a b c")
		first := r.want(200, "GET /all", "", withKey)
		r.want(200, send, "d e f g h i")
		if got := fmt.Sprint(first, r.want(200, "GET /all", "", withKey), r.want(200, "GET /all", "")); got != "112" {
			t.Errorf("the poll, its repeat and the next poll got %s messages, want 112", got)
		}
	})
}

// The send holds part of the memory budget, for which the poll with the same key may be waiting.
func TestAnotherRequestDoesNotWaitForAKey(t *testing.T) {
	inRig(t, func(r *rig) {
		other := r.Broker.NewRequestConn(0, "")
		charge, _ := other.Acquire(r.Context(), testBudget)
		defer other.Release(charge)
		go r.do(r.Context(), "GET /next", "", withKey)
		synctest.Wait()
		ctx, cancel := context.WithTimeout(r.Context(), time.Hour)
		defer cancel()
		if response, text, err := r.do(ctx, send, "a", withKey); err != nil || response.StatusCode != 422 {
			t.Errorf("got %s, %v; want 422", text, err)
		}
	})
}
