package kafkasource

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/mirror/source"
)

// hasGroups gives each group a commit, but "pending". The name of a group is also its type.
func (f *fake) hasGroups(names ...string) {
	on(f, func(int, *kmsg.ListGroupsRequest) kmsg.Response {
		r := new(kmsg.ListGroupsResponse)
		for _, name := range names {
			r.Groups = append(r.Groups, kmsg.ListGroupsResponseGroup{Group: name, GroupType: name})
		}
		return r
	})
	on(f, func(_ int, q *kmsg.OffsetFetchRequest) kmsg.Response {
		r := &kmsg.OffsetFetchResponse{Topics: []kmsg.OffsetFetchResponseTopic{{Topic: "orders", Partitions: []kmsg.OffsetFetchResponseTopicPartition{{Offset: 5}}}}}
		for _, g := range q.Groups {
			a := onlyGroup(g.Group, r)
			if p := &a.Topics[0].Partitions[0]; g.Group == "pending" {
				if p.Offset = -1; q.RequireStable && g.Topics != nil {
					p.ErrorCode = kerr.UnstableOffsetCommit.Code
				}
			}
			if g.Group == "hidden" {
				a.ErrorCode = kerr.GroupAuthorizationFailed.Code
			}
			r.Groups = append(r.Groups, a)
		}
		return r
	})
	on(f, func(_ int, q *kmsg.DescribeGroupsRequest) kmsg.Response {
		r := new(kmsg.DescribeGroupsResponse)
		members := map[string][]kmsg.DescribeGroupsResponseGroupMember{
			"rebalancing": {{}}, "classic": {{ProtocolMetadata: (&kmsg.ConsumerMemberMetadata{Topics: []string{"a"}}).AppendTo(nil)}},
		}
		codes := map[string]int16{"hidden": kerr.GroupAuthorizationFailed.Code, "moving": kerr.NotCoordinator.Code}
		for _, name := range q.Groups {
			r.Groups = append(r.Groups, kmsg.DescribeGroupsResponseGroup{Group: name, ProtocolType: "consumer", Members: members[name], ErrorCode: codes[name]})
		}
		return r
	})
}

func TestFinalGroups(t *testing.T) {
	f := newFake(t, 1)
	f.hasGroups("classic", "consumer", "empty", "pending", "rebalancing", "streams")
	on(f, func(int, *kmsg.ConsumerGroupDescribeRequest) kmsg.Response {
		members := []kmsg.ConsumerGroupDescribeResponseGroupMember{{SubscribedTopics: []string{"b"}}}
		return &kmsg.ConsumerGroupDescribeResponse{Groups: []kmsg.ConsumerGroupDescribeResponseGroup{{Group: "consumer", Members: members}}}
	})
	on(f, func(int, *kmsg.StreamsGroupDescribeRequest) kmsg.Response {
		return &kmsg.StreamsGroupDescribeResponse{Groups: []kmsg.StreamsGroupDescribeResponseGroup{{
			Group: "streams", Members: []kmsg.StreamsGroupDescribeResponseGroupMember{{}},
			Topology: &kmsg.StreamsGroupDescribeResponseGroupTopology{Subtopologies: []kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{{SourceTopics: []string{"c"}}}},
		}}}
	})
	groups, err := f.open().Groups(t.Context(), source.GroupQuery{Final: []source.Partition{orders}})
	got := ""
	for _, g := range groups {
		got += fmt.Sprintf("%s %v %v, ", g.Name, g.Pending, g.Reads)
	}
	if got != "classic false [a], consumer false [b], empty false [], pending true [], rebalancing false [orders], streams false [c], " {
		t.Fatal(got, err)
	}
}

func TestNoGroupIsLeftOut(t *testing.T) {
	f := newFake(t, 1)
	f.hasGroups()
	c := f.open()
	for name, want := range map[string]string{"hidden": `allows Describe on group "hidden"`, "moving": "moving or down", "unlisted": ""} {
		got, err := c.Groups(t.Context(), source.GroupQuery{Known: []string{name}})
		if name == "hidden" {
			wantError(t, err, "")
			err = got[0].Denied
		}
		if wantError(t, err, want); err == nil && len(got) != 1 {
			t.Fatal(got)
		}
	}
	f.locked(func() { f.leader.Broker = -1 })
	_, err := c.Groups(t.Context(), source.GroupQuery{})
	wantError(t, err, "moving or down")
}

func TestManyGroups(t *testing.T) {
	for _, c := range []struct{ version, groups, requests int }{{9, 2000, 5}, {7, 20, 20}} {
		f, names := newFake(t, 1), make([]string, c.groups)
		for i := range names {
			names[i] = fmt.Sprint(i)
		}
		f.newest[kmsg.OffsetFetch] = int16(c.version)
		f.hasGroups(names...)
		got, err := f.open().Groups(t.Context(), source.GroupQuery{})
		if err != nil || len(got) != c.groups || len(got[c.groups-1].Commits) != 1 || f.count(kmsg.OffsetFetch) != c.requests {
			t.Fatal(c, len(got), f.count(kmsg.OffsetFetch), err)
		}
	}
}

func TestAnOutdatedBrokerHidesNoTopic(t *testing.T) {
	for outdated, thorough := range map[int]bool{1: true, 2: false} {
		f := newFake(t, 3)
		on(f, func(broker int, q *kmsg.MetadataRequest) kmsg.Response {
			if f.topics["orders"] = [16]byte{1}; broker < outdated {
				delete(f.topics, "orders")
			}
			return f.metadata(broker, q)
		})
		c := open(t, source.Config{Brokers: []string{f.seed}, Thorough: thorough})
		for range 4 {
			if d, err := c.Describe(t.Context(), []string{offsetsTopic}); err != nil || len(d.Topics) != 1 {
				t.Fatalf("with %d outdated brokers: %v, %v", outdated, d, err)
			}
		}
	}
}

func TestAGroupThatIsOnlyListedFailsNoOther(t *testing.T) {
	f := newFake(t, 1)
	f.hasGroups("classic", "hidden")
	for _, final := range [][]source.Partition{nil, {orders}} {
		got, err := f.open().Groups(t.Context(), source.GroupQuery{Final: final})
		if err != nil || len(got) != 2 || len(got[0].Commits) != 1 || got[0].Denied != nil || got[1].Denied == nil {
			t.Error(got, err)
		}
	}
}
