package kafka

import (
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/metadata/policy"
	"galgo/internal/protocol/kafka/coordinator"
)

// listGroups lists groups only on the coordinator, because clients query every node and concatenate
// the responses.
func listGroups(r *request, q *kmsg.ListGroupsRequest) kmsg.Response {
	s, a := r.readGroups(), new(kmsg.ListGroupsResponse)
	r.link.listsGroups = true
	if !r.refresh() {
		a.ErrorCode = kerr.CoordinatorNotAvailable.Code
	}
	if !s.here {
		return a
	}
	states, types := wordFilter(q.StatesFilter), wordFilter(q.TypesFilter)
	add := func(name string, summary coordinator.Summary) {
		g := kmsg.ListGroupsResponseGroup{Group: name, ProtocolType: summary.Type, GroupState: string(summary.State), GroupType: "classic"}
		if summary.Assigns {
			g.GroupType = "consumer"
		}
		if states(g.GroupState) && types(g.GroupType) && mayOnGroup(r, s.view, name) {
			a.Groups = append(a.Groups, g)
		}
	}
	native := s.native()
	for k := range s.view.CoordinatedGroups() {
		add(k.Name, s.summaryOf(k.Name, k))
	}
	for _, name := range slices.Sorted(maps.Keys(native)) {
		_, isListed := s.view.CoordinatedGroup(name)
		if !isListed {
			add(name, s.summary(name))
		}
	}
	for _, g := range listShareGroups(r) {
		if states(g.GroupState) && types(g.GroupType) {
			a.Groups = append(a.Groups, g)
		}
	}
	return a
}

// wordFilter matches the words, ignoring case. Without words it matches everything.
func wordFilter(words []string) func(string) bool {
	set := map[string]bool{}
	for _, w := range words {
		set[strings.ToLower(w)] = true
	}
	return func(w string) bool { return len(set) == 0 || set[strings.ToLower(w)] }
}

func describeGroups(r *request, q *kmsg.DescribeGroupsRequest) kmsg.Response {
	s, a := r.readGroups(), &kmsg.DescribeGroupsResponse{Groups: make([]kmsg.DescribeGroupsResponseGroup, 0, len(q.Groups))}
	if len(q.Groups) >= indexFrom {
		s.native()
	}
	for _, name := range q.Groups {
		g, err := s.group(name, false)
		result := kmsg.DescribeGroupsResponseGroup{Group: name, State: "Dead", AuthorizedOperations: groupOperations(r, name, q.IncludeAuthorizedOperations, err)}
		switch {
		case err == nil:
			describeClassic(g, &result)
		case err != kerr.GroupIDNotFound || q.Version >= 6:
			result.ErrorCode, result.ErrorMessage = err.Code, &err.Description
		}
		a.Groups = append(a.Groups, result)
	}
	return a
}

func describeClassic(g *coordinator.Group, result *kmsg.DescribeGroupsResponseGroup) {
	result.State, result.ProtocolType = string(g.State), g.Type
	for _, m := range g.Members {
		member := kmsg.DescribeGroupsResponseGroupMember{MemberID: m.ID, InstanceID: m.Instance, ClientID: m.Name, ClientHost: clientHost(m)}
		if g.State == coordinator.Stable {
			result.Protocol, member.MemberAssignment = g.Protocol, m.Assignment
			member.ProtocolMetadata, _ = m.Metadata(g.Protocol)
		}
		result.Members = append(result.Members, member)
	}
}

func clientHost(m *coordinator.Member) string { return hostText(m.Address) }

// hostText formats an address as Java does.
func hostText(address string) string {
	host, _, _ := net.SplitHostPort(address)
	return "/" + host
}

func groupOperations(r *request, name string, requested bool, err *kerr.Error) int32 {
	return authorizedOperations(r, requested && (err == nil || err == kerr.GroupIDNotFound), policy.ACLOnGroup, name)
}

// hidesAssignment reports whether the user may not describe a topic that a member has or will get.
func (s *groupReader) hidesAssignment(m *coordinator.Member) bool {
	return slices.ContainsFunc(slices.Concat(coordinator.SortedIDs(m.Assigned), coordinator.SortedIDs(m.Target)), func(id coordinator.TopicID) bool {
		_, code := s.lookUpID(id)
		return code == galgo.CodeUnauthorized
	})
}

func consumerGroupDescribe(r *request, q *kmsg.ConsumerGroupDescribeRequest) kmsg.Response {
	s, a := r.readGroups(), new(kmsg.ConsumerGroupDescribeResponse)
	for _, name := range q.Groups {
		g, err := s.group(name, true)
		if err == nil && slices.ContainsFunc(g.Members, s.hidesAssignment) {
			err = kerr.TopicAuthorizationFailed
		}
		result := kmsg.ConsumerGroupDescribeResponseGroup{Group: name, AuthorizedOperations: groupOperations(r, name, q.IncludeAuthorizedOperations, err)}
		if err == nil {
			s.describeConsumers(g, &result)
		} else {
			result.ErrorCode, result.ErrorMessage = err.Code, &err.Description
		}
		a.Groups = append(a.Groups, result)
	}
	return a
}

func (s *groupReader) describeConsumers(g *coordinator.Group, result *kmsg.ConsumerGroupDescribeResponseGroup) {
	result.State, result.Epoch, result.AssignmentEpoch, result.AssignorName = string(g.State), g.Generation, g.Generation, g.Protocol
	for _, m := range g.Members {
		memberType := int8(1) // the protocol "consumer"
		if m.Classic() {
			memberType = 0
		}
		result.Members = append(result.Members, kmsg.ConsumerGroupDescribeResponseGroupMember{
			MemberID: m.ID, InstanceID: m.Instance, RackID: m.Rack, MemberEpoch: m.Epoch, ClientID: m.Name, ClientHost: clientHost(m),
			SubscribedTopics: m.Topics, SubscribedTopicRegex: &m.Regex, MemberType: memberType,
			Assignment: s.assignment(m.Assigned), TargetAssignment: s.assignment(m.Target),
		})
	}
}

func (s *groupReader) assignment(partitions coordinator.Assignment) (a kmsg.Assignment) {
	for _, id := range coordinator.SortedIDs(partitions) {
		if e, _ := s.lookUpID(id); e.Topic != nil {
			a.TopicPartitions = append(a.TopicPartitions, kmsg.AssignmentTopicPartition{TopicID: id, Topic: e.FullName(), Partitions: partitions[id]})
		}
	}
	return a
}
