package metadata

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"galgo"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
)

// queueRig has the topics s.a, s.b and s.c, and a user who may do everything with them.
type queueRig struct {
	*rig
	admin *User
}

func newQueueRig(t *testing.T) queueRig {
	r := newRig(t)
	r.raiseToLevel5()
	r.choose = on(0)
	r.createStream("s")
	for _, name := range []string{"a", "b", "c"} {
		r.createTopic(0, name, 1)
	}
	return queueRig{r, r.userWith("admin", &galgo.Permissions{Global: galgo.GlobalPermissions{ManageStreams: true, ManageServers: true}})}
}

func (r queueRig) queue(topic uint32, name string) *queues.Queue {
	q, _ := r.m.View().Queues().Get(0, topic, name)
	return q
}

// alterQueue checks that the view and the state machine agree on a change.
func (r queueRig) alterQueue(want galgo.Code, u *User, action queues.Action, topic uint32, name string, p queues.Patch) Output {
	r.t.Helper()
	c := queues.Change{Action: action, Topic: topic, TopicCreatedAt: r.topic(id(0), id(topic)).CreatedAt, Definition: queues.Definition{Name: name, Patch: p}}
	if q := r.queue(topic, name); q != nil {
		c.ID = q.ID
	}
	refusal := r.m.View().CheckQueueChange(u.Actor(), &c)
	_, out, err := r.as(clientID(u.Born), schema.OperationAlterQueue, c.Append(nil))
	if code, _ := galgo.CodeOf(refusal); code != want || (err == nil) != (refusal == nil) {
		r.t.Fatalf("%v %s: the view says %v, and the op %v; want %v", action, name, refusal, err, want)
	}
	r.m = restored(r.t, r.m)
	return out
}

func (r queueRig) configureGroup(want galgo.Code, u *User, name string, values schema.TopicConfigs) {
	r.t.Helper()
	c := ConfigChange{ConfigSet{Scope: ConfigsOfGroup, Name: name, Values: values}, r.m.View().Configs().Of(ConfigsOfGroup, name)}
	_, _, err := r.as(clientID(u.Born), schema.OperationAlterConfigs, c.Append(nil))
	if code, _ := galgo.CodeOf(err); code != want {
		r.t.Fatalf("%q: got %v, want %v", values, err, want)
	}
}

func TestQueuesNeedLevel5(t *testing.T) {
	c := queues.Change{Action: queues.Create, Definition: queues.Definition{Name: "q"}}
	clusterRig(t).wantCode(galgo.CodeTransientNotAccepted, schema.OperationAlterQueue, c.Append(nil))
}

func TestQueuesShareNamesAndIDsWithConsumerGroups(t *testing.T) {
	r := newQueueRig(t)
	r.createGroup(0, 0, "g")
	r.alterQueue(CodeOtherKindOfGroup, r.admin, queues.Create, 0, "g", queues.Patch{})
	r.alterQueue(galgo.CodeOK, r.admin, queues.Create, 1, "g", queues.Patch{})
	r.alterQueue(galgo.CodeOK, r.admin, queues.Create, 0, "q", queues.Patch{})
	r.alterQueue(galgo.CodeConsumerGroupNameAlreadyExists, r.admin, queues.Create, 0, "q", queues.Patch{})
	r.wantCode(CodeOtherKindOfGroup, schema.OperationCreateConsumerGroup, createGroupBody(id(0), id(0), "q"))
	p, _ := r.m.View().PartitionAt(0, 0, 0)
	if got := r.write(galgo.CodeOK, GroupWrite{Name: "q", Commits: []Commit{CommitIn(p, 1, 0, "")}}); CommitResult(got[0]) != CommitIsQueue {
		t.Errorf("a commit under the name of the queue gets %v", got)
	}

	out := r.alterQueue(galgo.CodeOK, r.admin, queues.Delete, 0, "q", queues.Patch{})
	r.alterQueue(galgo.CodeOK, r.admin, queues.Create, 0, "q", queues.Patch{})
	if !slices.Equal(out.Changes, []Change{{Kind: ConsumerGroupRemoved, ConsumerGroup: 1}}) || r.queue(0, "q").ID != 2 {
		t.Errorf("after %+v the new queue is %+v", out.Changes, r.queue(0, "q"))
	}
	late := queues.Change{Action: queues.Delete, TopicCreatedAt: r.topic(id(0), id(0)).CreatedAt, ID: 1, Definition: queues.Definition{Name: "q"}}
	r.wantCode(galgo.CodeTransientNotAccepted, schema.OperationAlterQueue, late.Append(nil))

	r.must(schema.OperationDeleteTopic, schema.TopicRequest{Stream: id(0), Topic: id(0)}.Append(nil))
	r.createTopic(0, "a", 1)
	late.Action = queues.Create
	r.wantCode(galgo.CodeTransientNotAccepted, schema.OperationAlterQueue, late.Append(nil))
	before := r.m.View()
	r.must(schema.OperationDeleteStream, schema.StreamRequest{Stream: id(0)}.Append(nil))
	if a, b := before.Queues().Len(), r.m.View().Queues().Len(); a != 1 || b != 0 {
		t.Errorf("%d queues are left without the topic, and %d without the stream", a, b)
	}
}

