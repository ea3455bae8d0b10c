package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/kafka/coordinator"
	"galgo/internal/protocol/kafka/kafkatest"
)

// crew is the group "crew" at a node. The topic shop.orders has two partitions, and ten messages in the first.
type crew struct {
	*kafkatest.Node
	t    *testing.T
	conn *kafkatest.Conn
	own  *client.Client
}

const (
	crewTopic = "shop.orders"
	crewPath  = " /v1/streams/shop/topics/orders/groups/crew"
)

var (
	crewStreamID, crewTopicID, crewID = galgo.NamedID("shop"), galgo.NamedID("orders"), galgo.NamedID("crew")
	crewConsumer                      = galgo.Consumer{Kind: galgo.ConsumerGroup, ID: crewID}
	outsider                          = &kmsg.JoinGroupResponse{Generation: -1}
)

func crewAt(t *testing.T, n *kafkatest.Node) *crew { return &crew{n, t, n.Dial(), n.Client()} }

func newCrew(t *testing.T, n *kafkatest.Node) *crew {
	c := crewAt(t, n)
	_, err := c.own.CreateStream(t.Context(), "shop")
	c.ok(err)
	c.makeTopic("orders")
	c.send(0, 10)
	return c
}

func (c *crew) makeTopic(name string) {
	_, err := c.own.CreateTopic(c.t.Context(), crewStreamID, client.TopicSpec{Name: name, Partitions: 2})
	c.ok(err)
}

func (c *crew) send(partition uint32, n int) {
	_, err := c.own.SendMessages(c.t.Context(), crewStreamID, crewTopicID, galgo.ToPartition(partition), slices.Repeat([]galgo.Message{{Payload: []byte("m")}}, n))
	c.ok(err)
}

func (c *crew) ok(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *crew) is(got any, want string) {
	c.t.Helper()
	if fmt.Sprint(got) != want {
		c.t.Fatalf("got %v, want %s", got, want)
	}
}

func (c *crew) code(got int16, want *kerr.Error) {
	c.t.Helper()
	if got != coordinator.Code(want) {
		c.t.Fatalf("got %v, want %v", kerr.ErrorForCode(got), want)
	}
}

func (c *crew) until(what string, is func() bool) {
	c.t.Helper()
	for end := time.Now().Add(50 * time.Second); !is(); time.Sleep(10 * time.Millisecond) {
		if time.Now().After(end) {
			c.t.Fatalf("waited in vain until %s", what)
		}
	}
}

// join makes the only member, which has both partitions.
func (c *crew) join(kind string, session time.Duration) *kmsg.JoinGroupResponse {
	c.t.Helper()
	m := c.conn.Ask(&kmsg.JoinGroupRequest{
		Group: "crew", SessionTimeoutMillis: int32(session.Milliseconds()), ProtocolType: kind,
		Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: (&kmsg.ConsumerMemberMetadata{Topics: []string{crewTopic}}).AppendTo(nil)}},
	}).(*kmsg.JoinGroupResponse)
	if m.ErrorCode == 0 {
		all := kmsg.ConsumerMemberAssignment{Topics: []kmsg.ConsumerMemberAssignmentTopic{{Topic: crewTopic, Partitions: []int32{1, 0}}}}
		c.code(c.conn.Ask(&kmsg.SyncGroupRequest{
			Group: "crew", Generation: m.Generation, MemberID: m.MemberID,
			GroupAssignment: []kmsg.SyncGroupRequestGroupAssignment{{MemberID: m.MemberID, MemberAssignment: all.AppendTo(nil)}},
		}).(*kmsg.SyncGroupResponse).ErrorCode, nil)
	}
	return m
}

func (c *crew) leave(m *kmsg.JoinGroupResponse) {
	c.t.Helper()
	c.code(c.conn.Ask(&kmsg.LeaveGroupRequest{Group: "crew", MemberID: m.MemberID}).(*kmsg.LeaveGroupResponse).ErrorCode, nil)
}

func (c *crew) commit(by *kmsg.JoinGroupResponse, partition int32, offset int64, text string) int16 {
	return c.conn.Ask(&kmsg.OffsetCommitRequest{
		Version: 8, Group: "crew", Generation: by.Generation, MemberID: by.MemberID,
		Topics: []kmsg.OffsetCommitRequestTopic{{Topic: crewTopic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{
			{Partition: partition, Offset: offset, LeaderEpoch: 7, Metadata: &text},
		}}},
	}).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
}

