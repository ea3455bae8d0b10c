package metadata

import (
	"fmt"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
)

func copiedQueue(group uint64, name, deadLetters string) mirrors.Queue {
	d := queues.Definition{Name: name, Start: queues.Start{Latest: true}, Patch: queues.Patch{Attempts: new(uint32(9)), DeadLetterTopic: &deadLetters}}
	return mirrors.Queue{Group: group, Name: name, Definition: string(d.Append(nil)), Configs: "share.isolation.level=read_uncommitted\n", State: "s"}
}

func (r mirrorRig) copyQueues(unread []string, source ...mirrors.Queue) string {
	r.t.Helper()
	changes, conflicts := r.m.View().DiffQueues([]*mirrors.Topic{r.entry()}, source, unread)
	if len(changes) > 0 {
		r.change(galgo.CodeOK, mirrors.PutQueues{Version: r.mirror().Version, Queues: changes})
	}
	return fmt.Sprint(r.m.View().CopiedQueues(r.entry()), conflicts)
}

func TestCopiedQueuesFollowAndOpenWithTheirTopic(t *testing.T) {
	r := newMirrorRig(t)
	want := func(got, part string) {
		t.Helper()
		if !strings.Contains(got, part) {
			t.Fatalf("got %s, want %s", got, part)
		}
	}
	want(r.copyQueues(nil, copiedQueue(1, "a", "")), "galgo cluster upgrade")
	r.change(galgo.CodeFeatureUnavailable, mirrors.PutQueues{Version: r.mirror().Version})
	r.apply(Input{Operation: schema.OperationRaiseLevel, Body: RaiseLevel{Level: schema.Level6, ID: ClusterID{9}, Founders: testNodes(1)}.Encode()})
	r.createTopic(0, "own", 1)
	want(r.copyQueues(nil, copiedQueue(1, "a", ""), copiedQueue(2, "a", ""), copiedQueue(2, "b", "")), "[a b] []")
	r.change(mirrors.CodeOutdated, mirrors.PutQueues{Version: r.mirror().Version - 1})
	want(r.copyQueues([]string{"b"}), "[b] []")
	r.copyCommits(mirrors.Commit{Name: "g", Group: 1, Offset: 500})
	want(r.copyQueues(nil, copiedQueue(1, "g", ""), copiedQueue(1, "inner", "s.t"), copiedQueue(1, "outer", "s.own")), `[inner outer] [{g `)

	local := queueRig{r.rig, r.userWith("admin", &galgo.Permissions{Global: galgo.GlobalPermissions{ManageStreams: true}})}
	local.alterQueue(galgo.CodeOK, local.admin, queues.Create, 1, "outer", queues.Patch{})
	m := *r.mirror()
	m.Creator, m.IsGalgo = schema.Actor{User: 7, Born: 8}, true
	r.m.s.mirrors.Put(m)
	r.promote()
	var got []string
	for q := range r.m.View().Queues().All() {
		s := r.m.View().QueueSettings(q)
		got = append(got, fmt.Sprintf("%s: %d attempts, uncommitted %t, latest %t, exporter %d", q.Name, s.Attempts, s.Uncommitted, q.Start.Latest, q.Exporter.User))
	}
	want(strings.Join(got, "; "), "inner: 9 attempts, uncommitted true, latest false, exporter 7; outer: 9 attempts, uncommitted false, latest false, exporter 0; outer: 5 attempts, uncommitted false")
	if left := r.m.View().Mirrors().QueueBytes(); left > 0 {
		t.Errorf("%d bytes are left", left)
	}
}

func TestQueuesOfATopicThatIsGoneDifferInNothing(t *testing.T) {
	r := newMirrorRig(t)
	stale := r.entry()
	r.must(schema.OperationDeleteTopic, schema.TopicRequest{Stream: id(0), Topic: id(0)}.Append(nil))
	changes, conflicts := r.m.View().DiffQueues([]*mirrors.Topic{stale}, []mirrors.Queue{copiedQueue(1, "a", "")}, nil)
	if len(changes)+len(conflicts) > 0 {
		t.Errorf("got %v and %v", changes, conflicts)
	}
}
