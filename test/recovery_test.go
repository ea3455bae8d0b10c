//go:build linux

package test

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// awaitRecovery restarts the survivors, and returns when the command can plan with them.
func awaitRecovery(lost string, survivors ...*server) (plan string) {
	t := survivors[0].t.(*testing.T)
	for _, s := range survivors {
		s.kill()
	}
	for _, s := range survivors {
		s.args = []string{"--await-recovery"}
		s.launch()
		s.args = nil
	}
	until(t, "the survivors await the command", func() bool {
		var status int
		plan, status = run(t, survivors[0].environment(), "cluster", "recover", "--lost", lost)
		return status == 0 || !strings.Contains(plan, "with --await-recovery")
	})
	t.Log(plan)
	return plan
}

func recoverWithout(lost string, survivors ...*server) {
	t := survivors[0].t.(*testing.T)
	if out, status := run(t, survivors[0].environment(), "cluster", "recover", "--lost", lost, "--yes"); status != 0 {
		t.Fatalf("status %d:\n%s", status, out)
	}
	for _, s := range survivors {
		s.await()
	}
}

// Two of three nodes are lost. The third goes on with all that it has, and the cluster grows again.
func TestRecoveryOfTheMetadata(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	f := newFleet(t, 3, soonReady, anyDisk)
	c := &elastic{t: t, nodes: f}
	c.logOnFailure()
	f.start()
	createTopic(t, f.dial(0), elasticPartitions)
	l := f.producers(t)
	l.awaitMore(300)
	l.end()
	f.verify(l)
	f[1].kill()
	f[2].kill()

	plan := awaitRecovery("n1,n2", f[0])
	for _, want := range []string{"The metadata goes on from op", fmt.Sprintf("any message from offset %d on", total(l)), "Nothing has changed"} {
		if !strings.Contains(plan, want) {
			t.Fatalf("the plan lacks %q", want)
		}
	}
	recoverWithout("n1,n2", f[0])
	f[:1].verify(l)
	for _, s := range f[1:] {
		refusesToStart(s, "was named as lost")
		s.dir += "-new"
		startWith(s, "--replace")
	}
	settles(c.t, f.dial(0), 3, 3, 3*elasticPartitions)
	f[0].kill()
	f[1:].verify(l)
	f.killAndVerify(t)
}

// Two of five nodes are lost. The metadata and some partitions keep their quorum, and the others get one again.
func TestRecoveryOfPartitions(t *testing.T) {
	t.Parallel()
	c := newElastic(t, 5)
	f, ctx := c.nodes, context.Background()
	c.link(0).start()
	for i := 1; i < len(f); i++ {
		startWith(c.link(i), "--join", c.peers[0])
	}
	admin := f.dial(0)
	until(t, "all nodes are voters", func() bool {
		list, _ := admin.Admin().Nodes(ctx)
		return len(list.Nodes) == len(f) && list.Nodes[len(f)-1].Voter
	})
	const partitions = 10
	stream, topic := createTopic(t, admin, partitions)
	sendToAll := func(c *client.Client) {
		for p := range uint32(partitions) {
			if _, err := c.SendMessages(ctx, stream, topic, galgo.ToPartition(p), []galgo.Message{{Payload: []byte("m")}}); err != nil {
				t.Fatal(err)
			}
		}
	}
	haveAll := func(s *server, want int) {
		c := s.dial()
		for p := range uint32(partitions) {
			until(t, fmt.Sprintf("partition %d has %d messages", p, want), func() bool { // Forced partitions skip offsets.
				b, err := c.Poll(ctx, client.PollRequest{Consumer: anyConsumer, Stream: stream, Topic: topic, Partition: p, Strategy: galgo.FromOffset(0), Count: 100})
				return err == nil && b.Len() == want
			})
		}
	}
	sendToAll(admin)
	for _, s := range f[:3] {
		haveAll(s, 1)
	}
	f[3].kill()
	f[4].kill()

	plan := awaitRecovery("n3,n4", f[:3]...)
	if !strings.Contains(plan, "The metadata has a quorum") || !strings.Contains(plan, "forced") || strings.Contains(plan, "loss: 0 partitions") {
		t.Fatal("the plan should force some partitions, and keep the others")
	}
	recoverWithout("n3,n4", f[:3]...)
	admin = f[0].dial()
	sendToAll(admin)
	settles(c.t, admin, 3, 3, 3*partitions)
	refusesToStart(f[4], "was named as lost")
	f[0].kill()
	haveAll(f[1], 2)
	f[:3].killAndVerify(t)
}
