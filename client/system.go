package client

import (
	"context"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
)

// Stats are statistics of a server. Sizes are in bytes, usages in percent.
type Stats struct {
	ProcessID           uint32
	CPUUsage            float32 // of the server's process
	TotalCPUUsage       float32 // of the machine
	MemoryUsage         uint64  // of the server's process
	TotalMemory         uint64
	AvailableMemory     uint64
	RunTime             uint64 // µs
	StartTime           uint64 // µs since the epoch
	ReadBytes           uint64
	WrittenBytes        uint64
	MessagesSize        uint64
	StreamsCount        uint32
	TopicsCount         uint32
	PartitionsCount     uint32
	SegmentsCount       uint32
	MessagesCount       uint64
	ClientsCount        uint32
	ConsumerGroupsCount uint32
	Hostname            string
	OSName              string
	OSVersion           string
	KernelVersion       string
	ServerVersion       string
	ServerSemver        uint32 // 1.2.3 is 1002003; 0 is unknown
	CacheMetrics        []CacheMetric
	ThreadsCount        uint32
	FreeDiskSpace       uint64
	TotalDiskSpace      uint64
}

// Append appends the wire encoding of s to b.
func (s Stats) Append(b []byte) []byte { return statsToWire(s).Append(b) }

// CacheMetric is the cache statistics of a partition. A galgo server reports none.
type CacheMetric struct {
	StreamID    uint32
	TopicID     uint32
	PartitionID uint32
	Hits        uint64
	Misses      uint64
	HitRatio    float32
}

// ClientInfo is a connection to a server.
type ClientInfo struct {
	ClientID    uint32 // number of the connection on its node, from 1
	UserID      uint32 // UserIDNone before the login
	Transport   ConnectionTransport
	Address     string // of the client, ip:port
	GroupsCount uint32 // consumer groups that the client is a member of
}

// UserIDNone is the user of a connection that has not logged in.
const UserIDNone = 0xFFFFFFFF

// ConnectionTransport is the transport of a connection to a server. It does not show whether TLS is
// used.
type ConnectionTransport uint8

// The transports of connections.
const (
	ConnectionTCP       ConnectionTransport = 1
	ConnectionQUIC      ConnectionTransport = 2
	ConnectionHTTP      ConnectionTransport = 3
	ConnectionWebSocket ConnectionTransport = 4
)

// String returns the name of the transport.
func (t ConnectionTransport) String() string { return wire.Transport(t).String() }

// ClientDetails is a connection and the consumer groups that it is a member of.
type ClientDetails struct {
	ClientInfo
	Groups []GroupMembership
}

// Append appends the wire encoding of d to b, with the length of Groups as GroupsCount.
func (d ClientDetails) Append(b []byte) []byte { return clientDetailsToWire(d).Append(b) }

// GroupMembership is a consumer group that a client is a member of.
type GroupMembership struct {
	StreamID uint32
	TopicID  uint32
	GroupID  uint32
}

// SnapshotSection selects a part of the diagnostic archive that [Client.Snapshot] returns.
type SnapshotSection uint8

// The sections of snapshots. SnapshotAll cannot be combined with others.
const (
	SnapshotFilesystem   SnapshotSection = 1
	SnapshotProcesses    SnapshotSection = 2
	SnapshotResources    SnapshotSection = 3
	SnapshotTest         SnapshotSection = 4
	SnapshotServerLogs   SnapshotSection = 5
	SnapshotServerConfig SnapshotSection = 6
	SnapshotAll          SnapshotSection = 100
)

// SnapshotMethod is the ZIP compression method of a diagnostic snapshot.
type SnapshotMethod uint8

// The methods that a galgo server supports.
const (
	SnapshotStored   SnapshotMethod = 1 // not compressed
	SnapshotDeflated SnapshotMethod = 2
)

// OptionDescription describes an option of topics, streams or users.
type OptionDescription struct {
	Key         string
	Default     galgo.Value
	Description string
}

// Ping checks that the server responds. It needs no login.
func (c *Client) Ping(ctx context.Context) error {
	return c.change(ctx, "ping", wire.CommandPing, nil)
}

// Stats reads the server's statistics.
func (c *Client) Stats(ctx context.Context) (Stats, error) {
	return query(ctx, c, "stats", wire.CommandGetStats, nil, decodeAs(wire.DecodeStats, statsOf))
}

// Snapshot returns a ZIP archive with diagnostics of the server. The server makes one at a
// time, and leaves out what it cannot collect.
func (c *Client) Snapshot(ctx context.Context, method SnapshotMethod, sections ...SnapshotSection) ([]byte, error) {
	body := wire.GetSnapshotRequest{
		Compression: wire.SnapshotCompression(method),
		Types:       each(sections, func(s SnapshotSection) wire.SnapshotType { return wire.SnapshotType(s) }),
	}
	return query(ctx, c, "snapshot", wire.CommandGetSnapshot, body, func(b []byte) ([]byte, error) { return b, nil })
}

// DescribeOptions lists the options of a scope: topics, streams or users.
func (c *Client) DescribeOptions(ctx context.Context, scope galgo.OptionScope) ([]OptionDescription, error) {
	return query(ctx, c, "describe options", wire.CommandDescribeOptions, wire.DescribeOptionsRequest{Scope: scope},
		decodeAs(wire.DecodeOptionDescriptions, optionsOf))
}

// Me returns the server's description of this connection: its user, address and consumer groups.
func (c *Client) Me(ctx context.Context) (ClientDetails, error) {
	return query(ctx, c, "me", wire.CommandGetMe, nil, decodeAs(wire.DecodeClientDetails, clientDetailsOf))
}

// Clients lists the connections of the server that this client is connected to.
func (c *Client) Clients(ctx context.Context) ([]ClientInfo, error) {
	return query(ctx, c, "list clients", wire.CommandGetClients, nil, decodeAs(wire.DecodeClients, clientsOf))
}

// ClientByID reads a connection by its ClientID. If no connection has that id, the error has
// CodeClientNotFound.
func (c *Client) ClientByID(ctx context.Context, id uint32) (ClientDetails, error) {
	return get(ctx, c, describe("get client", id), wire.CommandGetClient, wire.GetClientRequest{ClientID: id},
		galgo.CodeClientNotFound, decodeAs(wire.DecodeClientDetails, clientDetailsOf))
}
