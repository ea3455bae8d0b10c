package backup

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"galgo"
	"galgo/internal/backup/archive"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/storage/objstore/memstore"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// hastyClock ends every sleep after a millisecond.
type hastyClock struct{ clock.System }

func (c hastyClock) Wait(ctx context.Context, signal <-chan struct{}, deadline time.Time) bool {
	if signal == nil {
		deadline = time.Now().Add(time.Millisecond)
	}
	return c.System.Wait(ctx, signal, deadline)
}

// tierNode is a single node with the groups 1 and 2. Each of their segments has one message.
type tierNode struct {
	emptyNode
	*Scheduler
	t     *testing.T
	store *memstore.Store

	segments map[uint64][]partition.SegmentInfo
	closed   uint64 // a group without a state
	local    bool   // The files can be read.

	mu sync.Mutex
	m  *metadata.Machine
}

// newTierNode returns one that has made a backup, and keeps only the newest.
func newTierNode(t *testing.T) *tierNode {
	n := &tierNode{emptyNode: emptyNode{onMark: func() {}}, t: t, store: memstore.New(clock.System{}, rand.Uint64), segments: map[uint64][]partition.SegmentInfo{}}
	n.found(true)
	n.mustBackUp(false)
	return n
}

// found starts a new cluster on the store.
func (n *tierNode) found(withTopic bool) {
	n.m = metadata.New()
	client, shop := galgo.ClientID{1}, galgo.NamedID("shop")
	bootstrap, _ := metadata.Bootstrap{Username: "root", PasswordHash: "x", Settings: metadata.Settings{ClientsMax: 64}}.Encode()
	n.apply(metadata.Input{Operation: schema.OperationBootstrap, Body: bootstrap})
	n.apply(metadata.Input{Operation: schema.OperationRegister, Client: client, Body: metadata.Credential{Kind: metadata.CredentialPassword, Op: 1}.Append(nil)})
	call := func(request uint64, op schema.Operation, b schema.Body) {
		op, body, err := metadata.Admit(n.View(), op, b.Append(nil))
		n.must(err)
		n.apply(metadata.Input{Operation: op, Client: client, Session: 2, Request: request, Body: body})
	}
	if withTopic {
		call(1, schema.OperationCreateStream, schema.CreateStreamRequest{Name: "shop"})
		call(2, schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: shop, Name: "orders", Partitions: 2})
	}
	raise := metadata.RaiseLevel{Level: schema.LevelKnown, ID: metadata.ClusterID{1}, Founders: []topology.NodeInfo{{Name: "a", Disk: topology.DiskID{1}}}}
	n.apply(metadata.Input{Operation: schema.OperationRaiseLevel, Body: raise.Encode()})
	if withTopic {
		tiered := schema.AppendOption(nil, galgo.OptionLocalRetention, galgo.StringValue("1d"))
		call(3, schema.OperationUpdateTopic, schema.UpdateTopicRequest{Stream: shop, Topic: galgo.NamedID("orders"), Name: "orders", Options: tiered})
	}
	n.restart()
}

func (n *tierNode) restart() {
	n.Scheduler = NewScheduler(Options{
		Store: n.store, Metadata: n, Forwarder: n, Holder: NewHolder(n, hastyClock{}), Clock: hastyClock{}, Random: rand.Uint64, Log: slog.New(slog.DiscardHandler),
	})
}

func (n *tierNode) clone() *tierNode {
	m, err := metadata.Decode(n.View().EncodeState(), n.View().EncodeClients())
	n.must(err)
	c := &tierNode{emptyNode: n.emptyNode, t: n.t, store: n.store, m: m}
	c.restart()
	return c
}

func (n *tierNode) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

func (n *tierNode) apply(in metadata.Input) metadata.Output {
	n.mu.Lock()
	defer n.mu.Unlock()
	in.Op = n.m.View().Op() + 1
	in.Timestamp = in.Op
	return n.m.Apply(in)
}

func (n *tierNode) View() *metadata.View {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.m.View()
}

func (n *tierNode) Metadata(req metadata.Request, done func(metadata.Response)) {
	done(metadata.Response{Outcome: metadata.OutcomeReply, Operation: req.Operation, Body: n.apply(metadata.Input{Operation: req.Operation, Body: req.Body}).Body})
}

func (*tierNode) Fresh(done func(bool))                            { done(true) }
func (*tierNode) MetadataLeader() (membership.NodeID, bool)        { return 0, true }
func (n *tierNode) MarkedMetadata(done func(*metadata.View, bool)) { done(n.View(), false) }

