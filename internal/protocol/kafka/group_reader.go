package kafka

import (
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/protocol/kafka/coordinator"
)

const (
	// groupResponseMax bounds a response about groups, in bytes, because a short request may name a
	// large group many times.
	groupResponseMax = 64 << 20
	groupEntrySize   = 64 // the approximate size of an offset or a member
	// nativeProtocol is shown as the assignor of consumer groups that Kafka clients have not used.
	nativeProtocol = "galgo"
)

// groupReader reads groups from the metadata, which works on any node. If no Kafka group has the requested name, the
// native groups with that name in all topics are shown as one group.
type groupReader struct {
	*request
	view    *metadata.View
	here    bool // this node coordinates
	stable  bool // an offset that a transaction may change is refused
	spent   int
	named   map[string][]*metadata.ConsumerGroup // see native
	joined  map[string]bool                      // with named: the Kafka groups in which native clients are members
	earlier nativeCommits                        // if set, no partition is asked
}

func (r *request) readGroups() *groupReader {
	r.refresh()
	view, here := r.server.broker.Groups().Coordinating()
	return &groupReader{request: r, view: r.conn.Fetcher().ViewOf(view), here: here}
}

func (s *groupReader) check(name string) *kerr.Error {
	switch {
	case !s.refresh():
		return kerr.NotCoordinator
	case s.spent > groupResponseMax:
		return kerr.InvalidRequest
	}
	return s.checkGroup(s.view, name)
}

func (s *groupReader) spend(bytes int) bool {
	s.spent += bytes
	if s.spent > groupResponseMax {
		s.conn.Warn("the response about Kafka groups is too long: request fewer groups at a time", slog.Int("limit", groupResponseMax))
	}
	return s.spent <= groupResponseMax
}

// native returns the native groups that the user may see, by name.
func (s *groupReader) native() map[string][]*metadata.ConsumerGroup {
	if s.named == nil {
		s.named, s.joined = map[string][]*metadata.ConsumerGroup{}, map[string]bool{}
		for g := range s.view.AllConsumerGroups() {
			if g.Subscription != nil && len(g.Members) > 0 {
				s.joined[g.Name] = true
			}
			if g.Subscription == nil && s.view.MayDescribeGroup(lookupSession(s.request).Actor, g) {
				s.named[g.Name] = append(s.named[g.Name], g)
			}
		}
	}
	return s.named
}

// parts returns the per-topic consumer groups that are shown under a name.
func (s *groupReader) parts(name string) []*metadata.ConsumerGroup {
	if _, ok := s.view.CoordinatedGroup(name); ok {
		return slices.DeleteFunc(s.view.Subscriptions(name), func(g *metadata.ConsumerGroup) bool {
			return !seesOffsets(s.view, s.session.Actor, s.view.TopicOfGroup(g))
		})
	}
	return s.native()[name]
}

func (s *groupReader) entryOf(g *metadata.ConsumerGroup) broker.Entry {
	stream, _ := s.view.Stream(galgo.NumericID(g.Stream))
	return broker.Entry{Stream: stream, Topic: s.view.TopicOfGroup(g)}
}

// indexFrom is the number of groups in a request from which one pass over all groups is cheaper than a search for each.
const indexFrom = 256

// summary returns a Summary without a state if there is no such group.
func (s *groupReader) summary(name string) coordinator.Summary {
	return s.summaryOf(name, groups.Stored(s.view, name))
}

func (s *groupReader) summaryOf(name string, k *metadata.CoordinatedGroup) coordinator.Summary {
	if k.Version > 0 && (k.Members > 0 || s.joined != nil && !s.joined[name]) {
		return coordinator.SummaryOf(k.CoordinatorState)
	}
	parts := s.parts(name)
	switch {
	case k.Members == 0 && slices.ContainsFunc(parts, func(g *metadata.ConsumerGroup) bool { return len(g.Members) > 0 }):
		return coordinator.Summary{State: coordinator.Stable, Type: coordinator.ConsumerType, Protocol: nativeProtocol}
	case k.Version > 0:
		return coordinator.SummaryOf(k.CoordinatorState)
	case len(parts) > 0:
		return coordinator.Summary{State: coordinator.Empty, Type: coordinator.ConsumerType}
	}
	return coordinator.Summary{}
}

// group returns a read-only copy of a group, if its protocol is "consumer" (assigns) or classic, as
// requested.
func (s *groupReader) group(name string, assigns bool) (*coordinator.Group, *kerr.Error) {
	if err := s.check(name); err != nil {
		return nil, err
	}
	k := groups.Stored(s.view, name)
	summary := s.summaryOf(name, k)
	if summary.State == "" || summary.Assigns != assigns {
		return nil, kerr.GroupIDNotFound
	}
	s.spend(len(k.CoordinatorState))
	g := coordinator.Restore(coordinator.Env{Now: time.Now}, int32(k.Generation), k.CoordinatorState)
	g.Summary = summary
	if k.Members == 0 && summary.State == coordinator.Stable { // Only native members make it so.
		for _, part := range s.parts(name) {
			if s.view.AllowsCoordinatedGroupIn(s.session.Actor, policy.ACLDescribe, s.view.TopicOfGroup(part), name) {
				g.Members = append(g.Members, s.nativeMembers(part)...)
			}
		}
	}
	return g, nil
}

// nativeMembers presents the members of a native group as Kafka consumers.
func (s *groupReader) nativeMembers(g *metadata.ConsumerGroup) (list []*coordinator.Member) {
	topic := s.entryOf(g).FullName()
	subscription := (&kmsg.ConsumerMemberMetadata{Topics: []string{topic}}).AppendTo(nil)
	for _, m := range g.Members {
		has := kmsg.ConsumerMemberAssignmentTopic{Topic: topic}
		for _, p := range m.Partitions {
			has.Partitions = append(has.Partitions, int32(p))
		}
		assignment := (&kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{has}}).AppendTo(nil)
		s.spend(groupEntrySize + 3*len(assignment))
		list = append(list, &coordinator.Member{
			ID: fmt.Sprintf("%s-%d", topic, m.ID), Client: coordinator.Client{Name: nativeProtocol},
			Protocols: []coordinator.Protocol{{Name: nativeProtocol, Metadata: subscription}}, Assignment: assignment,
		})
	}
	return list
}
