package peer

import (
	"context"

	"galgo/internal/vsr"
)

// lastKinds has the highest kind of frame of each earlier version of the protocol.
var lastKinds = [VersionNodes]vsr.MessageKind{
	VersionMin: vsr.MessageHeaders, VersionSequences: vsr.MessageHash, VersionBundles: vsr.MessageHash, VersionQuiesce: vsr.MessageShardHeartbeat,
}

// knownIn reports whether a peer with this protocol version can decode the entry. A peer closes the
// connection when it receives an unknown kind of frame.
func (e *entry) knownIn(version uint16) bool {
	if e.kind == recordGeneration {
		return version >= VersionEncrypted
	}
	return version >= VersionNodes || e.kind != recordFrame || e.message.Kind <= lastKinds[version]
}

// setVersion records the protocol version that a handshake has negotiated.
func (k *link) setVersion(version uint16) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.version = version
}

// shouldConnect reports whether the channel should be connected. Those after Bulk follow the control channel, whose handshake tells
// whether the peer knows them.
func (o *outgoing) shouldConnect() bool {
	s := o.link.links.Status(o.link.id)
	return o.channel <= Bulk || s.Accepted && s.Version >= VersionNodes
}

// awaitShouldConnect waits until shouldConnect holds. It returns false if ctx ends.
func (o *outgoing) awaitShouldConnect(ctx context.Context) bool {
	for ctx.Err() == nil && !o.shouldConnect() {
		select {
		case <-ctx.Done():
		case <-o.retry:
		}
	}
	return ctx.Err() == nil
}
