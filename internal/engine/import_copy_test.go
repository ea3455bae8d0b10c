package engine

import (
	"fmt"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

func TestACopyOutlastsATransferAndAFailover(t *testing.T) {
	worldChooseNodes = func(_ *metadata.View, wanted []metadata.NewPartitions) [][]membership.NodeID {
		return slices.Repeat([][]membership.NodeID{{0, 1, 2}}, len(wanted))
	}
	defer func() { worldChooseNodes = nil }()
	c := newCluster(t, 3, worldConfig())
	_, group := c.begin()
	c.raise()
	change := func(id uint64, change mirrors.Change) uint64 {
		return c.metadata(metadata.Request{Operation: schema.OperationMirror, Body: mirrors.Op{Mirror: id, Change: change}.Append(nil)}).Op
	}
	options := schema.DefaultTopicOptions()
	id := change(0, mirrors.Create{Name: "m", ClusterID: "source"})
	ref := mirrors.TopicRef{Name: "s.t"}
	ref.Added = change(id, mirrors.PutTopic{Topic: ref, SourceID: [16]byte{1}, From: options, To: options, Epochs: []uint32{0}})
	g := group("t", 0)
	imports := func(req partition.ImportRequest) {
		c.asking("an import is applied", func(w *world, done func(bool)) {
			w.engine.CopyOf(g, func(now partition.Copy, _ bool) {
				req.Group, req.After, req.SourceVersion = g, now.Next, now.Source.Version
				w.engine.Import(req, func(err error) { done(err == nil) })
			})
		})
	}
	code := galgo.CodeOK
	c.nodes[c.leader(g)].engine.Send(partition.SendRequest{Group: g, Batch: batchOf("own")}, func(r partition.SendReply) { code = r.Code })
	if code != galgo.CodeTransientNotAccepted {
		t.Fatal("a mirrored partition takes a send before its copy has begun")
	}
	imports(partition.ImportRequest{Source: &partition.Source{Version: 1}})
	next := uint64(0)
	copies := func(n int) {
		for range n {
			b, marker := batch.Batch(batchOf("m")), batch.NewCompressed(batch.Compressed{Encoding: batch.EncodingBlock}, nil, 0, 1)
			b.Stamp(0, next, next+1)
			marker.Stamp(0, next+1, next+2)
			imports(partition.ImportRequest{Batches: append(b, marker...)})
			next += 2
		}
	}
	other := (c.leader(g) + 1) % 3
	reaches := func(what string, is func(partition.Snapshot) bool) {
		c.until(fmt.Sprint("node ", other, " has ", what), func() bool { s, _ := c.nodes[other].engine.Stats(g); return !s.Behind && is(s) })
	}
	hasAll := func(s partition.Snapshot) bool { return s.EndOffset == next-1 && s.HighWatermark() == next }
	c.kill(other)
	copies(300)
	c.checkpoints()
	copies(5)
	c.checkpoints()
	c.start(other, false)
	if reaches("the copy", hasAll); c.data[vsr.MessageChunk] == 0 {
		t.Error("no checkpoint was sent")
	}
	c.kill((other + 2) % 3)
	copies(5)
	reaches("the rest", hasAll)

	// The partition lacks its end, as after a recovery.
	change(id, mirrors.Close{Topics: []mirrors.Closed{{Topic: ref}}, Lost: true})
	change(id, mirrors.OpenTopics{Topics: []mirrors.Closed{{Topic: ref}}})
	c.send(g, "own")
	reaches("a gap", func(s partition.Snapshot) bool {
		return s.Imported && s.Losses.From == next && s.EndOffset == s.Losses.To+1
	})
}