// offsets lists all commits as partition:offset and text, or the error.
func (c *crew) offsets() (list []string) {
	a := c.conn.Ask(&kmsg.OffsetFetchRequest{Version: 7, Group: "crew"}).(*kmsg.OffsetFetchResponse)
	if a.ErrorCode != 0 {
		return []string{kerr.TypedErrorForCode(a.ErrorCode).Message}
	}
	for _, t := range a.Topics {
		for _, p := range t.Partitions {
			list = append(list, fmt.Sprintf("%d:%d%s", p.Partition, p.Offset, *p.Metadata))
		}
	}
	return list
}

func (c *crew) described() string {
	g := c.conn.Ask(&kmsg.DescribeGroupsRequest{Version: 5, Groups: []string{"crew"}}).(*kmsg.DescribeGroupsResponse).Groups[0]
	return fmt.Sprintf("%s %s/%s %d", g.State, g.ProtocolType, g.Protocol, len(g.Members))
}

func (c *crew) listed(states ...string) (names []string) {
	for _, g := range c.conn.Ask(&kmsg.ListGroupsRequest{Version: 5, StatesFilter: states}).(*kmsg.ListGroupsResponse).Groups {
		names = append(names, g.Group)
	}
	return names
}

func (c *crew) delete(name string) int16 {
	return c.conn.Ask(&kmsg.DeleteGroupsRequest{Groups: []string{name}}).(*kmsg.DeleteGroupsResponse).Groups[0].ErrorCode
}

func (c *crew) forget(partition int32) int16 {
	a := c.conn.Ask(&kmsg.OffsetDeleteRequest{Group: "crew", Topics: []kmsg.OffsetDeleteRequestTopic{
		{Topic: crewTopic, Partitions: []kmsg.OffsetDeleteRequestTopicPartition{{Partition: partition}}},
	}}).(*kmsg.OffsetDeleteResponse)
	if a.ErrorCode != 0 {
		return a.ErrorCode
	}
	return a.Topics[0].Partitions[0].ErrorCode
}

func TestGroupCommitsComeBackAsTheyWere(t *testing.T) {
	c := newCrew(t, kafkatest.Start(t))
	c.is(c.described(), "Dead / 0")
	c.code(c.forget(0), kerr.GroupIDNotFound)
	c.code(c.commit(outsider, 0, 0, "a"), nil)
	c.code(c.commit(outsider, 1, 99, "b"), nil)
	c.code(c.commit(outsider, 2, 1, ""), kerr.UnknownTopicOrPartition)
	c.code(c.commit(outsider, 0, 1, strings.Repeat("x", 4097)), kerr.OffsetMetadataTooLarge)
	c.is(c.offsets(), "[0:0a 1:99b]")
	a := c.conn.Ask(&kmsg.OffsetFetchRequest{Version: 8, Groups: []kmsg.OffsetFetchRequestGroup{{Group: "crew", Topics: []kmsg.OffsetFetchRequestGroupTopic{
		{Topic: crewTopic, Partitions: []int32{1, -1}}, {Topic: "none", Partitions: []int32{0}},
	}}}}).(*kmsg.OffsetFetchResponse).Groups[0].Topics
	c.is([]any{a[0].Partitions[0].LeaderEpoch, a[0].Partitions[1].Offset, a[1].Partitions[0].Offset, a[1].Partitions[0].ErrorCode}, "[7 -1 -1 0]")

	c.code(c.forget(0), nil)
	c.ok(c.own.PurgeTopic(t.Context(), crewStreamID, crewTopicID))
	c.is(c.offsets(), fmt.Sprintf("[1:%d]", epochOffset))
	c.ok(c.own.DeleteTopic(t.Context(), crewStreamID, crewTopicID))
	c.makeTopic("orders")
	c.is(c.offsets(), "[]")
	c.code(c.delete("crew"), nil)
	c.code(c.delete("crew"), kerr.GroupIDNotFound)
	c.code(c.delete(""), kerr.InvalidGroupID)
}

