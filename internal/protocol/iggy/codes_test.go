package iggy

import (
	"testing"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/partition"
	"galgo/internal/protocol/iggy/wire"
)

// Stable releases get error codes where earlier builds get none, or a different one.
func TestCodesOfReleases(t *testing.T) {
	r := newRig(t)
	stable, earlier := r.connect(), r.connect()
	stable.loginAs("rust-sdk", "0.11.0", "iggy", "iggy")
	earlier.loginAs("rust-sdk", "0.11.0-edge.4", "iggy", "iggy")
	stable.makeTopic(1)
	stable.sendTo(0, "a")
	full := func(_ partition.WriteHeader, _ partition.StoreOffset, done func(partition.OffsetReply)) bool {
		done(partition.OffsetReply{Code: galgo.CodeTooManyConsumerOffsets})
		return true
	}
	const nothing = galgo.CodeOK // an empty body
	group := func(id galgo.Identifier) galgo.Consumer { return galgo.Consumer{Kind: galgo.ConsumerGroup, ID: id} }
	for _, c := range []struct {
		name            string
		consumer        galgo.Consumer
		stream, topic   galgo.Identifier
		get, getEarlier galgo.Code
		del, delEarlier galgo.Code
	}{
		{"nothing stored", consumer7, s0, t0, nothing, nothing, galgo.CodeConsumerOffsetNotFound, galgo.CodeConsumerOffsetNotFound},
		{"stream", consumer7, galgo.NumericID(9), t0, galgo.CodeStreamIDNotFound, nothing, galgo.CodeResourceNotFound, galgo.CodeResourceNotFound},
		{"topic", consumer7, s0, galgo.NumericID(9), galgo.CodeTopicIDNotFound, nothing, galgo.CodeResourceNotFound, galgo.CodeResourceNotFound},
		{"group by number", group(galgo.NumericID(9)), s0, t0, galgo.CodeConsumerGroupIDNotFound, nothing, galgo.CodeConsumerGroupIDNotFound, galgo.CodeResourceNotFound},
		{"group by name", group(galgo.NamedID("x")), s0, t0, galgo.CodeConsumerGroupNameNotFound, nothing, galgo.CodeConsumerGroupNameNotFound, galgo.CodeResourceNotFound},
	} {
		get, store, del := offsetBodies(c.consumer, c.stream, c.topic, codec.Partition(0), 0)
		for _, by := range []struct {
			*peer
			name     string
			get, del galgo.Code
		}{{stable, "stable", c.get, c.del}, {earlier, "earlier", c.getEarlier, c.delEarlier}} {
			if body, code := by.read(wire.CommandGetConsumerOffset, get); code != by.get || len(body) != 0 {
				t.Errorf("%s, %s: get answers %v, want %v", c.name, by.name, code, by.get)
			}
			if _, code := by.do(wire.OperationDeleteConsumerOffset, del); code != by.del {
				t.Errorf("%s, %s: delete answers %v, want %v", c.name, by.name, code, by.del)
			}
			if c.name == "nothing stored" {
				continue // it could be
			}
			if _, code := by.do(wire.OperationStoreConsumerOffset, store); code != galgo.CodeResourceNotFound {
				t.Errorf("%s, %s: store answers %v", c.name, by.name, code)
			}
		}
	}

	r.node.Between(func() { r.node.OnStore = full })
	_, store, _ := offsetBodies(consumer7, s0, t0, codec.Partition(0), 0)
	stable.wantStatus(stable.ask(stable.header(wire.OperationStoreConsumerOffset), store), galgo.CodeTooManyConsumerOffsets)
	earlier.wantStatus(earlier.ask(earlier.header(wire.OperationStoreConsumerOffset), store), galgo.CodeCannotOpenConsumerOffsetsFile)
	commit := pollBody(0, galgo.FromNext(), 1, true)
	stable.wantStatus(stable.ask(stable.commandHeader(wire.CommandPollMessages), commit), galgo.CodeTooManyConsumerOffsets)
	earlier.wantStatus(earlier.ask(earlier.commandHeader(wire.CommandPollMessages), commit), galgo.CodeCannotOpenConsumerOffsetsFile)
	if got := earlier.poll(pollBody(0, galgo.FromOffset(0), 1, true)); len(got.Messages) != 1 {
		t.Errorf("an earlier client with its own position is given %+v, want the message", got)
	}

	r.node.Between(func() { r.node.OnStore = nil })
	r.node.Stale.Store(true)
	get, _, _ := offsetBodies(consumer7, s0, galgo.NamedID("made a moment ago"), codec.Partition(0), 0)
	if _, code := stable.read(wire.CommandGetConsumerOffset, get); code != galgo.CodeTransientNotAccepted {
		t.Errorf("a node whose view is of the past says what is missing: %v", code)
	}
}
