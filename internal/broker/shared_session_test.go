package broker_test

import (
	"testing"

	"galgo"
)

// A client that has missed the response to its login knows no position that the node could wait for.
func TestOnlyACurrentNodeSaysThatASessionIsUnknown(t *testing.T) {
	r := newRig(t)
	for stale, want := range map[bool]galgo.Code{true: galgo.CodeTransientNotAccepted, false: galgo.CodeUnauthenticated} {
		r.node.Stale.Store(stale)
		if _, code := r.conn.Sessions().Bind(t.Context(), galgo.ClientID{1}, 0, 0, [32]byte{1}); code != want {
			t.Errorf("stale metadata is %t: %v, want %v", stale, code, want)
		}
	}
}