func (*tierNode) Hold(done func([]replica.Head)) {
	done([]replica.Head{{Group: vsr.MetadataGroup}, {Group: 1}, {Group: 2}})
}

func (*tierNode) Views(done func([]replica.GroupView)) {
	done([]replica.GroupView{{Group: vsr.MetadataGroup}, {Group: 1}, {Group: 2}})
}

func (n *tierNode) Marked(groups []uint64, done func([]*partition.Export, []bool)) {
	n.Current(groups, func(states []*partition.Export) { done(states, make([]bool, len(groups))) })
}

func (n *tierNode) Current(groups []uint64, done func([]*partition.Export)) {
	states := make([]*partition.Export, len(groups))
	for i, group := range groups {
		m := partition.Manifest{Segments: n.segments[group]}
		if k := len(m.Segments); k > 0 {
			m.Low, m.Next = m.Segments[0].Base, m.Segments[k-1].Last+1
		}
		if group != n.closed {
			states[i] = partition.NewRemoteExport(m, m.Low, nil, func(_ int, _, offset, _ uint64, visit func(batch.Batch) error) error {
				if !n.local {
					return partition.ErrStale
				}
				return visit(batchAt(offset))
			})
		}
	}
	done(states)
}

func batchAt(offset uint64) batch.Batch {
	b, _ := batch.Append(nil, []galgo.Message{{ID: galgo.MessageID{1}, Payload: []byte("m")}})
	batch.Batch(b).Stamp(0, offset, offset+1)
	return b
}

func (n *tierNode) series() *archive.Series {
	s, err := archive.Open(n.t.Context(), n.store, archive.SeriesID(n.View().Backups().Series), nil)
	n.must(err)
	return s
}

// upload makes a new segment the only one of a group.
func (n *tierNode) upload(group, base uint64) partition.SegmentInfo {
	ctx, s, b, k := n.t.Context(), n.series(), batchAt(base), archive.NewMapBuilder(archive.DefaultLayout)
	k.Add(b)
	m := k.Finish()
	u := partition.Upload{Series: uint64(s.ID()), Group: group, Base: base, Sum: m.Sum(), Pieces: 1, Layout: m.Layout}
	n.must(errors.Join(s.WriteMap(ctx, u, m), s.WritePiece(ctx, u, m, 0, nil, func(int) ([]byte, error) { return b, nil })))
	n.segments[group] = []partition.SegmentInfo{{Base: base, Last: base, Size: b.Length(), Time: base + 1, Entries: 1, Sealed: true, Upload: u}}
	return n.segments[group][0]
}

func (n *tierNode) propose(op metadata.BackupOp) { n.must(n.log.propose(n.t.Context(), op)) }

func (n *tierNode) mustBackUp(partial bool) {
	n.t.Helper()
	n.propose(metadata.BackupOp{Step: metadata.BackupRequest})
	n.backUp(n.t.Context(), n.View().Backups())
	r := n.View().Backups()
	if i, ok := r.Find(r.Last); !ok || r.Kept[i].Partial != partial {
		n.t.Fatalf("the records are %+v", r)
	}
}

func (n *tierNode) restore(steps ...metadata.RestoreStep) {
	for _, step := range steps {
		op := metadata.RestoreOp{Step: step, Number: 1, Source: metadata.RestoreSource{Stream: "s", AsStream: "s"}}
		n.must(Propose(n.t.Context(), hastyClock{}, n, schema.OperationRestore, op.Encode()))
	}
}

func (n *tierNode) expect(when string, s partition.SegmentInfo, stored bool) {
	n.t.Helper()
	if err := n.series().CheckUploads(n.t.Context(), hastyClock{}, []*partition.SegmentInfo{&s}); (err == nil) != stored {
		n.t.Fatalf("%s, the upload should be stored: %t; got %v, and the failure %q", when, stored, err, n.ExpiryFailure())
	}
}

func (n *tierNode) objects(part string) []string {
	return slices.DeleteFunc(n.store.Names(), func(name string) bool { return !strings.Contains(name, part) })
}

// withGarbage returns an upload that the collector would delete, and the collector.
func (n *tierNode) withGarbage() (partition.SegmentInfo, collector) {
	n.upload(1, 1)
	n.mustBackUp(false)
	dead := n.upload(1, 0)
	n.upload(1, 1)
	return dead, collector{hastyClock{}, n.series(), n.View().Backups(), n.o.freshView}
}
