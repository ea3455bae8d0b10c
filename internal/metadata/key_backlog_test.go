package metadata

import (
	"testing"

	"galgo"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
)

func TestAnOrderedQueueBeginsOnlyWithTheBacklogThatWasChecked(t *testing.T) {
	r := newQueueRig(t)
	r.apply(Input{Operation: schema.OperationRaiseLevel, Body: RaiseLevel{Level: schema.Level7, ID: ClusterID{9}, Founders: testNodes(1)}.Encode()})
	r.as(clientID(r.admin.Born), schema.OperationCreatePartitions, partitionsBody(id(0), id(0), 1))
	topic := func() *Topic { return r.topic(id(0), id(0)) }
	step := func(to schema.MoveStep) {
		r.apply(Input{Operation: schema.OperationStepKeyMove, Body: KeyMoveStep{CreatedAt: topic().CreatedAt, From: topic().Options.KeyMoves(), To: to}.Encode()})
		r.m = restored(t, r.m)
	}
	create := func(name string, b queues.Backlog, want bool) {
		t.Helper()
		d := queues.Definition{Name: name, Patch: queues.Patch{Controls: queues.Controls{Ordered: new(true)}}}
		r.as(clientID(r.admin.Born), schema.OperationAlterQueue, queues.Change{Action: queues.Create, TopicCreatedAt: topic().CreatedAt, Definition: d, Backlog: &b}.Append(nil))
		if r.m.View().Queues().Has(0, 0, name) != want {
			t.Fatalf("the queue %q exists: %v", name, !want)
		}
	}
	kafka, iggy := schema.OnlyKeyHash(galgo.KeyHashKafka), schema.OnlyKeyHash(galgo.KeyHashIggy)
	create("without a fence", queues.Backlog{Partitions: 2, Hashes: kafka}, false)
	step(schema.MoveFenced)
	if !r.m.View().GuardsKeys(topic()) {
		t.Error("sends pass the fence after a restart")
	}
	step(schema.NotMoving)
	if r.m.View().GuardsAnyKeys() {
		t.Error("sends still look for a fence")
	}
	create("after a batch has lifted it", queues.Backlog{Partitions: 2, Fences: 1, Hashes: kafka}, false)
	step(schema.MoveFenced)
	create("at a later fence", queues.Backlog{Partitions: 2, Fences: 1, Hashes: kafka}, false)
	create("with other partitions", queues.Backlog{Partitions: 3, Fences: 2, Hashes: kafka}, false)
	create("at its fence", queues.Backlog{Partitions: 2, Fences: 2, Hashes: kafka}, true)
	create("with another hash", queues.Backlog{Partitions: 2, Fences: 2, Hashes: iggy}, false)
	create("where keys are checked", queues.Backlog{Partitions: 2, Fences: 2, Hashes: kafka | iggy}, true)
	hashes, _ := topic().Options.SettledHashes()
	if hashes != kafka || topic().isClosed() {
		t.Errorf("the topic ends with the hashes %03b and %+v", hashes, topic().Options.KeyMoves())
	}
}
