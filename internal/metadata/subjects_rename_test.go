package metadata

import (
	"fmt"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
)

func TestARenameDoesNotOutgrowTheState(t *testing.T) {
	r := newRig(t)
	r.createStream("s")
	r.createTopic(0, "t", 1)
	r.change(func(s *state) {
		for i := range 2 * growthMax / 1000 {
			c := &subjects.Configuration{Name: subjects.ParseName(fmt.Sprintf("s.t-%01000d", i)), To: subjects.Settings{Compatibility: subjects.Full}}
			if _, err := s.registry.Apply(c, subjects.Stamp{Op: 1}); err != nil {
				t.Fatal(err)
			}
		}
		s.users.records.Bytes += StateMax - growthMax - 1 - s.size()
	})
	r.wantCode(galgo.CodeInvalidStreamName, schema.OperationUpdateStream, updateStreamBody(id(0), "z"))
	r.wantCode(galgo.CodeInvalidTopicName, schema.OperationUpdateTopic, updateTopicBody(id(0), id(0), "u"))
	if r.m.s.IsFull() {
		t.Error("a refused rename has left its copies")
	}
}
