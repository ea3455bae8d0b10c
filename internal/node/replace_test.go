package node

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/cluster/allocator"
	"galgo/internal/engine"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/storage/superblock"
)

// dialOnly returns a client of root that reaches no other node.
func (w *watched) dialOnly(i int) *client.Client {
	w.Helper()
	address := hostOf(i) + ":8090"
	dial := func(ctx context.Context, _ string) (net.Conn, error) {
		return w.network.Host("client").Dial(ctx, "tcp", address)
	}
	c, err := client.Dial(w.Context(), address, client.WithDialer(dial), client.WithPassword("root", rootPassword))
	w.must(c, err)
	w.Cleanup(func() { c.Close() })
	return c
}

// awaitOrders waits until a poll and the figures of the topic both show a number of messages.
func (w *watched) awaitOrders(c *client.Client, want uint64) {
	w.Helper()
	w.until(func() error {
		b, err := c.Poll(w.Context(), client.PollRequest{
			Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: shop, Topic: orders, Strategy: galgo.FromOffset(0), Count: 1000,
		})
		if err != nil {
			return err
		}
		var polled uint64
		for range b.Messages() {
			polled++
		}
		if topic, err := c.Topic(w.Context(), shop, orders); err != nil || topic.CatchingUp || topic.MessagesCount != want || polled != want {
			return fmt.Errorf("polled %d of %+v, %v; want %d", polled, topic, err, want)
		}
		return nil
	})
}

func TestNewDiskIsReadyOnceItHasTheReplicas(t *testing.T) {
	watch(t, 3, func(w *watched) {
		nodes := w.startAll()
		c := w.openShop()
		w.must(nil, w.send(c, orders, 3, 100))
		w.halt(nodes[2])
		w.options.Config.Replace = true
		began, replaced := time.Now(), w.start(2, empty())
		replaced.serves(w.T)
		w.wantText(fmt.Sprint(replaced.node.Ready(w.Context()).WaitsFor), "its former disk")
		w.wantText(fmt.Sprint(c.Admin().Problems(w.Context())), "disk_replaced")
		w.awaitReady(replaced)
		if took := time.Since(began); took >= allocator.DefaultLimits().Up {
			w.Errorf("the groups have lacked a copy for %v", took)
		}
		w.halt(nodes[1])
		w.must(nil, w.send(c, orders, 1, 100))
		w.addTopic(c, "later")
	})
}

// The primary has not noticed yet that it lacks a quorum. An admission in its log would commit with the vote of the former disk,
// which it then removes.
func TestFormerDiskReturnsAfterTwoWereReplacedAtOnce(t *testing.T) {
	watch(t, 3, func(w *watched) {
		nodes := w.startAll()
		w.must(nil, w.send(w.openShop(), orders, 3, 100))
		former := w.halt(nodes[1])
		w.halt(nodes[2])
		w.options.Config.Replace = true
		nodes[1], nodes[2] = w.start(1, empty()), w.start(2, empty())
		time.Sleep(20 * time.Second)
		w.halt(nodes[1])
		nodes[1] = w.start(1, former)
		w.awaitReady(nodes...)
		w.awaitOrders(w.dialOnly(2), 3)
	})
}

// Each disk is lost in turn, so the survivor leads some groups and follows in others. The second time it restarts too.
func TestTwoNewFoundersReplaceADisk(t *testing.T) {
	watch(t, 2, func(w *watched) {
		nodes := w.startAll()
		c := w.openShop()
		w.must(nil, w.send(c, orders, 3, 100))
		w.options.Config.Replace = true
		for round, lost := range []int{1, 0} {
			former := w.halt(nodes[lost])
			if lost == 0 {
				nodes[1] = w.start(1, w.halt(nodes[1]))
			}
			nodes[lost] = w.start(lost, empty())
			defer time.AfterFunc(5*time.Minute, nodes[lost].stop).Stop()
			w.awaitReady(nodes...)
			at := w.dialOnly(lost)
			w.must(nil, w.send(at, orders, 1, 100))
			w.awaitOrders(at, uint64(4+round))

			current := w.halt(nodes[lost])
			_, err := w.start(lost, former).ends(w.T)
			if !errors.Is(err, ErrOutdatedDisk) {
				w.Fatalf("the former disk ends with %v", err)
			}
			nodes[lost] = w.start(lost, current)
			w.awaitReady(nodes...)
		}
	})
}

