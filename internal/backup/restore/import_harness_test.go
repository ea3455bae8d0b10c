package restore

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/backup/archive"
	"galgo/internal/broker/groups"
	"galgo/internal/config"
	"galgo/internal/engine"
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/objstore/memstore"
	"galgo/internal/storage/space"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// The encoder of blocks makes its channel at the first use, which must not be within one test's bubble of package synctest.
func init() {
	var k compression.BlockBuilder
	b, _ := batch.Append(nil, []galgo.Message{{Payload: make([]byte, 1000)}})
	k.Add(b, func(uint32) bool { return true })
	if _, err := k.Finish(0, 0, 1, 1); err != nil {
		panic(err)
	}
}

func inVirtualTime(t *testing.T, f func(*testing.T)) {
	defer runtime.GC() // Two collections empty the pools of decoders, whose channels belong to the bubble.
	defer runtime.GC()
	synctest.Test(t, f)
}

// engines runs the engines of a cluster on disks in memory, in the virtual time of package synctest.
type engines struct {
	t    *testing.T
	keys *cipher.Ring
	cfg  config.Config
	free func() (free, total uint64, err error)

	mu    sync.Mutex
	nodes []*engineNode
	disks []*memdisk.Disk
	boot  uint64
}

// engineNode is one life of a node. A single goroutine runs its event loops and their jobs.
type engineNode struct {
	*engine.Engine
	importer *Importer
	ctx      context.Context
	stop     func()
	running  sync.WaitGroup
	wake     chan struct{}

	mu    sync.Mutex
	posts []func()
}

func (n *engineNode) Post(f func()) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.posts = append(n.posts, f)
	select {
	case n.wake <- struct{}{}:
	default:
	}
	return true
}

func (n *engineNode) Go(_ sched.Queue, job func() error, done func(error)) {
	n.Post(func() {
		err := job()
		n.Post(func() { done(err) })
	})
}

func (*engineNode) Now() uint64 { return uint64(time.Now().UnixMicro()) }

func (n *engineNode) loop() {
	ticker := time.NewTicker(engine.Tick)
	defer ticker.Stop()
	for {
		n.mu.Lock()
		posts := n.posts
		n.posts = nil
		n.mu.Unlock()
		for _, f := range posts {
			f()
		}
		for _, d := range n.Drivers() {
			d.Turn()
		}
		select {
		case <-n.wake:
		case <-ticker.C:
			for _, d := range n.Drivers() {
				d.Tick()
			}
		case <-n.ctx.Done():
			return
		}
	}
}

// newEngines returns a cluster with one topic, and the groups of its partitions. change may be nil.
func newEngines(t *testing.T, nodes int, partitions uint32, change func(*engines)) (c *engines, partitionGroups []uint64) {
	c = &engines{t: t, cfg: config.Default(), nodes: make([]*engineNode, nodes)}
	c.cfg.System.Shards, c.cfg.WAL.FileSize, c.cfg.WAL.Limit = 1, 2<<20, 6<<20
	if change != nil {
		change(c)
	}
	for i := range nodes {
		c.disks = append(c.disks, memdisk.New(memdisk.Options{}))
		c.start(i)
	}
	t.Cleanup(func() {
		for i := range nodes {
			c.halt(i)
		}
	})
	bootstrap, _ := metadata.Bootstrap{Username: "root", PasswordHash: "x", Settings: metadata.Settings{ClientsMax: 64}}.Encode()
	raise := metadata.RaiseLevel{Level: schema.LevelKnown, ID: metadata.ClusterID{1}}
	for i := range nodes {
		raise.Founders = append(raise.Founders, topology.NodeInfo{ID: membership.NodeID(i), Name: fmt.Sprint("n", i), Disk: c.node(i).Replicas().DiskID()})
	}
	c.metadata(metadata.Request{Operation: schema.OperationRaiseLevel, Body: raise.Encode()})
	bootstrapped := c.metadata(metadata.Request{Operation: schema.OperationBootstrap, Body: bootstrap}).Op
	id := galgo.ClientID{9}
	session := c.metadata(metadata.Request{Operation: schema.OperationRegister, Client: id, Body: metadata.Credential{Kind: metadata.CredentialPassword, Op: bootstrapped}.Append(nil)}).Op
	c.metadata(metadata.Request{Operation: schema.OperationCreateStream, Client: id, Session: session, Request: 1, Body: schema.CreateStreamRequest{Name: "s"}.Append(nil)})
	c.metadata(metadata.Request{Operation: schema.OperationCreateTopic, Client: id, Session: session, Request: 2,
		Body: schema.CreateTopicRequest{Stream: galgo.NamedID("s"), Name: "t", Partitions: partitions}.Append(nil)})
	c.until("the topic is known", func() bool {
		view := c.node(0).View()
		topic, err := view.Topic(galgo.NamedID("s"), galgo.NamedID("t"))
		for id := uint32(0); err == nil && id < partitions; id++ {
			p, _ := view.Partition(topic, id)
			partitionGroups = append(partitionGroups, p.Group)
		}
		return err == nil
	})
	return c, partitionGroups
}

