package integration

import (
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/client"
	"galgo/internal/protocol/kafka/kafkatest"
)

// The users of TestEveryAPIChecksRights, by their rights on the topic t.
const (
	nobody  = "nobody"
	other   = "other" // has all rights on another topic
	sender  = "sender"
	poller  = "poller"
	reader  = "reader"
	manager = "manager"
)

var topicRights = map[string]galgo.TopicPermissions{
	nobody: {}, other: {TopicID: 1, ManageTopic: true}, sender: {SendMessages: true}, poller: {PollMessages: true}, reader: {ReadTopic: true}, manager: {ManageTopic: true},
}

// allowedUsers says for each API who is served when the request names the topic t and root's group t, which has a member.
func allowedUsers() map[kmsg.Key][]string {
	all := []string{nobody, other, sender, poller, reader, manager}
	seeGroups, manage := all[4:], all[5:]
	return map[kmsg.Key][]string{
		kmsg.ApiVersions: all, kmsg.SASLHandshake: all, kmsg.SASLAuthenticate: all, kmsg.DescribeCluster: all, kmsg.FindCoordinator: all[1:],
		kmsg.ListPartitionReassignments: all[1:], kmsg.DescribeACLs: nil, kmsg.CreateACLs: nil, kmsg.DeleteACLs: nil, kmsg.ListGroups: all, kmsg.InitProducerID: all[1:],
		kmsg.Metadata: all[2:], kmsg.OffsetForLeaderEpoch: all[2:], kmsg.ListOffsets: all[2:], kmsg.Produce: {sender, manager}, kmsg.Fetch: all[3:], kmsg.OffsetFetch: all[3:],
		kmsg.AddPartitionsToTxn: {sender, manager}, kmsg.AddOffsetsToTxn: all, kmsg.EndTxn: all, kmsg.TxnOffsetCommit: all, kmsg.WriteTxnMarkers: all[1:], kmsg.DescribeTransactions: all, kmsg.ListTransactions: all,
		kmsg.CreateDelegationToken: all, kmsg.RenewDelegationToken: all, kmsg.ExpireDelegationToken: all, kmsg.DescribeDelegationToken: all, kmsg.DescribeProducers: all[3:],
		kmsg.DescribeClientQuotas: nil, kmsg.AlterClientQuotas: nil, kmsg.DescribeUserSCRAMCredentials: nil, kmsg.AlterUserSCRAMCredentials: nil, kmsg.AlterReplicaLogDirs: all[1:],
		kmsg.AlterPartitionAssignments: manage, kmsg.ElectLeaders: manage, kmsg.DescribeQuorum: nil,
		kmsg.DescribeConfigs: seeGroups, kmsg.DescribeLogDirs: nil, kmsg.ListConfigResources: nil, kmsg.CreateTopics: nil,
		kmsg.DeleteTopics: manage, kmsg.CreatePartitions: manage, kmsg.AlterConfigs: manage, kmsg.IncrementalAlterConfigs: manage, kmsg.DeleteRecords: manage,
		kmsg.JoinGroup: seeGroups, kmsg.SyncGroup: seeGroups, kmsg.Heartbeat: seeGroups, kmsg.LeaveGroup: seeGroups, kmsg.ConsumerGroupHeartbeat: seeGroups,
		kmsg.OffsetCommit: seeGroups, kmsg.OffsetDelete: seeGroups, kmsg.DescribeGroups: seeGroups, kmsg.ConsumerGroupDescribe: seeGroups, kmsg.DeleteGroups: manage,
		kmsg.ShareGroupHeartbeat: seeGroups, kmsg.ShareGroupDescribe: seeGroups, kmsg.ShareFetch: seeGroups, kmsg.ShareAcknowledge: seeGroups,
		kmsg.DescribeShareGroupOffsets: seeGroups, kmsg.AlterShareGroupOffsets: seeGroups, kmsg.DeleteShareGroupOffsets: seeGroups,
	}
}

