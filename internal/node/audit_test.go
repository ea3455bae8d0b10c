package node_test

import (
	"bytes"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"galgo"
	"galgo/client"
	"galgo/internal/broker/auth"
	"galgo/internal/config"
	"galgo/internal/node"
	"galgo/internal/observe/logging"
	"galgo/internal/testutil/inprocess"
)

// auditedNode is a node that logs at the level error. Kafka's clients act as the user ann, who has no rights.
type auditedNode struct {
	*testing.T
	bound     config.Bound
	root, ann *client.Client
	markers   int

	mu  sync.Mutex
	log bytes.Buffer
}

func (n *auditedNode) Write(line []byte) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.log.Write(line)
}

// logged returns the log with the records of all requests that have been answered. Records are written in order, so it
// makes one more change and waits for that.
func (n *auditedNode) logged() string {
	n.markers++
	marker := fmt.Sprint("marker-", n.markers, "-end")
	n.root.DeleteStream(n.Context(), galgo.NamedID(marker))
	for ; !strings.Contains(n.written(), marker); time.Sleep(time.Millisecond) {
	}
	log := regexp.MustCompile(`(?m)^.*stream=marker-.*\n`).ReplaceAllString(n.written(), "")
	return regexp.MustCompile(` address=127\.0\.0\.1:\d+`).ReplaceAllString(log, " address=local")
}

func (n *auditedNode) written() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.log.String()
}

func startAudited(t *testing.T) *auditedNode {
	n := &auditedNode{T: t}
	c := config.Default()
	c.TakeFreePorts()
	c.System.Path, c.System.Logging.Level, c.System.Logging.FileEnabled = t.TempDir(), "error", false
	c.WAL.FileSize, c.WAL.Limit, c.Kafka.AnonymousUser = 4<<20, 32<<20, "ann"
	logs, err := logging.New(c.System.Logging, c.System.Path, n, nil)
	n.must(err)
	n.bound = inprocess.Start(t, node.Options{Config: c, Log: logs.Logger(), PasswordCost: auth.CheapParams()}).Bound()
	ctx := t.Context()
	n.root = n.dial("iggy", "iggy")
	_, err = n.root.CreateUser(ctx, client.UserSpec{Name: "ann", Password: "xyzzy"})
	n.must(err)
	n.ann = n.dial("ann", "xyzzy")
	n.http("POST /streams", `{"name": "shop"}`)
	n.http("POST /v1/streams/shop/topics", `{"name": "orders", "partition_count": 1}`)
	n.http("POST /streams/shop/topics/orders/consumer-groups", `{"name": "billing"}`)
	for range 3 {
		_, err = n.root.SendMessages(ctx, shop, orders, galgo.Balanced(), []galgo.Message{{Payload: []byte("x")}})
		n.must(err)
	}
	return n
}

var shop, orders = galgo.NamedID("shop"), galgo.NamedID("orders")

func (n *auditedNode) must(err error) {
	n.Helper()
	if err != nil {
		n.Fatal(err)
	}
}

func (n *auditedNode) dial(user, password string) *client.Client {
	c, err := client.Dial(n.Context(), n.bound.TCP, client.WithPassword(user, password))
	n.must(err)
	n.Cleanup(func() { c.Close() })
	return c
}

func (n *auditedNode) http(line, body string) {
	n.Helper()
	method, path, _ := strings.Cut(line, " ")
	request, _ := http.NewRequest(method, "http://"+n.bound.HTTP+path, strings.NewReader(body))
	request.SetBasicAuth("iggy", "iggy")
	request.Header.Set("Content-Type", "application/json")
	response, err := http.DefaultClient.Do(request)
	n.must(err)
	response.Body.Close()
	if response.StatusCode/100 != 2 {
		n.Fatalf("%s: %s", line, response.Status)
	}
}

func (n *auditedNode) kafka(q kmsg.Request) {
	c, err := kgo.NewClient(kgo.SeedBrokers(n.bound.Kafka))
	n.must(err)
	defer c.Close()
	_, err = c.SeedBrokers()[0].Request(n.Context(), q)
	n.must(err)
}

func (n *auditedNode) want(records ...string) {
	n.Helper()
	for _, record := range records {
		if !strings.Contains(n.logged(), "log=audit action="+record) {
			n.Errorf("no record %s in:\n%s", record, n.logged())
		}
	}
}

