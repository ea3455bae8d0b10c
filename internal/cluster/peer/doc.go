// Package peer is the transport between the nodes of a cluster. Its TCP connections carry consensus
// messages (frames of package vsr), and requests from one node to another with their responses.
// [Links] is the entry point.
//
// Every node dials every other node once for each [Channel]. After the handshake it writes
// only to connections that it dialed, and reads only from connections that it accepted, so it never
// has to choose between duplicate connections. The control channel carries small messages, such as
// votes and acknowledgements. The bulk channel carries messages with bodies, which therefore cannot
// delay the small ones. A node with many CPUs dials up to three more bulk channels; see [Options.BulkChannels].
//
// The handshake negotiates the protocol version and checks that both nodes have the same cluster ID
// and membership. With a shared secret, each node proves that it knows the secret, and the
// connection continues under TLS, to whose session the proofs are bound. The nodes also exchange boot
// numbers and generations, by which package formation recognizes a replica that runs twice, and a data
// directory that was restored from an old copy.
//
// Once the metadata stores the nodes, a [Table] of their disks takes the place of the configured membership, and peers
// come and go while the links run. A node without an id asks to be admitted with [Join].
//
// Frames may be lost: a frame is dropped if there is no connection or its queue is full, and the
// consensus protocol retransmits what it needs. A request ends with a response, with [ErrNotSent]
// if it was certainly not sent, or with [ErrLost] if its outcome is unknown.
package peer
