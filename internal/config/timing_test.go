package config

import (
	"testing"
	"time"
)

// A configuration that sets only a long heartbeat interval stays valid, and a timeout that is set is never changed.
func TestDefaultHeartbeatTimeoutFollowsTheInterval(t *testing.T) {
	for _, c := range []struct {
		set  []string
		want time.Duration
	}{
		{nil, 1500 * time.Millisecond},
		{[]string{"cluster.commit_broadcast_interval=100ms"}, 1500 * time.Millisecond},
		{[]string{"cluster.commit_broadcast_interval=1s"}, 4 * time.Second},
		{[]string{"cluster.commit_broadcast_interval=1s", "cluster.heartbeat_timeout=5s"}, 5 * time.Second},
	} {
		if got, _ := mustLoad(t, LoadInput{Set: c.set}); got.Cluster.Timing.HeartbeatTimeout != c.want {
			t.Errorf("%v: the timeout is %v, want %v", c.set, got.Cluster.Timing.HeartbeatTimeout, c.want)
		}
	}
}
