package vsr

import (
	"cmp"
	"errors"
	"fmt"
	"math"
)

// ErrInvalidMessage is wrapped by every error of Check.
var ErrInvalidMessage = errors.New("vsr: invalid message")

// countMax is the largest value that a received message may carry as an op number, a heartbeat
// number, a size or a boot number (which grows with each start of a process). No real counter gets
// that far, and the sum of two such values cannot overflow a uint64.
const countMax = math.MaxInt64

// Check rejects a message that no correct replica can have sent, even allowing for delay and
// duplication. The checksum proves only that the bytes are the sender's, and not that its memory is
// intact. The host must call Check before it uses a message in any way.
func (c *Core) Check(m *Message) error {
	if m.Rest == nil {
		m.Rest = &emptyRest
	}
	flaw := c.flawOfEnvelope(m)
	if flaw == "" {
		flaw = c.flawOfContent(m)
	}
	if flaw == "" {
		return nil
	}
	kind := ErrInvalidMessage
	if flaw == flawContradiction {
		kind = ErrContradiction
	}
	return fmt.Errorf("%w: %v of group %d with view %d, commit point %d, op %d: %s", kind, m.Kind, m.Group, m.View, m.Commit, m.Op, flaw)
}

// flawOfContent checks a message that only members exchange if both ends are members of this epoch. Otherwise only its
// envelope is used.
func (c *Core) flawOfContent(m *Message) string {
	if !m.Kind.NeedsMember() {
		return c.flawOfKind(m)
	}
	from, member := c.MemberOf(m)
	if !member || c.status == StatusLearner {
		return unless(!m.Learner, "its sender is a learner")
	}
	indexed := *m
	indexed.From, indexed.To = from, c.replica
	return c.flawOfKind(&indexed)
}

// unless returns flaw if the condition is false, and "" otherwise.
func unless(ok bool, flaw string) string {
	if ok {
		return ""
	}
	return flaw
}

func flawOfSender(m *Message, cfg *Config) string {
	if m.From == cfg.Self.Node || m.To != cfg.Self.Node {
		return "wrong sender or receiver"
	}
	return unless(m.Boot > 0 && m.Boot <= countMax, "the sender's boot number is out of range")
}

func (c *Core) flawOfEnvelope(m *Message) string {
	_, member := c.MemberOf(m)
	switch flaw := flawOfSender(m, &c.cfg); {
	case flaw != "":
		return flaw
	case !member && !m.Learner && m.Epoch == c.epoch && len(c.epochs.current.Members) > 0 && !m.Kind.AboutRange():
		return "wrong sender or receiver"
	case m.Group != c.cfg.Group || m.Incarnation != c.cfg.Incarnation:
		return "wrong group or incarnation"
	case m.View > viewMax || m.LogView > m.View:
		return "view or log view is out of range"
	case m.Commit > countMax:
		return "the commit point is out of range"
	}
	return ""
}

