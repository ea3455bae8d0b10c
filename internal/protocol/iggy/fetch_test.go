package iggy

import (
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/protocol/iggy/wire"
)

// replyTo reads the next frame, which must respond to a request.
func (p *sharedPeer) replyTo(h wire.RequestHeader) ([]byte, galgo.Code) {
	p.t.Helper()
	frame := p.receive()
	if reply, err := wire.DecodeReplyHeader(frame); err != nil || reply.Request != h.Request {
		p.t.Fatalf("got the reply to request %d, want that to %d: %v", reply.Request, h.Request, err)
	}
	return p.parsed(frame)
}

func (p *sharedPeer) cancel(h wire.RequestHeader) {
	h.Command, h.Context = wire.CommandCancelDeferred, anywhere
	p.send(h, nil)
}

func TestPollThatWaitsHoldsUpNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		old, p := r.signedIn(), r.root012()
		old.makeTopic(1)
		at, start := p.route(0), time.Now()
		waiting, cancelled := p.next(wire.CommandPollDeferred, at), p.next(wire.CommandPollDeferred, at)
		p.send(waiting, deferred(galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NamedID("other")}, time.Minute, false))
		p.send(cancelled, deferred(consumer7, time.Minute, true))
		p.ok(wire.CommandGetStreams, nil)
		synctest.Wait()
		p.cancel(cancelled)
		if body, code := p.replyTo(cancelled); code != galgo.CodeOK || len(body) != pollPrefixSize012 {
			t.Errorf("the cancelled poll: %x, %v", body, code)
		}
		old.sendTo(0, "a")
		if body, code := p.replyTo(waiting); code != galgo.CodeOK || !slices.Equal(textsOf(t, body[pollPrefixSize012:]), []string{"a"}) {
			t.Errorf("the poll that waits: %x, %v", body, code)
		}
		if p.stored(0) != -1 || time.Since(start) != 0 || r.node.Watching() != 0 {
			t.Errorf("offset %d after %v, with %d watches", p.stored(0), time.Since(start), r.node.Watching())
		}
	})
}

// A client that has closed its end of the connection may be gone, so it must not commit what arrives later.
func TestClosedConnectionCommitsNothing(t *testing.T) {
	c := overCarrier(t, carriers[0])
	old := c.signedIn()
	old.makeTopic(1)
	conn, err := net.Dial("tcp", c.addr)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	p := shared(c.peerOver(conn)).as("iggy", "iggy")
	h := p.next(wire.CommandPollDeferred, p.route(0))
	p.send(h, deferred(consumer7, time.Minute, true))
	conn.(*net.TCPConn).CloseWrite()
	p.replyTo(h)
	old.sendTo(0, "a")
	if got := c.root012().stored(0); got != -1 {
		t.Errorf("offset %d is stored", got)
	}
}

func TestConcurrentRequestsOverEachTransport(t *testing.T) {
	eachCarrier(t, func(t *testing.T, over carrier) {
		c := overCarrier(t, over)
		c.signedIn().makeTopic(1)
		p := shared(c.connect()).as("iggy", "iggy")
		at := p.route(0)
		cancelled, waiting := p.next(wire.CommandPollDeferred, at), p.next(wire.CommandPollDeferred, at)
		p.send(cancelled, deferred(consumer7, time.Minute, false))
		p.send(waiting, deferred(consumer7, time.Minute, false))
		p.cancel(cancelled)
		if body, code := p.replyTo(cancelled); code == galgo.CodeOK && len(body) != pollPrefixSize012 {
			t.Errorf("the cancelled poll: %x", body)
		}
		p.send(p.next(wire.CommandSendMessages, at), sendBody(t, s0, t0, galgo.ToPartition(0), "a"))
		var texts []string
		for range 2 {
			if h, body, err := wire.ParseReply(p.receive()); err == nil && h.Request == waiting.Request {
				texts = textsOf(t, body[pollPrefixSize012:])
			}
		}
		if !slices.Equal(texts, []string{"a"}) {
			t.Errorf("the poll that waits gets %q", texts)
		}
	})
}

