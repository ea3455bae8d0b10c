package kafka

import (
	"bytes"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/protocol/kafka/records"
)

func FuzzStripRecords(f *testing.F) {
	for version := range int16(produceTopicIDsFrom + 1) {
		frame := func(size int) []byte {
			t := kmsg.ProduceRequestTopic{Topic: "t", Partitions: []kmsg.ProduceRequestTopicPartition{{Records: make([]byte, size)}, {Partition: 1, Records: make([]byte, size)}}}
			q := &kmsg.ProduceRequest{Version: version, TransactionID: new("x"), Topics: []kmsg.ProduceRequestTopic{t, t}}
			return kmsg.NewRequestFormatter(kmsg.FormatterClientID("c")).AppendRequest(nil, q, 1)[lengthSize:]
		}
		if got, ok := stripRecords(bytes.NewReader(frame(200))); !ok || !bytes.Equal(got, frame(records.HeaderSize)) {
			f.Errorf("version %d: %x, want %x", version, got, frame(records.HeaderSize))
		}
		f.Add(frame(200))
	}
	f.Fuzz(func(t *testing.T, frame []byte) {
		if stripped, ok := stripRecords(bytes.NewReader(frame)); ok && len(stripped) > len(frame) {
			t.Errorf("%d bytes have become %d", len(frame), len(stripped))
		}
	})
}
