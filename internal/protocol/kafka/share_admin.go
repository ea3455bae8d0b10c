package kafka

import (
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker/dispatch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/queues"
	"galgo/internal/partition/queue"
	"galgo/internal/protocol/kafka/coordinator"
	"galgo/internal/protocol/kafka/share"
)

const shareGroupType = "share"

// shareGroup is the part of a share group that the user of a request has rights on. Users of different topics may have chosen the
// same name, and neither see nor block each other.
type shareGroup struct {
	name    string
	view    *metadata.View
	queues  []*queues.Queue
	members []share.Member
	foreign bool // there are other queues of that name

	snapshotLimit int // 0 unless a mirror asks

	seen map[uint64]queue.Status // by checkUnused, for the group of each partition
}

func findShareGroup(r *request, name string) *shareGroup {
	g, who, op := &shareGroup{name: name, view: r.conn.View()}, r.session.Actor, needsOf(r).group
	whole := lookupSession(r) == everyTopic || g.view.Grants(who, op.On(policy.ACLOnGroup, name))
	topics := map[[16]byte]bool{}
	for q := range g.view.Queues().Named(name) {
		if t := g.view.TopicOfQueue(q); whole || g.view.AllowsQueue(who, op, t, name) {
			g.queues, topics[topicID(t)] = append(g.queues, q), true
		} else {
			g.foreign = true
		}
	}
	whole = whole || g.view.AllowsEverywhere(who, metadata.RuleGetTopic)
	g.members = slices.DeleteFunc(r.server.data.shareGroups.Members(name, time.Now()), func(m share.Member) bool {
		return !whole && m.User != who && !slices.ContainsFunc(m.Assigned, func(w share.Window) bool { return topics[w.ID] })
	})
	return g
}

// openShareGroup is findShareGroup on the coordinator, with all checks. The group is nil unless the error is none or GROUP_ID_NOT_FOUND.
func openShareGroup(r *request, name string) (*shareGroup, apiError) {
	if !r.refresh() {
		return nil, apiError{code: kerr.NotCoordinator.Code}
	}
	if d := checkShareCoordinator(r, name); d.failed() {
		return nil, d
	}
	switch g := findShareGroup(r, name); {
	case g.exists():
		return g, apiError{}
	case g.foreign:
		r.refuseGroup(name)
		return nil, newAPIError(kerr.GroupAuthorizationFailed, groupOfAnotherUser)
	default:
		return g, newAPIError(kerr.GroupIDNotFound, "there is no share group %q", name)
	}
}

func (g *shareGroup) exists() bool { return len(g.queues)+len(g.members) > 0 }

func (g *shareGroup) state() string {
	if len(g.members) > 0 {
		return string(coordinator.Stable)
	}
	return string(coordinator.Empty)
}

// checkChange precedes a reset or a deletion. The ACL that it needs is Kafka's, but of galgo's permissions reading is not enough.
func (g *shareGroup) checkChange(r *request) apiError {
	err := g.view.AuthorizeQueuesManager(r.session.Actor, needsOf(r).group, slices.Values(g.queues))
	if err != nil {
		r.refuseGroup(g.name)
		return newAPIError(kerr.GroupAuthorizationFailed, "%s", detailOf(err))
	}
	return g.checkUnused(r)
}

// checkUnused also looks for leases, because the workers of other protocols are no members, and a new coordinator knows none yet.
func (g *shareGroup) checkUnused(r *request) apiError {
	g.seen = map[uint64]queue.Status{}
	hasLeases := func(s dispatch.Source) bool {
		_, status, _ := dispatchOf(r).List(s, queue.Leased, queue.End, 0)
		g.seen[s.Partition.Group] = status
		return status.Messages[queue.Leased] > 0
	}
	if len(g.members) > 0 || slices.ContainsFunc(g.queues, func(q *queues.Queue) bool {
		return slices.ContainsFunc(dispatch.SourcesOf(g.view, g.view.TopicOfQueue(q), q), hasLeases)
	}) {
		return newAPIError(kerr.NonEmptyGroup, "share group %q has members or leased messages; stop its consumers and workers first", g.name)
	}
	r.conn.Begin()
	return apiError{}
}

