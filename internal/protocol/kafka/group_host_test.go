package kafka

import (
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/protocol/kafka/coordinator"
)

// A client that asks for member ids in ever new groups, and never joins, does not make the node keep them all.
func TestHostsThatOnlyExpectAMemberAreBounded(t *testing.T) {
	server, env := new(Server), coordinator.Env{Now: func() time.Time { return time.Time{} }, NewID: func() string { return "id" }}
	join := &kmsg.JoinGroupRequest{Version: 4, SessionTimeoutMillis: 60_000, ProtocolType: "consumer", Protocols: []kmsg.JoinGroupRequestProtocol{{Name: "range"}}}
	hosts := make([]*groupHost, 3*expectingMax)
	for i := range hosts {
		hosts[i] = &groupHost{server: server, group: coordinator.Restore(env, 0, nil)}
		hosts[i].group.Join(coordinator.Client{}, join, func(*kmsg.JoinGroupResponse) {})
		hosts[i].countExpecting()
	}
	left := 0
	for _, h := range hosts {
		h.shedLoad()
		h.countExpecting()
		if !h.group.Idle() {
			left++
		}
	}
	if counted := server.groups.expecting.Load(); left != expectingMax || counted != expectingMax {
		t.Errorf("%d hosts are left, and %d are counted", left, counted)
	}
}
