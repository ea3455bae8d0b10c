package vsr

import (
	"errors"
	"math"
	"strings"
	"testing"
)

// validMessage returns a message of a kind and its receiver, whose log has two ops, the first committed.
func validMessage(t *testing.T, kind MessageKind) (*Core, Message) {
	a := after(nil, 0, "a")
	b := after(a, 0, "b")
	c, m := fresh(1, 3), told(kind, 0, 0)
	c.Step(carrying(told(MessagePrepare, 0, 0), a))
	c.AppendDone(1, a.Identity)
	second := carrying(told(MessagePrepare, 0, 0), b)
	second.Commit = 1
	c.Step(second)
	m.To, m.Commit, m.CommitIdentity, m.Op, m.Identity, m.Headers = 1, 1, a.Identity, 2, b.Identity, []Header{b.Header}
	m.Low, m.Echo, m.Length, m.Data, m.Refs, m.Boots = 1, 1, 1, []byte{1}, []Ref{{1, a.Identity}}, []uint64{1, 1, 1}
	m.Offer = Offer{Op: 1, Identity: a.Identity, Timestamp: 1, Size: 10}
	switch kind {
	case MessagePrepare, MessageRepairPrepare:
		m = carrying(m, after(b, 0, "c"))
	case MessageDoViewChange:
		m.View = 1
	case MessagePrepareOk:
		c, m.From, m.To, m.Commit = fresh(0, 3), 1, 0, 0
		m.Op, m.Identity = propose(t, c, "a")
	}
	return c, m
}

func TestInvalidMessagesAreRefused(t *testing.T) {
	const huge = math.MaxUint64 - 1
	for i, tt := range []struct {
		kind   MessageKind
		flaw   string
		change func(m *Message)
	}{
		{MessageSuspect, "wrong sender or receiver", func(m *Message) { m.From = 3 }},
		{MessageSuspect, "wrong sender or receiver", func(m *Message) { m.From = 1 }},
		{MessageSuspect, "wrong sender or receiver", func(m *Message) { m.To = 2 }},
		{MessageSuspect, "incarnation", func(m *Message) { m.Incarnation++ }},
		{MessageSuspect, "sender's boot number", func(m *Message) { m.Boot = 0 }},
		{MessageSuspect, "sender's boot number", func(m *Message) { m.Boot = huge }},
		{MessageSuspect, "commit point is out", func(m *Message) { m.Commit = huge }},
		{MessageStartViewChange, "log view", func(m *Message) { m.View = viewMax + 1 }},
		{MessageStartViewChange, "log view", func(m *Message) { m.LogView = 1 }},
		{MessageCommit, "above the head", func(m *Message) { m.Commit = 3 }},
		{MessageCommit, "not the primary", func(m *Message) { m.From = 2 }},
		{MessageCommit, "not the primary", func(m *Message) { m.View = 3 }},
		{MessageCommit, "different prepare", func(m *Message) { m.Identity[0]++ }},
		{MessageCommit, "identity", func(m *Message) { m.Op, m.Identity = 9, Identity{} }},
		{MessageCommit, "out of range", func(m *Message) { m.Op = huge }},
		{MessageCommit, "heartbeat", func(m *Message) { m.Beat = huge }},
		{MessagePrepare, "not below the prepare's op", func(m *Message) { m.Commit = 3 }},
		{MessagePrepare, "does not match the message", func(m *Message) { m.Prepare = nil }},
		{MessagePrepare, "view is later", func(m *Message) { m.Prepare.View = 1 }},
		{MessagePrepare, "its parent", func(m *Message) { m.Prepare.Timestamp = 2 }},
		{MessagePrepare, "timestamp", func(m *Message) { m.Prepare.Timestamp = huge }},
		{MessageRepairPrepare, "cluster", func(m *Message) { m.Prepare.Cluster[0]++ }},
		{MessageRepairPrepare, "not below its op", func(m *Message) { m.Prepare.Commit = 3 }},
		{MessageRepairPrepare, "identity", func(m *Message) { m.Prepare.Parent = Identity{} }},
		{MessagePrepareOk, "not a backup", func(m *Message) { m.View, m.LogView = 2, 2 }},
		{MessagePrepareOk, "has not sent", func(m *Message) { m.Op++ }},
		{MessagePrepareOk, "has not sent", func(m *Message) { m.Identity[0]++ }},
		{MessageDoViewChange, "not the primary", func(m *Message) { m.View = 2 }},
		{MessageDoViewChange, "must not vote", func(m *Message) { m.Doubt = DoubtAll }},
		{MessageDoViewChange, "boot numbers", func(m *Message) { m.Boots = nil }},
		{MessageDoViewChange, "boot numbers", func(m *Message) { m.Boots[0]++ }},
		{MessageDoViewChange, "boot numbers", func(m *Message) { m.Boots[1] = huge }},
		{MessageDoViewChange, "vote is unknown", func(m *Message) { m.Unknown = true }},
		{MessageDoViewChange, "not form a chain", func(m *Message) { m.Commit = 3 }},
		{MessageStartView, "not form a chain", func(m *Message) { m.Headers = nil }},
		{MessageStartView, "is committed", func(m *Message) { m.CommitIdentity[0]++; m.Headers[0].Parent[0]++ }},
		{MessageStartView, "cluster", func(m *Message) { m.Headers[0].Group++ }},
		{MessageStartView, "echoes a boot number", func(m *Message) { m.Echo = huge }},
		{MessagePresentView, "echoes a boot number", func(m *Message) { m.Echo = huge }},
		{MessageRequestStartView, "doubt", func(m *Message) { m.Doubt = huge }},
		{MessageRequestPrepares, "no op", func(m *Message) { m.Refs = nil }},
		{MessageRequestPrepares, "requested op", func(m *Message) { m.Refs[0] = Ref{} }},
		{MessageRequestHeaders, "lowest", func(m *Message) { m.Low = 0 }},
		{MessageRequestHeaders, "out of range", func(m *Message) { m.Op = huge }},
		{MessageHeaders, "not form a chain", func(m *Message) { m.Headers = nil }},
		{MessageHeaders, "not form a chain", func(m *Message) { m.Op++ }},
		{MessageGone, "checkpoint is above", func(m *Message) { m.Low = 2 }},
		{MessageRequestOffer, "out of range", func(m *Message) { m.Op = huge }},
		{MessageOffer, "checkpoint is above", func(m *Message) { m.Offer.Op = 2 }},
		{MessageOffer, "size", func(m *Message) { m.Offer.Size = huge }},
		{MessageRequestChunk, "length is 0", func(m *Message) { m.Length = 0 }},
		{MessageRequestChunk, "outside", func(m *Message) { m.Length = 11 }},
		{MessageRequestCopy, "range", func(m *Message) { m.Range.Pos = huge }},
		{MessageHash, "applied", func(m *Message) { m.Low = 2 }},
		{MessageChunk, "outside", func(m *Message) { m.Offset = huge }},
	} {
		c, m := validMessage(t, tt.kind)
		if err := c.Check(&m); err != nil {
			t.Fatalf("%d, unchanged: %v", i, err)
		}
		tt.change(&m)
		if err := c.Check(&m); !errors.Is(err, ErrInvalidMessage) || !strings.Contains(err.Error(), tt.flaw) {
			t.Errorf("%d, %v: %v, want %q", i, tt.kind, err, tt.flaw)
		}
	}
}
