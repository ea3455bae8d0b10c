package broker_test

import (
	"context"
	"fmt"
	"testing"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata/schema"
)

// If a later view has another user under the id, the old session does not get that user's rights.
func TestViewWithAnotherUserOfTheID(t *testing.T) {
	r := newRig(t)
	r.node.AddUser(t, "ann", "secret", true, nil)
	view := r.node.View()
	now, _ := view.User(galgo.NumericID(1))
	q := r.conn.QueryNode(t.Context(), &broker.Session{Actor: schema.Actor{User: 1, Born: now.Born - 1}})
	if u, code := q.User(galgo.NumericID(1)); code != galgo.CodeUnauthorized || u.Username != "" {
		t.Errorf("the user is shown: %v", code)
	}
	if _, code := q.Tokens(); code != galgo.CodeUnauthorized {
		t.Errorf("its tokens are shown: %v", code)
	}
}

// A query that is used for two long lists gives back what it took for both.
func TestQueryOfTwoLists(t *testing.T) {
	r := newRig(t)
	for i := range 60 {
		r.node.AddUser(t, fmt.Sprint("user", i), "secret", true, nil)
	}
	who := r.root()
	q := r.conn.QueryNode(t.Context(), r.conn.Sessionless(&who, ""))
	for range 2 {
		if _, code := q.Users(); code != galgo.CodeOK {
			t.Fatal(code)
		}
	}
	q.Done()
	ended, end := context.WithCancel(t.Context())
	end()
	if _, ok := r.conn.Acquire(ended, broker.DefaultByteBudget); !ok {
		t.Error("the lists still hold bytes of the budget")
	}
}
