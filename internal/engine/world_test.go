package engine

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker/groups"
	"galgo/internal/config"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/partition"
	"galgo/internal/replica/sched"
	"galgo/internal/storage/cipher"
	"galgo/internal/storage/disk"
)

// TestMain makes garbage collections rare, because simulated clusters allocate much and keep little.
func TestMain(m *testing.M) {
	debug.SetGCPercent(400)
	m.Run()
}

// inlineLoop is a Loop without a goroutine: functions and jobs wait until the world runs them.
// Which lane runs next is random, from the world's generator.
type inlineLoop struct {
	posts []func()
	jobs  [sched.Queues][]func()
}

func (l *inlineLoop) Post(f func()) bool { l.posts = append(l.posts, f); return true }

func (l *inlineLoop) Go(lane sched.Queue, job func() error, done func(error)) {
	l.jobs[lane] = append(l.jobs[lane], func() {
		err := job()
		l.posts = append(l.posts, func() { done(err) })
	})
}

// world runs the engine of one node on one goroutine, in virtual time.
type world struct {
	drivers []Driver // of engine, which would allocate them at each step

	t      testing.TB
	disk   disk.Disk
	rng    *rand.Rand
	now    uint64
	loops  []*inlineLoop
	engine *Engine
	failed error // the node decided to stop
	// patience is how many ticks in a row without work end a wait.
	patience int
	diskHung bool // no job runs
}

func (w *world) Now() uint64 { w.now += 7; return w.now }

// worldConfig keeps logs and segments small, so that a short run rolls them.
func worldConfig() config.Config {
	c := config.Default()
	c.System.Shards, c.WAL.FileSize = 1, 64<<10
	c.WAL.Limit = 1 << 40 // checkpoints only when the test asks for one
	c.Metadata.JournalSlots = 1 << 20
	c.Metadata.CheckpointBytes = 1 << 40
	return c
}

// worldKeys encrypt the disks of all nodes while they are set: see sealed.
var worldKeys *cipher.Ring

// worldTails is the memory for the recent batches of all partitions of a world, in bytes.
const worldTails = 4 << 20

// worldApart is the size from which writes of a world are synced apart, in bytes.
const worldApart = 200

// open recovers a node from a disk and runs it until nothing is left to do. It returns the error
// of the start.
func open(t testing.TB, d disk.Disk, c config.Config, seed uint64, now uint64) (*world, error) {
	w, err := start(t, d, c, seed, now)
	if err == nil {
		w.settle()
	}
	return w, err
}

// start recovers a node. None of its loops has run when it returns.
func start(t testing.TB, d disk.Disk, c config.Config, seed uint64, now uint64) (*world, error) {
	w := &world{t: t, disk: d, rng: rand.New(rand.NewPCG(seed, 1)), now: now, patience: 4}
	choose := worldChooseNodes
	if choose == nil {
		choose = chooseFirstNode
	}
	e, err := Open(d, Options{
		Members: groups.NewMembers(metadata.Home{}, c.ConsumerGroup.RebalancingTimeout),
		Keys:    worldKeys, Config: c, Clock: w, Random: w.rng.Uint64, Tails: worldTails, SegmentFiles: 64, UnsyncedSegments: 64, SyncApart: worldApart,
		ChooseNodes: choose,
		Loop: func() Loop {
			l := &inlineLoop{}
			w.loops = append(w.loops, l)
			return l
		},
		Fail: func(err error) { w.failed = errors.Join(w.failed, err) },
		Note: func(string, ...any) {},
	})
	if err != nil {
		return nil, err
	}
	w.engine = e
	return w, nil
}

func (w *world) driver(i int) Driver {
	if w.drivers == nil {
		w.drivers = w.engine.Drivers()
	}
	return w.drivers[i]
}

// settle runs the node until nothing is left to do, or it has failed.
func (w *world) settle() {
	for quiet := 0; quiet < w.patience && w.failed == nil; {
		if w.step() {
			quiet = 0
			continue
		}
		// Like a real event loop, an idle one gets no ticks. Some turns must pass first, since a turn may post work.
		if quiet > 1 && !w.ticking() {
			return
		}
		quiet++ // ticks may mark the log or retry something
		for i := range w.loops {
			w.driver(i).Tick()
			w.driver(i).Turn()
		}
	}
}

// step runs what waits on each loop, and one job of a random lane.
func (w *world) step() (worked bool) {
	for i, l := range w.loops {
		posts := l.posts
		l.posts = nil
		for _, f := range posts {
			f()
		}
		worked = worked || len(posts) > 0
		w.driver(i).Turn()
		var busy []int
		for lane := range l.jobs {
			if len(l.jobs[lane]) > 0 {
				busy = append(busy, lane)
			}
		}
		if len(busy) == 0 || w.diskHung {
			continue
		}
		lane := busy[w.rng.IntN(len(busy))]
		job := l.jobs[lane][0]
		l.jobs[lane] = l.jobs[lane][1:]
		job()
		worked = true
	}
	return worked
}

