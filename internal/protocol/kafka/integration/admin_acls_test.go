package integration

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/protocol/kafka/kafkatest"
)

// aclOf reads a binding such as "ann read topic shop.*", where a * after other characters makes a prefix. A ! before the
// operation denies it, and a fifth word is the host.
func aclOf(text string) kmsg.CreateACLsRequestCreation {
	f := strings.Fields(text)
	c := kmsg.CreateACLsRequestCreation{
		Principal: "User:" + f[0], ResourceName: f[3], Host: "*", PermissionType: kmsg.ACLPermissionTypeAllow, ResourcePatternType: kmsg.ACLResourcePatternTypeLiteral,
	}
	operation, denies := strings.CutPrefix(f[1], "!")
	if denies {
		c.PermissionType = kmsg.ACLPermissionTypeDeny
	}
	if len(f) > 4 {
		c.Host = f[4]
	}
	c.Operation, _ = kmsg.ParseACLOperation(operation)
	c.ResourceType, _ = kmsg.ParseACLResourceType(f[2])
	if prefix, ok := strings.CutSuffix(f[3], "*"); ok && prefix != "" {
		c.ResourceName, c.ResourcePatternType = prefix, kmsg.ACLResourcePatternTypePrefixed
	}
	return c
}

func createACLs(c *kafkatest.Conn, all ...kmsg.CreateACLsRequestCreation) (codes []int16) {
	for _, r := range c.Ask(&kmsg.CreateACLsRequest{Version: 3, Creations: all}).(*kmsg.CreateACLsResponse).Results {
		codes = append(codes, r.ErrorCode)
	}
	return codes
}

func allow(t *testing.T, n *kafkatest.Node, bindings ...string) {
	t.Helper()
	for _, b := range bindings {
		if codes := createACLs(n.Dial(), aclOf(b)); codes[0] != 0 {
			t.Fatalf("%s: code %d", b, codes[0])
		}
	}
}

func everyACL() kmsg.DeleteACLsRequestFilter {
	return kmsg.DeleteACLsRequestFilter{ResourceType: 1, ResourcePatternType: 1, Operation: 1, PermissionType: 1}
}

func listACLs(n *kafkatest.Node, f kmsg.DeleteACLsRequestFilter) string {
	var all []string
	for _, r := range n.Dial().Ask(&kmsg.DescribeACLsRequest{
		Version: 3, ResourceType: f.ResourceType, ResourceName: f.ResourceName, ResourcePatternType: f.ResourcePatternType, Principal: f.Principal, Operation: 1, PermissionType: 1,
	}).(*kmsg.DescribeACLsResponse).Resources {
		if r.ResourcePatternType == kmsg.ACLResourcePatternTypePrefixed {
			r.ResourceName += "*"
		}
		for _, a := range r.ACLs {
			all = append(all, strings.ToLower(fmt.Sprintf("%s %v %v %s", a.Principal[5:], a.Operation, r.ResourceType, r.ResourceName)))
		}
	}
	return strings.Join(all, ", ")
}

func addAnn(n *kafkatest.Node) {
	n.Do("POST /users", `{"username":"ann","password":"secret","status":"active"}`).Want(200)
}

// Each operation allows its own requests on the topics of its pattern, and nothing else.
func TestAnACLAllowsOnlyItsOperation(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t)
	addAnn(n)
	for operation, want := range map[string]string{
		"describe": "list", "read": "list fetch", "write": "list produce", "describe_configs": "configs", "alter_configs": "configs alter", "alter": "list grow",
		"delete": "list truncate delete", "create": "create", "all": "list fetch produce configs alter grow truncate create delete",
	} {
		allow(t, n, "ann "+operation+" topic "+operation+".*")
		for topic, want := range map[string]string{operation + ".t": want, operation + "x.t": ""} {
			n.Topic(topic, 1)
			c := n.Kafka(withPassword("ann", "secret"), kgo.DisableIdempotentWrite())
			admin, ctx := kadm.NewClient(c), t.Context()
			var got []string
			note := func(name string, errs ...error) {
				if err := errors.Join(errs...); err == nil {
					got = append(got, name)
				} else if !errors.Is(err, kerr.TopicAuthorizationFailed) {
					t.Errorf("%s of %s: %v", name, topic, err)
				}
			}
			_, err := admin.ListTopics(ctx, topic)
			note("list", err)
			raw := n.Dial()
			plainLogin(raw, "\x00ann\x00secret")
			fetch := &kmsg.FetchRequest{Version: 4, Topics: []kmsg.FetchRequestTopic{{Topic: topic, Partitions: make([]kmsg.FetchRequestTopicPartition, 1)}}}
			note("fetch", kerr.ErrorForCode(raw.Ask(fetch).(*kmsg.FetchResponse).Topics[0].Partitions[0].ErrorCode))
			note("produce", c.ProduceSync(ctx, &kgo.Record{Topic: topic}).FirstErr())
			_, err = admin.DescribeTopicConfigs(ctx, topic)
			note("configs", err)
			altered, err := admin.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: "retention.ms", Value: new("5000")}}, topic)
			for _, a := range altered {
				err = a.Err
			}
			note("alter", err)
			grown, err := admin.UpdatePartitions(ctx, 2, topic)
			note("grow", err, grown.Error())
			truncate := &kmsg.DeleteRecordsRequest{Topics: []kmsg.DeleteRecordsRequestTopic{{Topic: topic, Partitions: make([]kmsg.DeleteRecordsRequestTopicPartition, 1)}}}
			note("truncate", kerr.ErrorForCode(raw.Ask(truncate).(*kmsg.DeleteRecordsResponse).Topics[0].Partitions[0].ErrorCode))
			_, err = admin.CreateTopic(ctx, 1, 1, nil, topic+"2")
			note("create", err)
			_, err = admin.DeleteTopic(ctx, topic)
			note("delete", err)
			if strings.Join(got, " ") != want {
				t.Errorf("%s allows %v on %s, want %s", operation, got, topic, want)
			}
		}
	}
}

