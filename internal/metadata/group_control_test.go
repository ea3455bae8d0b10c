package metadata

import (
	"bytes"
	"fmt"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
)

func TestOnlyItsCreatorAmongReadersDeletesAGroup(t *testing.T) {
	reads := &galgo.Permissions{Global: galgo.GlobalPermissions{ReadTopics: true}}
	create := schema.CreateGroupRequest{Stream: id(0), Topic: id(0), Name: "own"}.Append(nil)
	remove := schema.GroupRequest{Stream: id(0), Topic: id(0), Group: name("own")}.Append(nil)
	for _, level := range []schema.Level{schema.Level6, schema.Level7} {
		r, ann, bob := coordinatedRig(t).raiseTo(level), clientID(8), clientID(9)
		creator := r.createUser("ann", reads)
		r.login(ann, creator.ID)
		r.login(bob, r.createUser("bob", reads).ID)
		_, _, err := r.as(ann, schema.OperationCreateConsumerGroup, create)
		if err != nil {
			t.Fatal(err)
		}
		r.m = restored(t, r.m)
		deleter := bob // Ops of level 6 keep their effect.
		if level == schema.Level7 {
			deleter = ann
			r.wantCodeAs(bob, galgo.CodeUnauthorized, schema.OperationDeleteConsumerGroup, remove)
			wantSectionOfCreators(t, r.m, creator)
		}
		_, _, err = r.as(deleter, schema.OperationDeleteConsumerGroup, remove)
		if err != nil || r.m.s.groups.begun != 0 {
			t.Errorf("level %d: %v, and %d groups have a creator", level, err, r.m.s.groups.begun)
		}
	}
}

func wantSectionOfCreators(t *testing.T, m *Machine, creator *User) {
	topic, _ := m.View().Topic(id(0), id(0))
	g, _ := m.View().ConsumerGroup(topic, name("own"))
	section := m.s.appendGroupCreators(nil)
	want := fmt.Sprintf("01000000"+"0000000000000000%08x"+"%02x000000%02x00000000000000"+"f86a1e18240a0600", g.ID, creator.ID, creator.Born)
	if fmt.Sprintf("%x", section) != want {
		t.Errorf("the section is %x, want %s", section, want)
	}
	ofNoGroup := bytes.Clone(section)
	ofNoGroup[15] = 99
	err := New().s.decodeState(bytes.Replace(m.View().EncodeState(), section, ofNoGroup, 1))
	if err == nil {
		t.Error("the creator of a group that does not exist is decoded")
	}
}

func TestARestoredGroupKeepsItsCreator(t *testing.T) {
	r := coordinatedRig(t).raiseTo(schema.Level7)
	ann := r.createUser("ann", &galgo.Permissions{Global: galgo.GlobalPermissions{ReadTopics: true}})
	old, _ := r.m.View().Topic(id(0), id(0))
	topic := *old
	topic.NextConsumerGroup = 50
	err := r.m.s.addRestoredGroup(&topic, &RestoredGroup{Name: "own", ID: 49, Owner: "ann"})
	g, _ := r.m.s.groups.ConsumerGroup(&topic, name("own"))
	if err != nil || g.Creator != ann.Actor() {
		t.Errorf("the group is %+v, %v", g, err)
	}
}

func TestTheRaiseRemovesPermissionsOnUnusedIDs(t *testing.T) {
	r := coordinatedRig(t).raiseTo(schema.Level6)
	r.userWith("guest", &galgo.Permissions{Streams: []galgo.StreamPermissions{{StreamID: 9, PollMessages: true}}}, readOnTopic.ACL())
	if !r.m.View().RaiseMayCostAccess() {
		t.Error("the user, who is left with only its ACL, is not reported")
	}
	guest, _ := r.raiseTo(schema.Level7).m.View().User(name("guest"))
	if !permitsNothing(guest.Permissions) {
		t.Errorf("the user has %+v", guest.Permissions)
	}
}