func TestAQueueBelongsToItsCreator(t *testing.T) {
	r := newQueueRig(t)
	polls, read := &galgo.Permissions{Global: pollsAll}, policy.ACLRead.On(policy.ACLOnGroup, "reserved").ACL()
	ann, bob, cyd := r.userWith("ann", polls), r.userWith("bob", polls), r.userWith("cyd", polls, read)
	r.alterQueue(galgo.CodeUnauthorized, r.userWith("nobody", nil), queues.Create, 0, "q", queues.Patch{})
	r.alterQueue(galgo.CodeOK, ann, queues.Create, 0, "q", queues.Patch{})
	for _, action := range []queues.Action{queues.Create, queues.Update, queues.Delete} {
		r.alterQueue(galgo.CodeUnauthorized, bob, action, 0, "q", queues.Patch{})
	}
	r.alterQueue(galgo.CodeOK, ann, queues.Update, 0, "q", queues.Patch{Attempts: new(uint32(0))})
	r.alterQueue(galgo.CodeOK, r.admin, queues.Update, 0, "q", queues.Patch{Lease: new(time.Hour)})
	if s := r.m.View().QueueSettings(r.queue(0, "q")); s.Attempts != 0 || s.Lease != time.Hour || len(s.Backoff) != 4 || r.limit(queues.LimitPerUser).Used != 1 {
		t.Errorf("the settings are %+v, and the usage is %v", s, r.limit(queues.LimitPerUser))
	}
	r.alterQueue(galgo.CodeUnauthorized, bob, queues.Create, 0, "reserved", queues.Patch{})
	r.alterQueue(galgo.CodeOK, cyd, queues.Create, 0, "reserved", queues.Patch{})
	r.alter(policy.PrincipalChange{Name: "cyd", Remove: []policy.ACL{read}})
	if r.m.View().AllowsQueue(cyd.Actor(), policy.ACLRead, r.topic(id(0), id(0)), "reserved") {
		t.Error("the queue outlasts the ACL that gave its name")
	}
}

func TestGroupConfigsOverrideTheSettingsOfAQueue(t *testing.T) {
	r := newQueueRig(t)
	operator := r.userWith("operator", &galgo.Permissions{Global: galgo.GlobalPermissions{ManageServers: true}})
	r.alterQueue(galgo.CodeOK, r.admin, queues.Create, 0, "q", queues.Patch{})
	r.configureGroup(galgo.CodeUnauthorized, operator, "q", queues.ConfigAttempts+"=2\n")
	r.configureGroup(galgo.CodeInvalidOptionValue, r.admin, "q", queues.ConfigAttempts+"=two\n")
	r.configureGroup(galgo.CodeOK, r.admin, "q", queues.ConfigAttempts+"=2\n")
	r.alterQueue(galgo.CodeInvalidOptionValue, r.admin, queues.Update, 0, "q", queues.Patch{Attempts: new(uint32(3))})
	r.alterQueue(galgo.CodeOK, r.admin, queues.Update, 0, "q", queues.Patch{Lease: new(time.Hour)})
	for _, want := range []uint32{2, 5} {
		if got := r.m.View().QueueSettings(r.queue(0, "q")).Attempts; got != want {
			t.Errorf("%d attempts, want %d", got, want)
		}
		r.configureGroup(galgo.CodeOK, r.admin, "q", "")
	}
}

