//go:build linux

package test

import (
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/client"
)

// An operator asks for a move just after the cluster has begun another one of the same partition.
func TestManualMoveMeetsAnAutomaticOne(t *testing.T) {
	for name, test := range map[string]struct {
		nodes  int
		stalls bool
	}{
		"of the preferred primary": {nodes: 3},
		"to a new node":            {nodes: 4},
		"to a node that fails":     {nodes: 4, stalls: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const partitions = 4
				first, wanted := []string{"n0", "n1", "n2"}, []string{"n2", "n0", "n1"}
				m, ctx := newManyNodeCluster(t, test.nodes), t.Context()
				admin := m.admin.Admin()
				stream, topic := createTopic(t, m.admin, partitions)
				move := func(partition uint32, nodes ...string) error {
					return admin.MovePartition(ctx, client.PartitionMove{Stream: stream, Topic: topic, Partition: partition, Nodes: nodes, Unpin: nodes == nil})
				}
				for p := range uint32(partitions) {
					check(t, move(p, first...))
				}
				m.settle()
				for p := range uint32(partitions) {
					check(t, move(p))
				}
				partition := m.awaitReassignment(stream, topic, first)
				if test.stalls {
					m.nodes[3].host.Down()
					if err := move(partition, wanted...); !errors.Is(err, &galgo.Error{Code: galgo.CodeLifecycleBusy}) {
						t.Errorf("got %v, want a refusal", err)
					}
					return
				}
				check(t, move(partition, wanted...))
				m.settle()
				replicas, err := admin.TopicReplicas(ctx, stream, topic)
				check(t, err)
				if p := replicas.Partitions[partition]; !p.Pinned || !slices.Equal(p.Replicas, wanted) {
					t.Errorf("partition %d has %+v, want it pinned to %v", partition, p, wanted)
				}
			})
		})
	}
}

// awaitReassignment returns a partition that has just begun to move from these nodes.
func (m *manyNodeCluster) awaitReassignment(stream, topic galgo.Identifier, from []string) uint32 {
	m.t.Helper()
	for began := time.Now(); time.Since(began) < time.Minute; time.Sleep(time.Millisecond) {
		replicas, err := m.admin.Admin().TopicReplicas(m.t.Context(), stream, topic)
		check(m.t, err)
		for i, p := range replicas.Partitions {
			if !slices.Equal(p.Replicas, from) {
				return uint32(i)
			}
		}
	}
	m.t.Fatal("the cluster has moved no partition within a virtual minute")
	return 0
}
