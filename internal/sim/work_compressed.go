package sim

import (
	"cmp"
	"encoding/binary"
	"math"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/vsr"
)

// simulatedCodec has the same output on every CPU architecture, as a seed's run must. Snappy does not.
const simulatedCodec = compression.Zstd

// compresses decides whether a new batch is sent compressed. It draws no random number, so it leaves other runs unchanged.
func (w *world) compresses(serial uint64) bool {
	return w.plan.work.compression && serial%3 > 0
}

// compressed returns a batch as the node that receives it would compress it. Kafka's producers send records, with a codec or without.
func (s *sendRecord) compressed(b batch.Batch) batch.Batch {
	if s.sequence == nil {
		return (*compression.Pool)(nil).Compress(b, simulatedCodec)
	}
	var records []byte
	for it := b.Frames(); it.Next(); {
		value := it.Frame().Payload()
		r := binary.AppendVarint([]byte{0, 0}, int64(it.Index())) // after the attributes and the timestamp delta
		r = appendRecordFields(r, s.key(it.Index()), value)
		if at := s.deliveryHeader(it.Index()); at != nil {
			r = appendRecordFields(binary.AppendVarint(r, 1), []byte(galgo.HeaderDeliverAt), at)
		} else {
			r = append(r, 0)
		}
		records = append(binary.AppendVarint(records, int64(len(r))), r...)
	}
	codec, stored := compression.None, records
	if s.serial%2 == 0 {
		codec, stored = simulatedCodec, simulatedCodec.Compress(nil, records)
	}
	return batch.NewCompressed(batch.Compressed{
		Encoding: batch.EncodingRecords, Codec: uint8(codec), PlainSize: uint32(len(records)), PolledSize: uint32(len(b)),
		Seed: s.serial, BaseTime: 1, MaxTime: 1,
	}, stored, 1000, s.count)
}

func appendRecordFields(r []byte, fields ...[]byte) []byte {
	for _, field := range fields {
		r = append(binary.AppendVarint(r, int64(cmp.Or(len(field), -1))), field...)
	}
	return r
}

// decompressed returns a committed batch as a poll does.
func (m *model) decompressed(g *groupModel, op vsr.Op, b batch.Batch) (_ batch.Batch, err error) {
	if !b.IsCompressed() {
		return b, nil
	}
	m.w.cover.Compressed++
	if compression.IsFromEntry(b) {
		m.w.cover.CompressedAtEntry++
	}
	b, _, err = (*compression.Pool)(nil).Append(nil, b, compression.Selection{To: b.MessageCount(), Bytes: math.MaxInt})
	return b, err
}
