package iggy

import (
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/wire"
)

// consumer signs in with the login that fits two generations, and only reads. old selects G6.
func (r *rig) classicConsumer(address string, old bool) *classicPeer {
	r.t.Helper()
	p := &classicPeer{t: r.t, conn: r.connectFrom(address).conn, old: old}
	p.must(classic.CommandLogin, classicLogin("iggy", "iggy", "0.8.0"))
	p.must(wire.CommandGetClusterMetadata, nil)
	return p
}

func (p *classicPeer) reads() string {
	p.t.Helper()
	return p.poll(consumer7, broker.Chosen{}, galgo.FromFirst(), 10, true).payloads()
}

// A client that reconnects to a restarted server never gets messages in the wrong layout, even if
// it does not ping at once.
func TestAmbiguousClassicConsumers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		writer := r.classicSignedIn()
		writer.makeTopic(1)
		writer.send(galgo.ToPartition(0), "message")

		older, newer := r.classicConsumer("198.51.100.1:1", true), r.classicConsumer("198.51.100.2:1", false)
		if got := older.reads() + newer.reads(); got != "" {
			t.Errorf("those in doubt read %q", got)
		}
		time.Sleep(3 * time.Second)
		older.alive()
		if got := older.reads(); got != "message" {
			t.Errorf("with an early ping a client reads %q", got)
		}
		time.Sleep(2 * time.Second)
		newer.alive()
		if got := newer.reads(); got != "message" {
			t.Errorf("with a late ping a client reads %q", got)
		}

		// Later clients of these hosts are identified at once.
		for _, again := range []*classicPeer{r.classicConsumer("198.51.100.1:2", true), r.classicConsumer("198.51.100.2:2", false)} {
			if got := again.reads(); got != "message" {
				t.Errorf("a client of a host that is known reads %q", got)
			}
		}
		silent := r.classicConsumer("198.51.100.3:1", false)
		silent.reads()
		time.Sleep(firstPingMax)
		if got := silent.reads(); got != "message" {
			t.Errorf("a client that does not ping reads %q", got)
		}
		time.Sleep(reconnectWindow)
		if got := r.classicConsumer("198.51.100.4:1", false).reads(); got != "message" {
			t.Errorf("when nobody comes back any more, a new client reads %q", got)
		}
	})
}

// On a host with clients of both generations, earlier clients are no evidence.
func TestClassicConsumersOfAMixedHost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		writer := r.classicSignedIn()
		writer.makeTopic(1)
		writer.send(galgo.ToPartition(0), "message")
		time.Sleep(time.Hour)
		older, newer := r.classicConsumer("198.51.100.1:1", true), r.classicConsumer("198.51.100.1:2", false)
		older.alive()
		time.Sleep(5 * time.Second)
		newer.alive()
		older, newer = r.classicConsumer("198.51.100.1:3", true), r.classicConsumer("198.51.100.1:4", false)
		if got := older.reads() + newer.reads(); got != "" {
			t.Errorf("those in doubt read %q", got)
		}
		older.alive()
		time.Sleep(5 * time.Second)
		newer.alive()
		if got := older.reads() + " " + newer.reads(); got != "message message" {
			t.Errorf("without a doubt they read %q", got)
		}
	})
}
