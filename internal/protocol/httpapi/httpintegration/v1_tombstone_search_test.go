package httpintegration

import (
	"strings"
	"sync/atomic"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

func TestTombstonesWaitForTheirSearch(t *testing.T) {
	inRig(t, false, func(r *rig) {
		compacted := schema.AppendOption(nil, galgo.OptionCompaction, galgo.StringValue("true"))
		r.node.AsRoot(r.T, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Name: "table", Partitions: 3, Options: compacted})
		var lost atomic.Int64
		r.node.OnBarrier = func(partition.WriteHeader, func(partition.OffsetReply)) bool { return lost.Add(-1) >= 0 }
		send := func(topic, want string) {
			r.Helper()
			if got := r.do("POST /v1/streams/s/topics/"+topic+"/messages", `{"messages":[{"key":"k","tombstone":true}]}`, want); strings.Contains(got, "also went") {
				r.Errorf("a tombstone for %s is copied: %s", topic, got)
			}
		}
		lost.Store(1)
		send("table", `"offset":0`)
		lost.Store(1000)
		send("table", "could be searched")
		send("t", `"offset":0`)
		lost.Store(0)
		send("table", `"offset":1`)
	})
}
