package kafka

import (
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/broker"
	"galgo/internal/metadata"
)

// needs has the operations that Kafka asks of an API on the resources that a request names. Zero means none.
type needs struct {
	topic, group metadata.ACLOperation
	// cluster allows the API on all topics.
	cluster metadata.ACLOperation
}

var apiNeeds = map[kmsg.Key]needs{
	kmsg.Produce:                 {topic: metadata.ACLWrite},
	kmsg.AddPartitionsToTxn:      {topic: metadata.ACLWrite},
	kmsg.Fetch:                   {topic: metadata.ACLRead},
	kmsg.DescribeProducers:       {topic: metadata.ACLRead},
	kmsg.Metadata:                {topic: metadata.ACLDescribe},
	kmsg.ListOffsets:             {topic: metadata.ACLDescribe},
	kmsg.OffsetForLeaderEpoch:    {topic: metadata.ACLDescribe, cluster: metadata.ACLClusterAction},
	kmsg.DeleteTopics:            {topic: metadata.ACLDescribe, cluster: metadata.ACLDelete},
	kmsg.DeleteRecords:           {topic: metadata.ACLDelete},
	kmsg.CreatePartitions:        {topic: metadata.ACLAlter},
	kmsg.DescribeConfigs:         {topic: metadata.ACLDescribeConfigs},
	kmsg.AlterConfigs:            {topic: metadata.ACLAlterConfigs},
	kmsg.IncrementalAlterConfigs: {topic: metadata.ACLAlterConfigs},

	kmsg.JoinGroup:              {group: metadata.ACLRead},
	kmsg.SyncGroup:              {group: metadata.ACLRead},
	kmsg.Heartbeat:              {group: metadata.ACLRead},
	kmsg.LeaveGroup:             {group: metadata.ACLRead},
	kmsg.AddOffsetsToTxn:        {group: metadata.ACLRead},
	kmsg.ConsumerGroupHeartbeat: {group: metadata.ACLRead, topic: metadata.ACLDescribe},
	kmsg.OffsetCommit:           {group: metadata.ACLRead, topic: metadata.ACLRead},
	kmsg.TxnOffsetCommit:        {group: metadata.ACLRead, topic: metadata.ACLRead},
	kmsg.OffsetFetch:            {group: metadata.ACLDescribe, topic: metadata.ACLDescribe},
	kmsg.DescribeGroups:         {group: metadata.ACLDescribe},
	kmsg.ConsumerGroupDescribe:  {group: metadata.ACLDescribe, topic: metadata.ACLDescribe},
	kmsg.ListGroups:             {group: metadata.ACLDescribe, cluster: metadata.ACLDescribe},
	kmsg.OffsetDelete:           {group: metadata.ACLDelete, topic: metadata.ACLRead},
	kmsg.DeleteGroups:           {group: metadata.ACLDelete},

	kmsg.ListConfigResources:        {cluster: metadata.ACLDescribeConfigs},
	kmsg.DescribeLogDirs:            {cluster: metadata.ACLDescribe},
	kmsg.ListPartitionReassignments: {cluster: metadata.ACLDescribe},
	kmsg.AlterPartitionAssignments:  {cluster: metadata.ACLAlter},
	kmsg.ElectLeaders:               {cluster: metadata.ACLAlter},
}

func needsOf(r *request) needs {
	if r.api == nil { // The coordinator looks up the topics of a member.
		return needs{}
	}
	return apiNeeds[kmsg.Key(r.api.key)]
}

// everyTopic has the rights of the root user.
var everyTopic = &broker.Session{Actor: metadata.Actor{User: metadata.RootUser}}

// lookupSession returns the session with whose rights a request finds topics and groups.
func lookupSession(r *request) *broker.Session {
	if op := needsOf(r).cluster; op != 0 && r.conn.View().Grants(r.session.Actor, op.OnCluster()) {
		return everyTopic
	}
	return r.session
}

// refuses checks an action that needs no permission, so that only ACLs can refuse it. It logs the reason, because few
// responses carry a text.
func refuses(r *request, x metadata.Action) bool {
	allowed := func() bool { return !r.conn.View().Forbids(r.session.Actor, x) }
	if allowed() || r.refresh() && allowed() { // The ACL may have just been created through another node.
		if x.Operation != metadata.ACLAlter && x.Operation != metadata.ACLAlterConfigs { // Most such requests fail a later check.
			noteUse(r, x)
		}
		return false
	}
	r.outcome = galgo.CodeUnauthorized
	r.conn.Warn("the ACLs of a Kafka client refuse its request", slog.String("request", kmsg.NameForKey(r.api.key)), slog.String("reason", whyRefused(r, x, "")))
	return true
}

// noteUse reports the action of an accepted request, if enforced ACLs would refuse it.
func noteUse(r *request, x metadata.Action) { r.conn.View().Decide(r.session.Actor, x, true) }

// whyRefused explains the refusal of an action by ACLs. For other refusals it returns otherwise.
func whyRefused(r *request, x metadata.Action, otherwise string) string {
	view, who := r.conn.View(), r.session.Actor
	switch {
	case view.Denies(who, x):
		return fmt.Sprintf("an ACL denies the user %.400v", x.ACL())
	case view.IsConfined(who):
		return fmt.Sprintf("the user lacks the ACL %.400v", x.ACL())
	}
	return otherwise
}

// checkCluster is refuses for an operation on the cluster.
func checkCluster(r *request, op metadata.ACLOperation) apiError {
	if refuses(r, op.OnCluster()) {
		return newAPIError(kerr.ClusterAuthorizationFailed, "%s", whyRefused(r, op.OnCluster(), "the user is inactive"))
	}
	return apiError{}
}

// hidesTopic reports whether a user who has some right on a name lacks the one for this API.
func hidesTopic(r *request, name string) bool {
	op := needsOf(r).topic
	return op != 0 && r.conn.View().Forbids(lookupSession(r).Actor, op.On(metadata.ACLOnTopic, name))
}

// mayOnGroup reports whether the user may send this request about a group.
func mayOnGroup(r *request, view *metadata.View, name string) bool {
	who, op := lookupSession(r).Actor, needsOf(r).group
	if kmsg.Key(r.api.key) == kmsg.OffsetFetch { // In every protocol, a user who may poll a topic may read its stored offsets.
		return view.Decide(who, op.On(metadata.ACLOnGroup, name), view.AllowsSomewhere(who, metadata.RulePoll))
	}
	return lookupSession(r) == everyTopic || view.AllowsCoordinatedGroup(who, op, name) || r.joins() && view.MayReclaimGroup(who, name)
}

// seesOffsets reports whether a user who may describe a group may see its offsets in a topic.
func seesOffsets(view *metadata.View, who metadata.Actor, t *metadata.Topic) bool {
	return (view.Allows(who, metadata.RulePoll, t.Stream, t.ID) || view.Allows(who, metadata.RuleDescribeTopic, t.Stream, t.ID)) && view.MayDescribeTopic(who, t)
}

// nameOfTarget returns the name of a topic that a request may have given by its id. The user may not be allowed to learn it.
func nameOfTarget(r *request, n partitionName) string {
	if n.topic != "" {
		return n.topic
	}
	stream, topic := topicname.Numbers(n.id)
	if e, code := broker.FindTopic(r.conn.View(), everyTopic, galgo.NumericID(stream), galgo.NumericID(topic)); code == galgo.CodeOK {
		return e.FullName()
	}
	return ""
}