func TestGroupShowsInGalgoAndMovesThere(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	m := c.join("consumer", time.Minute)
	c.Do("GET"+crewPath, "").Want(200, `"member_count":1,"lag":10,"lag_at_most":true`, `"partitions":[0,1]`, `"kafka_client_id":"test"`)
	c.code(c.commit(m, 0, 4, ""), nil)
	c.Do("GET"+crewPath, "").Want(200, `"member_count":1,"lag":6`, `"stored_offset":3`)
	c.Do("GET /metrics", "").Want(200, "galgo_consumer_group_max_lag_messages 6")
	d, err := c.own.ConsumerGroup(t.Context(), crewStreamID, crewTopicID, crewID)
	c.is([]any{d.Members, err}, "[[{0 [0 1]}] <nil>]")
	c.is([]any{c.described(), c.listed("stable"), c.listed("Empty")}, "[Stable consumer/range 1 [crew] []]")

	c.Do("POST"+crewPath+"/seek", `{"offset":2}`).Want(409, "group_has_members")
	c.is(strings.Contains(fmt.Sprint(c.own.JoinConsumerGroup(t.Context(), crewStreamID, crewTopicID, crewID)), "Kafka clients as members"), "true")
	c.code(c.commit(outsider, 0, 1, ""), kerr.UnknownMemberID)
	c.code(c.forget(0), kerr.GroupSubscribedToTopic)
	c.code(c.delete("crew"), kerr.NonEmptyGroup)
	c.is(strings.Contains(fmt.Sprint(c.own.DeleteConsumerGroup(t.Context(), crewStreamID, crewTopicID, crewID)), "Kafka clients as members"), "true")
	c.code(c.commit(m, 0, 5, ""), nil)
	c.Do("GET"+crewPath, "").Want(200, `"member_count":1,"lag":5`)

	c.leave(m)
	c.code(c.commit(m, 0, 1, ""), kerr.UnknownMemberID)
	c.Do("POST"+crewPath+"/seek", `{"offset":2}`).Want(200)
	c.is(c.offsets(), "[0:2 1:0]")
	c.code(c.delete("crew"), nil)
	c.Do("GET"+crewPath, "").Want(404)
}

func TestKafkasToolsDeleteANativeGroup(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	_, err := c.own.CreateConsumerGroup(t.Context(), crewStreamID, crewTopicID, "crew")
	c.ok(err)
	c.code(c.delete("crew"), nil)
	c.is(c.listed(), "[]")
	c.code(c.delete("crew"), kerr.GroupIDNotFound)
}

func TestGroupGoesFromProtocolToProtocol(t *testing.T) {
	t.Parallel()
	c, ctx := newCrew(t, kafkatest.Start(t)), t.Context()
	poll := func(partition, n uint32) {
		t.Helper()
		c.ok(c.own.JoinConsumerGroup(ctx, crewStreamID, crewTopicID, crewID))
		_, err := c.own.Poll(ctx, client.PollRequest{
			Consumer: crewConsumer, Stream: crewStreamID, Topic: crewTopicID, Partition: partition, Strategy: galgo.FromNext(), Count: n, AutoCommit: true,
		})
		c.ok(err)
	}
	_, err := c.own.CreateConsumerGroup(ctx, crewStreamID, crewTopicID, "crew")
	c.ok(err)
	c.send(1, 5)
	poll(0, 3)
	poll(1, 2)
	c.is([]any{c.described(), c.listed(), c.offsets()}, "[Stable consumer/galgo 1 [crew] [0:3 1:2]]")
	c.code(c.delete("crew"), kerr.NonEmptyGroup)
	c.code(c.join("consumer", time.Minute).ErrorCode, kerr.InconsistentGroupProtocol)
	c.code(c.commit(outsider, 0, 1, ""), kerr.UnknownMemberID)
	c.is(c.offsets(), "[0:3 1:2]")
	c.ok(c.own.LeaveConsumerGroup(ctx, crewStreamID, crewTopicID, crewID))

	m := c.join("consumer", time.Minute)
	c.is(c.offsets(), "[0:3 1:2]")
	c.code(c.commit(m, 0, 6, ""), nil)
	c.is(c.offsets(), "[0:6 1:2]")
	c.leave(m)

	poll(0, 2)
	poll(0, 1)
	c.is(c.offsets(), "[0:9 1:2]")
	code, _ := galgo.CodeOf(c.own.StoreOffset(ctx, crewConsumer, crewStreamID, crewTopicID, 0, 10))
	c.is(code, galgo.CodeInvalidOffset.String())
	c.code(c.delete("crew"), kerr.NonEmptyGroup)
}

