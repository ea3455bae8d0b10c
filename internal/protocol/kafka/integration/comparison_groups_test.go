package integration

import (
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var longName = strings.Repeat("g", 300)

func commitOf(group, member string, generation int32) *kmsg.OffsetCommitRequest {
	q := probeCommit(9, group, "sent", [16]byte{}).(*kmsg.OffsetCommitRequest)
	q.MemberID, q.Generation = member, generation
	return q
}

func offsetsOf(group string, topics ...string) kmsg.Request {
	g := kmsg.OffsetFetchRequestGroup{Group: group}
	for _, t := range topics {
		g.Topics = append(g.Topics, kmsg.OffsetFetchRequestGroupTopic{Topic: t, Partitions: []int32{0, 9}})
	}
	return &kmsg.OffsetFetchRequest{Version: 8, Groups: []kmsg.OffsetFetchRequestGroup{g}}
}

func offsetDeletionOf(group, topic string) kmsg.Request {
	return &kmsg.OffsetDeleteRequest{Group: group, Topics: []kmsg.OffsetDeleteRequestTopic{{Topic: topic, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{}}}}}
}

func commitCalls(c *comparer) {
	c.call("groups", &kmsg.FindCoordinatorRequest{Version: 4, CoordinatorKeys: []string{"simple", "", longName}})
	c.call("version 0", &kmsg.FindCoordinatorRequest{CoordinatorKey: "simple"})
	c.call("unknown type", &kmsg.FindCoordinatorRequest{Version: 3, CoordinatorType: 9, CoordinatorKey: "simple"})
	varied(c, func() *kmsg.OffsetCommitRequest { return commitOf("simple", "", -1) }, map[string]func(*kmsg.OffsetCommitRequest){
		"a first one":                   func(*kmsg.OffsetCommitRequest) {},
		"version 2":                     func(q *kmsg.OffsetCommitRequest) { q.Version = 2 },
		"missing":                       func(q *kmsg.OffsetCommitRequest) { q.Topics[0].Topic = "v" },
		"partition 9":                   func(q *kmsg.OffsetCommitRequest) { q.Topics[0].Partitions[0].Partition = 9 },
		"long text":                     func(q *kmsg.OffsetCommitRequest) { q.Topics[0].Partitions[0].Metadata = new(strings.Repeat("m", 4097)) },
		"unknown member":                func(q *kmsg.OffsetCommitRequest) { q.MemberID, q.Generation = "m", 1 },
		"member of a missing group":     func(q *kmsg.OffsetCommitRequest) { q.Group, q.MemberID, q.Generation = "v", "m", 1 },
		"old member of a missing group": func(q *kmsg.OffsetCommitRequest) { q.Version, q.Group, q.MemberID, q.Generation = 8, "v", "m", 1 },
	})
	for _, offset := range []int64{-5, -1, 0, 1000, 2} {
		q := commitOf("simple", "", -1)
		q.Topics[0].Partitions[0].Offset, q.Topics[0].Partitions[0].Metadata = offset, new("text")
		c.call(fmt.Sprint("offset ", offset), q)
		c.call(fmt.Sprint("offset ", offset), offsetsOf("simple", "sent"))
	}
	c.call("missing topic", offsetsOf("simple", "v"))
	c.call("missing group", offsetsOf("v", "sent"))
	for _, g := range [][2]string{{"long name", longName}, {"odd name", "ä /:"}, {"empty name", ""}} {
		c.call(g[0], commitOf(g[1], "", -1))
		c.call(g[0], offsetsOf(g[1]))
		c.call(g[0], &kmsg.DescribeGroupsRequest{Version: 5, Groups: g[1:]})
		c.call(g[0], &kmsg.DeleteGroupsRequest{Version: 2, Groups: g[1:]})
	}
	c.ask(commitOf(longName+"1", "", -1))
	c.call("similar long name", offsetsOf(longName+"2"))
	c.ask(&kmsg.DeleteGroupsRequest{Groups: []string{longName + "1"}})
	c.call("without members", &kmsg.ListGroupsRequest{Version: 5})
	c.call("with operations", &kmsg.DescribeGroupsRequest{Version: 5, Groups: []string{"simple"}, IncludeAuthorizedOperations: true})
	for _, version := range []int16{5, 6} {
		c.call(fmt.Sprint("missing in version ", version), &kmsg.DescribeGroupsRequest{Version: version, Groups: []string{"v"}})
	}
	c.call("missing group", offsetDeletionOf("v", "sent"))
	c.call("missing topic", offsetDeletionOf("simple", "v"))
	c.call("ordinary", offsetDeletionOf("simple", "sent"))
	c.call("deleted", offsetsOf("simple"))
	c.call("missing", &kmsg.DeleteGroupsRequest{Version: 2, Groups: []string{"v"}})
}

