package peer

import (
	"encoding/binary"
	"errors"
	"fmt"

	"galgo/internal/vsr/membership"
)

// ErrStopped is the ErrNotSent of a probe whose peer has refused the last connection: its machine is
// reachable, and its process does not run.
var ErrStopped = fmt.Errorf("%w: the node refuses connections", ErrNotSent)

// errReset is the cause with which Reset closes a connection.
var errReset = errors.New("peer: this node is isolated, and has discarded the requests that it had not delivered")

// Probe is Call for the failure detector. A probe is exempt from the limits on requests, and goes ahead of
// them, or a busy peer would look like a dead one. The caller limits its probes, and must cancel those that
// get no response: a peer drops its responses until it has dialed this node.
func (l *Links) Probe(to membership.NodeID, done func(response []byte, err error)) (cancel func()) {
	out, id := l.peers[to].out[Control], l.calls.beginUnlimited(to, done)
	if !out.queue.force(dataEntry(recordCall, append(binary.LittleEndian.AppendUint64(nil, id), SubjectProbe), nil), priorityResponse) {
		err := ErrNotSent
		if out.refused.Load() {
			err = ErrStopped
		}
		l.calls.finish(to, id, nil, err)
	}
	return func() { l.calls.end(id) }
}

// Reset discards the writes that this node has forwarded to a peer and that have not arrived yet, by resetting
// their connection. Otherwise TCP would deliver them when a cut link heals, perhaps after their clients have
// made later writes through another node.
func (l *Links) Reset(to membership.NodeID) {
	k := l.peers[to]
	k.mu.Lock()
	defer k.mu.Unlock()
	if cut := k.dialed[Bulk].cut; cut != nil {
		cut(errReset)
	}
}
