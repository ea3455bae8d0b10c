package iggy

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/message/codec"
	"galgo/internal/partition"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/wire"
)

// Pipelined requests get one response each, in order.
func TestClassicRequestsAtOnce(t *testing.T) {
	p := newRig(t).classicSignedIn()
	p.makeTopic(1)
	var all []byte
	const sends = 100
	for range sends {
		all = append(all, classicFrame(wire.CommandSendMessages, p.sendBody(galgo.ToPartition(0), textMessages("a")...))...)
		all = append(all, classicFrame(wire.CommandGetStream, idents("no"))...)
		all = append(all, classicFrame(wire.CommandDeleteStream, idents("no"))...)
	}
	var writing sync.WaitGroup
	writing.Go(func() { p.write(all) })
	for range sends {
		for _, want := range []classic.Status{0, 0, classic.Status(galgo.CodeStreamIDNotFound)} {
			if got, body := p.receive(); got != want || len(body) > 0 {
				t.Fatalf("status %d with %d bytes, want %d", got, len(body), want)
			}
		}
	}
	writing.Wait()
	p.alive()
}

// A request may come in any pieces.
func TestClassicRequestsInPieces(t *testing.T) {
	p := newRig(t).classicSignedIn()
	p.makeTopic(1)
	for _, b := range classicFrame(wire.CommandSendMessages, p.sendBody(galgo.ToPartition(0), textMessages("a")...)) {
		p.write([]byte{b})
	}
	if status, _ := p.receive(); status != 0 {
		t.Errorf("status %d", status)
	}
}

// An oversized request gets an error, even while the client is still writing it, and closes the
// connection. Bytes that are not a request close it without a response.
func TestClassicRequestsThatAreTooLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, func(o *rigOptions) { o.FrameMax = 1 << 20; o.ByteBudget = 4 << 20 })
		for name, frame := range map[string][]byte{
			"longer than a frame":   classicFrame(wire.CommandSendMessages, make([]byte, 3<<20)),
			"longer than announced": classicFrame(wire.CommandSendMessages, make([]byte, 3<<20))[:2<<20],
		} {
			p := r.classicSignedIn()
			var writing sync.WaitGroup
			writing.Go(func() { p.conn.Write(frame) })
			if got, _ := p.receive(); got != classic.Status(galgo.CodeInvalidCommand) {
				t.Errorf("%s: status %d", name, got)
			}
			writing.Wait()
			p.wantClosed()
		}
		p := r.classicSignedIn()
		p.write([]byte{3, 0, 0, 0, 1, 0, 0, 0})
		p.wantClosed()
	})
}

// A connection releases its memory however it ends. Its goroutines end too, or the synctest bubble
// would fail.
func TestClassicConnectionsGiveBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, func(o *rigOptions) { o.FrameMax = 64 << 10; o.ByteBudget = 256 << 10 })
		first := r.classicSignedIn()
		first.makeTopic(1)
		first.send(galgo.ToPartition(0), strings.Repeat("a", 30<<10))
		send := classicFrame(wire.CommandSendMessages, first.sendBody(galgo.ToPartition(0), textMessages(strings.Repeat("b", 30<<10))...))
		poll := classicFrame(wire.CommandPollMessages, classicPoll(consumer7, codec.Partition(0), galgo.FromFirst(), 1, false))
		for name, end := range map[string]func(*classicPeer){
			"half a request":             func(p *classicPeer) { p.write(send[:20<<10]) },
			"an answer that nobody read": func(p *classicPeer) { p.write(poll) },
			"half an answer":             func(p *classicPeer) { p.write(poll); p.conn.Read(make([]byte, 100)) },
			"a request that fails": func(p *classicPeer) {
				p.wantStatus(wire.CommandSendMessages, send[8:len(send)-1], galgo.CodeInvalidMessagesSize)
			},
			"a request whose answer is late": func(p *classicPeer) {
				r.node.Between(func() {
					r.node.OnSend = func(_ partition.SendRequest, done func(partition.SendReply)) bool {
						time.AfterFunc(40*time.Second, func() { done(partition.SendReply{}) })
						return true
					}
				})
				p.write(send)
				synctest.Wait()
				if r.take(256 << 10) {
					t.Error("a request that waits holds nothing")
				}
			},
		} {
			p := r.classicSignedIn()
			end(p)
			p.conn.Close()
			time.Sleep(time.Minute)
			synctest.Wait()
			undisturbed(r)
			if !r.take(256 << 10) {
				t.Fatalf("%s: some of the budget is still held", name)
			}
			r.give(256 << 10)
			if n := r.broker.Open(); n != 2 { // the first one, and that of take
				t.Errorf("%s: %d connections are open", name, n-1)
			}
		}
	})
}

// Messages count against the budget as long as the node holds them, even after their client got an
// unknown outcome.
func TestClassicSendsThatWaitForTheNodeCount(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, func(o *rigOptions) { o.FrameMax = 64 << 10; o.ByteBudget = 256 << 10 })
		p := r.classicSignedIn()
		p.makeTopic(1)
		var answer func()
		r.node.OnSend = func(req partition.SendRequest, done func(partition.SendReply)) bool {
			answer = func() { done(r.node.Store(req)) }
			return true
		}
		if got, _ := p.ask(wire.CommandSendMessages, p.sendBody(galgo.Balanced(), textMessages("a")...)); got != classic.StatusError {
			t.Errorf("status %d", got)
		}
		synctest.Wait()
		if r.take(256 << 10) {
			t.Fatal("the node has messages that hold nothing of the budget")
		}
		r.node.Between(answer)
		if !r.take(256 << 10) {
			t.Error("the node is done, and the budget is still held")
		}
	})
}