func classicGroupCalls(c *comparer) {
	const group = "classic"
	join := func(member string) *kmsg.JoinGroupRequest {
		return &kmsg.JoinGroupRequest{
			Version: 9, Group: group, MemberID: member, SessionTimeoutMillis: 600_000, RebalanceTimeoutMillis: 1000, ProtocolType: "consumer",
			Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: (&kmsg.ConsumerMemberMetadata{Topics: []string{"sent"}}).AppendTo(nil)}},
		}
	}
	describe := &kmsg.DescribeGroupsRequest{Version: 5, Groups: []string{group}}
	member := c.call("first", join("")).(*kmsg.JoinGroupResponse).MemberID
	generation := c.call("with its id", join(member)).(*kmsg.JoinGroupResponse).Generation
	sync := func() *kmsg.SyncGroupRequest {
		return &kmsg.SyncGroupRequest{
			Version: 5, Group: group, MemberID: member, Generation: generation, ProtocolType: new("consumer"), Protocol: new("range"),
			GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{{MemberID: member, MemberAssignment: new(kmsg.ConsumerMemberAssignment).AppendTo(nil)}},
		}
	}
	c.call("before the sync", describe)
	c.call("before the sync", commitOf(group, member, generation))
	varied(c, sync, map[string]func(*kmsg.SyncGroupRequest){
		"ordinary":         func(*kmsg.SyncGroupRequest) {},
		"repeated":         func(*kmsg.SyncGroupRequest) {},
		"other generation": func(q *kmsg.SyncGroupRequest) { q.Generation++ },
		"other protocol":   func(q *kmsg.SyncGroupRequest) { q.Protocol = new("sticky") },
		"unknown member":   func(q *kmsg.SyncGroupRequest) { q.MemberID = "m" },
		"missing":          func(q *kmsg.SyncGroupRequest) { q.Group = "v" },
	})
	varied(c, func() *kmsg.HeartbeatRequest {
		return &kmsg.HeartbeatRequest{Version: 4, Group: group, MemberID: member, Generation: generation}
	}, map[string]func(*kmsg.HeartbeatRequest){
		"ordinary":         func(*kmsg.HeartbeatRequest) {},
		"other generation": func(q *kmsg.HeartbeatRequest) { q.Generation++ },
		"unknown member":   func(q *kmsg.HeartbeatRequest) { q.MemberID = "m" },
		"unknown instance": func(q *kmsg.HeartbeatRequest) { q.InstanceID = new("i") },
		"missing":          func(q *kmsg.HeartbeatRequest) { q.Group = "v" },
		"empty name":       func(q *kmsg.HeartbeatRequest) { q.Group = "" },
	})
	varied(c, func() *kmsg.JoinGroupRequest { return join("") }, map[string]func(*kmsg.JoinGroupRequest){
		"empty name":         func(q *kmsg.JoinGroupRequest) { q.Group = "" },
		"session of 1 ms":    func(q *kmsg.JoinGroupRequest) { q.SessionTimeoutMillis = 1 },
		"session of 2 s":     func(q *kmsg.JoinGroupRequest) { q.Group, q.SessionTimeoutMillis = "hasty", 2000 },
		"session of an hour": func(q *kmsg.JoinGroupRequest) { q.SessionTimeoutMillis = 3_600_000 },
		"other type":         func(q *kmsg.JoinGroupRequest) { q.ProtocolType = "connect" },
		"other protocol":     func(q *kmsg.JoinGroupRequest) { q.Protocols[0].Name = "sticky" },
		"no protocol":        func(q *kmsg.JoinGroupRequest) { q.Protocols = nil },
		"unknown member":     func(q *kmsg.JoinGroupRequest) { q.MemberID = "m" },
		"static":             func(q *kmsg.JoinGroupRequest) { q.Group, q.InstanceID = "static", new("i") },
		"version 3":          func(q *kmsg.JoinGroupRequest) { q.Group, q.Version = "old", 3 },
	})
	c.call("fenced instance", &kmsg.HeartbeatRequest{Version: 4, Group: "static", MemberID: "m", InstanceID: new("i"), Generation: 1})
	c.call("by instance", &kmsg.LeaveGroupRequest{Version: 5, Group: "static", Members: []kmsg.LeaveGroupRequestMember{{InstanceID: new("i")}}})
	c.call("stable", describe)
	c.call("stable", &kmsg.ListGroupsRequest{Version: 5, StatesFilter: []string{"stable"}})
	c.call("classic", &kmsg.ConsumerGroupDescribeRequest{Groups: []string{group, "v"}})
	c.call("member", commitOf(group, member, generation))
	c.call("other generation", commitOf(group, member, generation+1))
	c.call("outsider", commitOf(group, "", -1))
	c.call("subscribed", offsetDeletionOf(group, "sent"))
	c.call("with members", &kmsg.DeleteGroupsRequest{Version: 2, Groups: []string{group}})
	c.call("missing", &kmsg.LeaveGroupRequest{Version: 5, Group: "v", Members: []kmsg.LeaveGroupRequestMember{{MemberID: "m"}}})
	c.call("unknown member", &kmsg.LeaveGroupRequest{Version: 1, Group: group, MemberID: "m"})
	c.call("ordinary", &kmsg.LeaveGroupRequest{Version: 5, Group: group, Members: []kmsg.LeaveGroupRequestMember{{MemberID: member}, {MemberID: "m"}}})
	c.call("empty", describe)
	c.call("ordinary", &kmsg.DeleteGroupsRequest{Version: 2, Groups: []string{group}})
}

