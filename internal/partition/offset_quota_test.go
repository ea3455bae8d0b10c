package partition

import (
	"bytes"
	"encoding/hex"
	"testing"

	"galgo"
)

// crowdedRig has room for 4001 offsets. User 1 has the consumer 0, and user 2 as many as it gets.
func crowdedRig(t *testing.T) (r *rig, store func(payer uint64, key uint32, offset uint64) galgo.Code) {
	cfg := smallConfig(newDisk())
	cfg.Consumers = 4001
	r = newRig(t, cfg)
	r.apply(Entry{Operation: OpRaise})
	r.send(2, 1)
	store = func(payer uint64, key uint32, offset uint64) galgo.Code {
		body := StoreOffset{Kind: galgo.ConsumerSingle, Key: key, Offset: offset, Payer: payer}.Append(nil)
		return r.apply(Entry{Operation: OpStoreOffset, Timestamp: earliestBatch*2 + r.m.Op(), Body: body}).Code
	}
	store(1, 0, 0)
	for key := uint32(1); store(2, key, 0) == galgo.CodeOK; key++ {
	}
	r.must(r.save())
	r.must(r.reopen(cfg.Disk))
	return r, store
}

func TestAUserGetsHalfOfTheReserve(t *testing.T) {
	r, store := crowdedRig(t)
	if n, code := r.m.Stats().Snapshot().OffsetsOfUser, store(2, 5000, 0); n != 2000 || code != galgo.CodeTooManyConsumerOffsets {
		t.Fatalf("the user has %d offsets, and one more gives %v", n, code)
	}
	if own, other := store(2, 1, 1), store(1, 5000, 0); own != galgo.CodeOK || other != galgo.CodeOK {
		t.Errorf("its existing consumer gets %v, and another user %v", own, other)
	}
	r.deleteOffset(galgo.ConsumerSingle, 1)
	if code := store(2, 5001, 0); code != galgo.CodeOK {
		t.Errorf("after a deletion: %v", code)
	}
}

func TestAUserMayFillAllButTheReserve(t *testing.T) {
	if first, second := OffsetQuota(0, ConsumersMax), OffsetQuota(0, offsetsReserve); first != 61_440 || second != 2048 {
		t.Errorf("the first user gets %d offsets, and the second %d", first, second)
	}
}

func FuzzOffsetQuotaFormats(f *testing.F) {
	one := []storedOffset{{kind: galgo.ConsumerExternal, key: 2, payer: 5}}
	checkpoint := (&Checkpoint{retired: new(retiredState), consumers: one}).Append(nil)
	f.Add(checkpoint)
	for want, b := range map[string][]byte{
		"010002000000" + "0300000000000000" + "0000000000000000" + "0500000000000000": StoreOffset{Kind: 1, Key: 2, Offset: 3, Payer: 5}.Append(nil),
		"08" + "0500000000000000": append([]byte{checkpoint[4]}, checkpoint[len(checkpoint)-checkpointTrailer-8:][:8]...),
	} {
		if f.Add(b); hex.EncodeToString(b) != want {
			f.Errorf("got %x, want %s", b, want)
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		check := func(v interface{ Append([]byte) []byte }, err error) {
			if err == nil && !bytes.Equal(v.Append(nil), b) {
				t.Errorf("%+v encodes to other bytes", v)
			}
		}
		check(DecodeStoreOffset(b))
		check(DecodeCheckpoint(b))
	})
}