func (c *engines) node(i int) *engineNode {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.nodes[i]
}

// Send implements replica.Network.
func (c *engines) Send(m membership.Frame) {
	head, body := vsr.AppendFrame(nil, &m.Message)
	if got, err := vsr.DecodeFrame(append(head, body...)); err != nil {
		c.t.Error(err)
	} else if n := c.node(int(m.To())); n != nil {
		n.Deliver(membership.Frame{Message: got})
	}
}

func (c *engines) start(i int) {
	n := &engineNode{wake: make(chan struct{}, 1)}
	n.ctx, n.stop = context.WithCancel(context.Background())
	c.boot++
	o := engine.Options{
		Config: c.cfg, Members: groups.NewMembers(metadata.Home{}, time.Minute), Keys: c.keys, Clock: n, Random: rand.Uint64, Space: spaceOf(c.free),
		Tails: 64 << 20, SegmentFiles: 64, UnsyncedSegments: 64, SegmentSize: 4 << 20, Loop: func() engine.Loop { return n }, ChooseNodes: c.onAllNodes,
		Fail: func(err error) { c.t.Errorf("node %d: %v", i, err) }, Note: func(msg string, args ...any) { c.t.Log(i, msg, args) },
	}
	if len(c.nodes) > 1 {
		o.Node, o.Nodes, o.Boot, o.Network = membership.NodeID(i), len(c.nodes), c.boot, c
		o.Timing = vsr.Timing{
			HeartbeatTicks: 3, RetransmitTicks: 3, ElectionTicks: 15, ViewChangeTicks: 15, RepeatTicks: 4, ProbeTicks: 4, ProbeAttempts: 3, RepairTicks: 4, TransferRounds: 5,
		}
	}
	var err error
	if n.Engine, err = engine.Open(c.disks[i], o); err != nil {
		c.t.Fatalf("node %d: %v", i, err)
	}
	n.importer = NewImporter(ImporterOptions{Local: n.Engine, Clock: clock.System{}})
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes[i] = n
	n.running.Go(n.loop)
}

func (c *engines) onAllNodes(_ *metadata.View, topics []metadata.NewPartitions) (placed [][]membership.NodeID) {
	for _, t := range topics {
		for partition := range t.Count {
			var nodes []membership.NodeID
			for i := range c.nodes {
				nodes = append(nodes, membership.NodeID((partition+i)%len(c.nodes)))
			}
			placed = append(placed, nodes)
		}
	}
	return placed
}

func (c *engines) halt(i int) {
	if n := c.node(i); n != nil {
		c.mu.Lock()
		c.nodes[i] = nil
		c.mu.Unlock()
		n.stop()
		n.running.Wait()
	}
}

func (c *engines) losePower(i int, rng *rand.Rand) {
	c.halt(i)
	c.disks[i] = c.disks[i].PowerLoss(rng)
}

func (c *engines) until(what string, holds func() bool) {
	c.t.Helper()
	for deadline := time.Now().Add(5 * time.Minute); !holds(); time.Sleep(time.Millisecond) {
		if time.Now().After(deadline) {
			c.t.Fatalf("it never happens that %s", what)
		}
	}
}

