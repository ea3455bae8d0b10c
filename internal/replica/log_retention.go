package replica

import (
	"slices"

	"galgo/internal/vsr"
)

// retentionTimeouts is the number of repair timeouts for which a peer's request keeps the log.
const retentionTimeouts = 10

const _ = uint(vsr.DeclinedTimeouts - retentionTimeouts - 1)

// LogRetention delays the release of a group's log while a peer is catching up from it.
//
// A peer installs a checkpoint and then requests the ops above it. If this replica has taken its next
// checkpoint meanwhile and released those ops, the peer needs another checkpoint, and under lasting
// writes that may never end. The same holds for a long log repair. So each request of a peer keeps
// the log that the peer needs next. A dead or hopelessly slow peer must not fill the disk: the log is
// kept only for a short time after the last request, and only up to a size.
type LogRetention struct {
	host  *Host
	peers []peerNeed       // of the nodes that have made a request
	kept  []keptCheckpoint // durable checkpoints whose log is not released yet, oldest first
}

// peerNeed says that a peer needs the ops above op, unless the tick until has passed.
type peerNeed struct {
	node  uint8
	op    vsr.Op
	until uint64
}

type keptCheckpoint struct {
	head    vsr.Header
	written int64 // see Release
}

// observe learns from a message what its sender needs.
func (r *LogRetention) observe(m *vsr.Message) {
	at := slices.IndexFunc(r.peers, func(p peerNeed) bool { return p.node == m.From })
	op, acknowledges, ok := progressOf(m)
	switch {
	case m.Kind == vsr.MessageRequestChunk: // The peer will go on from the checkpoint that it is fetching.
		op = m.Offer.Op
	case !ok, acknowledges && at < 0:
		return
	case m.Kind == vsr.MessagePrepareOk:
		r.peers[at].op = op
		return
	case acknowledges:
		r.peers[at].op = max(r.peers[at].op, op)
		return
	case m.Kind == vsr.MessageRequestPrepares: // Responses to earlier requests may get lost.
		op -= min(op, 2*vsr.HeadersMax-1)
	}
	if at < 0 {
		at, r.peers = len(r.peers), append(r.peers, peerNeed{})
	}
	r.peers[at] = peerNeed{m.From, op, r.host.now + retentionTimeouts*uint64(r.host.cfg.Timing.Repair())}
}

// needed reports whether a peer needs an op up to and including op.
func (r *LogRetention) needed(op vsr.Op) bool {
	for _, p := range r.peers {
		if p.op < op && r.host.now < p.until {
			return true
		}
	}
	return false
}

// Release returns the newest durable checkpoint up to which the log may be released now, or false if
// there is none. newest is the group's newest durable checkpoint. written counts the bytes that the
// log has ever taken. A checkpoint is no longer held back once written has grown by limit since it
// became durable, so a limit of 0 releases everything.
func (r *LogRetention) Release(newest vsr.Header, written, limit int64) (upTo vsr.Header, ok bool) {
	if limit == 0 || !r.needed(newest.Op) {
		r.kept = nil
		return newest, true
	}
	if n := len(r.kept); n == 0 || r.kept[n-1].head.Op < newest.Op {
		r.kept = append(r.kept, keptCheckpoint{newest, written})
	}
	for r.Due(written, limit) {
		upTo, ok, r.kept = r.kept[0].head, true, r.kept[1:]
	}
	return upTo, ok
}

// Due reports whether Release would return a checkpoint that it has held back.
func (r *LogRetention) Due(written, limit int64) bool {
	return r.Retaining() && (written-r.kept[0].written >= limit || !r.needed(r.kept[0].head.Op))
}

// Retaining reports whether Release has held a checkpoint back, and must be called again.
func (r *LogRetention) Retaining() bool { return len(r.kept) > 0 }
