package peer

import "galgo/internal/vsr"

// lastKindOfVersion1 is the highest kind of frame that version 1 of the links knows.
const lastKindOfVersion1 = vsr.MessageHeaders

// knownIn reports whether a peer that speaks this version can read the entry. It would end the
// connection at one that it cannot read.
func (e *entry) knownIn(version uint16) bool {
	return version > 1 || e.kind != recordFrame || e.message.Kind <= lastKindOfVersion1
}

// setVersion notes the version of a handshake with the peer.
func (k *link) setVersion(version uint16) {
	k.mu.Lock()
	defer k.mu.Unlock()
	k.version = version
}
