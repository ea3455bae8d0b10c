package integration

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/protocol/kafka/kafkatest"
)

// deployment is the members of one group, which commit before they give up a partition.
type deployment struct {
	t      *testing.T
	group  string
	mu     sync.Mutex
	owners map[int32]*kgo.Client
	got    map[string]int
}

func (d *deployment) locked(f func()) { d.mu.Lock(); defer d.mu.Unlock(); f() }

// OnGroupManageError gives the cause when a member loses its partitions without a revocation.
func (d *deployment) OnGroupManageError(err error) {
	d.t.Errorf("a member of group %s has lost its partitions: %v", d.group, err)
}

func (d *deployment) start(n *kafkatest.Node, protocol kgo.Opt) *kgo.Client {
	assigned := func(_ context.Context, c *kgo.Client, m map[string][]int32) {
		d.locked(func() {
			for _, p := range m[crewTopic] {
				if d.owners[p] != nil {
					d.t.Errorf("partition %d of group %s is assigned while it has an owner; to that same member: %t", p, d.group, d.owners[p] == c)
				}
				d.owners[p] = c
			}
		})
	}
	revoked := func(_ context.Context, c *kgo.Client, m map[string][]int32) {
		c.CommitUncommittedOffsets(d.t.Context()) // A failure shows as a record that is read twice.
		d.locked(func() {
			for _, p := range m[crewTopic] {
				delete(d.owners, p)
			}
		})
	}
	c := n.Kafka(protocol, kgo.ConsumerGroup(d.group), kgo.ConsumeTopics(crewTopic), kgo.DisableAutoCommit(), kgo.AlwaysRetryEOF(), kgo.WithHooks(d),
		kgo.HeartbeatInterval(100*time.Millisecond), kgo.FetchMaxWait(100*time.Millisecond), kgo.OnPartitionsAssigned(assigned), kgo.OnPartitionsRevoked(revoked))
	go func() {
		for fetches := kgo.Fetches(nil); !fetches.IsClientClosed(); {
			fetches = c.PollFetches(context.Background())
			fetches.EachRecord(func(r *kgo.Record) { d.locked(func() { d.got[fmt.Sprint(r.Partition, r.Offset)]++ }) })
		}
	}()
	return c
}

func TestGroupChangesItsProtocolMemberByMember(t *testing.T) {
	t.Parallel()
	nodes := kafkatest.StartCluster(t)
	was := newCrew(t, nodes[0]).coordinator()
	c := crewAt(t, nodes[(was+1)%3])
	classic := []kgo.Opt{kgo.Balancers(kgo.RangeBalancer()), kgo.Balancers(kgo.CooperativeStickyBalancer())}
	var all []*deployment
	for _, name := range []string{"eager", "cooperative"} {
		all = append(all, &deployment{t: t, group: name, owners: map[int32]*kgo.Client{}, got: map[string]int{}})
	}
	members, sent := make([][]*kgo.Client, len(all)), 10
	// settle waits until the members share the partitions, and have read each record once.
	settle := func() {
		t.Helper()
		for i, d := range all {
			c.until(d.group+" has shared the partitions", func() (ok bool) {
				d.locked(func() {
					owners := []*kgo.Client{d.owners[0], d.owners[1]}
					ok = !slices.Contains(owners, nil) && slices.Contains(owners, members[i][0]) && slices.Contains(owners, members[i][len(members[i])-1])
				})
				return ok
			})
		}
		c.send(0, 1)
		c.send(1, 1)
		sent += 2
		for _, d := range all {
			c.until(d.group+" has read all records", func() (ok bool) { d.locked(func() { ok = len(d.got) == sent }); return ok })
		}
	}
	start := func(protocols ...kgo.Opt) {
		for i, d := range all {
			members[i] = append(members[i], d.start(c.Node, protocols[i]))
		}
		settle()
	}
	stopOldest := func() {
		for i := range all {
			members[i][0].Close()
			members[i] = members[i][1:]
		}
		settle()
	}

	start(classic...)
	start(kgo.ServerSideBalancer(), kgo.ServerSideBalancer())
	g := c.conn.Ask(&kmsg.ConsumerGroupDescribeRequest{Version: 1, Groups: []string{"eager"}}).(*kmsg.ConsumerGroupDescribeResponse).Groups[0]
	c.is([]any{g.Members[0].MemberType, g.Members[1].MemberType}, "[0 1]")
	c.Do("GET /v1/streams/shop/topics/orders/groups/eager", "").Want(200, `"member_count":2`)
	nodes[was].Stop()
	c.until("both partitions have a leader", func() bool {
		m := askMetadata(c.Dial(), false)
		return m != nil && len(m.Brokers) == 2 && c.coordinator() >= 0 && c.coordinator() != was
	})
	settle()
	for _, m := range slices.Concat(members...) { // The next coordinator knows them all.
		m.CommitOffsetsSync(t.Context(), m.UncommittedOffsets(), func(_ *kgo.Client, _ *kmsg.OffsetCommitRequest, a *kmsg.OffsetCommitResponse, err error) {
			if err != nil || a.Topics[0].Partitions[0].ErrorCode != 0 {
				t.Errorf("a commit after the failover: %+v, %v", a, err)
			}
		})
	}
	stopOldest()
	start(classic...)
	stopOldest()
	for i, protocol := range []string{"range", "cooperative-sticky"} {
		c.until(all[i].group+" is a classic group again", func() bool {
			g := c.conn.Ask(&kmsg.DescribeGroupsRequest{Version: 5, Groups: []string{all[i].group}}).(*kmsg.DescribeGroupsResponse).Groups[0]
			return g.State == "Stable" && g.Protocol == protocol
		})
	}
	settle()
	for _, d := range all {
		d.locked(func() {
			for record, times := range d.got {
				c.is([]any{d.group, record, times}, fmt.Sprint([]any{d.group, record, 1}))
			}
		})
	}
}
