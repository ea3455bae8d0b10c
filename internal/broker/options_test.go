package broker_test

import (
	"testing"

	"galgo/internal/broker"
)

func TestOptionsValidate(t *testing.T) {
	good := newRig(t).options
	if err := good.Validate(); err != nil {
		t.Errorf("defaults: %v", err)
	}
	for name, spoil := range map[string]func(*broker.Options){
		"hasher":      func(o *broker.Options) { o.Hasher = nil },
		"version":     func(o *broker.Options) { o.Version = string(make([]byte, 256)) },
		"connections": func(o *broker.Options) { o.Connections = -1 },
		"answer":      func(o *broker.Options) { o.ResponseMax = -1 },
		"budget":      func(o *broker.Options) { o.ByteBudget = -1 },
		"reply":       func(o *broker.Options) { o.ReplyTimeout = -1 },
		"interval":    func(o *broker.Options) { o.HeartbeatInterval = -1 },
		"grace":       func(o *broker.Options) { o.StopGrace = -1 },
	} {
		bad := good
		if spoil(&bad); bad.Validate() == nil {
			t.Errorf("%s: accepted", name)
		}
	}
}