// as signs a new user in, who may poll one topic of the stream.
func (c *crew) as(name string, topic uint32, polls bool) *crew {
	return c.with(name, galgo.TopicPermissions{TopicID: topic, PollMessages: polls, SendMessages: true})
}

func (c *crew) with(name string, on ...galgo.TopicPermissions) *crew {
	rights := &galgo.Permissions{Streams: []galgo.StreamPermissions{{Topics: on}}}
	_, err := c.own.CreateUser(c.t.Context(), client.UserSpec{Name: name, Password: "password", Permissions: rights})
	c.ok(err)
	other := crewAt(c.t, c.Node)
	other.conn.Ask(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"})
	c.code(other.conn.Ask(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("\x00" + name + "\x00password")}).(*kmsg.SASLAuthenticateResponse).ErrorCode, nil)
	return other
}

func TestAReaderSharesAGroupButNeitherMovesNorDeletesIt(t *testing.T) {
	t.Parallel()
	for _, byRole := range []bool{false, true} {
		c := newCrew(t, kafkatest.Start(t))
		reader, owner := c.with("reader", galgo.TopicPermissions{ReadTopic: true}), c.with("owner", galgo.TopicPermissions{PollMessages: !byRole})
		if byRole {
			_, err := c.own.Admin().GrantRole(t.Context(), "owner", client.RoleGrant{Role: "consumer", Topics: []string{"shop.orders"}, Groups: []string{"crew"}})
			c.ok(err)
		}
		c.code(owner.commit(outsider, 0, 3, ""), nil)

		m := reader.join("consumer", time.Minute)
		c.code(reader.commit(m, 0, 4, ""), nil)
		reader.leave(m)
		c.code(reader.commit(outsider, 0, 9, ""), kerr.GroupAuthorizationFailed)
		c.code(reader.commit(&kmsg.JoinGroupResponse{Generation: -1, MemberID: "made-up"}, 0, 9, ""), kerr.GroupAuthorizationFailed)
		c.code(reader.forget(0), kerr.GroupAuthorizationFailed)
		c.code(reader.delete("crew"), kerr.GroupAuthorizationFailed)
		c.is(c.offsets(), "[0:4]")
		c.code(owner.commit(outsider, 0, 1, ""), nil)
	}
}

func TestAReaderDeletesNoGroupBeforeTheUpgrade(t *testing.T) {
	t.Parallel()
	c, ctx := newCrew(t, kafkatest.Start(t, func(c *config.Config) { c.Cluster.LevelMax = int(schema.Level6) })), t.Context()
	_, err := c.own.CreateConsumerGroup(ctx, crewStreamID, crewTopicID, "crew")
	c.ok(err)
	deleteAs := func(name string, on galgo.TopicPermissions) galgo.Code {
		c.with(name, on)
		user, err := client.Dial(ctx, c.Node.Node.Node.Addr().String(), client.WithPassword(name, "password"))
		c.ok(err)
		defer user.Close()
		code, _ := galgo.CodeOf(user.DeleteConsumerGroup(ctx, crewStreamID, crewTopicID, crewID))
		return code
	}
	c.is(deleteAs("reader", galgo.TopicPermissions{ReadTopic: true}) == galgo.CodeUnauthorized, "true")
	c.Do("GET"+crewPath, "").Want(200)
	c.is(deleteAs("manager", galgo.TopicPermissions{ManageTopic: true}) == galgo.CodeOK, "true")
	c.Do("GET"+crewPath, "").Want(404)
}

