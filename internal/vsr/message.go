package vsr

// MessageKind is the type of a message between replicas. The values are part of the wire format.
type MessageKind uint8

// The message kinds. The kinds up to and including MessagePresentView are gated: they make a
// promise about the sender's view, so they are sent only when that view is durable.
const (
	MessageNone             MessageKind = 0
	MessageSuspect          MessageKind = 5
	MessagePrepare          MessageKind = 6
	MessagePrepareOk        MessageKind = 7
	MessageCommit           MessageKind = 9
	MessageStartViewChange  MessageKind = 10
	MessageDoViewChange     MessageKind = 11
	MessageStartView        MessageKind = 12
	MessagePresentView      MessageKind = 13
	MessageRequestStartView MessageKind = 17
	MessageRequestPrepares  MessageKind = 18
	MessageRepairPrepare    MessageKind = 19
	MessageRequestHeaders   MessageKind = 20
	MessageGone             MessageKind = 21
	MessageRequestOffer     MessageKind = 22
	MessageOffer            MessageKind = 23
	MessageRequestChunk     MessageKind = 24
	MessageChunk            MessageKind = 25
	MessageHeaders          MessageKind = 26
	MessageRequestCopy      MessageKind = 27 // this and the next four: see Range
	MessageCopy             MessageKind = 28
	MessageRequestSum       MessageKind = 29
	MessageSum              MessageKind = 30
	MessageRecheck          MessageKind = 31

	// The hosts use these two kinds to compare the hashes of their state machines; the core only
	// sends them.
	MessageRequestHash MessageKind = 34
	MessageHash        MessageKind = 35

	// The hosts use these three kinds to quiesce idle groups; see ShardLink.
	MessageQuiesce        MessageKind = 40
	MessageQuiesceOk      MessageKind = 41
	MessageShardHeartbeat MessageKind = 42

	// Only a group that can change its members uses these three kinds.
	MessageRequestCommitPoint MessageKind = 43
	MessageCommitPoint        MessageKind = 44
	MessageCommitted          MessageKind = 45
)

var messageNames = [...]string{
	MessageNone: "none", MessageSuspect: "suspect", MessagePrepare: "prepare", MessagePrepareOk: "prepare_ok",
	MessageCommit: "commit", MessageStartViewChange: "start_view_change", MessageDoViewChange: "do_view_change",
	MessageStartView: "start_view", MessagePresentView: "present_view",
	MessageRequestStartView: "request_start_view",
	MessageRequestPrepares:  "request_prepares", MessageRepairPrepare: "repair_prepare",
	MessageRequestHeaders: "request_headers", MessageGone: "gone", MessageRequestOffer: "request_offer",
	MessageOffer: "offer", MessageRequestChunk: "request_chunk", MessageChunk: "chunk", MessageHeaders: "headers",
	MessageRequestCopy: "request_copy", MessageCopy: "copy", MessageRequestSum: "request_sum", MessageSum: "sum", MessageRecheck: "recheck",
	MessageRequestHash: "request_hash", MessageHash: "hash",
	MessageQuiesce: "quiesce", MessageQuiesceOk: "quiesce_ok", MessageShardHeartbeat: "shard_heartbeat",
	MessageRequestCommitPoint: "request_commit_point", MessageCommitPoint: "commit_point", MessageCommitted: "committed",
}

func (k MessageKind) String() string {
	if k.known() {
		return messageNames[k]
	}
	return "unknown"
}

func (k MessageKind) known() bool { return int(k) < len(messageNames) && messageNames[k] != "" }

// gated reports whether a message of this kind must wait until its view is durable. The other kinds
// are requests, and responses that the receiver verifies by hash.
func (k MessageKind) gated() bool { return k >= MessageSuspect && k <= MessagePresentView }

// Term returns that of the sender's view.
func (m *Message) Term() Term { return TermOf(m.Epoch, m.View) }

// NeedsMember reports whether only a member sends a kind.
func (k MessageKind) NeedsMember() bool {
	return k.ofConsensus() || k == MessageQuiesce || k == MessageQuiesceOk
}

// ofConsensus reports whether a kind passes only between the members of one epoch. Within the core,
// its From and To are replica indexes. Everywhere else, and in all other kinds, they are nodes.
func (k MessageKind) ofConsensus() bool { return k <= MessageRequestStartView }

// Size limits of a message.
const (
	HeadersMax = PipelineCeiling + 1 // headers in a do_view_change, start_view or headers message
	RefsMax    = 16                  // prepares in one request_prepares
	ChunkMax   = 256 << 10           // bytes of a checkpoint in one message
)

// Ref identifies a prepare.
type Ref struct {
	Op       Op
	Identity Identity
}

