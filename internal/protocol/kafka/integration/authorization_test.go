package integration

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/client"
	"galgo/internal/config"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/kafka/kafkatest"
)

// startWithoutEnforcement returns a node like one that release 0.5.0 has upgraded.
func startWithoutEnforcement(t *testing.T) *kafkatest.Node {
	n := kafkatest.Start(t, func(c *config.Config) { c.Cluster.LevelMax = int(schema.LevelServed) })
	n.Do("PUT /v1/acls/enforcement", `{"enforced":false}`).Want(204)
	return n
}

// withACLs signs in as a new user without permissions. The bindings lack their principal.
func (c *crew) withACLs(name string, bindings ...string) *crew {
	user := c.as(name, 0, false)
	c.ok(c.own.UpdatePermissions(c.t.Context(), galgo.NamedID(name), nil))
	for _, b := range bindings {
		allow(c.t, c.Node, name+" "+b)
	}
	return user
}

func (c *crew) withdraw(user string, resource kmsg.ACLResourceType) {
	filter := everyACL()
	filter.Principal, filter.ResourceType = new("User:"+user), resource
	c.conn.Ask(&kmsg.DeleteACLsRequest{Version: 3, Filters: []kmsg.DeleteACLsRequestFilter{filter}})
}

func inEveryCluster(t *testing.T, run func(*crew)) {
	t.Parallel()
	t.Run("new", func(t *testing.T) { run(newCrew(t, kafkatest.Start(t))) })
	t.Run("upgraded", func(t *testing.T) { run(newCrew(t, startWithoutEnforcement(t))) })
}

const crewMessages = " /streams/shop/topics/orders/messages?partition_id=0"

func TestAMonitorSeesGroupsAndNoMessages(t *testing.T) {
	inEveryCluster(t, func(c *crew) {
		c.code(c.as("app", 0, true).commit(outsider, 0, 1, ""), nil)
		monitor := c.withACLs("monitor", "describe topic *", "describe group *")
		c.is([]any{monitor.listed(), monitor.offsets()}, "[[crew] [0:1]]")
		c.code(monitor.delete("crew"), kerr.GroupAuthorizationFailed)
		web := c.SignIn("monitor", "password")
		web.Do("GET"+crewPath, "").Want(200)
		web.Do("DELETE"+crewPath, "").Want(403)
		web.Do("GET"+crewMessages, "").Want(403)
		c.code(c.withACLs("cleaner", "delete group crew").delete("crew"), nil)
	})
}

func TestWhatAnACLGaveEndsWithIt(t *testing.T) {
	inEveryCluster(t, func(c *crew) {
		rights := []string{"all topic shop.orders", "read group crew", "write transactional_id pay"}
		begin := func(by *crew) int16 {
			return (&transactor{crew: by, id: "pay", producer: -1, epoch: -1}).init(time.Minute)
		}
		old := c.withACLs("old", rights...)
		c.code(begin(old), nil)
		c.code(old.commit(old.join("consumer", 10*time.Minute), 0, 1, ""), nil)
		next := c.withACLs("next", rights...)
		c.withdraw("old", kmsg.ACLResourceTypeGroup)
		c.withdraw("old", kmsg.ACLResourceTypeTransactionalId)
		c.code(begin(old), kerr.TransactionalIDAuthorizationFailed)
		c.code(begin(next), nil)
		c.until("the member is removed", func() bool { return strings.HasPrefix(c.described(), "Empty") })
		c.code(old.commit(outsider, 0, 2, ""), kerr.GroupAuthorizationFailed)
		c.SignIn("old", "password").Do("DELETE /streams/shop/topics/orders/consumer-groups/crew", "").Want(403)
	})
}

func TestAnUpgradedClusterLocksNobodyOut(t *testing.T) {
	t.Parallel()
	c := newCrew(t, startWithoutEnforcement(t))
	app := c.withACLs("app", "read topic shop.orders")
	c.code(app.commit(outsider, 0, 1, ""), nil)
	c.code((&transactor{crew: app, id: "free", producer: -1, epoch: -1}).init(time.Minute), nil)
	c.is(app.offsets(), "[0:1]")
	c.code(app.delete("crew"), nil)
}

func TestACLsAllowNoMoreOverHTTP(t *testing.T) {
	t.Parallel()
	c := newCrew(t, kafkatest.Start(t))
	c.code(c.withACLs("app", "read topic shop.orders", "read group crew", "describe cluster kafka-cluster").commit(outsider, 0, 1, ""), nil)
	web := c.SignIn("app", "password")
	web.Do("GET"+crewMessages, "").Want(200)
	web.Do("GET"+crewMessages+"&auto_commit=true", "").Want(403)
	web.Do("DELETE"+crewPath, "").Want(403)
	web.Do("GET /stats", "").Want(403)
	web.Do("POST /snapshot", `{"snapshot_types":["Test"],"compression":"Stored"}`).Want(403)
}