func TestACLsPrecedeTheirUserAndTopic(t *testing.T) {
	t.Parallel()
	nodes := kafkatest.StartCluster(t)
	n := nodes[0]
	allow(t, n, "ann create topic shop.*", "ann write topic shop.orders", "* read topic shop.*", "* read group billing")
	addAnn(n)
	n.Do("POST /users", `{"username":"bob","password":"secret","status":"active"}`).Want(200)
	producer := nodes[1].Kafka(withPassword("ann", "secret"), kgo.AllowAutoTopicCreation())
	for _, user := range []string{"ann", "bob"} { // Without the ACL on the group, only its first user could use it.
		if err := producer.ProduceSync(t.Context(), &kgo.Record{Topic: "shop.orders", Value: []byte(user)}).FirstErr(); err != nil {
			t.Fatal(err)
		}
		c := nodes[2].Kafka(withPassword(user, "secret"), kgo.ConsumerGroup("billing"), kgo.ConsumeTopics("shop.orders"))
		got := c.PollFetches(t.Context())
		if err := errors.Join(got.Err(), c.CommitUncommittedOffsets(t.Context())); err != nil || string(got.Records()[0].Value) != user {
			t.Fatalf("%s: %v", user, err)
		}
		c.Close()
	}
	ann := nodes[1].SignIn("ann", "secret")
	ann.Do("POST /streams", `{"name":"other"}`).Want(403)
	ann.Do("GET /v1/users/ann", "").Want(200, `Create on topic prefix \"shop.\"`, `Read on group`)
	const poll = "GET /streams/shop/topics/orders/messages?partition_id=0"
	ann.Do(poll, "").Want(200)
	n.Do("DELETE /users/ann", "").Want(204)
	if got := listACLs(n, everyACL()); got != "* read topic shop.*, * read group billing" {
		t.Errorf("after the deletion of the user: %s", got)
	}
	bob := nodes[2].SignIn("bob", "secret")
	n.Dial().Ask(&kmsg.DeleteACLsRequest{Version: 3, Filters: []kmsg.DeleteACLsRequestFilter{everyACL()}})
	bob.Do(poll, "").Want(403)
}

func TestACLsShowPermissions(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t)
	n.Topic("shop.orders", 1)
	n.Topic("plain", 1)
	n.Do("POST /users", `{"username":"ann","password":"secret","status":"active","permissions":{"global":{"read_servers":true},
		"streams":{"0":{"send_messages":true,"topics":{"0":{"poll_messages":true}}},"1":{"poll_messages":true}}}}`).Want(200)
	allow(t, n, "ann write topic shop.*", "bob read topic *", "bob write transactional_id tx-*")
	const permissions = "ann read topic plain, ann read topic shop.orders, ann write topic shop.*, ann describe_configs cluster kafka-cluster"
	matching := everyACL()
	matching.ResourceType, matching.ResourcePatternType, matching.ResourceName = kmsg.ACLResourceTypeTopic, kmsg.ACLResourcePatternTypeMatch, new("shop.orders")
	if got := listACLs(n, matching); got != "bob read topic *, ann read topic shop.orders, ann write topic shop.*" {
		t.Error(got)
	}
	refused := 0
	deleted := n.Dial().Ask(&kmsg.DeleteACLsRequest{Version: 3, Filters: []kmsg.DeleteACLsRequestFilter{everyACL()}}).(*kmsg.DeleteACLsResponse).Results[0].MatchingACLs
	for _, m := range deleted {
		if m.ErrorCode != 0 {
			refused++
		}
	}
	if got := listACLs(n, everyACL()); got != permissions || len(deleted) != 7 || refused != 4 {
		t.Errorf("%d of %d deletions are refused, and %s stay", refused, len(deleted), got)
	}
}

