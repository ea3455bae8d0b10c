package client

import (
	"slices"
	"testing"

	"galgo"
)

func TestFailedBarrierStopsOnlyItsOwnPolls(t *testing.T) {
	var b readBarrier
	written, other := route{topicKey{topic: galgo.NamedID("written")}, []uint32{0}}, route{topicKey{topic: galgo.NamedID("other")}, []uint32{0}}
	b.note(written)
	for _, step := range []struct {
		what                   string
		read                   route
		responds, sent, passes bool
	}{
		{"a list while the primary is down", route{}, false, true, true},
		{"another list", route{}, false, false, true},
		{"a poll of another topic", other, false, false, true},
		{"a poll of the partition", written, false, true, false},
		{"a poll that may be of the partition", route{topicKey{topic: galgo.NumericID(7)}, []uint32{0}}, false, true, false},
		{"the same poll once there is a primary", written, true, true, true},
		{"the next poll", written, true, false, true},
	} {
		sent := false
		passes := b.pass(t.Context(), step.read, func(r route) bool {
			sent = r.topic == written.topic && slices.Equal(r.partitions, written.partitions)
			return step.responds
		})
		if sent != step.sent || passes != step.passes {
			t.Errorf("%s: sent %v, passes %v", step.what, sent, passes)
		}
	}
}