// askAny repeats a call on one node after the other, until its result is good.
func askAny[T any](c *engines, call func(*engineNode, func(T)), good func(T) bool) (result T) {
	c.t.Helper()
	i := 0
	c.until("a node responds", func() (ok bool) {
		if i++; c.node(i%len(c.nodes)) != nil {
			result, ok = clock.Await(c.t.Context(), clock.System{}, time.Now().Add(time.Second), func(done func(T)) { call(c.node(i%len(c.nodes)), done) })
		}
		return ok && good(result)
	})
	return result
}

func (c *engines) metadata(req metadata.Request) metadata.Response {
	return askAny(c, func(n *engineNode, done func(metadata.Response)) { n.Metadata(req, done) },
		func(r metadata.Response) bool { return r.Outcome == metadata.OutcomeReply })
}

func (c *engines) send(group uint64) (base uint64) {
	return askAny(c, func(n *engineNode, done func(partition.SendReply)) {
		b, _ := batch.Append(nil, []galgo.Message{{ID: galgo.MessageID{1}, Payload: []byte("new")}})
		n.Send(partition.SendRequest{Group: group, Batch: b}, done)
	}, func(r partition.SendReply) bool { return r.Code == galgo.CodeOK }).Base
}

// runOn starts the importer of a node. The channel gets its result.
func (c *engines) runOn(i int, tasks ...Task) <-chan error {
	n, result := c.node(i), make(chan error, 1)
	n.running.Go(func() { result <- n.importer.Run(n.ctx, tasks) })
	return result
}

func (c *engines) mustFinish(results ...<-chan error) {
	c.t.Helper()
	for _, result := range results {
		c.until("the importer returns", func() bool { return len(result) > 0 })
		if err := <-result; err != nil {
			c.t.Fatal(err)
		}
	}
}

func (c *engines) stats(i int, group uint64) partition.Snapshot {
	s, _ := c.node(i).Stats(group)
	return s
}

// poll returns all messages of a replica.
func (c *engines) poll(i int, group uint64) (messages []galgo.Message) {
	c.t.Helper()
	var plan partition.Plan
	c.until("the replica is readable", func() bool {
		r, _ := clock.Await(c.t.Context(), clock.System{}, time.Time{}, func(done func(backend.PollReply)) {
			c.node(i).Poll(backend.PollRequest{Group: group, Strategy: galgo.FromFirst(), Count: 1 << 30, Plan: &plan}, done)
		})
		return r.Code == galgo.CodeOK
	})
	var reply partition.Reply
	plan.Decompression.Pool = compression.NewPool(compression.Limits{Wait: func(string) func() { return func() {} }, Charge: func(int64) {}})
	if err := plan.Read(&reply); err != nil {
		c.t.Fatal(err)
	}
	for b := range batch.All(bytes.Join(reply.Chunks, nil)) {
		messages = batch.AppendMessages(messages, b)
	}
	return messages
}

func (c *engines) storedOffset(i int, group uint64, key uint32) (offset uint64, found bool) {
	r, _ := clock.Await(c.t.Context(), clock.System{}, time.Time{}, func(done func(partition.OffsetReply)) { c.node(i).Offset(group, galgo.ConsumerSingle, key, done) })
	return r.Stored, r.Found
}

// wantMessages checks that every running node has imported exactly these messages.
func (c *engines) wantMessages(group uint64, want []galgo.Message) {
	c.t.Helper()
	same := func(a, b galgo.Message) bool {
		return a.Offset == b.Offset && a.ServerTimestamp == b.ServerTimestamp && a.Checksum == b.Checksum && bytes.Equal(a.Payload, b.Payload)
	}
	for i := range c.nodes {
		if c.node(i) == nil {
			continue
		}
		c.until("the partition is imported", func() bool { return c.stats(i, group).Imported })
		if got := c.poll(i, group); !slices.EqualFunc(got, want, same) {
			c.t.Fatalf("node %d, group %d: got %s, want %s", i, group, describe(got), describe(want))
		}
	}
}

func describe(m []galgo.Message) string {
	if len(m) == 0 {
		return "no messages"
	}
	return fmt.Sprintf("%d messages at the offsets %d to %d", len(m), m[0].Offset, m[len(m)-1].Offset)
}

