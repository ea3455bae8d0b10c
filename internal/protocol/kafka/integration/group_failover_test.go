package integration

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/protocol/kafka/kafkatest"
)

// consumers are members of one group. They count how often they got each message.
type consumers struct {
	mu      sync.Mutex
	got     map[string]int
	has     [2]int // partitions of each
	changes int
}

func (g *consumers) locked(f func()) { g.mu.Lock(); defer g.mu.Unlock(); f() }

func (g *consumers) start(t *testing.T, n *kafkatest.Node, i int, options []kgo.Opt) {
	count := func(sign int) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, m map[string][]int32) {
			g.locked(func() { g.has[i] += sign * len(m[crewTopic]); g.changes += len(m[crewTopic]) })
		}
	}
	client := n.Kafka(slices.Concat(options, []kgo.Opt{
		kgo.HeartbeatInterval(200 * time.Millisecond), kgo.AutoCommitInterval(100 * time.Millisecond), kgo.FetchMaxWait(200 * time.Millisecond),
		kgo.AlwaysRetryEOF(), kgo.OnPartitionsAssigned(count(1)), kgo.OnPartitionsRevoked(count(-1)), kgo.OnPartitionsLost(count(-1)),
	})...)
	go func() {
		for t.Context().Err() == nil {
			client.PollFetches(t.Context()).EachRecord(func(r *kgo.Record) { g.locked(func() { g.got[fmt.Sprint(r.Partition, r.Offset)]++ }) })
		}
	}()
}

func TestGroupsGoOnWhenTheirCoordinatorStops(t *testing.T) {
	t.Parallel()
	nodes := kafkatest.StartCluster(t)
	was := newCrew(t, nodes[0]).coordinator()
	c := crewAt(t, nodes[(was+1)%3])
	groups := map[string]*consumers{}
	for name, options := range map[string][]kgo.Opt{
		"eager":       {kgo.ConsumeTopics(crewTopic), kgo.Balancers(kgo.RangeBalancer())},
		"cooperative": {kgo.ConsumeTopics(crewTopic)},
		"consumer":    {kgo.ConsumeTopics(`shop\.o.*`), kgo.ConsumeRegex(), kgo.ServerSideBalancer()},
	} {
		groups[name] = &consumers{got: map[string]int{}}
		for i := range 2 {
			groups[name].start(t, c.Node, i, append(options, kgo.ConsumerGroup(name)))
		}
	}
	// settle sends, and waits until all groups have committed that.
	settle := func(ends ...int64) {
		c.send(0, 10)
		c.send(1, 10)
		for name := range groups {
			c.until(name+" has committed", func() bool {
				q := &kmsg.OffsetFetchRequest{Version: 1, Group: name, Topics: []kmsg.OffsetFetchRequestTopic{{Topic: crewTopic, Partitions: []int32{0, 1}}}}
				o := c.conn.Ask(q).(*kmsg.OffsetFetchResponse).Topics[0].Partitions
				return o[0].Offset == ends[0] && o[1].Offset == ends[1]
			})
		}
	}
	for name, g := range groups {
		c.until(name+" has shared the partitions", func() (shared bool) { g.locked(func() { shared = g.has == [2]int{1, 1} }); return shared })
	}
	settle(20, 10)
	for _, g := range groups {
		g.locked(func() { g.changes = 0; clear(g.got) })
	}
	nodes[was].Stop()
	settle(30, 20)
	for name, g := range groups {
		g.locked(func() { c.is([]any{name, len(g.got), g.got["0 20"], g.got["1 19"], g.changes}, "["+name+" 20 1 1 0]") })
		c.Do("GET /v1/streams/shop/topics/orders/groups/"+name, "").Want(200, `"member_count":2`)
	}
	described, err := kadm.NewClient(c.Kafka()).DescribeConsumerGroups(t.Context(), "consumer")
	d := described["consumer"]
	c.is([]any{err, d.State, d.AssignorName, len(d.AssignedPartitions()[crewTopic])}, "[<nil> Stable uniform 2]")
}

func TestLookupOfFranzGoSucceedsDuringAnElection(t *testing.T) {
	t.Parallel()
	nodes := kafkatest.StartCluster(t)
	was := newCrew(t, nodes[0]).coordinator()
	c := crewAt(t, nodes[(was+1)%3])
	nodes[(was+2)%3].Stop()
	nodes[was].Stop()
	finds := func(software string, code int16) bool {
		conn := c.Dial()
		conn.Ask(&kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: software, ClientSoftwareVersion: "1"})
		found, ok := conn.Ask(&kmsg.FindCoordinatorRequest{Version: 3, CoordinatorKey: "g"}).(*kmsg.FindCoordinatorResponse)
		return ok && found.ErrorCode == code
	}
	c.until("there is no coordinator", func() bool { return finds("other", kerr.CoordinatorNotAvailable.Code) })
	c.is(finds("kgo", 0), "true")
	c.code(c.Dial().Ask(&kmsg.HeartbeatRequest{Group: "g", MemberID: "m"}).(*kmsg.HeartbeatResponse).ErrorCode, kerr.NotCoordinator)
}
