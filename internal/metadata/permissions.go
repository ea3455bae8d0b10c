package metadata

import (
	"cmp"
	"slices"

	"galgo"
)

// Rule is an action that needs authorization. permits defines which permissions allow it.
type Rule uint8

// The rules. A rule on a stream checks the user's global permissions and the permissions for the
// stream. A rule on a topic also checks the permissions for the topic.
const (
	RuleServerInfo   Rule = iota // statistics, clients, settings
	RuleReadUsers                // see users other than oneself
	RuleManageUsers              // change users
	RuleGetStreams               // list all streams
	RuleGetStream                // on a stream
	RuleCreateStream             //
	RuleManageStream             // on a stream: update, delete, purge
	RuleGetTopics                // on a stream: list its topics
	RuleGetTopic                 // on a topic: describe it, and use its consumer groups
	RuleCreateTopic              // on a stream
	RuleManageTopic              // on a topic: update, delete, purge, partitions, segments
	RulePoll                     // on a topic: poll, and read and write consumer offsets
	RuleSend                     // on a topic
	RuleManageServer             // make a node transfer its leadership
	ruleCount
)

// The rules that are parts of another one. Only an ACL can pass a part alone.
const (
	RuleDescribeTopic   = ruleCount + iota // see that a topic exists, and the offsets of its partitions
	RuleDescribeConfigs                    // see the options of a topic
	RuleConfigureTopic                     // change them
	RuleAddPartitions                      //
	RuleDeleteTopic                        // delete a topic or its messages
	RuleReadQuotas                         //
	RuleManageQuotas                       //
	RuleDescribeCluster                    // see the consensus groups
	RuleDiagnostics                        // take a snapshot of the server, which has its log
	ruleEnd
)

// broadened returns the rule that a permission must pass.
func (r Rule) broadened() Rule {
	switch r {
	case RuleDescribeTopic, RuleDescribeConfigs:
		return RuleGetTopic
	case RuleConfigureTopic, RuleAddPartitions, RuleDeleteTopic:
		return RuleManageTopic
	case RuleDescribeCluster:
		return RuleServerInfo
	case RuleDiagnostics:
		return RuleManageServer
	case RuleReadQuotas:
		return RuleReadUsers
	case RuleManageQuotas:
		return RuleManageUsers
	}
	return r
}

// permitsNothing also holds for what remains when each permission has been revoked.
func permitsNothing(p *galgo.Permissions) bool {
	// Every permission on a stream or a topic includes polling or sending.
	onTopic := func(t galgo.TopicPermissions) bool { return permitsInTopic(t, RulePoll) || permitsInTopic(t, RuleSend) }
	return p == nil || p.Global == galgo.GlobalPermissions{} && !slices.ContainsFunc(p.Streams, func(s galgo.StreamPermissions) bool {
		return permitsInStream(&s, RulePoll) || permitsInStream(&s, RuleSend) || slices.ContainsFunc(s.Topics, onTopic)
	})
}

// permits reports whether p passes the rule. stream and topic are ignored unless the rule applies
// to a stream or topic. Nil permits nothing. Streams and topics of p must be sorted by id: permits
// runs for each produce request, and uses binary search.
func permits(p *galgo.Permissions, rule Rule, stream, topic uint32) bool {
	if p == nil {
		return false
	}
	if permitsGlobally(&p.Global, rule) {
		return true
	}
	i, ok := findStream(p, stream)
	if !ok {
		return false
	}
	s := &p.Streams[i]
	if permitsInStream(s, rule) {
		return true
	}
	i, ok = findTopic(s, topic)
	return ok && permitsInTopic(s.Topics[i], rule)
}

// Covers reports whether p permits everything that other does, now and in streams and topics that are created later.
func Covers(p, other *galgo.Permissions) bool {
	if other == nil {
		return true
	}
	p = cmp.Or(p, new(galgo.Permissions))
	for rule := range ruleCount {
		if permitsGlobally(&p.Global, rule) {
			continue
		}
		if permitsGlobally(&other.Global, rule) {
			return false
		}
		for _, s := range other.Streams {
			if i, ok := findStream(p, s.StreamID); ok && permitsInStream(&p.Streams[i], rule) {
				continue
			}
			if permitsInStream(&s, rule) || slices.ContainsFunc(s.Topics, func(t galgo.TopicPermissions) bool {
				return permitsInTopic(t, rule) && !permits(p, rule, s.StreamID, t.TopicID)
			}) {
				return false
			}
		}
	}
	return true
}

func findStream(p *galgo.Permissions, id uint32) (int, bool) {
	return slices.BinarySearchFunc(p.Streams, id, func(s galgo.StreamPermissions, id uint32) int { return cmp.Compare(s.StreamID, id) })
}

func findTopic(s *galgo.StreamPermissions, id uint32) (int, bool) {
	return slices.BinarySearchFunc(s.Topics, id, func(t galgo.TopicPermissions, id uint32) int { return cmp.Compare(t.TopicID, id) })
}

func permitsGlobally(g *galgo.GlobalPermissions, rule Rule) bool {
	switch rule {
	case RuleServerInfo:
		return g.ManageServers || g.ReadServers
	case RuleManageServer:
		return g.ManageServers
	case RuleReadUsers:
		return g.ManageUsers || g.ReadUsers
	case RuleManageUsers:
		return g.ManageUsers
	case RuleGetStreams, RuleGetStream:
		return g.ManageStreams || g.ReadStreams
	case RuleCreateStream, RuleManageStream:
		return g.ManageStreams
	case RuleGetTopics, RuleGetTopic:
		return g.ReadStreams || g.ManageStreams || g.ManageTopics || g.ReadTopics
	case RuleCreateTopic, RuleManageTopic:
		return g.ManageStreams || g.ManageTopics
	case RulePoll:
		return g.PollMessages || g.ReadTopics || g.ManageTopics || g.ReadStreams || g.ManageStreams
	case RuleSend:
		return g.SendMessages || g.ManageStreams || g.ManageTopics
	}
	return false
}

func permitsInStream(s *galgo.StreamPermissions, rule Rule) bool {
	switch rule {
	case RuleGetStream:
		return s.ManageStream || s.ReadStream
	case RuleManageStream:
		return s.ManageStream
	case RuleGetTopics, RuleGetTopic:
		return s.ManageStream || s.ReadStream || s.ManageTopics || s.ReadTopics
	case RuleCreateTopic, RuleManageTopic:
		return s.ManageStream || s.ManageTopics
	case RulePoll:
		return s.PollMessages || s.ManageStream || s.ReadStream || s.ManageTopics || s.ReadTopics
	case RuleSend:
		return s.SendMessages || s.ManageStream || s.ManageTopics
	}
	return false
}

func permitsInTopic(t galgo.TopicPermissions, rule Rule) bool {
	switch rule {
	case RuleGetTopic:
		return t.ManageTopic || t.ReadTopic
	case RuleManageTopic:
		return t.ManageTopic
	case RulePoll:
		return t.ManageTopic || t.ReadTopic || t.PollMessages
	case RuleSend:
		return t.ManageTopic || t.SendMessages
	}
	return false
}
