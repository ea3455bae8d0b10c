//go:build linux

package test

import (
	"cmp"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// An operator asks for a move just after the cluster has begun another one of the same partition.
func TestManualMoveMeetsAnAutomaticOne(t *testing.T) {
	testenv.Long(t)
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
				}
				check(t, move(partition, wanted...))
				if test.stalls {
					m.await("the partition has moved", func() bool {
						r, err := admin.TopicReplicas(ctx, stream, topic)
						return err == nil && slices.Equal(r.Partitions[partition].Replicas, wanted)
					})
				} else {
					m.settle()
				}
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

// The allocator would even out the primaries with just those partitions for which the plan has changed nothing.
func TestKafkaPlanPinsThePartitionsThatStay(t *testing.T) {
	t.Parallel()
	const partitions = 6
	c, ctx := newElastic(t, 3), t.Context()
	var addresses []string
	for i := range c.nodes {
		addresses = append(addresses, withKafka(c.link(i)))
	}
	c.nodes[0].start()
	startWith(c.nodes[1], "--join", c.peers[0])
	startWith(c.nodes[2], "--join", c.peers[0])
	admin := c.nodes[0].dial()
	stream, topic := createTopic(t, admin, partitions)
	settles(c.t, admin, 3, 3, 3*partitions)
	k, err := kgo.NewClient(kgo.SeedBrokers(addresses...))
	check(t, err)
	defer k.Close()
	placed := func() []client.PartitionReplicas {
		r, err := admin.Admin().TopicReplicas(ctx, stream, topic)
		check(t, err)
		return r.Partitions
	}

	first, plan := placed()[0].Replicas, kadm.AlterPartitionAssignmentsReq{}
	var ids []int32
	for _, name := range first {
		ids = append(ids, int32(name[1]-'0'))
	}
	send := func() {
		responses, err := kadm.NewClient(k).AlterPartitionAssignments(ctx, plan)
		check(t, cmp.Or(err, responses.Error()))
	}
	plan.Assign("s.t", 0, ids)
	if send(); placed()[0].Pinned {
		t.Error("a plan that moves nothing has pinned the partition")
	}
	for p := range int32(partitions) {
		plan.Assign("s.t", p, ids)
	}
	send()
	settles(c.t, admin, 3, 3, 3*partitions)
	for i, p := range placed() {
		if !p.Pinned || !slices.Equal(p.Replicas, first) {
			t.Errorf("partition %d has %+v, want it pinned to %v", i, p, first)
		}
	}
}