func consumerGroupCalls(c *comparer) {
	const group = "modern"
	type heartbeat = *kmsg.ConsumerGroupHeartbeatRequest
	varied(c, func() heartbeat { return probeSubscribe("refused", "sent").(heartbeat) }, map[string]func(heartbeat){
		"empty name":       func(q heartbeat) { q.Group = "" },
		"no member id":     func(q heartbeat) { q.MemberID = "" },
		"no subscription":  func(q heartbeat) { q.SubscribedTopicNames = nil },
		"no timeout":       func(q heartbeat) { q.RebalanceTimeoutMillis = -1 },
		"unknown assignor": func(q heartbeat) { q.ServerAssignor = new("sticky") },
		"wrong expression": func(q heartbeat) { q.SubscribedTopicRegex = new("(") },
		"empty instance":   func(q heartbeat) { q.InstanceID = new("") },
		"epoch -3":         func(q heartbeat) { q.MemberEpoch = -3 },
		"missing":          func(q heartbeat) { q.Group, q.MemberEpoch = "v", 1 },
	})
	joined := c.await(probeSubscribe(group, "sent"), "Partitions").(*kmsg.ConsumerGroupHeartbeatResponse)
	epoch := joined.MemberEpoch
	c.note("ConsumerGroupHeartbeat interval", fmt.Sprint(joined.HeartbeatIntervalMillis))
	joined.MemberEpoch = 0 // Only their order means anything.
	c.note("ConsumerGroupHeartbeat join", answerText(joined))
	beat := func(member string, epoch int32) heartbeat {
		return &kmsg.ConsumerGroupHeartbeatRequest{Version: 1, Group: group, MemberID: member, MemberEpoch: epoch, RebalanceTimeoutMillis: -1}
	}
	c.ask(editOf(ofGroup, group, "consumer.heartbeat.interval.ms=7000"))
	c.note("ConsumerGroupHeartbeat configured interval", fmt.Sprint(c.ask(beat("m", epoch)).(*kmsg.ConsumerGroupHeartbeatResponse).HeartbeatIntervalMillis))
	described := c.ask(&kmsg.ConsumerGroupDescribeRequest{Version: 1, Groups: []string{group}}).(*kmsg.ConsumerGroupDescribeResponse)
	g := &described.Groups[0]
	g.Epoch, g.AssignmentEpoch, g.Members[0].MemberEpoch = g.Epoch-epoch, g.AssignmentEpoch-epoch, g.Members[0].MemberEpoch-epoch
	c.note("ConsumerGroupDescribe stable", answerText(described))
	c.call("consumer", &kmsg.DescribeGroupsRequest{Version: 6, Groups: []string{group}})
	c.call("consumers", &kmsg.ListGroupsRequest{Version: 5, TypesFilter: []string{"Consumer"}, StatesFilter: []string{"Stable"}})
	c.call("consumer", commitOf(group, "m", epoch))
	c.call("consumer with another epoch", commitOf(group, "m", epoch+1))
	c.call("unknown consumer", commitOf(group, "x", epoch))
	c.call("unknown member", beat("x", epoch))
	c.call("other epoch", beat("m", epoch+1))
	c.call("static leave without an instance", beat("m", -2))
	c.call("leave", beat("m", -1))
}