func (c *Core) flawOfKind(m *Message) string {
	switch m.Kind {
	case MessagePrepare:
		return cmp.Or(c.flawOfPrimary(m), c.flawOfPrepare(m), unless(m.Commit < m.Op, "the commit point is not below the prepare's op"))
	case MessagePrepareOk:
		return c.flawOfAck(m)
	case MessageCommit:
		return cmp.Or(c.flawOfPrimary(m), unless(m.Beat <= countMax, "the heartbeat number is out of range"))
	case MessageDoViewChange:
		return c.flawOfVote(m)
	case MessageStartView:
		return cmp.Or(c.flawOfPrimary(m), c.flawOfLog(m), c.flawOfEcho(m), c.flawOfLength(m))
	case MessagePresentView:
		return c.flawOfEcho(m)
	case MessageRequestStartView:
		return unless(m.Doubt <= countMax || m.Doubt == DoubtAll, "the last op that the voter may have lost (doubt) is out of range")
	case MessageRequestPrepares:
		return flawOfRefs(m.Refs)
	case MessageRepairPrepare:
		return c.flawOfPrepare(m)
	case MessageRequestHeaders:
		return cmp.Or(flawOfRequested(m), unless(m.Op == quorumCheckOp || m.Low > 0 && m.Low <= m.Commit+1, "the lowest op does not follow a committed op"))
	case MessageHeaders:
		return c.flawOfHeadersResponse(m)
	case MessageGone:
		return cmp.Or(flawOfRequested(m), unless(m.Low <= m.Commit, "the checkpoint is above the commit point"))
	case MessageRequestOffer:
		return unless(m.Op <= countMax, "the op is out of range")
	case MessageOffer:
		return cmp.Or(flawOfOffer(&m.Offer), unless(m.Offer.Op <= m.Commit, "the checkpoint is above the commit point"))
	case MessageRequestChunk:
		return cmp.Or(flawOfChunk(m, uint64(m.Length)), unless(m.Length > 0, "the requested length is 0"))
	case MessageChunk:
		return flawOfChunk(m, uint64(len(m.Data)))
	case MessageRequestCopy, MessageCopy, MessageRequestSum, MessageSum, MessageRecheck:
		return flawOfRange(m)
	case MessageQuiesce, MessageQuiesceOk:
		return c.flawOfQuiesce(m)
	case MessageRequestCommitPoint:
		return unless(m.Low <= m.Commit, "the last applied op is above the commit point")
	case MessageCommitPoint:
		return cmp.Or(flawOfName(m.Op, m.Identity), c.flawOfCommitted(m), c.flawOfEcho(m))
	case MessageCommitted:
		return cmp.Or(c.flawOfPrepare(m), c.flawOfCommitted(m))
	case MessageShardHeartbeat:
		return "it is addressed to a group"
	case MessageRequestHash, MessageHash:
		return unless(m.Op <= countMax && m.Low <= m.Commit, "the op is out of range, or the last applied op is above the commit point")
	}
	return ""
}

// flawOfName checks an op and its identity. Only op 0, the empty log, has the zero identity.
func flawOfName(op Op, id Identity) string {
	return unless(op <= countMax && (op == 0) == id.IsZero(), "an op is out of range, or does not fit its identity")
}

func flawOfRequested(m *Message) string {
	if m.Op == quorumCheckOp {
		return ""
	}
	return flawOfName(m.Op, m.Identity)
}

func (c *Core) flawOfEcho(m *Message) string {
	return unless(m.Echo <= c.cfg.Boot, "it echoes a boot number above this replica's")
}

// flawOfPrimary checks a message that only the primary of a running view sends, and whose Op is in
// that primary's log.
func (c *Core) flawOfPrimary(m *Message) string {
	switch {
	case m.From != c.primaryOf(m.View) || m.LogView != m.View:
		return "the sender is not the primary of that view"
	case m.Commit > m.Op:
		return "the commit point is above the head"
	case m.View == c.view && c.settled() && m.Op > c.commitMax && c.holdsAnother(m.Op, m.Identity):
		return "this view has a different prepare at that op"
	}
	return flawOfName(m.Op, m.Identity)
}

func (c *Core) flawOfCommitted(m *Message) string {
	if m.Op > m.Commit {
		return "the op is above the commit point"
	}
	return unless(m.Op > c.commitOut || !c.holdsAnother(m.Op, m.Identity), "a different prepare is committed at that op")
}

func (c *Core) holdsAnother(op Op, id Identity) bool {
	have, here := c.log.identity(op)
	return here && have != id
}

// flawOfAck does not compare committed ops with the local log: the backup may have got them from a
// checkpoint of a later view.
func (c *Core) flawOfAck(m *Message) string {
	switch {
	case m.To != c.primaryOf(m.View) || m.LogView != m.View:
		return "the sender is not a backup of this replica in that view"
	case m.View == c.view && c.leads() && m.Op > m.Commit && (m.Op > c.log.head || c.holdsAnother(m.Op, m.Identity)):
		return "it acknowledges an op that this primary has not sent"
	}
	return flawOfName(m.Op, m.Identity)
}

