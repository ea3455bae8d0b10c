package classic

import "galgo/internal/protocol/iggy/wire"

// ClientRequest asks for a connection: [u32 id].
type ClientRequest struct{ ClientID uint32 }

func DecodeClientRequest(g Generation, body []byte) (ClientRequest, error) {
	r := read(g, "client", body)
	return result(&r, ClientRequest{ClientID: r.Uint32("client id")})
}

// DecodeSnapshotRequest reads the body, which is the same in all dialects.
func DecodeSnapshotRequest(_ Generation, body []byte) (wire.GetSnapshotRequest, error) {
	return wire.DecodeGetSnapshotRequest(body)
}
