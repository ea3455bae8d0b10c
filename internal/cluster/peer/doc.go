// Package peer connects the nodes of a cluster. Its TCP connections carry the frames of the
// consensus core (internal/vsr), and questions from one node to another with their answers.
//
// Every node dials every other node twice, once for each lane. It writes only to connections
// that it dialed, and reads only from those that it accepted. So there is never a duplicate
// connection to choose from. The control lane carries the short messages of elections and
// acknowledgements. The bulk lane carries bodies, which therefore cannot delay them.
//
// Frames may be lost: a frame is dropped when there is no connection or its queue is full, and
// the core repeats what matters. A question ends with an answer, with ErrNotSent when it was
// certainly not sent, or with ErrLost when nobody knows whether it was handled.
//
// Start with Links in links.go: it puts the rest together.
//
// A connection begins:
//
//	dial.go       dials a lane again and again, and writes to it
//	dial_host.go  looks a host up, and tries its addresses
//	accept.go     accepts connections, and reads from them
//	lobby.go      limits connections that have not finished the handshake
//	handshake.go  the handshake, both sides
//	hello.go      its messages, byte by byte
//	auth.go       proofs that both sides know the shared secret
//	tls.go        TLS below the handshake
//	refusals.go   logs each kind of refused connection once
//	dead_peer_*   has the system close a connection whose other end is gone
//
// A connection carries records:
//
//	record.go     their kinds and bytes
//	queue.go      what waits to be written to a lane, by priority; ring.go below it
//	calls.go      questions that wait for their answers
package peer
