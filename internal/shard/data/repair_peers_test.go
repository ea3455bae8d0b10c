package data

import (
	"testing"

	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// A replica that is down costs one full timeout. Once it is back, it gets
// the full timeout again.
func TestSilentReplicaCostsOneTimeout(t *testing.T) {
	const whole = 500
	var s rangeClient
	for i, step := range []struct {
		heard bool
		want  int
	}{{false, whole}, {false, silentTicks}, {true, whole}, {false, silentTicks}} {
		if step.heard {
			s.heard(&membership.Frame{Message: vsr.Message{Kind: vsr.MessageCommit, From: 1}})
		}
		s.open = []*rangeRequest{{missing: membership.SetOf(1), ticks: whole, done: func([]membership.Frame, bool) {}}}
		ticks := 0
		for s.review(s.open[0]); len(s.open) > 0; s.tick() {
			ticks++
		}
		if ticks != step.want {
			t.Errorf("step %d: %d ticks, want %d", i, ticks, step.want)
		}
	}
}

// A peer that has just started may lose the request or its response.
func TestASilentReplicaIsAskedAgainForACopy(t *testing.T) {
	for _, c := range []struct {
		kind          vsr.MessageKind
		timeout, want int
	}{{vsr.MessageRequestCopy, 500, copyRequestsMax - 1}, {vsr.MessageRequestCopy, 12, 3}, {vsr.MessageRequestSum, 500, 0}} {
		kind, timeout, want, net := c.kind, c.timeout, c.want, &sent{}
		s := rangeClient{network: net, timeout: timeout}
		s.open = []*rangeRequest{{g: &dataGroup{}, kind: kind, asked: vsr.Range{Question: 7}, missing: membership.SetOf(2), ticks: timeout, done: func([]membership.Frame, bool) {}}}
		for len(s.open) > 0 {
			s.tick()
		}
		if len(net.messages) != want || want > 0 && (net.messages[0].To != 2 || net.messages[0].Kind != kind || net.messages[0].Range.Question != 7) {
			t.Errorf("%v is repeated as %+v, want %d times", kind, net.messages, want)
		}
	}
}

func TestShardWithoutItsGroupsSendsNoEmptyResponse(t *testing.T) {
	m := &repairer{env: &env{groups: &groupSet{recovering: true}}} // it has no network: an answer would panic
	m.serveRange(nil, &membership.Frame{Message: vsr.Message{Kind: vsr.MessageRequestCopy, Rest: new(vsr.Rest)}})
}
