// Package galgo has the types that clients and servers of galgo share: identifiers,
// messages, consumers, permissions, topic options and error codes. To connect to a server,
// use the package galgo/client.
//
// Times are microseconds since the Unix epoch, durations are microseconds and sizes are
// bytes, unless a name says otherwise.
//
// The package has values only: no I/O, clock or goroutine, and no import beyond the standard
// library. internal/protocol/iggy/wire encodes the values.
//
//   - identifier.go, producing.go, consuming.go: what a send and a poll are made of
//   - options.go, value.go: options of topics, and typed values of options and headers
//   - permissions.go: what users may do
//   - error.go, codes.go, code_table.go: errors, their codes and what those mean
//   - text.go: sizes and durations as people write them
//   - hash.go: the hash that maps keys to partitions
package galgo

import "encoding/hex"

// NameMax is the most bytes of the name of a stream, topic, group or token; a name has at
// least 1. Names are UTF-8, case-sensitive, and stored as received.
const NameMax = 255

// Bounds of user names and passwords in bytes.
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

// ClientID is the random id by which a server recognises a client after it has connected
// again. It is not a secret, and not the number in lists of clients.
type ClientID [16]byte

// IsZero reports whether id is zero, which no client has.
func (id ClientID) IsZero() bool { return id == ClientID{} }

// String is the id in hexadecimal, in the order of its bytes.
func (id ClientID) String() string { return hex.EncodeToString(id[:]) }

// CompressionAlgorithm says how the producers of a topic compress payloads. The server
// stores it for clients, and compresses nothing itself.
type CompressionAlgorithm uint8

// The compression algorithms of a topic.
const (
	CompressionNone CompressionAlgorithm = 1
	CompressionGzip CompressionAlgorithm = 2
)

// String is the name of the algorithm, as the topic option has it.
func (a CompressionAlgorithm) String() string {
	switch a {
	case CompressionNone:
		return "none"
	case CompressionGzip:
		return "gzip"
	}
	return "unknown"
}

// UserStatus says whether a user may sign in.
type UserStatus uint8

// The states of a user.
const (
	UserActive   UserStatus = 1
	UserInactive UserStatus = 2
)

// String is the status in a word.
func (s UserStatus) String() string {
	switch s {
	case UserActive:
		return "active"
	case UserInactive:
		return "inactive"
	}
	return "unknown"
}

// Ack says when the server answers a request that stores or deletes an offset.
type Ack uint8

// The ways to acknowledge.
const (
	AckNone   Ack = 0 // when the primary has applied it
	AckQuorum Ack = 1 // when it is replicated to a quorum
)