func TestBindingsComeBackAsTheyWereCreated(t *testing.T) {
	t.Parallel()
	conn := kafkatest.Start(t).Dial()
	group := aclOf("x read topic t")
	group.Principal = "Group:ops"
	for _, b := range []kmsg.CreateACLsRequestCreation{
		group, aclOf("CN=app,OU=it !read topic t* 10.0.0.0/8"), aclOf("a cluster_action cluster kafka-cluster ::1"), aclOf(strings.Repeat("n", 255) + " all delegation_token x"),
	} {
		codes, filter := createACLs(conn, b, aclOf("ann any topic t")), everyACL()
		filter.Principal, filter.Host, filter.PermissionType = &b.Principal, &b.Host, b.PermissionType
		got := conn.Ask(&kmsg.DeleteACLsRequest{Version: 3, Filters: []kmsg.DeleteACLsRequestFilter{filter}}).(*kmsg.DeleteACLsResponse).Results[0].MatchingACLs
		if fmt.Sprint(codes) != "[0 42]" || len(got) != 1 || got[0].ErrorCode != 0 || got[0].Principal != b.Principal || got[0].Host != b.Host || got[0].PermissionType != b.PermissionType {
			t.Errorf("%+v has the codes %v, and comes back as %+v", b, codes, got)
		}
	}
}

func TestNoBindingAllowsBesideARefusedDenial(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t)
	invalid := aclOf("ann !read topic t")
	invalid.Host = ""
	if codes := createACLs(n.Dial(), aclOf("* read topic t"), invalid); slices.Contains(codes, 0) || listACLs(n, everyACL()) != "" {
		t.Errorf("codes %v, and %q is stored", codes, listACLs(n, everyACL()))
	}
}

func TestRenamesLeakNoRight(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t)
	addAnn(n)
	n.Topic("shop.mine", 1)
	allow(t, n, "ann all topic shop.m*", "anna read topic other")
	ann := n.SignIn("ann", "secret")
	ann.Do("PUT /streams/shop/topics/mine", `{"name":"payments"}`).Want(403)
	ann.Do("PUT /streams/shop/topics/mine", `{"name":"more"}`).Want(204)
	n.Do("PUT /users/ann", `{"username":"anna"}`).Want(204)
	if got := listACLs(n, everyACL()); got != "anna read topic other, anna all topic shop.m*" {
		t.Error(got)
	}
}

func TestAnACLReservesItsGroupsAndTransactionalIDs(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	ann, bob := c.as("ann", 0, true), c.as("bob", 0, true)
	takes := func(by *crew, name string) string {
		group := by.conn.Ask(&kmsg.OffsetCommitRequest{Version: 7, Group: name, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
			{Topic: crewTopic, Partitions: make([]kmsg.OffsetCommitRequestTopicPartition, 1)},
		}}).(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode
		return fmt.Sprint(group, (&transactor{crew: by, id: name, producer: -1, epoch: -1}).init(time.Minute))
	}
	const allowed, refused = "0 0", "30 53"
	c.is(takes(bob, "pay-old"), allowed)
	for _, name := range []string{"pay-*", "one", "*"} {
		allow(t, c.Node, "ann read group "+name, "ann all transactional_id "+name)
	}
	allow(t, c.Node, "ann describe group seen", "ann describe transactional_id seen")
	for name, want := range map[string]string{"pay-": refused, "pay-new": refused, "one": refused, "pay-old": allowed, "pay": allowed, "one-more": allowed, "seen": allowed} {
		if got := takes(bob, name); got != want {
			t.Errorf("another user gets the codes %s for %q, want %s", got, name, want)
		}
	}
	c.ok(c.own.UpdatePermissions(t.Context(), galgo.NamedID("bob"), &galgo.Permissions{Streams: []galgo.StreamPermissions{{ReadTopics: true, SendMessages: true}}}))
	c.SignIn("bob", "password").Do("POST /streams/shop/topics/orders/consumer-groups", `{"name":"pay-native"}`).Want(403)
	c.SignIn("bob", "password").Do("POST /streams/shop/topics/orders/consumer-groups", `{"name":"free"}`).Want(200)
	c.is(takes(ann, "pay-new"), allowed)
	c.is(takes(c, "pay-root"), allowed)
	c.ok(c.own.DeleteUser(t.Context(), galgo.NamedID("ann")))
	c.is(takes(bob, "one"), allowed)
}

func TestAReservedGroupDoesNotPassToTheNextUserWithItsOwnersID(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	c.code(c.as("ann", 0, true).commit(outsider, 0, 1, ""), nil)
	allow(t, c.Node, "successor read group crew")
	c.ok(c.own.DeleteUser(t.Context(), galgo.NamedID("ann")))
	c.code(c.as("bob", 0, true).commit(outsider, 0, 2, ""), kerr.GroupAuthorizationFailed)
	c.code(c.as("successor", 0, true).commit(outsider, 0, 3, ""), nil)
}

func TestAWorkerKeepsItsGroupBesideAnACL(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	worker, other := c.as("worker", 0, true), c.as("other", 0, true)
	m := worker.join("connect", time.Minute)
	allow(t, c.Node, "ann read group cr*")
	worker.leave(m)
	c.code(other.join("connect", time.Minute).ErrorCode, kerr.GroupAuthorizationFailed)
	c.code(worker.join("connect", time.Minute).ErrorCode, nil)
}
