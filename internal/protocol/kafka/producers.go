package kafka

import (
	"hash/maphash"
	"log/slog"
	"maps"
	"math/rand/v2"
	"sync/atomic"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/protocol/kafka/records"
)

// initProducerID returns a random 63-bit id. A counter would repeat after a restore from a backup,
// and partitions would then treat a new producer's batches as duplicates of an old producer's.
func initProducerID(r *request, q *kmsg.InitProducerIDRequest) kmsg.Response {
	if q.TransactionalID != nil && *q.TransactionalID != "" {
		return initTransactions(r, q)
	}
	if !r.conn.View().AllowsSomewhere(r.session.Actor, metadata.RuleSend) && refuses(r, metadata.ACLIdempotentWrite.OnCluster()) {
		return &kmsg.InitProducerIDResponse{ErrorCode: kerr.ClusterAuthorizationFailed.Code, ProducerID: -1, ProducerEpoch: -1}
	}
	if older := r.conn.Cluster().Lacking(schema.Level2); len(older) > 0 { // those nodes would not check sequence numbers; clients retry
		r.conn.Warn("idempotent producers wait while nodes run an earlier release: upgrade them, or set enable.idempotence=false", slog.Any("nodes", older))
		r.outcome = galgo.CodeFeatureUnavailable
		return &kmsg.InitProducerIDResponse{ErrorCode: kerr.CoordinatorLoadInProgress.Code, ProducerID: -1, ProducerEpoch: -1}
	}
	return &kmsg.InitProducerIDResponse{ProducerID: rand.Int64()}
}

// producerStatesMax limits the entries of producerStates.
const producerStatesMax = 4096

// producerStates holds a connection's last batch for each producer and partition, keyed by a hash
// of both. A partition accepts any first sequence number from an unknown producer. So if a
// producer's first batch fails, only the connection can tell that the second would overtake it.
type producerStates map[uint64]*lastBatch

type lastBatch struct {
	sequence partition.Sequence
	checked  atomic.Bool // the partition has stored the batch or found a gap before it, so it knows the producer
}

type producerKey struct {
	partitionName
	producer int64
}

var producerSeed = maphash.MakeSeed()

// number returns the session and the sequence number under which to send a batch. The caller sets
// checked from the partition's reply.
func (r *request) number(n partitionName, p *records.Produced) (_ *broker.Session, _ broker.Batch, checked *atomic.Bool) {
	if p.Producer < 0 {
		return r.session, broker.Batch{}, new(atomic.Bool)
	}
	this := &lastBatch{sequence: partition.NewSequence(p.Epoch, p.Sequence, p.Count)}
	last := r.link.producers.swap(maphash.Comparable(producerSeed, producerKey{n, p.Producer}), this)
	follows := last != nil && !last.checked.Load() && this.sequence.After(last.sequence)
	as := &broker.Session{Client: partition.NewSequencedProducer(uint64(p.Producer)).ID, Actor: r.session.Actor}
	if p.Transactional {
		as.Client = partition.NewTransactionalProducer(p.Producer).ID
	}
	return as, broker.Batch{Number: uint64(this.sequence), Idempotent: true, Follows: follows}, &this.checked
}

func (l *producerStates) swap(key uint64, this *lastBatch) *lastBatch {
	last := (*l)[key]
	if len(*l) >= producerStatesMax {
		maps.DeleteFunc(*l, func(_ uint64, b *lastBatch) bool { return b.checked.Load() })
		if len(*l) > producerStatesMax/2 {
			clear(*l)
		}
	}
	if *l == nil {
		*l = producerStates{}
	}
	(*l)[key] = this
	return last
}
