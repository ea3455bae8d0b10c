package metadata

import (
	"cmp"
	"fmt"
	"slices"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

// Client is an entry of the client table: a session and the state that lets each of its requests
// run at most once. The entry outlives the connection, so that a client that reconnects with the
// same id still gets its cached replies. It is removed by a logout, by eviction from a full table,
// or when the user is deleted, deactivated or gets a new password.
type Client struct {
	ID galgo.ClientID
	// Slot is the entry's index in the table. It breaks ties in eviction: the lower slot is evicted
	// first.
	Slot uint32
	// Epoch is the op of the client's latest Register. Clients see it as their session number.
	Epoch uint64
	User  uint32
	// Watermark is the highest request number that was committed, 0 after the first Register.
	// WatermarkSum is the checksum of that request.
	Watermark    uint64
	WatermarkSum [16]byte
	// Born is the op of the Register that created the entry. A client that signs in again can see
	// from it whether the table still remembers its earlier requests.
	Born uint64
	// LatestCommit is the op of the client's newest committed request or Register.
	LatestCommit uint64
	// Detached says that the client's connection was lost. A full client table evicts detached
	// sessions first.
	Detached bool
	// Home is the node process that holds, or last held, the client's connection.
	Home Home
	// Sharing is zero unless the session is shared.
	Sharing Sharing
	// Replies are the latest RepliesMax replies, oldest first.
	Replies []Reply
}

// Reply is a committed reply that is cached for retries.
type Reply struct {
	// Request is the request number, or 0 for a Register.
	Request    uint64
	RequestSum [16]byte
	Op         uint64
	Timestamp  uint64 // µs, of the prepare
	// Operation is the operation in the reply's header. For a new topic that is 64
	// (CreateTopicWithAssignments), although the request had 132 (CreateTopic).
	Operation schema.Operation

	body []byte
	// partitions is the number of partition records that follow body. They differ only in their
	// ids, so they are generated when the reply is sent: a thousand would take 40 kB here.
	partitions uint32
}

// Body returns the cached response as it was sent to the client: result code and payload. The caller must not
// change it.
func (r *Reply) Body() []byte {
	if r.Operation != schema.OperationBundle {
		return r.withPartitions(r.body, r.partitions)
	}
	return schema.WithNewTopics(r.body, func(topic []byte) []byte {
		t, _ := schema.DecodeTopicInfo(topic) // cannot fail: the state machine encoded it
		return r.withPartitions(topic, t.PartitionsCount)
	})
}

// withPartitions appends the records of new partitions to a copy of a CreateTopic response.
func (r *Reply) withPartitions(topic []byte, count uint32) []byte {
	b := slices.Clip(topic)
	for id := range count {
		b = appendNewPartition(b, id, r.Timestamp)
	}
	return b
}

// VerdictKind is the outcome of looking a request up in the client table.
type VerdictKind uint8

// The verdicts, in the order of the checks. The eviction numbers are the schema.SessionEnd values
// that the client receives.
const (
	// VerdictNew: the request is to be run.
	VerdictNew VerdictKind = iota
	// VerdictNoSession: the client table has no session for the client id (Iggy's eviction code 1).
	VerdictNoSession
	// VerdictFenced: the client has logged in again since (Iggy's eviction code 7).
	VerdictFenced
	// VerdictEpochAhead: the session number was never issued, which is a bug in the client.
	VerdictEpochAhead
	// VerdictChecksumMismatch: another request was run under this number.
	VerdictChecksumMismatch
	// VerdictDuplicate: the request has already run, and Verdict.Reply is its cached reply.
	VerdictDuplicate
	// VerdictAlreadyApplied: the request has already run, but its reply is no longer cached (code
	// 59).
	VerdictAlreadyApplied
)

var verdictNames = [...]string{
	"new", "no session", "fenced", "epoch ahead", "checksum mismatch", "duplicate", "already applied",
}

// String names the outcome.
func (k VerdictKind) String() string {
	if int(k) < len(verdictNames) {
		return verdictNames[k]
	}
	return fmt.Sprintf("verdict %d", uint8(k))
}

// Verdict is the result of looking up a request in the client table.
type Verdict struct {
	Kind VerdictKind
	// Reply is the cached reply, if Kind is VerdictDuplicate.
	Reply *Reply
	// User is the owner of the session; set unless Kind is VerdictNoSession.
	User uint32
}

func (c *Client) checkDuplicate(request uint64, sum [16]byte) Verdict {
	reply := c.reply(request)
	known := [16]byte{}
	switch {
	case request == c.Watermark:
		known = c.WatermarkSum
	case reply != nil:
		known = reply.RequestSum
	}
	if known != sum && known != [16]byte{} && sum != [16]byte{} {
		return Verdict{Kind: VerdictChecksumMismatch, User: c.User}
	}
	if reply == nil {
		return Verdict{Kind: VerdictAlreadyApplied, User: c.User}
	}
	return Verdict{Kind: VerdictDuplicate, Reply: reply, User: c.User}
}

// reply finds the cached reply to a request. A Register has number 0 and is never served from the
// cache, because repeating it signs in again.
func (c *Client) reply(request uint64) *Reply {
	if request == 0 {
		return nil
	}
	for i := range c.Replies {
		if c.Replies[i].Request == request {
			return &c.Replies[i]
		}
	}
	return nil
}

// withReply appends r to a copy of the replies, and drops the oldest beyond RepliesMax.
func withReply(replies []Reply, r Reply) []Reply {
	if drop := len(replies) + 1 - RepliesMax; drop > 0 {
		replies = replies[drop:]
	}
	kept := make([]Reply, 0, len(replies)+1)
	return append(append(kept, replies...), r)
}

// withoutRegister returns the replies without the reply to an earlier Register.
func withoutRegister(replies []Reply) []Reply {
	kept := make([]Reply, 0, RepliesMax)
	for _, r := range replies {
		if r.Request != 0 {
			kept = append(kept, r)
		}
	}
	return kept
}

func (s *state) removeClient(c *Client) {
	s.clients.remove(c)
	s.leaveAll(c.ID)
}

// evictDownTo removes entries until at most limit are left, and returns their clients. The choice
// depends on the table alone: if it depended on the connections of a node, replicas would differ.
func (s *state) evictDownTo(limit int) []galgo.ClientID {
	excess := cow.Len(s.clients.records) - limit
	if excess <= 0 {
		return nil
	}
	evicted := make([]galgo.ClientID, 0, excess)
	for _, c := range s.clients.victims(excess, s.level) {
		s.removeClient(c)
		evicted = append(evicted, c.ID)
	}
	return evicted
}

// evictionOrder sorts detached entries first, then by the last commit, then by slot. Detached shared sessions follow
// the other detached ones, because they are still alive, and the one that was detached last is evicted last.
func evictionOrder(a, b *Client) int {
	switch {
	case a.Detached != b.Detached && a.Detached:
		return -1
	case a.Detached != b.Detached:
		return 1
	}
	return cmp.Or(cmp.Compare(a.Sharing.DetachedAt, b.Sharing.DetachedAt), cmp.Compare(a.LatestCommit, b.LatestCommit), cmp.Compare(a.Slot, b.Slot))
}