// Offer describes a checkpoint that a replica can send.
type Offer struct {
	Op        Op // the last op that the checkpoint includes
	Identity  Identity
	Timestamp uint64   // µs, of the prepare at Op
	Sum       [16]byte // over all bytes of the checkpoint
	Size      uint64   // bytes
}

// Message is a message between replicas. The envelope (From, Group, Incarnation, Boot, View,
// LogView, Commit) is the sender's current state. Prepare is immutable and carries the view in
// which it was proposed. The receiver must not modify a message.
//
//	suspect             any -> all            the sender gets no heartbeats from the primary of View
//	prepare             primary -> backup     Prepare is the op to append
//	prepare_ok          backup -> primary     the log up to Op, Identity is durable on the sender
//	commit              primary -> backup     heartbeat number Beat; Op, Identity is the head
//	start_view_change   any -> all            the sender has started the change to View
//	do_view_change      any -> primary-elect  the vote: Op, Identity is the head, CommitIdentity is
//	                                          that of Commit; Headers Commit+1..Op, Doubt, Unknown, Boots
//	start_view          primary -> backup     the log of View: Op, Identity, CommitIdentity and Headers
//	                                          as in a vote; Echo is the requester's boot number, or 0
//	present_view        any -> replaced       the sender's view; Echo as in start_view
//	request_start_view  any -> any            requests the current view
//	request_prepares    any -> any            requests the prepares in Refs
//	repair_prepare      any -> any            Prepare is one of the requested prepares
//	request_headers     any -> any            requests the headers Low..Op; Identity is that of Op
//	headers             any -> any            Headers, ascending; the last is Op, Identity
//	gone                any -> any            the sender lacks Op, Identity; Low is its checkpoint
//	request_offer       any -> any            requests a checkpoint above Op
//	offer               any -> any            Offer describes the checkpoint
//	request_chunk       any -> any            requests Length bytes of Offer at Offset
//	chunk               any -> any            Data holds the bytes of Offer at Offset
//	request_hash        any -> all            requests the state hash at Op; other fields as in hash
//	hash                any -> all            Identity is the state hash at Op, or zero; Offset is its
//	                                          version, Low the last applied op, Length the sender's verdict
//	request_commit_point  any -> any          Low is the sender's last applied op, Echo its member id, and
//	                                          Beat its tick
//	commit_point        any -> any            Op, Identity is committed. A current primary adds Beat and,
//	                                          as Echo, Boot of the request
//	committed           primary -> learner    Prepare is committed
type Message struct {
	Kind        MessageKind
	From        uint8
	To          uint8
	Unknown     bool // the vote is "unknown" for every op
	Learner     bool // the sender is one
	Epoch       Epoch
	View        View
	LogView     View
	Length      uint32
	Group       GroupID
	Incarnation uint64 // of the group
	Boot        uint64 // the sender's boot number
	Commit      Op
	Op          Op
	Identity    Identity
	Low         Op
	Doubt       Op
	Beat        uint64
	Echo        uint64
	Prepare     *Prepare
	*Rest       // never nil in a message from the core or from DecodeFrame
}

// Rest has the fields that no message of the normal case uses. It is a separate struct to
// keep Message small: most messages are of the normal case, and each is copied a few times.
type Rest struct {
	CommitIdentity Identity
	Offer          Offer
	Offset         uint64
	Range          Range
	Link           ShardLink
	Headers        []Header
	Refs           []Ref
	Data           []byte
	Boots          []uint64 // the boot number of each replica, as far as the sender knows
}

// emptyRest is the Rest of all messages that have none. It is never written.
var emptyRest Rest

// chained reports whether the headers of a do_view_change or start_view describe the log from
// Commit to Op without a gap: the ops are consecutive, each has the previous identity as its
// parent, and the timestamps increase.
func (m *Message) chained() bool {
	if m.Op < m.Commit || m.Op-m.Commit != Op(len(m.Headers)) || len(m.Headers) > HeadersMax {
		return false
	}
	return chain(m.Commit, m.CommitIdentity, m.Headers, m.Identity)
}

// chain reports whether headers form a hash chain that starts after (op, parent) and ends in last.
func chain(op Op, parent Identity, headers []Header, last Identity) bool {
	timestamp := uint64(0)
	for i := range headers {
		h := &headers[i]
		if h.Op != op+1 || h.Parent != parent || h.Timestamp <= timestamp {
			return false
		}
		op, parent, timestamp = h.Op, h.Identity, h.Timestamp
	}
	return parent == last
}

// OfNormalCase reports whether a kind is one of the three with which a primary replicates and commits ops.
func (k MessageKind) OfNormalCase() bool {
	return k == MessagePrepare || k == MessagePrepareOk || k == MessageCommit
}
