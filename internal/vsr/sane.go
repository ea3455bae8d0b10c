package vsr

import (
	"cmp"
	"errors"
	"fmt"
	"math"
)

// ErrInvalidMessage is the error of Check.
var ErrInvalidMessage = errors.New("vsr: no sane replica sends this")

// countMax bounds ops, heartbeats, lives and sizes. Nothing counts that far, and sums do not overflow.
const countMax = math.MaxInt64

// Check refuses a message that no sane replica can have sent, however late or often it comes. A checksum
// proves only that the bytes are the sender's. The host calls Check before it uses a message in any way.
func (c *Core) Check(m *Message) error {
	if m.Rest == nil {
		m.Rest = &emptyRest
	}
	flaw := c.flawOfEnvelope(m)
	if flaw == "" {
		flaw = c.flawOfKind(m)
	}
	if flaw == "" {
		return nil
	}
	return fmt.Errorf("%w: %v of group %d with view %d, commit point %d, op %d: %s", ErrInvalidMessage, m.Kind, m.Group, m.View, m.Commit, m.Op, flaw)
}

// unless returns the flaw, or "" if all is well.
func unless(sane bool, flaw string) string {
	if sane {
		return ""
	}
	return flaw
}

func (c *Core) flawOfEnvelope(m *Message) string {
	switch {
	case int(m.From) >= c.cfg.Replicas || m.From == c.cfg.Replica || m.To != c.cfg.Replica:
		return "it is not from another replica to this one"
	case m.Group != c.cfg.Group || m.Incarnation != c.cfg.Incarnation:
		return "it is of another group or incarnation"
	case m.Boot == 0 || m.Boot > countMax:
		return "the life of the sender is out of range"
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
		return cmp.Or(c.flawOfPrimary(m), c.flawOfPrepare(m), unless(m.Commit < m.Op, "the op is committed before it is sent"))
	case MessagePrepareOk:
		return c.flawOfAck(m)
	case MessageCommit:
		return cmp.Or(c.flawOfPrimary(m), unless(m.Beat <= countMax, "the number of the heartbeat is out of range"))
	case MessageDoViewChange:
		return c.flawOfVote(m)
	case MessageStartView:
		return cmp.Or(c.flawOfPrimary(m), c.flawOfLog(m), c.flawOfEcho(m))
	case MessagePresentView:
		return c.flawOfEcho(m)
	case MessageRequestStartView:
		return unless(m.Doubt <= countMax || m.Doubt == DoubtAll, "the doubt is out of range")
	case MessageRequestPrepares:
		return flawOfRefs(m.Refs)
	case MessageRepairPrepare:
		return c.flawOfPrepare(m)
	case MessageRequestHeaders:
		return cmp.Or(flawOfAsked(m), unless(m.Op == rollCallOp || m.Low > 0 && m.Low <= m.Commit+1, "the lowest op does not follow a committed one"))
	case MessageHeaders:
		return c.flawOfAnsweredHeaders(m)
	case MessageGone:
		return cmp.Or(flawOfAsked(m), unless(m.Low <= m.Commit, "the checkpoint is above the commit point"))
	case MessageRequestOffer:
		return unless(m.Op <= countMax, "the op is out of range")
	case MessageOffer:
		return cmp.Or(flawOfOffer(&m.Offer), unless(m.Offer.Op <= m.Commit, "the checkpoint is above the commit point"))
	case MessageRequestChunk:
		return cmp.Or(flawOfChunk(m, uint64(m.Length)), unless(m.Length > 0, "it asks for no bytes"))
	case MessageChunk:
		return flawOfChunk(m, uint64(len(m.Data)))
	case MessageRequestCopy, MessageCopy, MessageRequestSum, MessageSum, MessageRecheck:
		return flawOfRange(m)
	case MessageRequestHash, MessageHash:
		return unless(m.Op <= countMax && m.Low <= m.Commit, "the op is out of range, or more is applied than committed")
	}
	return ""
}

// flawOfName checks an op with its identity. Op 0, the empty log, has none.
func flawOfName(op Op, id Identity) string {
	return unless(op <= countMax && (op == 0) == id.IsZero(), "an op is out of range, or does not fit its identity")
}

func flawOfAsked(m *Message) string {
	if m.Op == rollCallOp {
		return ""
	}
	return flawOfName(m.Op, m.Identity)
}

func (c *Core) flawOfEcho(m *Message) string {
	return unless(m.Echo <= c.cfg.Boot, "it answers a life that has not begun")
}