func (c *Core) flawOfPrepare(m *Message) string {
	p := m.Prepare
	if p == nil || p.Op != m.Op || p.Identity != m.Identity {
		return "the prepare does not match the message's op and identity"
	}
	if e := c.log.entry(p.Op - 1); e != nil && e.header.Identity == p.Parent && p.Timestamp <= e.header.Timestamp {
		return "the prepare's timestamp is not above its parent's"
	}
	return c.flawOfHeader(m, &p.Header)
}

// flawOfHeader compares views only in gated messages. The other messages carry the sender's durable
// view, which may lag.
func (c *Core) flawOfHeader(m *Message, h *Header) string {
	switch {
	case h.Cluster != c.cfg.Cluster || h.Group != c.cfg.Group || h.Incarnation != c.cfg.Incarnation:
		return "a header is of another cluster, group or incarnation"
	case h.Commit >= h.Op:
		return "a header's commit point is not below its op"
	case h.View > viewMax || m.Kind.gated() && h.View > m.View:
		return "a header's view is later than the sender's"
	case h.Timestamp == 0 || h.Timestamp > countMax:
		return "the timestamp of an op is out of range"
	}
	return flawOfName(h.Op-1, h.Parent)
}

func (c *Core) flawOfHeaders(m *Message) string {
	for i := range m.Headers {
		if flaw := c.flawOfHeader(m, &m.Headers[i]); flaw != "" {
			return flaw
		}
	}
	return ""
}

func (c *Core) flawOfHeadersResponse(m *Message) string {
	n := len(m.Headers)
	if n == 0 || n > HeadersMax || !chain(m.Op-Op(n), m.Headers[0].Parent, m.Headers, m.Identity) {
		return "the headers do not form a chain that ends in the op"
	}
	return c.flawOfHeaders(m)
}

// flawOfLog checks the log suffix in a do_view_change or start_view.
func (c *Core) flawOfLog(m *Message) string {
	switch {
	case !m.chained():
		return "the headers do not form a chain from the commit point to the head"
	case m.Commit <= c.commitOut && c.holdsAnother(m.Commit, m.CommitIdentity):
		return flawContradiction
	}
	return cmp.Or(flawOfName(m.Commit, m.CommitIdentity), c.flawOfHeaders(m))
}

func (c *Core) flawOfVote(m *Message) string {
	switch {
	case m.To != c.primaryOf(m.View):
		return "this replica is not the primary of that view"
	case m.Doubt > countMax:
		return "a replica whose disk was replaced must not vote"
	case len(m.Boots) != c.replicas || m.Boots[m.From] != m.Boot || m.Boots[m.To] > c.cfg.Boot:
		return "the boot numbers do not match the replicas"
	case m.Unknown:
		return cmp.Or(flawOfName(m.Op, m.Identity), unless(m.Commit == 0 && len(m.Headers) == 0, "the vote is unknown but has a commit point or headers"))
	}
	return c.flawOfLog(m)
}

func flawOfRefs(refs []Ref) string {
	for _, r := range refs {
		if r.Op == 0 || flawOfName(r.Op, r.Identity) != "" {
			return "a requested op or identity is invalid"
		}
	}
	return unless(len(refs) > 0 && len(refs) <= RefsMax, "it requests no op, or too many")
}

// flawOfOffer accepts the zero offer, which means that there is no checkpoint.
func flawOfOffer(o *Offer) string {
	return cmp.Or(flawOfName(o.Op, o.Identity), unless(o.Size <= countMax && o.Timestamp <= countMax, "size or timestamp of the checkpoint is out of range"))
}

func flawOfChunk(m *Message, length uint64) string {
	inside := length <= ChunkMax && m.Offset <= m.Offer.Size && length <= m.Offer.Size-m.Offset
	return cmp.Or(flawOfOffer(&m.Offer), unless(inside, "the byte range is outside the checkpoint"))
}

// flawOfRange checks a Range as far as that is possible without the segment.
func flawOfRange(m *Message) string {
	r := &m.Range
	return unless(m.Group != MetadataGroup && max(r.Generation, r.Base, r.Pos, r.Offset, r.End) <= countMax, "the segment range is invalid")
}
