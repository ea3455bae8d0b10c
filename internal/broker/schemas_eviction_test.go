package broker_test

import (
	"testing"

	"galgo/internal/broker/schemas"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
)

func TestARegistrationOutlivesTheEvictionOfItsSession(t *testing.T) {
	r := newRig(t)
	r.node.OnMetadata = func(req metadata.Request, done func(metadata.Response)) bool {
		if req.Operation != schema.OperationAlterSubject {
			return false
		}
		r.node.Decide(req)
		done(metadata.Response{Outcome: metadata.OutcomeEvict, Reason: schema.EndUnknown})
		return true
	}
	who := r.root()
	r.conn.Begin()
	defer r.conn.Done()
	p := schemas.Proposal{Name: subjects.Name{Subject: "a"}, Definition: subjects.Definition{Type: subjects.Avro, Text: `"int"`}}
	if e, err := r.conn.Schemas(t.Context(), &who).Register(p); err != nil || e.ID != 1 {
		t.Errorf("got %+v, %v", e.Version, err)
	}
}
