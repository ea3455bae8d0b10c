package wire

import (
	"strconv"

	"galgo"
	"galgo/internal/message/codec"
)

// SnapshotCompression is the method of a snapshot's ZIP entries.
type SnapshotCompression uint8

// The compression methods of snapshots.
const (
	SnapshotStored   SnapshotCompression = 1
	SnapshotDeflated SnapshotCompression = 2
	SnapshotBzip2    SnapshotCompression = 3
	SnapshotZstd     SnapshotCompression = 4
	SnapshotLzma     SnapshotCompression = 5
	SnapshotXz       SnapshotCompression = 6
)

// SnapshotType is an entry of a snapshot.
type SnapshotType uint8

// The entries of a snapshot. SnapshotAll cannot be combined with others.
const (
	SnapshotFilesystem   SnapshotType = 1
	SnapshotProcesses    SnapshotType = 2
	SnapshotResources    SnapshotType = 3
	SnapshotTest         SnapshotType = 4
	SnapshotServerLogs   SnapshotType = 5
	SnapshotServerConfig SnapshotType = 6
	SnapshotAll          SnapshotType = 100
)

// GetSnapshotRequest asks for a ZIP archive about the server: [u8 compression]
// [u8 count][u8 type]*.
type GetSnapshotRequest struct {
	Compression SnapshotCompression
	Types       []SnapshotType // at most 255
}

func (r GetSnapshotRequest) Append(b []byte) []byte {
	b = append(b, byte(r.Compression))
	types := make([]byte, len(r.Types))
	for i, t := range r.Types {
		types[i] = byte(t)
	}
	return codec.AppendBytes8(b, types)
}

// DecodeGetSnapshotRequest reads the body; it refuses unknown codes, and SnapshotAll combined with other types.
func DecodeGetSnapshotRequest(body []byte) (GetSnapshotRequest, error) {
	c := codec.NewReader("snapshot", body)
	r := GetSnapshotRequest{Compression: SnapshotCompression(c.Uint8("compression"))}
	if r.Compression < SnapshotStored || r.Compression > SnapshotXz {
		c.Fail("compression", "unknown method "+strconv.Itoa(int(r.Compression)))
	}
	types := c.Bytes8("types")
	for _, t := range types {
		kind := SnapshotType(t)
		known := kind >= SnapshotFilesystem && kind <= SnapshotServerConfig || kind == SnapshotAll && len(types) == 1
		if !known {
			c.Fail("types", "unknown type "+strconv.Itoa(int(t))+", or all combined with other types")
		}
		r.Types = append(r.Types, kind)
	}
	if c.Err() != nil {
		return GetSnapshotRequest{}, c.Err()
	}
	return r, nil
}

// DescribeOptionsRequest asks for the options of topics, streams or users: [u8 scope].
type DescribeOptionsRequest struct{ Scope galgo.OptionScope }

func (r DescribeOptionsRequest) Append(b []byte) []byte { return append(b, byte(r.Scope)) }

// DecodeDescribeOptionsRequest reads the body; an unknown scope is refused.
func DecodeDescribeOptionsRequest(body []byte) (DescribeOptionsRequest, error) {
	c := codec.NewReader("describe options", body)
	scope := galgo.OptionScope(c.Uint8("scope"))
	if scope < galgo.ScopeTopic || scope > galgo.ScopeUser {
		c.Fail("scope", "unknown scope "+strconv.Itoa(int(scope)))
	}
	if c.Err() != nil {
		return DescribeOptionsRequest{}, c.Err()
	}
	return DescribeOptionsRequest{Scope: scope}, nil
}

// GetClientRequest asks for a connection: [u32 id], the number shown in lists.
type GetClientRequest struct{ ClientID uint32 }

func (r GetClientRequest) Append(b []byte) []byte { return le.AppendUint32(b, r.ClientID) }

func DecodeGetClientRequest(body []byte) (GetClientRequest, error) {
	c := codec.NewReader("get client", body)
	r := GetClientRequest{ClientID: c.Uint32("client id")}
	return r, c.Err()
}
