package peer

import "galgo/internal/vsr"

// lastKindOfVersion1 is the highest kind of frame in version 1 of the protocol.
const lastKindOfVersion1 = vsr.MessageHeaders

// knownIn reports whether a peer with this protocol version can decode the entry. A peer closes the
// connection when it receives an unknown kind of frame.
func (e *entry) knownIn(version uint16) bool {
	return version > 1 || e.kind != recordFrame || e.message.Kind <= lastKindOfVersion1
}

// setVersion records the protocol version that a handshake has negotiated.
func (k *link) setVersion(version uint16) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.version = version
}