// history builds a partition in a backup. Each batch has two messages, and its timestamp follows from its offset.
type history struct {
	t *testing.T
	archive.Partition
	store    *memstore.Store
	series   *archive.Series
	messages []galgo.Message
}

// stampOf returns the timestamp of the batch at an offset. It is far ahead of the clock of package synctest.
func stampOf(offset uint64) uint64 { return 1_700_000_000_000_000 + offset*1000 }

func newHistory(t *testing.T, id uint32, first uint64) *history {
	h := &history{t: t, Partition: archive.Partition{ID: id, First: first, Next: first}, store: memstore.New(clock.System{}, rand.Uint64)}
	h.must(archive.Create(t.Context(), h.store, 1, nil, nil))
	var err error
	h.series, err = archive.Open(t.Context(), h.store, 1, nil)
	h.must(err)
	h.must(h.series.WriteManifest(t.Context(), &archive.Manifest{ID: archive.ID{Series: 1, Number: 1}}))
	return h
}

func (h *history) must(err error) {
	h.t.Helper()
	if err != nil {
		h.t.Fatal(err)
	}
}

func (h *history) batchAt(offset uint64, size int) batch.Batch {
	m := galgo.Message{ID: galgo.MessageID{1}, Payload: fmt.Appendf(make([]byte, size/2), "%d", offset)}
	b, err := batch.Append(nil, []galgo.Message{m, m})
	h.must(err)
	batch.Batch(b).Stamp(uint64(h.ID), offset, stampOf(offset))
	return b
}

// sent adds an extent with n batches of about size bytes.
func (h *history) sent(n, size int) *history {
	var batches []batch.Batch
	for i := range uint64(n) {
		batches = append(batches, h.batchAt(h.Next+2*i, size))
		h.messages = batch.AppendMessages(h.messages, batches[i])
	}
	return h.add(batches...)
}

// compacted adds a block that has kept the second message of each of n batches.
func (h *history) compacted(n int) *history {
	var k compression.BlockBuilder
	for i := range uint64(n) {
		b := h.batchAt(h.Next+2*i, 0)
		k.Add(b, func(i uint32) bool { return i == 1 })
		h.messages = append(h.messages, batch.AppendMessages(nil, b)[1])
	}
	block, err := k.Finish(uint64(h.ID), h.Next, uint32(2*n), stampOf(h.Next+uint64(2*n-2)))
	h.must(err)
	return h.add(block)
}

func (h *history) add(batches ...batch.Batch) *history {
	w := h.series.NewPack(archive.Object{Number: 1, Random: rand.Uint64()}, nil)
	var extent *archive.Extent
	var block []byte
	for i, b := range batches {
		if block = append(block, b...); i == len(batches)-1 || len(block)+len(batches[i+1]) > archive.BlockSize {
			e, _ := w.Append(extent, block)
			extent, block = &e, nil
		}
	}
	h.must(h.series.WritePack(h.t.Context(), w))
	if extent.Pack = w.Pack(); len(h.Segments) == 0 || h.Segments[len(h.Segments)-1].Sealed {
		h.Segments = append(h.Segments, archive.Segment{Base: h.Next})
	}
	s := &h.Segments[len(h.Segments)-1]
	s.Extents, h.Next, h.Time = append(s.Extents, *extent), extent.Next, extent.Last.Time
	return h
}

func (h *history) sealed() *history {
	h.Segments[len(h.Segments)-1].Sealed = true
	return h
}

// stored stores the offset of the single consumer 1.
func (h *history) stored(offset uint64) *history {
	h.Offsets = []archive.StoredOffset{{Kind: galgo.ConsumerSingle, Key: 1, Offset: offset}}
	return h
}

func (h *history) source() *Source { return &Source{Series: h.series, Partition: &h.Partition} }

// between returns the messages at the offsets from..to-1.
func (h *history) between(from, to uint64) []galgo.Message {
	return slices.DeleteFunc(slices.Clone(h.messages), func(m galgo.Message) bool { return m.Offset < from || m.Offset >= to })
}

func spaceOf(free func() (free, total uint64, err error)) *space.Manager {
	if free == nil {
		return nil
	}
	return space.New(space.Options{Free: free})
}
