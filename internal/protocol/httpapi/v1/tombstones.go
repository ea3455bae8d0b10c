package v1

import (
	"fmt"
	"net/http"
	"slices"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/message/record"
	"galgo/internal/protocol/httpapi"
)

// spreadMax limits the memory for the copies of a request's tombstones, in bytes.
const spreadMax = 8 << 20

// tombstoneSpread says where the tombstones go that name no partition. A tombstone deletes its key only in its own
// partition. One too many harms a consumer that merges partitions, so they follow the keys as far as those can be found.
type tombstoneSpread struct {
	copies  map[*outgoing][]uint32 // partitions, which may include that of the hash
	note    string
	refusal error
}

func (s *sending) isHashedTombstone(m *outgoing) bool {
	return s.isHashed(m) && record.IsTombstone(m.Payload, m.UserHeaders)
}

func (r *request) planTombstones(s *sending, to broker.Partitioner) (spread tombstoneSpread) {
	keys, wanted := map[*outgoing]string{}, map[string]bool{}
	for i := range s.messages {
		if m := &s.messages[i]; s.isHashedTombstone(m) {
			var tombstone record.Record
			tombstone.Read(m.UserHeaders)
			keys[m] = string(tombstone.Key)
			wanted[keys[m]] = true
		}
	}
	if len(keys) == 0 {
		return spread
	}
	found := httpapi.FindSuspects(r.Request, galgo.NamedID(r.path.Stream), galgo.NamedID(r.path.Topic), to, wanted)
	size, copies := 0, map[*outgoing][]uint32{}
	for m, key := range keys {
		copies[m] = slices.Concat(found.Holders[key], found.Suspects)
		if size += (messageCost + len(m.UserHeaders)) * len(copies[m]); size > spreadMax {
			spread.refusal = httpapi.Refuse(http.StatusRequestEntityTooLarge, "the keys may be outside the partitions of the topic's key hash, and the copies of their tombstones exceed %d MiB", spreadMax>>20).
				Advise("send fewer at a time, or give each its partition")
			return spread
		}
	}
	if size == 0 {
		return spread
	}
	spread = tombstoneSpread{copies, "The tombstones also went to the other partitions that have their keys.", r.ReserveGrowth(size)}
	if len(found.Suspects) > 0 {
		spread.note = fmt.Sprintf("The tombstones also went to the partitions that could not be searched for their keys (%d of %d). "+
			"A consumer that merges partitions may get those after a later value; naming the partition avoids that.", len(found.Suspects), to.Partitions)
	}
	return spread
}