func TestGroupRights(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	c.makeTopic("other")
	reader, sender, neighbour := c.as("reader", 0, true), c.as("sender", 0, false), c.as("neighbour", 1, true)
	c.code(sender.join("consumer", time.Minute).ErrorCode, kerr.GroupAuthorizationFailed)
	c.code(neighbour.commit(outsider, 0, 1, ""), kerr.TopicAuthorizationFailed)
	m := neighbour.join("consumer", time.Minute)
	c.Do("GET"+crewPath, "").Want(404)
	neighbour.leave(m)

	m = reader.join("connect", time.Minute)
	c.is([]any{c.described(), reader.listed(), neighbour.listed()}, "[Stable connect/range 1 [crew] []]")
	reader.leave(m)

	c.code(reader.commit(outsider, 0, 1, ""), nil)
	neighbour.leave(neighbour.join("consumer", time.Minute)) // the name is not taken
	c.code(neighbour.delete("crew"), kerr.GroupAuthorizationFailed)
	c.is([]any{neighbour.offsets(), neighbour.listed(), reader.offsets()}, "[[] [] [0:1]]")

	// A commit in a topic that the reader may not poll does not lock it out, and is not shown to it.
	c.conn.Ask(&kmsg.OffsetCommitRequest{Group: "crew", Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: "shop.other", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 5}}},
	}})
	c.is([]any{neighbour.offsets(), reader.offsets()}, "[[0:5] [0:1]]")
	c.code(reader.delete("crew"), nil)
	c.is([]any{reader.offsets(), reader.listed(), c.offsets()}, "[[] [] [0:5]]")
	c.code(c.delete("crew"), nil)

	// To poll is not enough for a group of galgo's own.
	_, err := c.own.CreateConsumerGroup(t.Context(), crewStreamID, crewTopicID, "crew")
	c.ok(err)
	c.code(reader.join("consumer", time.Minute).ErrorCode, kerr.GroupAuthorizationFailed)
	c.code(reader.commit(outsider, 0, 1, ""), kerr.GroupAuthorizationFailed)
	c.code(c.commit(outsider, 0, 1, ""), nil)
	c.code(reader.delete("crew"), kerr.GroupAuthorizationFailed)
}

func TestGroupMembersEndWithAPurge(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	m := c.join("consumer", time.Minute)
	c.code(c.commit(m, 0, 9, ""), nil)
	c.ok(c.own.PurgeTopic(t.Context(), crewStreamID, crewTopicID))
	c.until("the member is unknown", func() bool { return c.commit(m, 0, 10, "") == kerr.UnknownMemberID.Code })
	c.is([]any{c.offsets(), c.join("consumer", time.Minute).Generation}, fmt.Sprintf("[[0:%d] 2]", epochOffset))
}

func TestTheStatusNamesAGroupThatGoesOnAfterAPurgeOfUnreadRecords(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	c.code(c.commit(outsider, 0, 1, ""), nil)
	c.ok(c.own.PurgeTopic(t.Context(), crewStreamID, crewTopicID))
	c.join("consumer", time.Minute)
	c.is(c.offsets(), fmt.Sprintf("[0:%d]", epochOffset))
	c.until("the status names the group", func() bool {
		return strings.Contains(string(c.Do("GET /v1/overview", "").Body), `group \"crew\" has gone on`)
	})
}

// coordinator returns the id of the node that has the group, or -1.
func (c *crew) coordinator() int32 {
	return c.conn.Ask(&kmsg.FindCoordinatorRequest{Version: 4, CoordinatorKeys: []string{"crew"}}).(*kmsg.FindCoordinatorResponse).Coordinators[0].NodeID
}

// The next coordinator gets no request for the group, and still expires its dead member.
func TestGroupOfADeposedCoordinator(t *testing.T) {
	nodes := kafkatest.StartCluster(t)
	c := newCrew(t, nodes[0])
	was := c.coordinator()
	c = crewAt(t, nodes[was])
	m := c.join("consumer", 3*time.Second)
	c.code(c.commit(m, 0, 4, ""), nil)
	c.until("another node coordinates", func() bool {
		now := c.coordinator()
		if now == was {
			c.own.StepDown(t.Context(), 0) // is repeated if it fails
		}
		return now >= 0 && now != was
	})
	c.code(c.commit(m, 0, 1, ""), kerr.NotCoordinator)
	c.until("the member has ended", func() bool { return c.described() == "Empty consumer/ 0" })
	c.is([]any{c.offsets(), c.listed()}, "[[0:4] []]")
	c.Do("POST"+crewPath+"/seek", `{"offset":7,"partitions":[0]}`).Want(200)
	next := crewAt(t, nodes[c.coordinator()])
	c.is([]any{next.offsets(), next.join("consumer", time.Minute).Generation}, "[[0:7] 3]")
}
