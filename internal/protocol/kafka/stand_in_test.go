package kafka

import (
	"math"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestAStandInIsSuspectedOnlyWhereItMayBeKnown(t *testing.T) {
	all, now := standIns{byClient: map[clientName]*standIn{}}, time.Now()
	all.offer(clientName{}, 30, nil, now)
	all.offer(clientName{}, 20, nil, now)
	for _, c := range []struct {
		user        uint32
		correlation int32
		after       time.Duration
		want        bool
	}{{0, 21, 5 * time.Minute, true}, {0, math.MinInt32, 0, true}, {0, 3, 0, false}, {1, 21, 0, false}, {0, 21, doubtTime, false}} {
		if got := all.find(clientName{user: c.user}, c.correlation, now.Add(c.after)) != nil; got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestASharedAddressGetsNoStandIn(t *testing.T) {
	search := brokerSearch{first: time.Now().Add(-searchTime), last: time.Now(), lookups: searchLookups}
	r := &request{link: &connection{java: &javaClient{search: search}}}
	live := []node{{id: 1, host: "balancer"}, {id: 2, host: "balancer"}}
	c := cluster{self: live[0], live: live}
	c.offline = c.offline.With(0)
	if got := standInBrokers(r, &kmsg.MetadataRequest{Version: leaderCacheFrom, Topics: []kmsg.MetadataRequestTopic{}}, &c); got != nil {
		t.Errorf("got %v", got)
	}
}
