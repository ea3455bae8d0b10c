package backup

import (
	"bytes"
	"encoding/hex"
	"log/slog"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/backup/archive"
	"galgo/internal/broker/brokertest"
	"galgo/internal/cluster/peer"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

func FuzzQueuesRequest(f *testing.F) {
	b := queuesRequest{1, 2, 3}.encode()
	if got := hex.EncodeToString(b); got != "07010000000000000002000000000000000300000000000000" {
		f.Fatalf("the format has changed: %s", got)
	}
	f.Add(b)
	f.Fuzz(func(t *testing.T, b []byte) {
		if r, err := decodeQueuesRequest(b); err == nil && !bytes.Equal(r.encode(), b) {
			t.Errorf("it encodes to %x", r.encode())
		}
	})
}

// queueNode has queues in group 1, a byte less in group 2, and no other group.
type queueNode struct {
	emptyNode
	queues []byte
}

func (n queueNode) Marked(groups []uint64, done func([]*partition.Export, []bool)) {
	states := []*partition.Export{nil}
	if groups[0] <= 2 {
		states[0] = &partition.Export{Queues: n.queues[groups[0]-1:]}
	}
	done(states, []bool{false})
}

func TestACutLeavesOutOnlyTheLargestQueues(t *testing.T) {
	node := brokertest.NewNode(t)
	node.AsRoot(t, schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s"})
	node.AsRoot(t, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Name: "t", Partitions: 4})
	topic, _ := node.View().Topic(galgo.NamedID("s"), galgo.NamedID("t"))
	node.AsRoot(t, schema.OperationAlterQueue, queues.Change{Action: queues.Create, TopicCreatedAt: topic.CreatedAt, Definition: queues.Definition{Name: "q"}})

	large := bytes.Repeat([]byte("abc"), responseBytes/2)
	other := &Holder{replicas: queueNode{queues: large}, clock: clock.System{}, marked: 7}
	c := cutter{NewHolder(nil, clock.System{}), Cluster{
		Responsive: func(membership.NodeID) bool { return true },
		Call: func(_ membership.NodeID, _ peer.Channel, _ uint8, request, _ []byte, done func([]byte, error)) func() {
			other.HandleCall(request, func(response []byte) { done(response, nil) })
			return func() {}
		},
	}}
	s := newSnapshot(node.View())
	s.sources = map[uint64]membership.NodeID{1: 1, 2: 1, 3: 1}
	for range s.groups {
		s.states = append(s.states, partition.NewRemoteExport(partition.Manifest{}, 0, nil, nil))
	}
	before := base{Index: &archive.Index{Partitions: []archive.Partition{{Group: 3, Queues: []byte("older")}}}}
	before.Index = newPlan(s, before, defaultPackSize).index // An upload precedes the cut.
	s.time, s.states[3].Queues = clock.System{}.Now(), []byte("local")
	c.addQueues(t.Context(), s, 7, uint64(2*len(large)))
	for i, p := range newPlan(s, before, defaultPackSize).index.Partitions {
		if want := [][]byte{nil, large[1:], []byte("older"), []byte("local")}[i]; !bytes.Equal(p.Queues, want) || s.lacking[p.Group] != (i == 2) {
			t.Errorf("partition %d has %d bytes of queues, want %d; it is partial: %t", i, len(p.Queues), len(want), s.lacking[p.Group])
		}
	}
	if !slices.Equal(s.withoutQueues, []uint64{1}) {
		t.Errorf("it reports the groups %v", s.withoutQueues)
	}
	s.withoutQueues = nil
	for limit, warns := range map[int]bool{len(large) + 100: true, 2 * len(large): false} {
		var log strings.Builder
		if s.warnOfQueues(slog.New(slog.NewTextHandler(&log, nil)), limit); strings.Contains(log.String(), "near their limit") != warns {
			t.Errorf("with a limit of %d bytes it logs %q", limit, &log)
		}
	}
}
