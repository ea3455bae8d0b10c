package engine

import (
	"bytes"
	"fmt"
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Clients read code 59 as a success. A request that was refused gets its refusal again, also when the
// client table has forgotten it.
func TestForgottenRefusalIsNotToldApplied(t *testing.T) {
	w, err := open(t, healthy(), worldConfig(), 1, 1_000_000)
	if err != nil {
		t.Fatal(err)
	}
	w.bootstrap()
	s, _ := w.login(galgo.ClientID{3})
	create := func(number uint64, name string) metadata.Response {
		r, _ := w.metadata(metadata.Request{
			Operation: schema.OperationCreateStream, Client: s.id, Session: s.epoch, Request: number,
			Body: schema.CreateStreamRequest{Name: name}.Append(nil),
		})
		return r
	}
	forget := func(prefix string) {
		for i := range uint64(metadata.RepliesMax) {
			create(3+i, fmt.Sprint(prefix, i))
		}
	}
	create(1, "a")
	refusal := create(2, "a")
	forget("x")
	if r := create(1, "a"); r.Code != galgo.CodeRequestAlreadyApplied {
		t.Errorf("the success again: %+v", r)
	}
	if r := create(2, "a"); r.Outcome != metadata.OutcomeReply || !bytes.Equal(r.Body, refusal.Body) || r.Op != refusal.Op {
		t.Errorf("the refusal again: %+v, at first %+v", r, refusal)
	}

	w.metadata(metadata.Request{Operation: schema.OperationLogout, Client: s.id, Session: s.epoch})
	s, _ = w.login(s.id)
	create(2, "b")
	forget("y")
	if r := create(2, "b"); r.Code != galgo.CodeRequestAlreadyApplied {
		t.Errorf("a success with the number of a refusal before the logout: %+v", r)
	}
}