// run makes an asynchronous call and waits for its answer. It returns false if the node failed
// first.
func (w *world) run(call func(done func())) bool {
	finished := false
	call(func() { finished = true })
	w.settle()
	return finished
}

func (w *world) metadata(req metadata.Request) (r metadata.Response, ok bool) {
	ok = w.run(func(done func()) {
		w.engine.Metadata(req, func(got metadata.Response) { r = got; done() })
	})
	return r, ok
}

func (w *world) send(group uint64, client galgo.ClientID, number uint64, payloads ...string) (r partition.SendReply, ok bool) {
	batch := batchOf(payloads...)
	ok = w.run(func(done func()) {
		w.engine.Send(partition.SendRequest{
			Group: group, Batch: batch, Client: client, Request: number, Idempotent: number > 0,
		}, func(got partition.SendReply) { r = got; done() })
	})
	return r, ok
}

func (w *world) storeOffset(group uint64, key uint32, offset uint64) (r partition.OffsetReply, ok bool) {
	ok = w.run(func(done func()) {
		w.engine.Write(partition.WriteHeader{Group: group}, partition.StoreOffset{Kind: galgo.ConsumerSingle, Key: key, Offset: offset},
			func(got partition.OffsetReply) { r = got; done() })
	})
	return r, ok
}

// storeForGroup commits an offset as a member of a consumer group.
func (w *world) storeForGroup(group uint64, member galgo.ClientID, key uint32, offset uint64) (r partition.OffsetReply, ok bool) {
	ok = w.run(func(done func()) {
		w.engine.Write(partition.WriteHeader{Group: group, Member: member}, partition.StoreOffset{Kind: galgo.ConsumerGroup, Key: key, Offset: offset},
			func(got partition.OffsetReply) { r = got; done() })
	})
	return r, ok
}

// poll reads all messages of a group from an offset on.
func (w *world) poll(group uint64, from uint64) ([]string, error) {
	var plan partition.Plan
	var reply backend.PollReply
	if !w.run(func(done func()) {
		w.engine.Poll(backend.PollRequest{Group: group, Strategy: galgo.FromOffset(from), Count: 1 << 20, Plan: &plan},
			func(r backend.PollReply) { reply = r; done() })
	}) {
		return nil, fmt.Errorf("poll did not end: %w", w.failed)
	}
	if reply.Code != galgo.CodeOK {
		return nil, &galgo.Error{Code: reply.Code}
	}
	return payloadsOf(&plan, from)
}

func (w *world) checkpoint() (ok bool) {
	meta := w.run(func(done func()) {
		w.loops[0].Post(func() { w.engine.meta.Checkpoint(func(error) { done() }) })
	})
	data := w.run(func(done func()) {
		w.loops[1].Post(func() { w.engine.data[0].Checkpoint(func(error) { done() }) })
	})
	return meta && data && w.failed == nil
}

func (w *world) close() error { return w.engine.Close() }

// raise gives a new node the newest level.
func (w *world) raise() (ok bool) {
	if w.engine.View().Level() == schema.LevelKnown {
		return true
	}
	raise := metadata.RaiseLevel{Level: schema.LevelKnown, ID: metadata.ClusterID{1}, Founders: []topology.NodeInfo{topology.SingleNode(w.engine.disk.Node)}}
	_, ok = w.metadata(metadata.Request{Operation: schema.OperationRaiseLevel, Body: raise.Encode()})
	return ok
}

// bootstrap makes the root user of a new node.
func (w *world) bootstrap() bool {
	if w.engine.View().Bootstrapped() {
		return true
	}
	if !w.raise() {
		return false
	}
	body, err := metadata.Bootstrap{Username: "root", PasswordHash: "x", Settings: metadata.Settings{ClientsMax: 64}}.Encode()
	if err != nil {
		w.t.Fatal(err)
	}
	_, ok := w.metadata(metadata.Request{Operation: schema.OperationBootstrap, Body: body})
	return ok
}

// rootPassword is the credential that the broker passes on when root signs in with the password of an op. That is 1 in a
// cluster with fixed members, and 2 after a raise.
func rootPassword(op uint64) []byte {
	return metadata.Credential{Kind: metadata.CredentialPassword, Op: op}.Append(nil)
}

// session is a signed-in client as the broker knows it.
type session struct {
	id      galgo.ClientID
	epoch   uint64
	request uint64
}