func TestEveryAPIChecksRights(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t)
	id := n.Topic("t", 1)
	n.Topic("elsewhere", 1)
	if err := n.Kafka().ProduceSync(t.Context(), &kgo.Record{Topic: "t"}).FirstErr(); err != nil {
		t.Fatal(err)
	}
	member := n.Kafka(kgo.ConsumerGroup("t"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit())
	if err := member.CommitRecords(t.Context(), member.PollFetches(t.Context()).Records()...); err != nil {
		t.Fatal(err)
	}
	for name, right := range topicRights {
		rights := &galgo.Permissions{Streams: []galgo.StreamPermissions{{Topics: []galgo.TopicPermissions{right}}}}
		if _, err := n.Client().CreateUser(t.Context(), client.UserSpec{Name: name, Password: "password", Permissions: rights}); err != nil {
			t.Fatal(err)
		}
	}
	allowed, requests := allowedUsers(), everyVersion(n)
	// The only request that succeeds in changing something comes last.
	slices.SortStableFunc(requests, func(a, b kmsg.Request) int { return deletes(a) - deletes(b) })
	for _, user := range []string{nobody, other, sender, poller, reader, manager} {
		c := n.Dial()
		plainLogin(c, "\x00"+user+"\x00password")
		for _, q := range requests {
			key := kmsg.Key(q.Key())
			users, listed := allowed[key]
			if !listed {
				t.Fatalf("%s is not in the table of rights", key.Name())
			}
			if key == kmsg.SASLHandshake || key == kmsg.SASLAuthenticate || key == kmsg.Produce && q.GetVersion() < 3 { // those end the connection
				continue
			}
			if key == kmsg.AddPartitionsToTxn && q.GetVersion() >= 4 { // only Kafka's brokers may send these
				continue
			}
			aimAt(reflect.ValueOf(q).Elem(), id)
			answer := c.Ask(q)
			if answer == nil {
				t.Fatalf("%s version %d: the connection of %s is closed", key.Name(), q.GetVersion(), user)
			}
			// Version 0 of DescribeLogDirs to 2 have no error code of their own, and list nothing.
			if dirs, ok := answer.(*kmsg.DescribeLogDirsResponse); ok && len(dirs.Dirs) == 0 {
				continue
			}
			if added, ok := answer.(*kmsg.AddPartitionsToTxnResponse); ok && user == nobody && added.Topics[0].Partitions[0].ErrorCode == kerr.TransactionalIDAuthorizationFailed.Code {
				continue // The id is refused before the topic.
			}
			if refused(reflect.ValueOf(answer).Elem()) == slices.Contains(users, user) {
				t.Errorf("%s version %d of %s: %+v; allowed are %v", key.Name(), q.GetVersion(), user, answer, users)
			}
			if key == kmsg.DeleteTopics && user == manager {
				break
			}
		}
	}
}

func deletes(q kmsg.Request) int {
	if kmsg.Key(q.Key()) == kmsg.DeleteTopics {
		return 1
	}
	return 0
}

// aimAt turns a request whose names are all "t" into a well-formed one about that topic.
func aimAt(v reflect.Value, id [16]byte) {
	if v.Kind() == reflect.Slice && v.Len() > 0 {
		aimAt(v.Index(0), id)
	}
	if v.Kind() != reflect.Struct {
		return
	}
	for name, value := range map[string]any{
		"TopicID": id, "Topic": new("t"), "GroupID": new("t"), "ResourceType": kmsg.ConfigResourceTypeTopic, "NumPartitions": int32(-1), "ReplicationFactor": int16(-1),
		"SessionEpoch": int32(-1), "ValidateOnly": true,
	} {
		if f := v.FieldByName(name); f.IsValid() && f.Type() == reflect.TypeOf(value) {
			f.Set(reflect.ValueOf(value))
		}
	}
	for i := range v.NumField() {
		if v.Type().Field(i).IsExported() {
			aimAt(v.Field(i), id)
		}
	}
	switch q := v.Addr().Interface().(type) {
	case *kmsg.FetchRequest:
		q.ForgottenTopics = nil
	case *kmsg.DeleteTopicsRequestTopic:
		q.Topic = nil
	case *kmsg.CreateTopicsRequestTopic:
		q.Configs = nil
	}
}

// refused reports whether any code of a response says that a right is missing.
func refused(v reflect.Value) bool {
	switch v.Kind() {
	case reflect.Slice:
		return v.Len() > 0 && refused(v.Index(0))
	case reflect.Struct:
		if code := v.FieldByName("ErrorCode"); code.IsValid() && code.Int() >= int64(kerr.TopicAuthorizationFailed.Code) && code.Int() <= int64(kerr.ClusterAuthorizationFailed.Code) {
			return true
		}
		for _, field := range v.Fields() {
			if refused(field) {
				return true
			}
		}
	}
	return false
}

// A user who may only poll uses its own group in every protocol, and that of another user in none.
func TestGroupsHaveOneRuleInAllProtocols(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	ann, bob := c.as("ann", 0, true), c.as("bob", 0, true)
	c.code(ann.commit(outsider, 0, 3, ""), nil)
	for _, user := range []struct {
		*crew
		name   string
		status int
		kafka  *kerr.Error
		own    galgo.Code
	}{{bob, "bob", 403, kerr.GroupAuthorizationFailed, galgo.CodeUnauthorized}, {ann, "ann", 200, nil, galgo.CodeOK}} {
		web := c.SignIn(user.name, "password")
		web.Do("GET"+crewPath, "").Want(user.status)
		web.Do("POST"+crewPath+"/seek", `{"to":"start"}`).Want(user.status)
		own, err := client.Dial(t.Context(), c.Node.Node.Node.Addr().String(), client.WithPassword(user.name, "password"))
		c.ok(err)
		defer own.Close()
		_, err = own.ConsumerGroup(t.Context(), crewStreamID, crewTopicID, crewID)
		code, _ := galgo.CodeOf(err)
		c.is(code, user.own.String())

		c.code(user.commit(outsider, 0, 1_000_000, ""), user.kafka)
		c.code(user.forget(1), user.kafka)
		m := user.join("consumer", time.Minute)
		if c.code(m.ErrorCode, user.kafka); user.kafka == nil {
			user.leave(m)
		} else {
			web.Do("DELETE"+crewPath, "").Want(user.status)
			c.is([]any{user.listed(), c.offsets()}, "[[] [0:3]]")
		}
		c.code(user.delete("crew"), user.kafka)
	}
}

