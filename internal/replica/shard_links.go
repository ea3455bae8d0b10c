package replica

import (
	"maps"
	"slices"

	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// shardLinks exchanges heartbeats between one data shard and the shards of other nodes with which it shares groups.
// They stand for the heartbeats of all quiesced groups; see quiescer.
//
// A node learns from the first heartbeat of another that it understands them, and how many shards it has. An earlier
// release never gets one and never sends one, so groups keep sending their own heartbeats to it.
type shardLinks struct {
	cfg      *HostConfig
	now      *uint64 // the host's tick counter
	timeout  uint64  // the election timeout, in ticks
	interval uint64  // between heartbeats, in ticks

	// beat numbers the heartbeats and the quiesce messages of this shard together, so that a receiver can tell in
	// which order they were sent.
	beat   uint64
	sentAt uint64             // tick of the last heartbeats over all links
	nodes  []peerNode         // by node id
	all    []*shardLink       // of all nodes, oldest first
	known  int                // no node from this id on has been heard or probed
	silent membership.NodeSet // the nodes that have sent nothing for an election timeout
}

// peerNode is what a shard knows about the current process of another node.
type peerNode struct {
	boot    uint64
	heardAt uint64       // tick of its last message of any kind
	links   []*shardLink // by its shards, nil where there is no link yet; empty before its first heartbeat
	probed  bool         // it was sent a heartbeat in this interval, although it has no link
}

// shardLink is the relation to one shard of another node. It lasts as long as the processes at both ends.
type shardLink struct {
	node  membership.NodeID
	shard uint32

	epoch   uint64
	groups  map[vsr.GroupID]*quiescer // those that have sent a quiesce message over this link in this epoch
	revoked []revocation              // not acknowledged yet, oldest first
	ack     uint64                    // number of the last heartbeat that was processed in this epoch; 0: none
	newest  uint64                    // highest number of any message that was processed in this epoch
	heardAt uint64                    // tick of that heartbeat
}

type revocation struct {
	vsr.Revocation
	after uint64 // all heartbeats with a higher number carry it
}

func newShardLinks(cfg *HostConfig, now *uint64) shardLinks {
	return shardLinks{cfg: cfg, now: now, timeout: uint64(cfg.Timing.Election()), interval: uint64(cfg.Timing.Heartbeat()), nodes: make([]peerNode, membership.NodesMax)}
}

func (s *shardLinks) node(id membership.NodeID) *peerNode {
	s.known = max(s.known, int(id)+1)
	return &s.nodes[id]
}

// heard records a valid message of any kind, and reports whether it is from the current process of its node. A new
// process has forgotten all agreements, and may run another release or another number of shards.
func (s *shardLinks) heard(m *membership.Frame) bool {
	n := s.node(m.From())
	if m.Boot < n.boot {
		return false
	}
	if m.Boot > n.boot {
		old := n.links
		*n = peerNode{boot: m.Boot}
		s.all = slices.DeleteFunc(s.all, func(l *shardLink) bool { return l.node == m.From() })
		for _, l := range old {
			if l != nil {
				l.dropGroups(false)
			}
		}
	}
	n.heardAt = *s.now
	return true
}

// linkOf returns the link to the shard that has a group on another node, if that shard is heard. Otherwise it returns
// nil, and makes sure that the shard gets a heartbeat.
func (s *shardLinks) linkOf(node membership.NodeID, id vsr.GroupID) *shardLink {
	n := s.node(node)
	if len(n.links) == 0 {
		if !n.probed {
			n.probed = true
			s.sendHeartbeat(&shardLink{node: node}, id)
		}
		return nil
	}
	if l := s.link(node, uint32(uint64(id)%uint64(len(n.links)))); l.ack > 0 && *s.now-l.heardAt < s.timeout {
		return l
	}
	return nil
}

// link returns the link to a shard, and creates it if necessary.
func (s *shardLinks) link(node membership.NodeID, shard uint32) *shardLink {
	n := &s.nodes[node]
	if n.links[shard] == nil {
		n.links[shard] = &shardLink{node: node, shard: shard, groups: map[vsr.GroupID]*quiescer{}}
		s.all = append(s.all, n.links[shard])
	}
	return n.links[shard]
}

// tick ends the agreements with shards that have been silent for an election timeout, and sends heartbeats if they are
// due.
func (s *shardLinks) tick(due bool) {
	if due {
		s.sentAt = *s.now
	}
	if *s.now >= s.timeout {
		s.silent = membership.Everyone
	}
	for i := range s.known {
		n := &s.nodes[i]
		n.probed = n.probed && !due
		if *s.now-n.heardAt < s.timeout {
			s.silent = s.silent.Without(membership.NodeID(i))
		}
	}
	for _, l := range s.all {
		if len(l.groups) > 0 && *s.now-l.heardAt >= s.timeout {
			s.beginEpoch(l, l.epoch+1, false)
		} else if due {
			s.send(l)
		}
	}
}

// idleTicks returns the number of ticks in which no link can time out, or most if that is less.
func (s *shardLinks) idleTicks(most int) int {
	for _, l := range s.all {
		if len(l.groups) > 0 {
			most = min(most, int(l.heardAt+s.timeout)-int(*s.now)-1)
		}
	}
	return most
}

// reset ends all agreements with all shards.
func (s *shardLinks) reset() {
	for _, l := range s.all {
		s.beginEpoch(l, l.epoch+1, true)
	}
}

// beginEpoch ends all agreements with a shard, in both directions, and tells that shard. alive means that the shard has
// not fallen silent.
func (s *shardLinks) beginEpoch(l *shardLink, epoch uint64, alive bool) {
	l.epoch, l.revoked, l.ack, l.newest = epoch, nil, 0, 0
	l.dropGroups(alive)
	s.send(l)
}

func (l *shardLink) dropGroups(alive bool) {
	for _, id := range slices.Sorted(maps.Keys(l.groups)) {
		l.groups[id].linkEnded(l.node, alive)
	}
	clear(l.groups)
}

// revoke withdraws what a group has declared in its quiesce messages up to the one with this number.
func (s *shardLinks) revoke(l *shardLink, id vsr.GroupID, beat uint64) {
	delete(l.groups, id)
	l.revoked = append(l.revoked, revocation{vsr.Revocation{Group: id, Beat: beat}, s.beat})
}

// send sends a heartbeat over a link. A heartbeat must carry all revocations that are not acknowledged, because it
// confirms every other group. If they do not fit, a new epoch revokes everything.
func (s *shardLinks) send(l *shardLink) {
	if len(l.revoked) > vsr.RevocationsMax {
		s.beginEpoch(l, l.epoch+1, true)
		return
	}
	s.sendHeartbeat(l, vsr.GroupID(len(s.nodes[l.node].links))+vsr.GroupID(l.shard)) // 0 would select the metadata
}

// sendHeartbeat sends a heartbeat to the shard that would have a group with the id via.
func (s *shardLinks) sendHeartbeat(l *shardLink, via vsr.GroupID) {
	m := s.message(vsr.MessageShardHeartbeat, l)
	m.Boot, m.Group = s.cfg.Boot, via
	for _, r := range l.revoked {
		m.Data = r.Append(m.Data)
	}
	s.cfg.Network.Send(membership.NewFrame(s.cfg.Node, l.node, m))
}

// message returns a message for a link, with the next number. The caller addresses it.
func (s *shardLinks) message(kind vsr.MessageKind, l *shardLink) vsr.Message {
	s.beat++
	return vsr.Message{
		Kind: kind, Beat: s.beat, Echo: s.nodes[l.node].boot,
		Rest: &vsr.Rest{Link: vsr.ShardLink{Shard: s.cfg.Shard, Shards: s.cfg.Shards, Epoch: l.epoch, Ack: l.ack}},
	}
}

// onHeartbeat processes a valid heartbeat. Only a new one counts: the network may deliver an old one long after its
// sender has failed, or after a later one has revoked a group.
func (s *shardLinks) onHeartbeat(m *membership.Frame) {
	if !s.heard(m) {
		return
	}
	n := &s.nodes[m.From()]
	if len(n.links) == 0 {
		n.links = make([]*shardLink, m.Link.Shards)
	}
	if int(m.Link.Shards) != len(n.links) {
		return
	}
	l := s.link(m.From(), m.Link.Shard)
	if m.Echo != s.cfg.Boot { // it is meant for an earlier process of this node
		return
	}
	if m.Link.Epoch > l.epoch {
		s.beginEpoch(l, m.Link.Epoch, true)
	}
	if m.Link.Epoch < l.epoch || m.Beat <= l.newest {
		return
	}
	for r := range m.Revocations() {
		if q := l.groups[r.Group]; q != nil {
			q.revoked(m.From(), r.Beat)
		}
	}
	l.ack, l.newest, l.heardAt = m.Beat, m.Beat, *s.now
	l.revoked = slices.DeleteFunc(l.revoked, func(r revocation) bool { return r.after < m.Link.Ack })
}

// accepts reports whether a quiesce message may start an agreement. It must not if a later heartbeat has overtaken it,
// because that heartbeat may have carried its revocation, which the sender does not repeat once it is acknowledged.
func (s *shardLinks) accepts(l *shardLink, m *vsr.Message) bool {
	if m.Echo != s.cfg.Boot || m.Link.Shard != l.shard || m.Link.Epoch != l.epoch || m.Beat <= l.ack {
		return false
	}
	l.newest = max(l.newest, m.Beat)
	return true
}