func TestHostsAndDenialsCountOnEveryNode(t *testing.T) {
	t.Parallel()
	nodes := kafkatest.StartCluster(t, withSecret)
	c := newCrew(t, nodes[0])
	c.withACLs("near", "all topic shop.* 127.0.0.0/8", "all group crew 127.0.0.1", "!all topic * 192.0.2.1")
	c.withACLs("far", "all topic shop.* 192.0.2.1")
	_, err := c.own.CreateUser(t.Context(), client.UserSpec{Name: "barred", Password: "password", Permissions: &galgo.Permissions{Global: galgo.GlobalPermissions{ManageStreams: true}}})
	c.ok(err)
	allow(t, c.Node, "barred !all topic shop.* 127.0.0.1")
	for _, n := range nodes {
		for user, status := range map[string]int{"near": 200, "far": 403, "barred": 403} {
			web := n.SignIn(user, "password")
			web.Do("GET"+crewMessages, "").Want(status)
			web.Do("POST /streams/shop/topics/orders/partitions", `{"partitions_count":1}`).Want(status)
		}
		n.SignIn("near", "password").Do("POST /v1/streams/shop/topics/orders/messages", `{"messages":[{"text":"m"}]}`).Want(200)
	}
	member := c.Kafka(withPassword("near", "password"), kgo.ConsumerGroup("crew"), kgo.ConsumeTopics(crewTopic))
	c.ok(member.PollFetches(t.Context()).Err())
	c.ok(member.CommitUncommittedOffsets(t.Context()))
}

func TestASingleConsumerBelongsToItsFirstUser(t *testing.T) {
	t.Parallel()
	const offsets = " /streams/shop/topics/orders/consumer-offsets"
	ledger := galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NamedID("ledger")}
	for n, status := range map[*kafkatest.Node]int{kafkatest.Start(t): 403, startWithoutEnforcement(t): 204} {
		c := newCrew(t, n)
		c.ok(c.own.StoreOffset(t.Context(), ledger, crewStreamID, crewTopicID, 0, 2))
		c.as("poller", 0, true)
		web := c.SignIn("poller", "password")
		store := func(consumer any, status int) {
			t.Helper()
			web.Do("PUT"+offsets, fmt.Sprintf(`{"consumer_id":"%v","partition_id":0,"offset":9}`, consumer)).Want(status)
		}
		store("own", 204)
		store("ledger", status)
		store(galgo.HashKey([]byte("ledger")), status)
		store("own", 204)
		if status == 403 {
			web.Do("GET"+crewMessages+"&consumer_id=ledger&auto_commit=true", "").Want(403)
		}
		c.ok(c.own.DeleteOffset(t.Context(), ledger, crewStreamID, crewTopicID, 0))
		c.makeTopic("later") // This op follows the release.
		store("ledger", 204)
	}
}

func TestARefusedRequestAsksForNoACL(t *testing.T) {
	t.Parallel()
	c := newCrew(t, startWithoutEnforcement(t))
	app := c.withACLs("app", "read topic shop.orders")
	app.conn.Ask(&kmsg.ElectLeadersRequest{Version: 2, Topics: []kmsg.ElectLeadersRequestTopic{{Topic: crewTopic, Partitions: []int32{0}}}})
	app.conn.Ask(&kmsg.AlterReplicaLogDirsRequest{Version: 2})
	c.code(app.commit(outsider, 0, 1, ""), nil)
	var report struct{ Missing json.RawMessage }
	c.Do("GET /v1/acls/enforcement", "").Want(200).Into(&report)
	if missing := string(report.Missing); !strings.Contains(missing, "crew") || strings.Contains(missing, "kafka-cluster") {
		t.Error(missing)
	}
}

func TestAnACLOnATopicShowsItsStream(t *testing.T) {
	t.Parallel()
	n := kafkatest.Start(t)
	for _, name := range []string{"shop.orders", "shop.secret", "other.topic"} {
		n.Topic(name, 1)
	}
	n.Do("POST /users", `{"username":"app","password":"secret","status":"active"}`).Want(200)
	if _, err := kadm.NewClient(n.Kafka()).CreateACLs(t.Context(), kadm.NewACLs().Allow("User:app").Topics("shop.orders").ResourcePatternType(kadm.ACLPatternLiteral).Operations(kadm.OpAll)); err != nil {
		t.Fatal(err)
	}
	app := n.SignIn("app", "secret")
	app.Do("GET /streams/shop", "").Want(200, "orders", `"topics_count":1`)
	app.Do("GET /streams/other", "").Want(403)
}
