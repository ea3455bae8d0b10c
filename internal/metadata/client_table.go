package metadata

import (
	"fmt"
	"slices"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr/membership"
)

// clientTable is the client table of Viewstamped Replication: one session for each client id, with the
// latest replies, so that a retried request runs at most once. It is keyed by slot.
type clientTable struct {
	records cow.Map[uint32, *Client]

	slots    cow.Map[string, uint32] // by client id
	attached cow.Map[string, uint32] // slots of the sessions that have a connection, by attachedKey
	shared   cow.Map[uint64, uint32] // slots of the shared sessions, by session number
	// detachedShared counts the shared sessions that are detached. Unlike other detached sessions, they are alive.
	detachedShared int
}

func newClientTable() clientTable {
	return clientTable{newTable[uint32, *Client](), cow.New[string, uint32](), cow.New[string, uint32](), cow.New[uint64, uint32](), 0}
}

func (ct *clientTable) copied() clientTable {
	return clientTable{cow.Clone(ct.records), cow.Clone(ct.slots), cow.Clone(ct.attached), cow.Clone(ct.shared), ct.detachedShared}
}

// remove removes a session. Use state.removeClient, which also ends its group memberships.
func (ct *clientTable) remove(c *Client) {
	cow.Delete(&ct.records, c.Slot)
	cow.Delete(&ct.slots, string(c.ID[:]))
	cow.Delete(&ct.attached, c.attachedKey())
	cow.Delete(&ct.shared, c.Epoch)
	ct.countDetachedShared(c, -1)
}

func (ct *clientTable) countDetachedShared(c *Client, n int) {
	if c.Detached && c.IsShared() {
		ct.detachedShared += n
	}
}

// alive counts the sessions that a client may still use.
func (ct *clientTable) alive() int { return cow.Len(ct.attached) + ct.detachedShared }

// detach records that a session has lost its connection at an op.
func (ct *clientTable) detach(c *Client, op uint64) {
	detached := *c
	detached.Detached = true
	if c.IsShared() && !c.Detached {
		detached.Sharing.DetachedAt = op
	}
	ct.put(&detached)
}

func (ct *clientTable) Client(id galgo.ClientID) (*Client, bool) {
	slot, ok := cow.Get(ct.slots, string(id[:]))
	if !ok {
		return nil, false
	}
	return cow.Get(ct.records, slot)
}

// CheckRequest looks up a request in the client table: first its session, then its number, then its
// checksum. A zero checksum, in the request or in the table, matches any other. Apply reaches the
// same verdict unless another op is committed first.
func (ct *clientTable) CheckRequest(id galgo.ClientID, session, request uint64, sum [16]byte) Verdict {
	c, ok := ct.Client(id)
	switch {
	case !ok:
		return Verdict{Kind: VerdictNoSession}
	case session < c.Epoch:
		return Verdict{Kind: VerdictFenced, User: c.User}
	case session > c.Epoch:
		return Verdict{Kind: VerdictEpochAhead, User: c.User}
	case request > c.Watermark:
		return Verdict{Kind: VerdictNew, User: c.User}
	}
	return c.checkDuplicate(request, sum)
}

func (ct *clientTable) put(c *Client) {
	if old, ok := cow.Get(ct.records, c.Slot); ok {
		cow.Delete(&ct.attached, old.attachedKey())
		ct.countDetachedShared(old, -1)
	}
	ct.countDetachedShared(c, 1)
	cow.Set(&ct.records, c.Slot, c)
	cow.Set(&ct.slots, string(c.ID[:]), c.Slot)
	if !c.Detached {
		cow.Set(&ct.attached, c.attachedKey(), c.Slot)
	}
	if c.IsShared() {
		cow.Set(&ct.shared, c.Epoch, c.Slot)
	}
}

// commitReply caches the reply to a request that has just run. Its verdict was VerdictNew, so the
// session exists and the request number is above the highest committed one (Client.Watermark).
func (ct *clientTable) commitReply(id galgo.ClientID, r Reply) {
	old, ok := ct.Client(id)
	if !ok || r.Request <= old.Watermark {
		panic(fmt.Sprintf("metadata: bug: op %d caches the reply to request %d of client %x, which it should not have run", r.Op, r.Request, id))
	}
	if len(r.body) > ReplyMax {
		panic(fmt.Sprintf("metadata: bug: op %d caches a reply of %d bytes, limit %d", r.Op, len(r.body), ReplyMax))
	}
	c := *old
	c.Watermark = r.Request
	c.WatermarkSum = r.RequestSum
	c.LatestCommit = r.Op
	c.Replies = withReply(old.Replies, r)
	ct.put(&c)
}

// attachedAt yields the sessions that are connected to a node's processes with boot numbers up
// to and including boot. Boot number 0 means a standalone node; its sessions are yielded only if
// boot is 0.
func (ct *clientTable) attachedAt(node membership.NodeID, boot uint64, f func(*Client) bool) {
	to := Home{node, boot}.key() + "\xff\xff\xff\xff\xff"
	cow.Between(ct.attached, Home{node, min(boot, 1)}.key(), to, func(_ string, slot uint32) bool {
		c, _ := cow.Get(ct.records, slot)
		return f(c)
	})
}

// victims returns the n sessions that are evicted next, in eviction order.
func (ct *clientTable) victims(n int, level schema.Level) []*Client {
	if n == 1 {
		return []*Client{ct.fairVictim(level)}
	}
	table := make([]*Client, 0, cow.Len(ct.records))
	cow.Each(ct.records, func(_ uint32, c *Client) bool { table = append(table, c); return true })
	slices.SortFunc(table, evictionOrder)
	return table[:n]
}

// fairVictim chooses the session to evict for a new one. From Level3 on, if all sessions are
// alive, it picks one of a user with the most sessions, so that a user who opens too many
// evicts only their own.
func (ct *clientTable) fairVictim(level schema.Level) *Client {
	if !level.Has(schema.SharedSessions) || ct.alive() < cow.Len(ct.records) {
		return ct.victim(func(*Client) bool { return true })
	}
	sessions, most := map[uint32]int{}, 0
	cow.Each(ct.records, func(_ uint32, c *Client) bool {
		sessions[c.User]++
		most = max(most, sessions[c.User])
		return true
	})
	return ct.victim(func(c *Client) bool { return sessions[c.User] == most })
}

// victim returns the first eligible entry in the order of eviction, without sorting the table.
func (ct *clientTable) victim(eligible func(*Client) bool) *Client {
	var v *Client
	cow.Each(ct.records, func(_ uint32, c *Client) bool {
		if (v == nil || evictionOrder(c, v) < 0) && eligible(c) {
			v = c
		}
		return true
	})
	return v
}

// IsAt reports whether the client's session is connected to the node process that home identifies.
func (ct *clientTable) IsAt(id galgo.ClientID, home Home) bool {
	c, ok := ct.Client(id)
	return ok && !c.Detached && c.Home == home
}

// IsDetached reports whether the session is the client's newest one, and has ended with its connection.
func (ct *clientTable) IsDetached(id galgo.ClientID, session uint64) bool {
	c, ok := ct.Client(id)
	return ok && c.Epoch == session && c.isDisconnected()
}

// IsLatest reports whether the session is the client's newest one.
func (ct *clientTable) IsLatest(id galgo.ClientID, session uint64) bool {
	c, ok := ct.Client(id)
	return ok && c.Epoch == session
}
