package engine

import (
	"testing"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
	"galgo/internal/metadata/topology"
	"galgo/internal/vsr/membership"
)

func TestAPrimaryIsNotFreshBeforeItHasTheSchemasOfItsFollowers(t *testing.T) {
	worldChooseNodes = func(*metadata.View, []metadata.NewPartitions) [][]membership.NodeID { return nil }
	defer func() { worldChooseNodes = nil }()
	c, admin, _ := topicOf(t)
	raise := metadata.RaiseLevel{Level: schema.Level5, ID: metadata.ClusterID{1}}
	for i, name := range []string{"a", "b", "c"} {
		raise.Founders = append(raise.Founders, topology.NodeInfo{ID: membership.NodeID(i), Name: name, Disk: c.nodes[i].engine.disk.Node})
	}
	c.metadata(metadata.Request{Operation: schema.OperationRaiseLevel, Body: raise.Encode()})
	primary, follower := c.nodes[c.leader(0)], c.nodes[(c.leader(0)+1)%3]
	hasChange := func(w *world) bool { return w.engine.View().Registry().ChangedOp() > 0 }

	primary.diskHung = true
	change := &subjects.Configuration{To: subjects.Settings{Compatibility: subjects.Full}}
	primary.engine.Metadata(metadata.Request{Operation: schema.OperationAlterSubject, Client: admin.id, Session: admin.epoch, Request: 100, Body: change.Append(nil)}, func(metadata.Response) {})
	c.until("a follower applies the change", func() bool { return hasChange(follower) })
	fresh := false
	primary.engine.Fresh(func(ok bool) { fresh = ok })
	if c.round(); fresh || hasChange(primary) {
		t.Fatalf("while its disk hangs, the primary is fresh (%t) or has the change", fresh)
	}
	primary.diskHung = false
	c.until("the primary is fresh", func() bool { return fresh })
}
