package kafka

import (
	"cmp"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/kafka/coordinator"
)

func deleteGroups(r *request, q *kmsg.DeleteGroupsRequest) kmsg.Response {
	s, a := r.readGroups(), new(kmsg.DeleteGroupsResponse)
	native := sync.OnceValue(s.native)
	a.Groups = together(r, q.Groups, func(r *request, name string) kmsg.DeleteGroupsResponseGroup {
		err := r.runOnGroup(name, func(h *groupHost) *kerr.Error { return groupErrors[h.Delete(r.session.Actor, r.conn.Address)] })
		if err == kerr.GroupIDNotFound {
			err = deleteShareGroup(r, name)
		}
		if err == kerr.GroupIDNotFound && len(native()[name]) > 0 {
			err = deleteNativeGroups(r, s.view, native()[name])
		}
		r.auditGroup(name, coordinator.Code(err))
		if err == nil {
			r.conn.Begin() // Each group gets its own timeout.
		}
		return kmsg.DeleteGroupsResponseGroup{Group: name, ErrorCode: coordinator.Code(err)}
	})
	return a
}

// deleteNativeGroups deletes the groups of several topics that Kafka's clients see as one. They have only their name in common,
// so those that the user may not delete stay.
func deleteNativeGroups(r *request, view *metadata.View, groups []*metadata.ConsumerGroup) *kerr.Error {
	own := slices.DeleteFunc(slices.Clone(groups), func(g *metadata.ConsumerGroup) bool {
		return !view.AllowsGroup(r.session.Actor, policy.ACLDelete, view.TopicOfGroup(g), g.Name)
	})
	switch {
	case len(own) == 0:
		return kerr.GroupAuthorizationFailed
	case slices.ContainsFunc(own, func(g *metadata.ConsumerGroup) bool { return g.MemberCount() > 0 }):
		return kerr.NonEmptyGroup
	}
	return cmp.Or(together(r, own, deleteNativeGroup)...)
}

func deleteNativeGroup(r *request, g *metadata.ConsumerGroup) *kerr.Error {
	group := schema.GroupRequest{Stream: galgo.NumericID(g.Stream), Topic: galgo.NumericID(g.Topic), Group: galgo.NamedID(g.Name)}
	code := r.editor().Change(schema.OperationDeleteConsumerGroup, group)
	switch {
	case code == galgo.CodeUnauthorized:
		return kerr.GroupAuthorizationFailed
	case code == metadata.GroupInUse:
		return kerr.NonEmptyGroup
	case code.Retriable():
		r.outcome = code
		return kerr.CoordinatorNotAvailable
	case code != galgo.CodeOK: // It, or its topic, has just been deleted.
		return kerr.GroupIDNotFound
	}
	r.conn.Begin()
	return nil
}