func TestLimitsOfWaitingPolls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, func(o *rigOptions) { o.Polls = groups.PollLimits{Waiting: 8, WaitingPerSession: 4} })
		r.signedIn().makeTopic(1)
		r.node.AddUser(t, "ann", "secret", true, &galgo.Permissions{Global: galgo.GlobalPermissions{PollMessages: true}})
		// waiting starts polls, and checks that the last one is the first that is refused.
		waiting := func(p *sharedPeer, n int) {
			t.Helper()
			at := p.route(0)
			for range n {
				p.send(p.next(wire.CommandPollDeferred, at), deferred(consumer7, time.Minute, false))
				synctest.Wait()
			}
			h := p.next(wire.CommandPollDeferred, at)
			p.send(h, deferred(consumer7, time.Minute, false))
			if _, code := p.replyTo(h); code != galgo.CodeDeferredPollCapacityExceeded {
				t.Fatalf("poll %d: %v", n+1, code)
			}
			p.want(galgo.CodeOK, wire.CommandPollDeferred, at, deferred(consumer7, 0, false))
		}
		waiting(r.root012(), 4)
		waiting(r.root012(), 3)
		waiting(shared(r.connect()).as("ann", "secret"), 1)
		for _, l := range r.broker.Limits().Read() {
			if strings.HasPrefix(l.Name, groups.LimitWaitingPolls) && (l.Refusals == 0 || !l.NearlyReached()) {
				t.Errorf("%+v", l)
			}
		}
	})
}

func TestBusyPartitionKeepsNoOtherOut(t *testing.T) {
	r := newRig(t)
	old, p := r.signedIn(), r.root012()
	old.makeTopic(50)
	old.sendTo(0, "busy", "busy", "busy")
	old.sendTo(49, "quiet")
	var all []uint32
	for id := range uint32(50) {
		all = append(all, id)
	}
	request := p.fetchRequest(all...)
	request.Count = 2
	_, first := p.fetch(request)
	_, second := p.fetch(request)
	if !slices.Equal(first, []string{"busy", "busy"}) || !slices.Equal(second, []string{"quiet", "busy"}) {
		t.Errorf("got %q, then %q", first, second)
	}
}

func TestTargetsOfAFetchFailAlone(t *testing.T) {
	r := newRig(t)
	old, p := r.signedIn(), r.root012()
	old.makeTopic(4)
	old.sendTo(0, strings.Repeat("large", 200))
	old.sendTo(1, "a", "b")
	old.sendTo(2, "c")
	request := p.fetchRequest(0, 1, 2, 3)
	request.AutoCommit, request.Targets[0].MaxBytes = true, 500
	request.Targets[2].Incarnation++
	request.Targets[3].Partition = 9
	sections, texts := p.fetch(request)
	var codes []galgo.Code
	for _, s := range sections {
		codes = append(codes, s.Status)
	}
	if !slices.Equal(codes, []galgo.Code{galgo.CodeInvalidSizeBytes, galgo.CodeOK, galgo.CodeHistoryUnavailable, galgo.CodePartitionNotFound}) ||
		!slices.Equal(texts, []string{"a", "b"}) || sections[1].NextOffset != 2 {
		t.Fatalf("%+v with %q", sections, texts)
	}
	if got := []int{p.stored(0), p.stored(1), p.stored(2)}; !slices.Equal(got, []int{-1, 1, -1}) {
		t.Errorf("stored offsets %v", got)
	}
	if used := r.broker.Memory().Usage().Used; used != 0 {
		t.Errorf("%d bytes are still held", used)
	}
}

