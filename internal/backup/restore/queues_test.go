package restore

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/internal/backup/archive"
	"galgo/internal/metadata"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/partition/queue"
	"galgo/internal/sys/clock"
	"galgo/internal/testutil/testenv"
)

func (c *catalog) alterQueue(action queues.Action, d queues.Definition) {
	c.t.Helper()
	t := c.topic("jobs")
	change := queues.Change{Action: action, Stream: t.Stream, Topic: t.ID, TopicCreatedAt: t.CreatedAt, Definition: d}
	if q, ok := c.m.View().Queues().Get(t.Stream, t.ID, d.Name); ok {
		change.ID = q.ID
	}
	c.logged(schema.OperationAlterQueue, change)
}

// restoredQueues describes the queues that a new cluster gets.
func restoredQueues(t *testing.T, line timeline, source metadata.RestoreSource) (text string) {
	t.Helper()
	c := newRegistry(t, 2)
	if refusal := c.restoreSchemas(line, source); refusal != "" {
		t.Fatal(refusal)
	}
	for q := range c.m.View().Queues().All() {
		s := c.m.View().QueueSettings(q)
		text += fmt.Sprintf("[%s %d %d %q %t]", q.Name, q.ID, s.Attempts, s.DeadLetterTopic, q.Exporter.Born > 0)
		if q.Start.Latest {
			t.Errorf("queue %s would begin with the first message", q.Name)
		}
	}
	return text
}

func TestQueuesComeBackWithTheirSettings(t *testing.T) {
	c := newRegistry(t, 1)
	c.create("failed", 1)
	c.create("jobs", 1)
	c.alterQueue(queues.Create, queues.Definition{Name: "q", Start: queues.Start{Latest: true}, Patch: queues.Patch{DeadLetterTopic: new("shop.failed")}})
	c.logged(schema.OperationAlterConfigs, metadata.ConfigChange{ConfigSet: metadata.ConfigSet{Scope: metadata.ConfigsOfGroup, Name: "q", Values: queues.ConfigAttempts + "=2\n"}})
	line := timeline{from: c.backup()}
	as := func(name string) metadata.RestoreSource {
		return metadata.RestoreSource{Stream: "shop", Topic: "jobs", AsStream: "shop", AsTopic: name}
	}
	for source, want := range map[metadata.RestoreSource]string{{}: `[q 0 2 "shop.failed" true]`, as("jobs"): `[q 0 2 "shop.failed" true]`, as("copy"): `[q 0 2 "" false]`} {
		if got := restoredQueues(t, line, source); got != want {
			t.Errorf("as %q: got %s, want %s", source.AsTopic, got, want)
		}
	}
}

func TestAPointInTimeHasTheQueuesOfThatTime(t *testing.T) {
	c, jobs := newRegistry(t, 1), galgo.NamedID("jobs")
	c.create("jobs", 1)
	c.request(schema.OperationCreateConsumerGroup, schema.CreateGroupRequest{Stream: shop, Topic: jobs, Name: "group"})
	c.alterQueue(queues.Create, queues.Definition{Name: "again"})
	c.alterQueue(queues.Create, queues.Definition{Name: "deleted"})
	earlier := c.backup()
	c.request(schema.OperationDeleteConsumerGroup, schema.GroupRequest{Stream: shop, Topic: jobs, Group: galgo.NamedID("group")})
	c.alterQueue(queues.Create, queues.Definition{Name: "group"})
	c.alterQueue(queues.Delete, queues.Definition{Name: "again"})
	c.alterQueue(queues.Create, queues.Definition{Name: "again"})
	until := c.op
	c.alterQueue(queues.Delete, queues.Definition{Name: "deleted"})
	c.alterQueue(queues.Create, queues.Definition{Name: "late"})
	if got := restoredQueues(t, timeline{c.backup(), earlier, until}, metadata.RestoreSource{Until: until}); got != `[again 4 5 "" false][deleted 2 5 "" false][group 3 5 "" false]` {
		t.Errorf("got %s", got)
	}
}

// killed makes every message a dead letter of queue 0, each with a long reason of its own, and returns the size of the state.
func (h *history) killed() uint64 {
	p := queue.Part{Scan: queue.Scan{To: h.Next}}
	for offset := range h.Next {
		p.Runs = append(p.Runs, queue.Run{From: offset, To: offset + 1, State: queue.Dead, Reason: fmt.Sprintf("%0500d", offset)})
	}
	var table queue.Table
	table.Restore(&p, &queue.Log{End: h.Next})
	h.Queues = table.Append(nil)
	return table.Size()
}

// refusingOnce refuses the first part of a queue, as a full disk would.
type refusingOnce struct {
	Local
	refused bool
}

