package metadata

import (
	"reflect"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
)

// pollsTopics may poll these topics of stream 0, and all of stream 1.
func pollsTopics(ids ...uint32) *galgo.Permissions {
	p := &galgo.Permissions{Streams: []galgo.StreamPermissions{{}, {StreamID: 1, PollMessages: true}}}
	for _, id := range ids {
		p.Streams[0].Topics = append(p.Streams[0].Topics, galgo.TopicPermissions{TopicID: id, PollMessages: true})
	}
	return p
}

// replaceTopicAndStream gives the ids of topic 0 of stream 0, and of stream 1, to new ones.
func replaceTopicAndStream(r *rig, between func()) {
	r.must(schema.OperationDeleteTopic, deleteTopicBody(id(0), id(0)))
	r.must(schema.OperationDeleteStream, schema.StreamRequest{Stream: id(1)}.Append(nil))
	between()
	r.createTopic(0, "salaries", 1)
	r.createStream("payroll")
}

func TestPermissionsGoWithWhatIsDeleted(t *testing.T) {
	for name, test := range map[string]struct {
		before, between func(*rig) *rig
		inherits        bool
	}{
		"at level 3":               {before: (*rig).raise},
		"deleted before a raise":   {between: (*rig).raise},
		"level 2 keeps its effect": {inherits: true},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			if test.before != nil {
				test.before(r)
			}
			r.createStream("s")
			r.createStream("scratch")
			r.createTopic(0, "gone", 1)
			r.createTopic(0, "stays", 1)
			ann := r.createUser("ann", pollsTopics(0, 1)).Actor()
			earlier := r.m.View()
			replaceTopicAndStream(r, func() {
				if dangling := r.m.View().UsersWithDanglingPermissions(); (len(dangling) == 1) != (test.before == nil) {
					t.Errorf("users with dangling permissions: %v", dangling)
				}
				if test.between != nil {
					test.between(r)
				}
			})
			r.reopen()
			v := r.m.View()
			if v.Allows(ann, RulePoll, 0, 0) != test.inherits || v.Allows(ann, RulePoll, 1, 0) != test.inherits || !v.Allows(ann, RulePoll, 0, 1) {
				t.Errorf("ann has %+v", r.user("ann").Permissions)
			}
			if u, _ := earlier.User(id(ann.User)); !reflect.DeepEqual(u.Permissions, pollsTopics(0, 1)) {
				t.Errorf("an earlier view has changed: %+v", u.Permissions)
			}
		})
	}
}

func TestPermissionsCanBeGrantedAhead(t *testing.T) {
	r := newRig(t).raise()
	ann := r.createUser("ann", pollsTopics(0)).Actor()
	r.createStream("s")
	r.createTopic(0, "t", 1)
	if !r.m.View().Allows(ann, RulePoll, 0, 0) {
		t.Errorf("ann has %+v", r.user("ann").Permissions)
	}
}