func TestOwnerKeepsItsGroupWhenItsRightsMove(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	c.makeTopic("other")
	ann := c.as("ann", 0, true)
	c.code(ann.commit(outsider, 0, 3, ""), nil)
	c.ok(c.own.UpdatePermissions(t.Context(), galgo.NamedID("ann"), &galgo.Permissions{
		Streams: []galgo.StreamPermissions{{Topics: []galgo.TopicPermissions{{TopicID: 1, PollMessages: true}}}},
	}))
	ann.leave(ann.join("consumer", time.Minute))
	c.code(ann.delete("crew"), nil)
	c.is(c.listed(), "[]")
}

func TestRightsDoNotPassToTheNextTopic(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	ann := c.as("ann", 0, true)
	c.ok(c.own.DeleteTopic(t.Context(), crewStreamID, crewTopicID))
	c.Topic("shop.salaries", 1)
	c.code(ann.lookUp("shop.salaries", false), kerr.TopicAuthorizationFailed)
	c.SignIn("ann", "password").Do("GET /v1/streams/shop/topics/salaries/messages", "").Want(403)
}

func (c *crew) lookUp(topic string, create bool) int16 {
	q := &kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: &topic}}, AllowAutoTopicCreation: create}
	return c.conn.Ask(q).(*kmsg.MetadataResponse).Topics[0].ErrorCode
}

func TestCodesForTopicsThatDoNotExist(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	for i, test := range []struct {
		rights       galgo.StreamPermissions
		topic        string
		asks, create *kerr.Error
	}{
		{galgo.StreamPermissions{}, "shop.new", kerr.TopicAuthorizationFailed, kerr.TopicAuthorizationFailed},
		{galgo.StreamPermissions{SendMessages: true}, "shop.new", kerr.UnknownTopicOrPartition, kerr.TopicAuthorizationFailed},
		{galgo.StreamPermissions{PollMessages: true}, "shop.new", kerr.UnknownTopicOrPartition, kerr.UnknownTopicOrPartition},
		{galgo.StreamPermissions{ManageTopics: true}, "db.public.users", kerr.TopicAuthorizationFailed, kerr.TopicAuthorizationFailed},
		{galgo.StreamPermissions{ManageTopics: true}, "shop.new", kerr.UnknownTopicOrPartition, nil},
	} {
		name := fmt.Sprint("user", i)
		user := c.with(name)
		c.ok(c.own.UpdatePermissions(t.Context(), galgo.NamedID(name), &galgo.Permissions{Streams: []galgo.StreamPermissions{test.rights}}))
		c.code(user.lookUp(test.topic, false), test.asks)
		c.code(user.lookUp(test.topic, true), test.create)
	}
}

func TestClustersHaveIDsOfTheirOwn(t *testing.T) {
	t.Parallel()
	idAt := func(n *kafkatest.Node) string {
		id := *n.Dial().Ask(&kmsg.MetadataRequest{Version: 12}).(*kmsg.MetadataResponse).ClusterID
		if described := n.Dial().Ask(&kmsg.DescribeClusterRequest{}).(*kmsg.DescribeClusterResponse).ClusterID; described != id {
			t.Errorf("Metadata has %q, DescribeCluster %q", id, described)
		}
		return id
	}
	if a, b := idAt(kafkatest.Start(t)), idAt(kafkatest.Start(t)); a == b {
		t.Errorf("both are %q", a)
	}
}

func TestAnIdleGroupIsOpenToOthersUntilItsUserIsBack(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	c.makeTopic("other")
	ann, eve := c.as("ann", 0, true), c.as("eve", 1, true)
	c.code(ann.commit(outsider, 0, 3, ""), nil)
	joinOther := func() *kmsg.JoinGroupResponse {
		return eve.conn.Ask(&kmsg.JoinGroupRequest{
			Group: "crew", SessionTimeoutMillis: 1_800_000, ProtocolType: "consumer",
			Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: (&kmsg.ConsumerMemberMetadata{Topics: []string{"shop.other"}}).AppendTo(nil)}},
		}).(*kmsg.JoinGroupResponse)
	}
	eves := joinOther()
	c.code(eves.ErrorCode, nil)
	anns := ann.join("consumer", time.Minute)
	c.code(anns.ErrorCode, nil)
	c.code(ann.commit(anns, 0, 4, ""), nil)
	c.code(joinOther().ErrorCode, kerr.GroupAuthorizationFailed)
	c.is([]any{c.described(), c.offsets()}, "[Stable consumer/range 1 [0:4]]")
}