// deleteQueue follows checkUnused. Kafka's requests cannot be forced, so dead letters only cause a warning.
func (g *shareGroup) deleteQueue(r *request, t *metadata.Topic) apiError {
	dead, used := uint64(0), false
	for p := range g.view.Partitions(t) {
		status := g.seen[p.Group] // It has no epoch if the partition is unavailable.
		dead, used = dead+status.Messages[queue.Dead], used || status.Epoch == 0 || status.IsUsed()
	}
	err := r.conn.DeleteQueue(r.ctx, &r.who, t, g.name, used)
	if err == nil && dead > 0 {
		stream, _ := g.view.Stream(galgo.NumericID(t.Stream))
		r.conn.Warn("a Kafka client has deleted a queue with dead letters; their messages stay in the topic until retention takes them",
			slog.String("stream", stream.Name), slog.String("topic", t.Name), slog.String("queue", g.name), slog.Uint64("dead_letters", dead))
	}
	return queueError(r, err)
}

// listShareGroups returns the share groups that the user may describe, by name.
func listShareGroups(r *request) (all []kmsg.ListGroupsResponseGroup) {
	view, names := r.conn.View(), r.server.data.shareGroups.Names(time.Now())
	for q := range view.Queues().All() {
		names = append(names, q.Name)
	}
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		if g := findShareGroup(r, name); g.exists() && mayOnGroup(r, view, name) {
			all = append(all, kmsg.ListGroupsResponseGroup{Group: name, ProtocolType: shareGroupType, GroupState: g.state(), GroupType: shareGroupType})
		}
	}
	return all
}

// deleteShareGroup serves DeleteGroups for a name that no consumer group has.
func deleteShareGroup(r *request, name string) *kerr.Error {
	g, d := openShareGroup(r, name)
	if !d.failed() {
		d = g.checkChange(r)
	}
	for i := 0; !d.failed() && i < len(g.queues); i++ {
		d = g.deleteQueue(r, g.view.TopicOfQueue(g.queues[i]))
	}
	return kerr.TypedErrorForCode(d.code)
}

var groupResponseTooLong = newAPIError(kerr.InvalidRequest, "the response is too long; request fewer groups at a time")

func shareGroupDescribe(r *request, q *kmsg.ShareGroupDescribeRequest) kmsg.Response {
	s, a := r.readGroups(), new(kmsg.ShareGroupDescribeResponse)
	for name := range distinct(q.GroupIDs, func(name string) string { return name }) {
		var result kmsg.ShareGroupDescribeResponseGroup
		g, d := openShareGroup(r, name)
		if !d.failed() {
			result, d = g.describe(s)
		}
		result.GroupID, result.ErrorCode, result.ErrorMessage = name, d.code, d.text
		result.AuthorizedOperations = authorizedOperations(r, q.IncludeAuthorizedOperations && !d.failed(), policy.ACLOnGroup, name)
		a.Groups = append(a.Groups, result)
	}
	return a
}

func (g *shareGroup) describe(s *groupReader) (none kmsg.ShareGroupDescribeResponseGroup, _ apiError) {
	result := kmsg.ShareGroupDescribeResponseGroup{GroupState: g.state(), Assignor: "simple"}
	for _, m := range g.members {
		member := kmsg.ShareGroupDescribeResponseGroupMember{
			MemberID: m.ID, RackID: m.Rack, MemberEpoch: m.Epoch, ClientID: m.Client, ClientHost: hostText(m.Address), SubscribedTopicNames: m.Topics,
		}
		size := groupEntrySize * (share.OwnEntries + len(m.Topics))
		for _, w := range m.Assigned {
			switch e, code := s.lookUpID(w.ID); code {
			case galgo.CodeUnauthorized:
				return none, newAPIError(kerr.TopicAuthorizationFailed, "the group reads a topic that the user may not describe")
			case galgo.CodeOK:
				size += 4 * w.Count
				member.Assignment.TopicPartitions = append(member.Assignment.TopicPartitions,
					kmsg.ShareGroupDescribeResponseGroupMemberAssignmentTopicPartition{TopicID: w.ID, Topic: e.FullName(), Partitions: w.Indexes()})
			}
		}
		if !s.spend(size) {
			return none, groupResponseTooLong
		}
		result.Members, result.GroupEpoch = append(result.Members, member), max(result.GroupEpoch, m.Epoch)
	}
	result.AssignmentEpoch = result.GroupEpoch
	return result, apiError{}
}
