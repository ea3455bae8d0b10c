package kafka

import (
	"fmt"
	"hash/maphash"
	"math/rand/v2"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
	"galgo/internal/partition"
	"galgo/internal/protocol/kafka/records"
)

// initProducerID returns a random 63-bit id. A counter would repeat after a restore from a backup,
// and partitions would then treat a new producer's batches as duplicates of an old producer's.
func initProducerID(r *request, q *kmsg.InitProducerIDRequest) kmsg.Response {
	if q.TransactionalID != nil && *q.TransactionalID != "" {
		return initTransactions(r, q)
	}
	if !r.conn.View().AllowsSomewhere(r.session.Actor, metadata.RuleSend) && refuses(r, policy.ACLIdempotentWrite.OnCluster()) {
		return &kmsg.InitProducerIDResponse{ErrorCode: kerr.ClusterAuthorizationFailed.Code, ProducerID: -1, ProducerEpoch: -1}
	}
	return &kmsg.InitProducerIDResponse{ProducerID: rand.Int64()}
}

// clientOf returns the client id under which the partitions know an idempotent producer.
func clientOf(p *records.Produced) galgo.ClientID {
	if p.Transactional {
		return partition.NewTransactionalProducer(p.Producer).ID
	}
	return partition.NewSequencedProducer(uint64(p.Producer)).ID
}

const (
	unconfirmedMax   = 1 << 14 // entries of unconfirmedSequences
	limitUnconfirmed = "kafka_sequences_per_connection"
)

// errTooManyUnconfirmed ends a connection. Its producers then send their batches again in order, which makes it safe to forget them.
var errTooManyUnconfirmed = fmt.Errorf("the limit %s is reached: the batches of %d pairs of producer and partition are in flight or have failed; send them again", limitUnconfirmed, unconfirmedMax)

// unconfirmedSequences holds the sequence of a connection's last batch for each producer and partition, until the partition has
// stored it or found a gap before it. A partition accepts any first sequence number from an unknown producer.
// So if a producer's first batch fails, only the connection can tell that the second would overtake it.
type unconfirmedSequences struct {
	mu   sync.Mutex
	last sequenceTable // by a hash of the topic, the partition and the producer
	full bool          // It stays set, because later batches could overtake the one that found no room.
}

// batchTicket identifies an entry of unconfirmedSequences. That of a batch without a producer is zero.
type batchTicket struct {
	key      uint64
	sequence partition.Sequence
}

var producerSeed = maphash.MakeSeed()

func hashOfTopic(n partitionName) uint64 {
	return maphash.String(producerSeed, n.topic) ^ maphash.Comparable(producerSeed, n.id)
}

// add notes a batch for a partition of the topic with a hash, and returns its partition.SendRequest.Follows.
func (u *unconfirmedSequences) add(topic uint64, index int32, p *records.Produced) (_ batchTicket, follows bool, _ error) {
	hash := maphash.Comparable(producerSeed, [2]uint64{topic + uint64(index), uint64(p.Producer)})
	ticket := batchTicket{hash | 1<<63, partition.NewSequence(p.Epoch, p.Sequence, p.Count)}
	u.mu.Lock()
	last, unconfirmed := partition.Sequence(0), false
	if !u.full {
		last, unconfirmed = u.last.swap(ticket)
		u.full = u.last.count > unconfirmedMax
	}
	full := u.full
	u.mu.Unlock()
	if full {
		return batchTicket{}, false, errTooManyUnconfirmed
	}
	// After a refusal, Java's producer bumps its epoch and renumbers its batches in flight from 0. It may send a new batch before
	// it has sent those again.
	skipsStartOfEpoch := p.Sequence > 0 && last < partition.NewSequence(p.Epoch, 0, 0)
	return ticket, unconfirmed && (ticket.sequence.After(last) || skipsStartOfEpoch), nil
}

func (u *unconfirmedSequences) remove(t batchTicket) {
	if t == (batchTicket{}) {
		return
	}
	u.mu.Lock()
	u.last.remove(t)
	u.mu.Unlock()
}

func (u *unconfirmedSequences) count() int {
	u.mu.Lock()
	defer u.mu.Unlock()
	return min(u.last.count, unconfirmedMax)
}
