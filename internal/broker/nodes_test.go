package broker_test

import (
	"context"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/vsr/membership"
)

func TestListsOfAllNodesTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const lists, atOnce = 20, 4
		r, requests := newRig(t), make(chan func([]byte), lists)
		r.node.Others = []backend.Node{{Name: "other", Replica: 1}}
		r.options.RequestReport = func(_ membership.NodeID, _ []byte, done func([]byte)) { requests <- done }
		r.broker = broker.New(r.options, r.node)
		who := r.root()
		var served atomic.Int32
		var running sync.WaitGroup
		list := func(ctx context.Context, n int) {
			for range n {
				running.Go(func() {
					c, _ := r.connect()
					q := c.QueryNode(ctx, c.Sessionless(&who, ""))
					defer q.Done()
					if page, code := q.AuditRecords(adminapi.AuditRequest{PageRequest: adminapi.PageRequest{Limit: 1}}); code == galgo.CodeOK && page.Nodes[1].Answered {
						served.Add(1)
					}
				})
			}
			synctest.Wait()
		}
		// A client that hangs up must not get new turns while the other node still works for it.
		leaving, leave := context.WithCancel(t.Context())
		list(leaving, atOnce)
		leave()
		list(t.Context(), lists-atOnce)
		if len(requests) != atOnce {
			t.Errorf("the other node has %d requests, want %d", len(requests), atOnce)
		}
		for range lists {
			(<-requests)([]byte("{}"))
		}
		if running.Wait(); served.Load() != lists {
			t.Errorf("%d lists have the other node, want %d", served.Load(), lists)
		}
	})
}

func TestALongSearchTextIsPreparedOncePerList(t *testing.T) {
	const clients = 100
	r := newRig(t)
	for range clients {
		c, _ := r.connect()
		c.NoteRequest()
	}
	who := r.root()
	q := r.conn.QueryNode(t.Context(), r.conn.Sessionless(&who, ""))
	allocations := func(text string) float64 {
		return testing.AllocsPerRun(5, func() {
			q.Connections(adminapi.ConnectionsRequest{PageRequest: adminapi.PageRequest{Contains: text, Limit: 1}})
		})
	}
	if more := allocations(strings.Repeat("X", 30_000)) - allocations("x"); more > clients/2 {
		t.Errorf("a text in upper case costs %v more allocations for %d rows", more, clients)
	}
}