func TestAuditOfChanges(t *testing.T) {
	t.Parallel()
	n, ctx := startAudited(t), t.Context()
	token, err := n.root.CreateToken(ctx, "job", 0)
	n.must(err)
	n.must(n.root.ChangePassword(ctx, galgo.NamedID("iggy"), "iggy", "iggy"))
	n.kafka(&kmsg.DeleteTopicsRequest{TopicNames: []string{"shop.orders"}, Topics: []kmsg.DeleteTopicsRequestTopic{{Topic: new("shop.orders")}}})
	if n.ann.DeleteStream(ctx, shop) == nil {
		t.Fatal("ann has deleted a stream")
	}
	n.must(n.root.UpdatePermissions(ctx, galgo.NumericID(1), &galgo.Permissions{Streams: []galgo.StreamPermissions{{ManageStream: true}}}))
	n.kafka(&kmsg.CreatePartitionsRequest{Topics: []kmsg.CreatePartitionsRequestTopic{{Topic: "shop.orders", Count: 3}}})
	n.http("POST /v1/streams/shop/topics/orders/groups/billing/seek", `{"to": "end", "partitions": [0]}`)
	n.must(n.ann.DeleteStream(ctx, galgo.NumericID(0)))
	n.want(
		`"create user" user=iggy address=local target_user=ann rights="" outcome=done`,
		`"create stream" user=iggy address=local stream=shop outcome=done`,
		`"create token" user=iggy address=local token_name=job outcome=done`,
		`"change password" user=iggy address=local target_user=iggy outcome=done`,
		`DeleteTopics user=ann address=local topic=shop.orders outcome=refused reason=Unauthorized`,
		`"delete stream" user=ann address=local stream=shop outcome=refused reason=Unauthorized`,
		`"update permissions" user=iggy address=local target_user=ann rights=shop:manage_stream outcome=done`,
		`"alter topic" user=ann address=local stream=shop topic=orders partitions_added=2`,
		`seek user=iggy address=local stream=shop topic=orders group=billing partition=0 from=0 to=3 outcome=done`,
		`"delete stream" user=ann address=local stream=shop outcome=done`,
	)
	for _, absent := range []string{"xyzzy", token, "argon", "logged in", "join"} {
		if strings.Contains(n.logged(), absent) {
			t.Errorf("the log has %q:\n%s", absent, n.logged())
		}
	}
}

// The client bundles the changes that wait while one is in flight. Parts of one bundle have the same op.
func TestAuditOfEachPartOfABundle(t *testing.T) {
	t.Parallel()
	n := startAudited(t)
	for round, bundled := 0, false; !bundled && !t.Failed(); round++ {
		var creating sync.WaitGroup
		for i := range 20 {
			creating.Go(func() { n.root.CreateStream(t.Context(), fmt.Sprint("s", round, "-", i/2)) })
		}
		creating.Wait()
		for i := range 10 {
			record := fmt.Sprint(`"create stream" user=iggy address=local stream=s`, round, "-", i)
			n.want(record+" outcome=done", record+" outcome=refused reason=StreamNameAlreadyExists")
		}
		seen := map[string]bool{}
		for _, op := range regexp.MustCompile(` op=\d+\n`).FindAllString(n.logged(), -1) {
			bundled, seen[op] = bundled || seen[op], true
		}
	}
}

func TestAuditOfKafkaGroups(t *testing.T) {
	t.Parallel()
	n := startAudited(t)
	commit := func(offset int64) kmsg.Request {
		return &kmsg.OffsetCommitRequest{Group: "app", Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
			{Topic: "shop.orders", Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: offset}}},
		}}
	}
	c, err := kgo.NewClient(kgo.SeedBrokers(n.bound.Kafka), kgo.MaxVersions(kversion.V3_5_0()))
	n.must(err)
	defer c.Close()
	ask := func(requests ...kmsg.Request) {
		for _, q := range requests {
			_, err := c.SeedBrokers()[0].Request(n.Context(), q) // A user without rights finds no coordinator.
			n.must(err)
		}
	}
	deleteGroup := &kmsg.DeleteGroupsRequest{Groups: []string{"app"}}
	ask(&kmsg.FindCoordinatorRequest{CoordinatorKeys: []string{"app"}}, deleteGroup)
	n.must(n.root.UpdatePermissions(n.Context(), galgo.NamedID("ann"), &galgo.Permissions{Global: galgo.GlobalPermissions{PollMessages: true}}))
	ask(commit(1), commit(2), commit(3), commit(0), deleteGroup)
	var got []string
	for line := range strings.Lines(n.logged()) {
		if _, record, ok := strings.Cut(line, "action="); ok && strings.Contains(record, "group=app") {
			got = append(got, strings.TrimSpace(record))
		}
	}
	want := []string{ // A consumer's progress is no seek.
		`FindCoordinator user=ann address=local group=app outcome=refused reason=Unauthorized`,
		`DeleteGroups user=ann address=local group=app outcome=refused reason=Unauthorized`,
		`OffsetCommit user=ann address=local group=app offsets="shop.orders/0=1" partitions=1 outcome=done`,
		`OffsetCommit user=ann address=local group=app offsets="shop.orders/0=0" partitions=1 outcome=done`,
		`DeleteGroups user=ann address=local group=app outcome=done`,
	}
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}
