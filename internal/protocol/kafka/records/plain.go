package records

import (
	"encoding/binary"
	"hash/crc32"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Plain is a record that the server makes up itself. A nil value is a tombstone.
type Plain struct {
	Key, Value []byte
	Time       int64 // ms
}

// AppendPlain appends an uncompressed batch with consecutive offsets from base. It appends nothing for no records.
func AppendPlain(b []byte, base int64, list []Plain) []byte {
	if len(list) == 0 {
		return b
	}
	header := kmsg.RecordBatch{
		FirstOffset: base, PartitionLeaderEpoch: -1, Magic: magic, LastOffsetDelta: int32(len(list) - 1), NumRecords: int32(len(list)),
		FirstTimestamp: list[0].Time, ProducerID: -1, ProducerEpoch: -1, FirstSequence: -1,
	}
	var body []byte
	for i, r := range list {
		header.MaxTimestamp = max(header.MaxTimestamp, r.Time)
		body = binary.AppendVarint(append(body[:0], 0), r.Time-header.FirstTimestamp) // after the attributes
		body = appendBytes(appendBytes(binary.AppendVarint(body, int64(i)), r.Key), r.Value)
		header.Records = appendBytes(header.Records, append(body, 0)) // with no headers
	}
	header.Length = int32(HeaderSize - atLeaderEpoch + len(header.Records))
	start := len(b)
	b = header.AppendTo(b)
	be.PutUint32(b[start+atCRC:], crc32.Checksum(b[start+atAttributes:], castagnoli))
	return b
}
