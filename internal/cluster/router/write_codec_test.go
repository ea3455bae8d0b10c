package router

import (
	"testing"

	"galgo"
	"galgo/internal/partition"
)

func TestGoldenWrites(t *testing.T) {
	u64 := func(n byte) string { return string([]byte{n, 7: 0}) }
	header := partition.WriteHeader{Group: 1, Client: galgo.ClientID{2}, Request: 3, User: 4, Born: 5, Member: galgo.ClientID{6}, Seen: 7}
	guarded := header
	guarded.Generation, guarded.HasGeneration = 11, true
	layout := func(kind, key, offset, flags, ownerEpoch byte) string {
		return u64(1) + string([]byte{kind, key, 0, 0, 0}) + u64(offset) + string([]byte{flags}) +
			u64(2) + u64(0) + u64(3) + u64(4)[:4] + u64(5) + u64(6) + u64(0) + u64(7) + u64(ownerEpoch)
	}
	store := partition.StoreOffset{Kind: galgo.ConsumerSingle, Monotone: true, Key: 8, Offset: 9, OwnerEpoch: 10}
	for _, c := range []struct {
		header  partition.WriteHeader
		body    partition.WriteBody
		subject uint8
		want    string
	}{
		{header, store, 3, layout(1, 8, 9, 2, 10)}, // as nodes below level 3 read it
		{guarded, store, 3, layout(1, 8, 9, 2, 10) + u64(11)},
		{header, partition.DeleteOffset{Kind: galgo.ConsumerGroup, Key: 8, OwnerEpoch: 10}, 4, layout(2, 8, 0, 0, 10)},
		{guarded, partition.RevertOffset{Kind: galgo.ConsumerGroup, Key: 8, Op: 9, OwnerEpoch: 10}, 3, layout(2, 8, 9, 4, 10) + u64(11)},
		{header, partition.Fence{Key: 8, OwnerEpoch: 10}, 6, layout(2, 8, 0, 0, 10)},
		{guarded, partition.DeleteRecords{Below: 9}, 16, layout(0, 0, 9, 0, 0) + u64(11)},
		{header, partition.ReadBarrier{}, 17, layout(0, 0, 0, 0, 0)},
		{header, partition.ReadBarrier{AfterQueued: true}, 17, layout(0, 0, 0, 2, 0)},
		{header, partition.TransactionEnd{Begun: 8, Decided: 9, Committed: true}, 18, layout(0, 0, 0, 0, 0) + u64(8) + u64(9) + "\x01"},
	} {
		subject, _ := wireFormOf(c.body)
		if got := appendWrite(nil, &c.header, c.body); string(got) != c.want || subject != c.subject || !isWrite(subject) {
			t.Errorf("%T has subject %d and the bytes %x, want %d and %x", c.body, subject, got, c.subject, c.want)
		}
		if h, body, err := decodeWrite(c.subject, []byte(c.want)); h != c.header || body != c.body || err != nil {
			t.Errorf("%T decodes to %+v, %+v, %v", c.body, h, body, err)
		}
	}
}
