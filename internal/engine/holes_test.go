package engine

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/partition"
	"galgo/internal/replica/corruption"
	"galgo/internal/shard/data"
	"galgo/internal/storage/superblock"
	"galgo/internal/vsr"
)

// killAll ends all nodes when their logs have a witness for everything.
func (c *cluster) killAll() {
	c.idle(10)
	for i := range c.nodes {
		c.kill(i)
	}
}

func (c *cluster) idle(ticks int) {
	for range ticks {
		c.round()
	}
}

func (c *cluster) startAll() {
	c.t.Helper()
	for i := range c.nodes {
		c.start(i, false)
	}
}

// rotText flips a bit of a text in a file of a stopped node, and returns a test of whether it is back.
func (c *cluster) rotText(i int, suffix, text string) (repaired func() bool) {
	c.t.Helper()
	for _, name := range c.disks[i].Names() {
		if at := bytes.Index(c.disks[i].Bytes(name), []byte(text)); at >= 0 && strings.HasSuffix(name, suffix) {
			c.disks[i].FlipBit(name, int64(at), 1)
			return func() bool {
				return bytes.HasPrefix(c.disks[i].Clone().PowerLoss(nil).Bytes(name)[at:], []byte(text))
			}
		}
	}
	c.t.Fatalf("node %d has no %.20q in a %s file", i, text, suffix)
	return nil
}

func (c *cluster) sendMarked(group uint64, n, padding int) (sent []string) {
	for i := range n {
		sent = append(sent, fmt.Sprint("marked ", i, strings.Repeat(".", padding)))
		c.send(group, sent[i])
	}
	return sent
}

// withHoles runs a test on three stopped nodes, each with a hole of its own in the metadata and in a partition:
// once in the log, and once in a placed batch.
func withHoles(t *testing.T, mend func(*cluster)) {
	for suffix, padding := range map[string]int{".wal": 0, ".log": 600 << 10} {
		t.Run(suffix, func(t *testing.T) {
			c := newCluster(t, 3, worldConfig())
			admin, group := c.begin()
			for i := range 3 {
				c.createTopic(admin, fmt.Sprint("topic-", i))
			}
			g := group("topic-2", 0)
			sent := c.sendMarked(g, 6, padding)
			c.killAll()
			var rotten []func() bool
			for i := range 3 {
				rotten = append(rotten, c.rotText(i, suffix, sent[3+i]), c.rotText(i, ".wal", fmt.Sprint("topic-", i)))
			}
			mend(c)
			for _, repaired := range rotten {
				c.until("the file is mended", repaired)
			}
			c.killAll()
			c.startAll()
			c.send(g, "more")
			c.equal(g, append(sent, "more"))
		})
	}
}

func TestHoleOnEachNode(t *testing.T) { withHoles(t, (*cluster).startAll) }

func TestHolesOfStoppedNodes(t *testing.T) {
	withHoles(t, func(c *cluster) {
		var all []data.Stopped
		for _, d := range c.disks {
			id, err := superblock.ReadIdentity(d)
			if err != nil {
				c.t.Fatal(err)
			}
			all = append(all, data.Stopped{Disk: d, Identity: id, Shards: c.cfg.System.Shards})
		}
		for i, s := range all {
			if repaired, err := data.RepairLogs(s, slices.Delete(slices.Clone(all), i, i+1)); len(repaired) != 2 || err != nil {
				c.t.Fatalf("node %d: %v, %v", i, repaired, err)
			}
		}
	})
}

func TestOpThatIsDamagedEverywhereStopsItsGroupAlone(t *testing.T) {
	for _, op := range []int{3, 4} { // only the first is known to be committed
		c, admin, g := topicOf(t)
		c.createTopic(admin, "other")
		sent := c.sendMarked(g, 3, 0)
		c.killAll()
		for i := range 3 {
			c.rotText(i, ".wal", sent[op-2]) // The first op is the raise.
		}
		c.startAll()
		c.send(c.nodes[0].group("s", "other", 0), "goes on")
		c.idle(300)
		for i, w := range c.nodes {
			named := func(f corruption.Finding) bool {
				return f.Group == vsr.GroupID(g) && strings.HasPrefix(f.Detail, fmt.Sprintf("op %d ", op))
			}
			waiting := w.engine.data[w.engine.shardOf(g)].Stats().Findings.Unrepaired
			if s := c.status(i, g); s.Readable || s.Primary || s.Head != 4 || !slices.ContainsFunc(waiting, named) {
				t.Errorf("op %d, node %d: %+v, findings %v", op, i, s, waiting)
			}
		}
	}
}

// Of the two nodes that have acknowledged an op, one has a hole and the other is away.
func TestHoleIsNoNack(t *testing.T) {
	c, _, g := topicOf(t)
	c.idle(10)
	c.kill(2)
	sent := c.sendMarked(g, 1, 0)
	c.killAll()
	c.rotText(0, ".wal", sent[0])
	c.start(0, false)
	c.start(2, false)
	c.idle(300)
	c.start(1, false)
	c.equal(g, sent)
}

func TestHoleThatWasNeverCommittedIsDropped(t *testing.T) {
	c, _, g := topicOf(t)
	sent := c.sendMarked(g, 2, 0)
	alone := c.leader(g)
	c.lost = isolated(alone)
	c.nodes[alone].engine.Send(partition.SendRequest{Group: g, Batch: batchOf("nobody else has it")}, func(r partition.SendReply) {
		if r.Code == galgo.CodeOK {
			t.Error("acknowledged without a quorum")
		}
	})
	c.killAll()
	c.rotText(alone, ".wal", "nobody else has it")
	c.lost = func(vsr.Message) bool { return false }
	c.startAll()
	c.send(g, "more")
	c.equal(g, append(sent, "more"))
}

func TestHoleThatOthersHaveOnlyInCheckpoints(t *testing.T) {
	c, admin, g := topicOf(t)
	c.createTopic(admin, "rotten-name")
	sent := c.sendMarked(g, 3, 0)
	c.idle(10)
	c.kill(2)
	c.rotText(2, ".wal", sent[1])
	c.rotText(2, ".wal", "rotten-name")
	c.checkpoints()
	c.start(2, false)
	c.equal(g, sent)
}

// The start has verified the table, and could have mended it. The late recovery must not read it again.
func TestTableThatRotsWhileTheMetadataHasAHole(t *testing.T) {
	c, admin, g := topicOf(t)
	sent := c.sendMarked(g, 3, 0)
	c.idle(10)
	c.checkpoints()
	c.createTopic(admin, "rotten-name")
	c.killAll()
	c.rotText(2, ".wal", "rotten-name")
	c.startAll()
	c.rotText(2, ".ckpt", "")
	c.equal(g, sent)
}
