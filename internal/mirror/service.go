// Package mirror follows other clusters over Kafka's protocol. Each node copies the records of the partitions that it leads
// (package importer), the metadata primary copies topics and commits, and any node can promote. docs/internals/mirrors.md
// explains it, and decision 51 has the numbered rules.
package mirror

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/backup"
	"galgo/internal/cluster/peer"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
	"galgo/internal/mirror/compare"
	"galgo/internal/mirror/importer"
	"galgo/internal/mirror/source"
	"galgo/internal/partition"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

// lookInterval is how often the tasks of this package look at the metadata and the partitions.
const lookInterval = 200 * time.Millisecond

// Sealer encrypts credentials with a key that all nodes have, and that is in no log or backup (M18).
type Sealer interface {
	Seal(plain []byte) (string, error)
	// Open reports outdated if the key is being replaced.
	Open(sealed string) (plain []byte, outdated bool, err error)
}

// Peers are the other nodes. The zero value is that of a single node.
type Peers struct {
	Self   membership.NodeID
	Others func() membership.NodeSet // that respond
	Call   func(to membership.NodeID, channel peer.Channel, subject uint8, head, body []byte, done func([]byte, error)) (cancel func())
}

// Offers are the optional ways in which a node serves Kafka's applications.
type Offers struct{ SCRAM, Registry bool }

// Options holds the dependencies of a Service.
type Options struct {
	Backend  backend.Backend
	Cold     partition.ColdSource // may be nil
	Local    importer.Local
	Peers    Peers
	Open     func(source.Config) (source.Cluster, error)
	Sealer   Sealer
	Copiers  func() []Copier // returns new ones
	Defaults metadata.Defaults
	BatchMax int
	Memory   uint64                                  // see importer.Options
	Compress func(group uint64, batch []byte) []byte // likewise
	// Offers says what applications find on this node after they have moved here.
	Offers func() Offers

	Clock  clock.Clock
	Random func() uint64
	Log    *slog.Logger
}

// Service is this node's part in all mirrors. It is safe for concurrent use.
type Service struct {
	o        Options
	attempts attempts
	compared compare.Memory

	mu      sync.Mutex
	workers map[uint64]*worker // by the id of the mirror
}

// New starts nothing.
func New(o Options) *Service {
	return &Service{o: o, attempts: attempts{clock: o.Clock, parked: map[string]*attempt{}}, workers: map[uint64]*worker{}}
}

// Run works on the mirrors until ctx ends.
func (s *Service) Run(ctx context.Context) {
	var tasks clock.Tasks
	defer tasks.Wait(s.o.Clock)
	defer s.attempts.tasks.Wait(s.o.Clock)
	for clock.Sleep(ctx, s.o.Clock, lookInterval) {
		s.compared.Expire(s.o.Clock.Now())
		for m := range s.o.Backend.View().Mirrors().All() {
			if s.workerOf(m.ID) != nil {
				continue
			}
			w := newWorker(s, m)
			s.mu.Lock()
			s.workers[m.ID] = w
			s.mu.Unlock()
			tasks.Go(s.o.Clock, func() {
				w.run(ctx)
				s.mu.Lock()
				defer s.mu.Unlock()
				delete(s.workers, m.ID)
			})
		}
	}
}

func (s *Service) workerOf(id uint64) *worker {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.workers[id]
}

func (o *Options) leadsMetadata() bool {
	leader, known := o.Backend.MetadataLeader()
	return known && leader == o.Peers.Self
}

var errNoQuorum = galgo.Errorf(galgo.CodeTransientNotAccepted, "this node cannot reach the leader of the metadata; galgo cluster status shows why")

func (o *Options) freshView(ctx context.Context) (*metadata.View, error) {
	if fresh, _ := clock.Await(ctx, o.Clock, time.Time{}, o.Backend.Fresh); !fresh {
		return nil, errNoQuorum
	}
	return o.Backend.View(), nil
}

// find looks up a mirror in fresh metadata.
func (o *Options) find(ctx context.Context, name string) (*metadata.View, *mirrors.Mirror, error) {
	view, err := o.freshView(ctx)
	if err != nil {
		return nil, nil, err
	}
	m, exists := view.Mirrors().Named(name)
	if !exists {
		return nil, nil, galgo.Errorf(galgo.CodeResourceNotFound, "there is no mirror %.300q; galgo mirror list shows them", name)
	}
	return view, m, nil
}

// propose returns nil once this node's metadata has a change.
func (o *Options) propose(ctx context.Context, mirror uint64, change mirrors.Change) error {
	op := mirrors.Op{Mirror: mirror, Change: change}
	if err := o.Backend.View().CheckMirror(op); err != nil { // Not all that it refuses can be encoded.
		return err
	}
	err := backup.Propose(ctx, o.Clock, o.Backend, schema.OperationMirror, op.Append(nil))
	switch code, coded := galgo.CodeOf(err); {
	case err == nil:
		return nil
	case !coded || code.Retriable():
		return galgo.Errorf(galgo.CodeTransientNotCommitted, "the metadata has not confirmed a change of the mirror; galgo cluster status shows why")
	default:
		return o.Backend.View().ExplainMirror(op, code)
	}
}

// isTransient reports whether a proposal may succeed if it is made again from newer metadata.
func isTransient(err error) bool {
	code, coded := galgo.CodeOf(err)
	return coded && code.Retriable() || isOutdated(err)
}

func isOutdated(err error) bool {
	code, coded := galgo.CodeOf(err)
	return coded && code == mirrors.CodeOutdated
}

func invalid(format string, args ...any) error {
	return galgo.Errorf(galgo.CodeInvalidConfiguration, format, args...)
}

// conflict refuses a request because of the state of the mirror or its source.
func conflict(format string, args ...any) error {
	return galgo.Errorf(galgo.CodeLifecycleBusy, format, args...)
}

func timeOf(micros uint64) time.Time {
	if micros == 0 {
		return time.Time{}
	}
	return time.UnixMicro(int64(micros)).UTC()
}