func TestPositionsAreChecked(t *testing.T) {
	r := newRig(t)
	old, p := r.signedIn(), r.root012()
	old.makeGroup(1)
	group := galgo.Consumer{Kind: galgo.ConsumerGroup, ID: galgo.NumericID(0)}
	try := func(want galgo.Code, by galgo.Consumer, at wire.PartitionContext) {
		t.Helper()
		_, store, del := offsetBodies(by, s0, t0, codec.Partition(0), 0)
		p.want(want, wire.CommandPollDeferred, at, deferred(by, 0, false))
		p.want(want, wire.CommandStoreConsumerOffset, at, store)
		p.want(want, wire.CommandDeleteConsumerOffset, at, del)
	}
	send := sendBody(t, s0, t0, galgo.ToPartition(0), "a")
	at := p.route(0)
	p.want(galgo.CodeOK, wire.CommandSendMessages, at, send)
	p.want(galgo.CodeInvalidCommand, wire.CommandSendMessages, at, sendBody(t, s0, t0, galgo.Partitioning{Kind: galgo.PartitioningBalanced}, "a"))
	try(galgo.CodeOK, consumer7, at)
	try(galgo.CodeHistoryUnavailable, consumer7, anywhere)
	try(galgo.CodeTransientNotAccepted, consumer7, wire.PartitionContext{Incarnation: at.Incarnation, MetadataOp: 1 << 40})
	try(galgo.CodeConsumerGroupPartitionNotOwned, consumer7, wire.PartitionContext{Incarnation: at.Incarnation, OwnerGeneration: 1})
	try(galgo.CodeConsumerGroupPartitionNotOwned, group, at)

	p.ok(wire.CommandJoinConsumerGroup, groupBody())
	owned := at
	owned.OwnerGeneration = le.Uint64(p.want(galgo.CodeOK, wire.CommandPollDeferred, at, deferred(group, 0, false))[24:])
	try(galgo.CodeOK, group, owned)
	p.ok(wire.CommandLeaveConsumerGroup, groupBody())
	p.ok(wire.CommandJoinConsumerGroup, groupBody())
	try(galgo.CodeConsumerGroupPartitionNotOwned, group, owned)

	old.must(wire.OperationPurgeTopic, schema.TopicRequest{Stream: s0, Topic: t0}.Append(nil))
	old.sendTo(0, "b")
	try(galgo.CodeHistoryUnavailable, consumer7, at)
	p.want(galgo.CodeHistoryUnavailable, wire.CommandSendMessages, at, send)
	try(galgo.CodeOK, consumer7, p.route(0))
}

func TestExternalGroups(t *testing.T) {
	r := newRig(t)
	old, p := r.signedIn(), r.root012()
	old.makeTopic(1)
	external, at := galgo.Consumer{Kind: galgo.ConsumerExternal, ID: consumer7.ID}, p.route(0)
	get, store, del := offsetBodies(external, s0, t0, codec.Partition(0), 1<<50)
	p.want(galgo.CodeOK, wire.CommandStoreConsumerOffset, at, store)
	if o, err := wire.DecodeConsumerOffset(p.ok(wire.CommandGetConsumerOffset, get)); err != nil || o.StoredOffset != 1<<50 || p.stored(0) != -1 {
		t.Errorf("%+v, %v; the consumer of the same id has %d", o, err, p.stored(0))
	}
	p.want(galgo.CodeFeatureUnavailable, wire.CommandPollDeferred, at, deferred(external, 0, false))
	if _, code := old.do(wire.OperationDeleteConsumerOffset, del); code != galgo.CodeResourceNotFound {
		t.Errorf("protocol 0.11 deletes the offset: %v", code)
	}
	p.want(galgo.CodeOK, wire.CommandDeleteConsumerOffset, at, del)
}