// The lost disk has counted its generations from a clock that was ahead.
func TestInheritedDiskBeginsAboveTheGenerationsOfTheLostOne(t *testing.T) {
	watch(t, 2, func(w *watched) {
		nodes := w.startAll()
		lost := w.halt(nodes[1])
		w.must(nil, superblock.WriteBoot(lost, superblock.Boot{Number: 1 << 61}))
		nodes[1] = w.start(1, lost)
		w.awaitReady(nodes...)
		w.must(nil, w.send(w.openShop(), orders, 3, 100))
		last, _, err := superblock.ReadBoot(w.halt(nodes[1]))
		w.must(last, err)
		w.options.Config.Replace = true
		heir := w.start(1, empty())
		w.awaitReady(nodes[0], heir)
		if heir.node.cluster.boot <= last.Number {
			w.Errorf("boot number %d, and the lost disk has had the generation %d", heir.node.cluster.boot, last.Number)
		}
		w.awaitOrders(w.dialOnly(1), 3)
	})
}

// The other founder has decided by a view that lacked a reassignment, in whose next epoch the lost disk may have voted.
func TestInheritedDiskStopsIfMembersHaveChanged(t *testing.T) {
	watch(t, 2, func(w *watched) {
		nodes := w.startAll()
		w.must(nil, w.send(w.openShop(), orders, 3, 100))
		survivor, id := nodes[0].node, nodes[1].node.cluster.diskID
		a, _ := survivor.engine.View().Assignment(1)
		move := topology.ReassignOp{Step: topology.ReassignRequest, Groups: []topology.ReassignEntry{a.Entry(1)}}
		w.must(nil, survivor.runOperation(w.Context(), schema.OperationReassign, move.Encode()))
		w.halt(nodes[1])
		time.Sleep(time.Minute)

		d := empty()
		w.must(nil, engine.Format(d, engine.Options{Config: w.options.Config, Node: 1, Nodes: 2, Disk: id, Replace: true, Clock: wallClock{}, Random: randomUint64}))
		w.must(nil, superblock.WriteBoot(d, superblock.Boot{Number: wallClock{}.Now()}))
		heir := w.start(1, d)
		defer time.AfterFunc(5*time.Minute, heir.stop).Stop()
		_, err := heir.ends(w.T)
		if !errors.Is(err, shard.ErrDiskUnknown) {
			w.Errorf("ended with %v", err)
		}
	})
}

func TestReplacementThatNeedsTheLostVoteIsRefused(t *testing.T) {
	watch(t, 2, func(w *watched) {
		nodes := w.startAll()
		third := topology.NodeOp{Step: topology.NodeAdmit, NodeInfo: topology.NodeInfo{Name: "third", Disk: topology.DiskID{1}}}
		w.must(nil, nodes[0].node.runOperation(w.Context(), schema.OperationNode, third.Encode()))
		w.halt(nodes[1])
		w.options.Config.Replace = true
		replaced := w.start(1, empty())
		defer time.AfterFunc(20*time.Second, replaced.stop).Stop()
		_, err := replaced.ends(w.T)
		wantRefusal(w.T, err, "galgo cluster recover --lost n1")
	})
}

func TestMemberThatCatchesUpReadsFromTheOthers(t *testing.T) {
	watch(t, 3, func(w *watched) {
		const messages = 200
		w.options.Config.WAL.Limit, w.options.Config.Cluster.TransferRate = 128<<10, 1000
		nodes := w.startAll()
		c := w.openShop()
		w.must(nil, w.send(c, orders, 1, 100))
		away := w.halt(nodes[2])
		w.must(nil, w.send(c, orders, messages-1, 20_000))
		behind := w.start(2, away)
		behind.serves(w.T)
		transfers := func() error {
			groups, _ := behind.node.health.running.Load().statuses(w.Context())
			if !slices.ContainsFunc(groups, func(g replica.Status) bool { return g.Group == 1 && g.Transferring }) {
				return fmt.Errorf("no transfer in %+v", groups)
			}
			return nil
		}
		w.until(transfers)
		at := w.dialOnly(2)
		w.awaitOrders(at, messages)
		w.must(nil, transfers())
		w.must(nil, at.PurgeTopic(w.Context(), shop, orders))
		w.awaitOrders(at, 0)
	})
}
