package iggy

import (
	"strings"
	"sync/atomic"
	"testing"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/protocol/iggy/wire"
)

func TestListsOfGroupsDoNotMeasureIdlePartitionsAgain(t *testing.T) {
	r := newRig(t)
	p := r.signedIn()
	p.makeGroup(3)
	var reads atomic.Int32
	r.node.OnOffset = func(func(partition.OffsetReply)) bool { reads.Add(1); return false }
	for range 3 {
		p.mustRead(wire.Command(adminapi.ListWholeGroups.Command), []byte("{}"))
		p.mustRead(wire.Command(adminapi.GetWholeGroup.Command), []byte(`"g"`))
	}
	if reads.Load() != 3 {
		t.Errorf("%d reads of offsets, want one for each of the 3 partitions", reads.Load())
	}
}

func TestReadsOfGalgosOwnCheckPermissionAndLength(t *testing.T) {
	r := newRig(t)
	root := r.signedIn()
	root.makeGroup(1)
	root.must(wire.OperationCreateUser, wire.CreateUserRequest{Username: "guest", Password: "secret", Status: galgo.UserActive}.Append(nil))
	guest := r.connect()
	guest.login("guest", "secret")

	topic, user := schema.TopicRequest{Stream: s0, Topic: t0}.Append(nil), schema.UserRequest{User: galgo.NamedID("iggy")}.Append(nil)
	locate := wire.LocateRequest{Consumer: groupG, Stream: s0, Topic: t0, Targets: []wire.LocateTarget{{Strategy: galgo.FromFirst()}}}.Append(nil)
	fetch := wire.FetchRequest{
		Consumer: groupG, Stream: s0, Topic: t0, Count: 1, Wait: wire.Wait{TimeLeft: wire.ReplyMargin, MinCount: 1, MaxBytes: 1000},
		Targets: []wire.FetchTarget{{Strategy: galgo.FromOffset(0), MaxBytes: 1000}},
	}.Append(nil)
	for command, body := range map[wire.Command][]byte{
		wire.CommandFindTopic: topic, wire.CommandFindTarget: topic, wire.CommandGetUserTokens: user, wire.CommandGetGrants: user,
		wire.CommandCheckKeys: topic, wire.CommandFindSuspects: wire.SuspectsRequest{Stream: s0, Topic: t0}.Append(nil),
		wire.CommandMeasure: wire.MeasureRequest{Stream: s0, Topic: t0}.Append(nil),
		wire.CommandFetch:   fetch, wire.CommandAwait: fetch, wire.CommandLocate: locate, wire.CommandRelease: locate,
		wire.Command(adminapi.ListConnections.Command): []byte("{}"), wire.Command(adminapi.ListAudit.Command): []byte("{}"),
	} {
		root.mustRead(command, body)
		if _, code := guest.read(command, body); code != galgo.CodeUnauthorized {
			t.Errorf("%v without permissions: %v", command, code)
		}
		if _, code := root.read(command, body[:len(body)-1]); code != galgo.CodeInvalidCommand {
			t.Errorf("%v without its last byte: %v", command, code)
		}
		if _, code := root.read(command, []byte(strings.Repeat("[", 1<<20))); code != galgo.CodeInvalidCommand {
			t.Errorf("%v with a long body: %v", command, code)
		}
	}
	if body := guest.mustRead(wire.Command(adminapi.ListWholeGroups.Command), []byte("{}")); string(body) != `{"groups":[]}` {
		t.Errorf("a user without permissions sees the groups %s", body)
	}
	if _, code := guest.read(wire.Command(adminapi.GetWholeGroup.Command), []byte(`"g"`)); code != galgo.CodeConsumerGroupNameNotFound {
		t.Errorf("a group without permissions: %v", code)
	}
}
