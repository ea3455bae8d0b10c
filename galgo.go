// Package galgo has the types that clients and servers of galgo share: identifiers, messages,
// consumers, permissions, topic options and error codes. To connect to a server, use package
// galgo/client.
//
// Times are microseconds since the Unix epoch, durations are microseconds and sizes are bytes,
// unless a name says otherwise.
//
// The package has only values: it does no I/O, reads no clock, starts no goroutine, and imports
// only the standard library.
package galgo

import "encoding/hex"

// NameMax is the maximum length in bytes of the name of a stream, topic, group or token; the
// minimum is 1. Names are UTF-8, case-sensitive, and stored as received.
const NameMax = 255

// Bounds of user names and passwords in bytes. Those of names hold for root, and for users that Iggy's clients create.
// Other user names have 1 to NameMax bytes.
const (
	UsernameMin = 3
	UsernameMax = 50
	PasswordMin = 3
	PasswordMax = 100
)

// Never is an expiry or a size without a limit.
const Never = ^uint64(0)

// ServerDefault is an expiry or a size that the server chooses.
const ServerDefault = 0

// ClientID is the random id by which a server identifies a client across reconnects. It is not a
// secret, and it is not the connection number in lists of clients.
type ClientID [16]byte

// IsZero reports whether id is zero, which no client has.
func (id ClientID) IsZero() bool { return id == ClientID{} }

// String returns the id in hexadecimal, in byte order.
func (id ClientID) String() string { return hex.EncodeToString(id[:]) }

// CompressionAlgorithm says how the server compresses the messages of a topic that it stores.
// Clients send and poll them uncompressed; only Kafka's consumers may get them compressed.
type CompressionAlgorithm uint8

// The compression algorithms of a topic.
const (
	CompressionNone CompressionAlgorithm = 1
	CompressionGzip CompressionAlgorithm = 2
)

// String returns the name of the algorithm, as in the topic option.
func (a CompressionAlgorithm) String() string {
	switch a {
	case CompressionNone:
		return "none"
	case CompressionGzip:
		return "gzip"
	}
	return "unknown"
}

// UserStatus says whether a user may log in.
type UserStatus uint8

// The states of a user.
const (
	UserActive   UserStatus = 1
	UserInactive UserStatus = 2
)

// String returns the name of the status.
func (s UserStatus) String() string {
	switch s {
	case UserActive:
		return "active"
	case UserInactive:
		return "inactive"
	}
	return "unknown"
}

// Ack says when the server acknowledges a request that stores or deletes an offset.
type Ack uint8

// The acknowledgement levels.
const (
	AckNone   Ack = 0 // when the primary has applied it
	AckQuorum Ack = 1 // when it is replicated to a quorum
)