// flawOfPrimary checks what only the primary of a running view says: Op is in its log.
func (c *Core) flawOfPrimary(m *Message) string {
	switch {
	case m.From != c.primaryOf(m.View) || m.LogView != m.View:
		return "the sender does not lead that view"
	case m.Commit > m.Op:
		return "the commit point is above the head"
	case m.View == c.view && c.settled() && m.Op > c.commitMax && c.holdsAnother(m.Op, m.Identity):
		return "this view has another op in that place"
	}
	return flawOfName(m.Op, m.Identity)
}

func (c *Core) holdsAnother(op Op, id Identity) bool {
	have, here := c.log.identity(op)
	return here && have != id
}

// flawOfAck spares committed ops: a checkpoint of a later view may have brought them to the backup.
func (c *Core) flawOfAck(m *Message) string {
	switch {
	case m.To != c.primaryOf(m.View) || m.LogView != m.View:
		return "the sender does not follow this replica in that view"
	case m.View == c.view && c.leads() && m.Op > m.Commit && (m.Op > c.log.head || c.holdsAnother(m.Op, m.Identity)):
		return "it acknowledges an op that this primary has not sent"
	}
	return flawOfName(m.Op, m.Identity)
}

func (c *Core) flawOfPrepare(m *Message) string {
	p := m.Prepare
	if p == nil || p.Op != m.Op || p.Identity != m.Identity {
		return "it does not carry the op that it names"
	}
	if e := c.log.entry(p.Op - 1); e != nil && e.header.Identity == p.Parent && p.Timestamp <= e.header.Timestamp {
		return "the op is not later than its parent"
	}
	return c.flawOfHeader(m, &p.Header)
}

// flawOfHeader compares views only in gated messages. The others show the durable view, which may lag.
func (c *Core) flawOfHeader(m *Message, h *Header) string {
	switch {
	case h.Cluster != c.cfg.Cluster || h.Group != c.cfg.Group || h.Incarnation != c.cfg.Incarnation:
		return "an op is of another cluster, group or incarnation"
	case h.Commit >= h.Op:
		return "an op was committed before it was sealed"
	case h.View > viewMax || m.Kind.gated() && h.View > m.View:
		return "an op was sealed in a later view"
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

func (c *Core) flawOfAnsweredHeaders(m *Message) string {
	n := len(m.Headers)
	if n == 0 || n > HeadersMax || !chain(m.Op-Op(n), m.Headers[0].Parent, m.Headers, m.Identity) {
		return "the headers are no chain that ends in the op"
	}
	return c.flawOfHeaders(m)
}

// flawOfLog checks the end of a log, as a vote or a start_view describes it.
func (c *Core) flawOfLog(m *Message) string {
	switch {
	case !m.chained():
		return "the headers are no chain from the commit point to the head"
	case m.Commit <= c.commitOut && c.holdsAnother(m.Commit, m.CommitIdentity):
		return "another op is committed in that place"
	}
	return cmp.Or(flawOfName(m.Commit, m.CommitIdentity), c.flawOfHeaders(m))
}

func (c *Core) flawOfVote(m *Message) string {
	switch {
	case m.To != c.primaryOf(m.View):
		return "this replica does not lead that view"
	case m.Doubt > countMax:
		return "a replica that has forgotten everything has no vote"
	case len(m.Boots) != c.cfg.Replicas || m.Boots[m.From] != m.Boot || m.Boots[m.To] > c.cfg.Boot:
		return "the lives are not those of the replicas"
	case m.Unknown:
		return cmp.Or(flawOfName(m.Op, m.Identity), unless(m.Commit == 0 && len(m.Headers) == 0, "it cannot tell, and describes a log"))
	}
	return c.flawOfLog(m)
}

func flawOfRefs(refs []Ref) string {
	for _, r := range refs {
		if r.Op == 0 || flawOfName(r.Op, r.Identity) != "" {
			return "it asks for an op that no log has"
		}
	}
	return unless(len(refs) > 0 && len(refs) <= RefsMax, "it asks for no op, or too many")
}

// flawOfOffer takes the zero offer, which says that there is none.
func flawOfOffer(o *Offer) string {
	return cmp.Or(flawOfName(o.Op, o.Identity), unless(o.Size <= countMax && o.Timestamp <= countMax, "size or time of the checkpoint is out of range"))
}

func flawOfChunk(m *Message, length uint64) string {
	inside := length <= ChunkMax && m.Offset <= m.Offer.Size && length <= m.Offer.Size-m.Offset
	return cmp.Or(flawOfOffer(&m.Offer), unless(inside, "the bytes lie outside the checkpoint"))
}

// flawOfRange checks what needs no look at the segment.
func flawOfRange(m *Message) string {
	r := &m.Range
	return unless(m.Group != MetadataGroup && max(r.Generation, r.Base, r.Pos, r.Offset, r.End) <= countMax, "no segment has that range")
}