func (l *refusingOnce) Import(req partition.ImportRequest, done func(error)) {
	if req.Queue != nil && !l.refused {
		l.refused = true
		time.AfterFunc(time.Millisecond, func() { done(galgo.Errorf(galgo.CodeTransientNotAccepted, "full")) })
		return
	}
	l.Local.Import(req, done)
}

func TestAnImportEndsOnlyWithItsQueues(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c, g := newEngines(t, 1, 2, nil)
		c.node(0).importer = NewImporter(ImporterOptions{Local: &refusingOnce{Local: c.node(0).Engine}, Clock: clock.System{}})
		earlier, later := newHistory(t, 0, 0).sent(2, 10), newHistory(t, 0, 0).sent(4, 10)
		want := earlier.killed()
		later.killed()
		c.mustFinish(c.runOn(0, Task{Group: g[0], Earlier: earlier.source(), From: later.source(), Until: stampOf(4), Queues: []uint32{0, 1}}))
		c.wantMessages(g[0], later.between(0, 6))
		if got := c.stats(0, g[0]).Shard.QueueBytes; got != want {
			t.Errorf("the queues have %d bytes, want the %d of the earlier backup", got, want)
		}
		corrupt := newHistory(t, 1, 0).sent(1, 10)
		corrupt.Queues = []byte{1}
		if err := <-c.runOn(0, Task{Group: g[1], From: corrupt.source()}); !errors.Is(err, archive.ErrCorrupt) {
			t.Errorf("with a corrupt state: %v", err)
		}
	})
}

func TestAQueueLargerThanTheWALIsImportedTransferredAndReopened(t *testing.T) {
	testenv.Long(t)
	inVirtualTime(t, func(t *testing.T) {
		c, g := newEngines(t, 3, 1, nil)
		h := newHistory(t, 0, 0).sent(8000, 0)
		want, task := h.killed(), Task{Group: g[0], From: h.source(), Queues: []uint32{0}}
		c.halt(2)
		c.mustFinish(c.runOn(0, task), c.runOn(1, task))
		for _, i := range []int{2, 0} {
			c.losePower(i, nil)
			c.start(i)
			c.until("the node has the queue", func() bool { return c.stats(i, g[0]).Imported && c.stats(i, g[0]).Shard.QueueBytes == want })
		}
	})
}

func TestARestoredQueueExportsOnlyToTheTopicThatItHad(t *testing.T) {
	c := newRegistry(t, 1)
	c.create("failed", 1)
	c.create("jobs", 1)
	c.alterQueue(queues.Create, queues.Definition{Name: "q", Patch: queues.Patch{DeadLetterTopic: new("shop.failed")}})
	exports := func(into *catalog, source metadata.RestoreSource) bool {
		if refusal := into.restoreSchemas(timeline{from: c.backup()}, source); refusal != "" {
			t.Fatal(refusal)
		}
		q, _ := into.m.View().Queues().Get(into.topic("jobs").Stream, into.topic("jobs").ID, "q")
		target, _ := into.m.View().ExportTarget(q)
		return target != nil
	}
	if !exports(newRegistry(t, 2), metadata.RestoreSource{}) {
		t.Error("a whole restore ends the export")
	}

	other, p := newRegistry(t, 2), &plan{configs: []metadata.ConfigSet{{Scope: metadata.ConfigsOfGroup, Name: "q", Values: queues.ConfigDeadLetterTopic + "=shop.other\n"}}}
	other.restore(metadata.RestoreSource{}, p, true)
	other.create("other", 1)
	if exports(other, metadata.RestoreSource{Stream: "shop", Topic: "jobs", AsStream: "shop", AsTopic: "jobs"}) {
		t.Error("the exporter of the backup serves the configs of another cluster")
	}

	c.request(schema.OperationDeleteTopic, schema.TopicRequest{Stream: shop, Topic: galgo.NamedID("failed")})
	c.create("failed", 1)
	if exports(newRegistry(t, 2), metadata.RestoreSource{}) {
		t.Error("the topic that has taken the name gets the dead letters")
	}
}

func TestARestoreWarnsOfQueuesWithoutTheirState(t *testing.T) {
	c, source := newRegistry(t, 1), metadata.RestoreSource{}
	c.create("jobs", 1)
	c.alterQueue(queues.Create, queues.Definition{Name: "q"})
	p, err := newPlan(timeline{from: c.backup()}, &source, newRegistry(t, 2).m.View())
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []bool{true, false} {
		warnings, err := p.review(t.Context(), shortlist{choices: make([]choice, 1)}, &source)
		if err != nil || strings.Contains(fmt.Sprint(warnings), `queues of partition 0 of topic "shop.jobs"`) != want {
			t.Errorf("got %q, %v", warnings, err)
		}
		p.topics[len(p.topics)-1].tasks[0].From.Partition.Queues = []byte("state")
	}
}