func (w *world) login(id galgo.ClientID) (*session, bool) {
	r, ok := w.metadata(metadata.Request{Operation: schema.OperationRegister, Client: id, Body: rootPassword(2)})
	return &session{id: id, epoch: r.Op}, ok && r.Outcome == metadata.OutcomeReply
}

// call runs a numbered metadata operation.
func (w *world) call(s *session, op schema.Operation, body []byte) (metadata.Response, bool) {
	s.request++
	return w.metadata(metadata.Request{Operation: op, Client: s.id, Session: s.epoch, Request: s.request, Body: body})
}

// batchOf encodes a batch as a producer does. Ids and times depend only on the position, so that
// runs are repeatable.
func batchOf(payloads ...string) []byte {
	messages := make([]galgo.Message, len(payloads))
	for i, p := range payloads {
		messages[i] = galgo.Message{Payload: []byte(p), Timestamp: 1_000_000 + uint64(i)}
		messages[i].ID[0], messages[i].ID[1] = byte(i+1), 1
	}
	b, err := batch.Append(nil, messages)
	if err != nil {
		panic(err)
	}
	return b
}

// payloadsOf reads a plan to its end, and checks that the offsets follow one another.
func payloadsOf(plan *partition.Plan, from uint64) ([]string, error) {
	var reply partition.Reply
	if err := plan.Read(&reply); err != nil {
		return nil, err
	}
	var payloads []string
	for rest := slices.Concat(reply.Chunks...); len(rest) > 0; {
		record, tail, err := batch.Split(rest)
		if err != nil {
			return nil, err
		}
		if err := record.Validate(); err != nil {
			return nil, err
		}
		for _, m := range batch.AppendMessages(nil, record) {
			if m.Offset != from+uint64(len(payloads)) {
				return nil, fmt.Errorf("offset %d where %d was due", m.Offset, from+uint64(len(payloads)))
			}
			payloads = append(payloads, string(m.Payload))
		}
		rest = tail
	}
	return payloads, nil
}

// observe describes everything that a client can see, without times and without identifiers that
// differ between runs.
func (w *world) observe() (string, error) {
	var b strings.Builder
	view := w.engine.View()
	for s := range view.Streams() {
		fmt.Fprintf(&b, "stream %d %q\n", s.ID, s.Name)
		for t := range view.Topics(s) {
			fmt.Fprintf(&b, "  topic %d %q\n", t.ID, t.Name)
			for g := range view.ConsumerGroups(t) {
				fmt.Fprintf(&b, "    group %d %q", g.ID, g.Name)
				for i := range g.Members {
					fmt.Fprintf(&b, " %x: %v", g.Members[i].Client[:1], g.Members[i].Partitions)
				}
				b.WriteString("\n")
			}
			for p := range view.Partitions(t) {
				f, _ := w.engine.Stats(p.Group)
				messages, err := w.poll(p.Group, f.FirstOffset)
				if err != nil {
					return "", fmt.Errorf("stream %d topic %d partition %d: %w", s.ID, t.ID, p.ID, err)
				}
				fmt.Fprintf(&b, "    partition %d from %d:", p.ID, f.FirstOffset)
				for _, m := range messages {
					fmt.Fprintf(&b, " %.12q/%d", m, len(m))
				}
				for key := range uint32(3) {
					if r, ok := w.offsetOf(p.Group, galgo.ConsumerSingle, key); ok {
						fmt.Fprintf(&b, " consumer %d at %d", key, r)
					}
				}
				for key := range uint32(3) {
					if r, ok := w.offsetOf(p.Group, galgo.ConsumerGroup, key); ok {
						fmt.Fprintf(&b, " group %d at %d", key, r)
					}
				}
				b.WriteString("\n")
			}
		}
	}
	return b.String(), nil
}

func (w *world) offsetOf(group uint64, kind galgo.ConsumerKind, key uint32) (stored uint64, found bool) {
	w.run(func(done func()) {
		w.engine.Offset(group, kind, key, func(r partition.OffsetReply) { stored, found = r.Stored, r.Found; done() })
	})
	return stored, found
}

// group finds the consensus group of a partition by its names.
func (w *world) group(stream, topic string, partition uint32) uint64 {
	t, err := w.engine.View().Topic(galgo.NamedID(stream), galgo.NamedID(topic))
	if err != nil {
		return 0
	}
	p, ok := w.engine.View().Partition(t, partition)
	if !ok {
		return 0
	}
	return p.Group
}

func (w *world) groups() *groups.Members { return w.engine.members.(*groups.Members) }

func (w *world) ticking() bool {
	for i := range w.loops {
		if w.driver(i).Ticking() {
			return true
		}
	}
	return false
}
