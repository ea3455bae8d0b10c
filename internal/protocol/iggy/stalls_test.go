package iggy

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/protocol/iggy/wire"
)

// Each bad client takes as much of the budget as it can, and then neither sends nor reads.
func TestStalledClientsDelayNobody(t *testing.T) {
	const large = 4 << 20
	for name, stall := range map[string]func(*rig){
		"announced send": func(r *rig) {
			p := r.signedIn()
			h := p.header(wire.OperationSendMessages)
			go p.conn.Write(h.AppendFrame(nil, make([]byte, large))[:wire.HeaderSize+1])
		},
		"announced classic send": func(r *rig) {
			go r.classicSignedIn().conn.Write(classicFrame(wire.CommandSendMessages, make([]byte, large))[:100])
		},
		"unread poll": func(r *rig) {
			p := r.signedIn()
			p.send(p.commandHeader(wire.CommandPollMessages), pollBody(0, galgo.FromFirst(), 1000, false))
		},
		"unread classic poll": func(r *rig) {
			by := galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}
			body := classicPoll(by, broker.Chosen{Present: true}, galgo.FromFirst(), 1000, false)
			r.classicSignedIn().write(classicFrame(wire.CommandPollMessages, body))
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := newRig(t, func(o *rigOptions) { o.FrameMax = 2 * large; o.ByteBudget = 8 * large })
				good, payload := r.signedIn(), strings.Repeat("x", 100<<10)
				good.makeTopic(2)
				for range 40 {
					good.sendTo(0, payload)
				}
				start := time.Now()
				for range 12 {
					stall(r)
					synctest.Wait()
				}
				good.sendTo(1, payload)
				if got := payloads(good.poll(pollBody(1, galgo.FromFirst(), 10, false))); len(got) != 1 || time.Since(start) > 0 {
					t.Errorf("%d messages after %v", len(got), time.Since(start))
				}
				good.sendTo(1, strings.Repeat("x", large))
				if waited := time.Since(start); waited > 2*time.Second {
					t.Errorf("a large send waited for %v", waited)
				}
			})
		})
	}
}

// A client of protocol 0.12 can hold many responses behind a short one that it does not read.
func TestUnreadResponsesBehindAShortOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const large = 1 << 20
		r := newRig(t, func(o *rigOptions) { o.FrameMax = 2 * large; o.ByteBudget = 8 * large })
		good := r.signedIn()
		good.makeTopic(2)
		for range 8 {
			p := r.root012()
			at := p.route(0)
			for range 8 {
				p.send(p.next(wire.CommandPollDeferred, at), deferred(consumer7, time.Minute, false))
			}
			p.send(p.next(wire.CommandPing, anywhere), nil)
		}
		synctest.Wait()
		start := time.Now()
		good.sendTo(0, strings.Repeat("x", large))
		synctest.Wait()
		good.sendTo(1, strings.Repeat("x", large))
		if waited := time.Since(start); waited > 5*time.Second {
			t.Errorf("a large send waited for %v", waited)
		}
	})
}