func TestDeadLettersGoWhereTheirExporterMaySend(t *testing.T) {
	r := newQueueRig(t)
	ann := r.userWith("ann", &galgo.Permissions{Global: pollsAll}, policy.ACLRead.On(policy.ACLOnGroup, "second").ACL())
	r.alterQueue(galgo.CodeUnauthorized, ann, queues.Create, 0, "q", exportTo("s.b"))
	r.alterQueue(galgo.CodeInvalidOptionValue, r.admin, queues.Create, 0, "q", exportTo("s.missing"))
	r.alterQueue(galgo.CodeInvalidOptionValue, r.admin, queues.Create, 0, "q", exportTo("s.a"))
	r.alterQueue(galgo.CodeOK, r.admin, queues.Create, 0, "q", exportTo("s.b"))

	operator := r.userWith("operator", &galgo.Permissions{Global: galgo.GlobalPermissions{ManageServers: true}})
	r.configureGroup(galgo.CodeOK, operator, "second", "a=1\n")
	r.configureGroup(galgo.CodeOK, r.admin, "second", queues.ConfigDeadLetterTopic+"=s.c\n")
	r.alterQueue(galgo.CodeOK, ann, queues.Create, 1, "second", queues.Patch{})
	if target, err := r.m.View().ExportTarget(r.queue(1, "second")); err != nil || target.Name != "c" {
		t.Fatalf("got %v, %v", target, err)
	}
	r.alterQueue(galgo.CodeInvalidOptionValue, r.admin, queues.Create, 2, "third", exportTo("s.a"))
	r.configureGroup(galgo.CodeInvalidOptionValue, r.admin, "second", queues.ConfigDeadLetterTopic+"=s.a\n")
	r.must(schema.OperationDeleteUser, schema.UserRequest{User: id(r.admin.ID)}.Append(nil))
	if _, err := r.m.View().ExportTarget(r.queue(1, "second")); codeOf(err) != galgo.CodeUnauthorized {
		t.Errorf("without its user, the export gets %v", err)
	}
}

func TestControlsOfAQueue(t *testing.T) {
	r := newQueueRig(t)
	alter := func(want galgo.Code, action queues.Action, c queues.Controls) {
		t.Helper()
		r.alterQueue(want, r.admin, action, 0, "q", queues.Patch{Controls: c})
	}
	yes, no := new(true), new(false)
	alter(galgo.CodeFeatureUnavailable, queues.Create, queues.Controls{Ordered: yes})
	r.apply(Input{Operation: schema.OperationRaiseLevel, Body: RaiseLevel{Level: schema.Level6, ID: ClusterID{9}, Founders: testNodes(1)}.Encode()})
	alter(galgo.CodeInvalidOptionValue, queues.Create, queues.Controls{DeadLetterStopsKey: yes})
	alter(galgo.CodeOK, queues.Create, queues.Controls{Ordered: yes, Paused: no})
	alter(galgo.CodeInvalidOptionValue, queues.Update, queues.Controls{Ordered: no})
	alter(galgo.CodeOK, queues.Update, queues.Controls{DeadLetterStopsKey: yes})
	r.configureGroup(galgo.CodeInvalidOptionValue, r.admin, "q", queues.ConfigDeadLetterTopic+"=s.b\n")
	alter(galgo.CodeOK, queues.Update, queues.Controls{DeadLetterStopsKey: no})
	r.configureGroup(galgo.CodeOK, r.admin, "q", queues.ConfigDeadLetterTopic+"=s.b\n")
	alter(galgo.CodeInvalidOptionValue, queues.Update, queues.Controls{DeadLetterAge: new(time.Hour)})
}

func TestATopicRemembersItsLastDeletedQueues(t *testing.T) {
	r := newQueueRig(t)
	createAndDelete := func(name string) {
		r.alterQueue(galgo.CodeOK, r.admin, queues.Create, 0, name, queues.Patch{})
		c := queues.Change{Action: queues.Delete, TopicCreatedAt: r.topic(id(0), id(0)).CreatedAt, ID: r.queue(0, name).ID, Definition: queues.Definition{Name: name}, Remember: true}
		r.must(schema.OperationAlterQueue, c.Append(nil))
		r.m = restored(t, r.m)
	}
	wantRefused := func(topic uint32, d queues.Definition, want bool) {
		t.Helper()
		if err := r.m.View().CheckWorkersQueue(r.admin.Actor(), r.topic(id(0), id(topic)), &d); (err != nil) != want {
			t.Errorf("a worker for %q in topic %d gets %v", d.Name, topic, err)
		}
	}
	createAndDelete("early")
	wantRefused(0, queues.Definition{Name: "early"}, false)
	r.apply(Input{Operation: schema.OperationRaiseLevel, Body: RaiseLevel{Level: schema.Level6, ID: ClusterID{9}, Founders: testNodes(1)}.Encode()})
	createAndDelete("oldest")
	wantRefused(0, queues.Definition{Name: "oldest"}, true)
	wantRefused(0, queues.Definition{Name: "oldest", ShareGroup: true}, false)
	wantRefused(1, queues.Definition{Name: "oldest"}, false)
	for i := range queues.DeletedPerTopicMax {
		createAndDelete(fmt.Sprint(i))
	}
	wantRefused(0, queues.Definition{Name: "oldest"}, false)
	wantRefused(0, queues.Definition{Name: "0"}, true)
	r.must(schema.OperationDeleteTopic, schema.TopicRequest{Stream: id(0), Topic: id(0)}.Append(nil))
	r.createTopic(0, "a", 1)
	wantRefused(0, queues.Definition{Name: "0"}, false)
}