func TestRightsOfTheCommandsOf012(t *testing.T) {
	r := newRig(t)
	r.signedIn().makeTopic(1)
	root := r.root012()
	at, fetch := root.route(0), root.fetchRequest(0).Append(nil)
	allowed := func(ok bool) galgo.Code {
		if ok {
			return galgo.CodeOK
		}
		return galgo.CodeUnauthorized
	}
	for name, may := range map[string]galgo.GlobalPermissions{"nobody": {}, "sender": {SendMessages: true}, "reader": {PollMessages: true}} {
		r.node.AddUser(t, name, "secret", true, &galgo.Permissions{Global: may})
		p := shared(r.connect()).as(name, "secret")
		p.want(allowed(may.SendMessages || may.PollMessages), wire.CommandGetPartitionRoute, anywhere, wire.RouteRequest{Stream: s0, Topic: t0}.Append(nil))
		p.want(allowed(may.SendMessages), wire.CommandSendMessages, at, sendBody(t, s0, t0, galgo.ToPartition(0), "a"))
		p.want(allowed(may.PollMessages), wire.CommandPollDeferred, at, deferred(consumer7, time.Second, false))
		p.want(allowed(may.PollMessages), wire.CommandFetchMessages, anywhere, fetch)
	}
	shared(r.connect()).want(galgo.CodeUnauthenticated, wire.CommandCancelDeferred, anywhere, nil)
}

func TestFetchPassesAMessageAboveTheLimitOfTheNode(t *testing.T) {
	r := newRig(t, func(o *rigOptions) { o.Polls.BytesMax = 1 << 10 })
	old, p := r.signedIn(), r.root012()
	old.makeTopic(1)
	old.sendTo(0, strings.Repeat("x", 2<<10), "next")
	if sections, texts := p.fetch(p.fetchRequest(0)); len(texts) != 1 || sections[0].NextOffset != 1 {
		t.Errorf("%+v", sections)
	}
}

func TestPollCommitsNothingAfterTheClientHasGivenUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		old, p := r.signedIn(), r.root012()
		old.makeTopic(1)
		old.sendTo(0, "a")
		h := p.next(wire.CommandPollDeferred, p.route(0))
		r.take(broker.DefaultByteBudget)
		p.send(h, deferred(consumer7, 0, true))
		time.Sleep(11 * time.Second)
		r.give(broker.DefaultByteBudget)
		if body, _ := p.replyTo(h); len(body) > pollPrefixSize012 || p.stored(0) != -1 {
			t.Errorf("a reply of %d bytes, and offset %d", len(body), p.stored(0))
		}
	})
}

// Thousands of such polls would otherwise slow down every message of the partition.
func TestPollForManyMessagesIsNotWokenByEach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		old, p := r.signedIn(), r.root012()
		old.makeTopic(2)
		request := p.fetchRequest(0, 1)
		request.Wait, request.Count = waitOf(time.Minute), 1000
		request.Wait.MinCount = 1000
		var looks atomic.Int32
		r.node.OnStats = func(uint64) (_ partition.Snapshot, _, _ bool) { looks.Add(1); return }
		h, start := p.next(wire.CommandFetchMessages, anywhere), time.Now()
		p.send(h, request.Append(nil))
		for i := range uint32(1000) {
			synctest.Wait()
			old.sendTo(i%3%2, "m")
		}
		body, _ := p.replyTo(h)
		if _, batches, err := wire.DecodeFetchSections(body); err != nil || len(textsOf(t, batches)) != 1000 || time.Since(start) != 0 || looks.Load() > 400 {
			t.Errorf("%d bytes after %v and %d looks at the partitions: %v", len(batches), time.Since(start), looks.Load(), err)
		}
	})
}

// The partition has applied a purge, and the metadata of this node has not.
func TestOffsetKeepsTheGenerationOfItsPosition(t *testing.T) {
	r := newRig(t)
	old, p := r.signedIn(), r.root012()
	old.makeTopic(1)
	at := p.route(0)
	r.node.OnStats = func(uint64) (partition.Snapshot, bool, bool) { return partition.Snapshot{Generation: 1}, true, true }
	r.node.OnStore = func(req partition.WriteHeader, _ partition.StoreOffset, _ func(partition.OffsetReply)) bool {
		if !req.HasGeneration || req.Generation != 0 {
			t.Errorf("the offset is stored for generation %d", req.Generation)
		}
		return false
	}
	old.sendTo(0, "a")
	_, store, _ := offsetBodies(consumer7, s0, t0, codec.Partition(0), 0)
	p.want(galgo.CodeOK, wire.CommandStoreConsumerOffset, at, store)
}