// A client that does not read its response, or does not complete a request, is disconnected. An
// idle client keeps its connection and its groups.
func TestClassicPatience(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, func(o *rigOptions) { o.HeartbeatInterval = 30 * time.Second })
		silent, slow, late := r.classicSignedIn(), r.classicSignedIn(), r.classicSignedIn()
		silent.makeGroup(1)
		silent.join()
		start := time.Now()
		slow.write(classicFrame(wire.CommandGetStreams, nil))
		late.write(classicFrame(wire.CommandGetStream, idents("s"))[:9])
		late.wantClosed()
		if took := time.Since(start); took < DefaultFrameTimeout || took > DefaultFrameTimeout+time.Second {
			t.Errorf("half a request ended after %v", took)
		}
		time.Sleep(time.Hour)
		synctest.Wait()
		if n := r.broker.Open(); n != 1 {
			t.Errorf("%d connections are open, want the silent one", n)
		}
		if n := len(groupOf(r).Members); n != 1 {
			t.Errorf("%d members, want the silent one", n)
		}
		silent.alive()
	})
}

// A response has as many messages as fit, and says how many. Only those are committed.
func TestClassicPollsEndAtTheFrame(t *testing.T) {
	r := newRig(t, func(o *rigOptions) { o.FrameMax = 64 << 10 })
	p := r.classicSignedIn()
	p.makeTopic(1)
	var want []string
	for i := range 30 {
		batch := slices.Repeat([]string{string(rune('a'+i%26)) + strings.Repeat("x", i*100)}, 1+i%7)
		want = append(want, batch...)
		p.send(galgo.ToPartition(0), batch...)
	}
	huge := strings.Repeat("y", 60<<10) // a single message may exceed the limit
	p.send(galgo.ToPartition(0), huge)
	want = append(want, huge)
	var got []string
	polls := 0
	for ; len(got) < len(want) && polls < len(want); polls++ {
		body := p.must(wire.CommandPollMessages, classicPoll(consumer7, codec.Partition(0), galgo.FromNext(), 1000, true))
		if len(body)+classic.ReplyHeaderSize > 64<<10 {
			t.Errorf("an answer of %d bytes", len(body))
		}
		for _, m := range p.decodePoll(body).messages {
			got = append(got, m.payload)
		}
	}
	if !slices.Equal(got, want) || polls < 3 || polls > 8 {
		t.Errorf("%d polls gave %d messages, want %d, each once and in order", polls, len(got), len(want))
	}
}

// A batch that clients of the other dialect could not poll is refused.
func TestClassicSendsThatAreTooLongForOthers(t *testing.T) {
	r := newRig(t, func(o *rigOptions) { o.FrameMax = 64 << 10 })
	p := r.classicSignedIn()
	p.makeTopic(1)
	for size, want := range map[int]galgo.Code{
		64<<10 - wire.HeaderSize - wire.PollPrefixSize - 256 - 48:     galgo.CodeOK,
		64<<10 - wire.HeaderSize - wire.PollPrefixSize - 256 - 48 + 1: galgo.CodeTooBigMessagePayload,
	} {
		p.wantStatus(wire.CommandSendMessages, p.sendBody(galgo.Balanced(), textMessages(strings.Repeat("a", size))...), want)
	}
	other := r.signedIn()
	if got := other.poll(pollBody(0, galgo.FromFirst(), 1, false)); len(got.Messages) != 1 {
		t.Errorf("%d messages", len(got.Messages))
	}
}

// Every request is counted once, with its kind.
func TestClassicRequestsAreCounted(t *testing.T) {
	r := newRig(t)
	p := r.classicSignedIn()
	p.makeTopic(1)
	p.send(galgo.Balanced(), "a", "b")
	p.poll(consumer7, broker.Chosen{}, galgo.FromFirst(), 10, false)
	p.wantStatus(wire.CommandDeleteStream, idents("no"), galgo.CodeStreamIDNotFound)
	p.must(wire.CommandGetStreams, nil)
	p.must(wire.CommandLogout, nil)
	totals := r.broker.Counters().Totals()
	got := map[broker.Kind]uint64{}
	for _, k := range totals.Requests {
		got[k.Kind] = k.Count
	}
	for kind, want := range map[broker.Kind]uint64{
		broker.KindLogin: 1, broker.KindLogout: 1, broker.KindSend: 1, broker.KindPoll: 1, broker.KindChange: 3, broker.KindRead: 1, broker.KindOffset: 0,
	} {
		if got[kind] != want {
			t.Errorf("%d requests of kind %v, want %d", got[kind], kind, want)
		}
	}
	if totals.Refused[galgo.CodeStreamIDNotFound] != 1 || totals.MessagesIn != 2 || totals.MessagesOut != 2 {
		t.Errorf("totals %+v", totals)
	}
}
