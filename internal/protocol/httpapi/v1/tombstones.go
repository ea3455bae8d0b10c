package v1

import (
	"cmp"
	"fmt"
	"net/http"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/protocol/httpapi"
	"galgo/internal/record"
)

// spreadMax limits the memory for the copies of a request's tombstones, in bytes.
const spreadMax = 8 << 20

// tombstoneSpread says where the tombstones go that name no partition. A tombstone deletes its key only in its own
// partition, and a search for the key would cost a read of the topic for each request.
type tombstoneSpread struct {
	everywhere bool
	note       string
	refusal    error
}

func (s *sending) isHashedTombstone(m *outgoing) bool {
	return cmp.Or(s.to.Kind, m.to.Kind) == galgo.PartitioningKey && record.IsTombstone(m.Payload, m.UserHeaders)
}

func (r *request) planTombstones(s *sending, to broker.Partitioner) (spread tombstoneSpread) {
	size := 0
	for i := range s.messages {
		if m := &s.messages[i]; s.isHashedTombstone(m) {
			size += (messageCost + len(m.UserHeaders)) * (int(to.Partitions) - 1)
		}
	}
	if size <= 0 {
		return spread
	}
	switch keys := httpapi.CheckKeys(r.Request, galgo.NamedID(r.path.Stream), galgo.NamedID(r.path.Topic)); {
	case !keys.Compacted, keys.Complete:
	case !keys.Mixed:
		spread.note = "The tombstones went to the partitions of the topic's key hash. Not all of the topic is checked yet for keys in other partitions, which galgo produce --tombstone finds."
	case size > spreadMax:
		spread.refusal = httpapi.Refuse(http.StatusRequestEntityTooLarge, "the topic has keys outside the partitions of its key hash, and copies of the tombstones for all %d partitions exceed %d MiB", to.Partitions, spreadMax>>20).
			Advise("send fewer at a time, or give each its partition")
	default:
		spread.everywhere, spread.refusal = true, r.ReserveGrowth(size)
		spread.note = fmt.Sprintf("The tombstones went to all %d partitions, because the topic has keys outside the partitions of its key hash.", to.Partitions)
	}
	return spread
}
