// Package brokertest provides a backend without log or network, for tests of the broker and the
// protocols.
package brokertest

import (
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"testing"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/backend"
	"galgo/internal/broker/auth"
	"galgo/internal/metadata"
	"galgo/internal/metadata/feed"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/partition"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/segment"
	"galgo/internal/vsr/membership"
)

var rootHash = auth.Hash([]byte("iggy"), [auth.SaltLen]byte{1}, auth.CheapParams())

// Node is a backend.Backend with real state machines and no log: each proposal commits at once, on
// one goroutine. Tests intercept requests with the On… functions, which run on that goroutine and
// report whether they have handled the request.
type Node struct {
	Stale      atomic.Bool
	Others     []backend.Node // the other members of the cluster
	mu         sync.Mutex
	meta       *metadata.Machine
	feed       *feed.Log
	op         uint64
	time       uint64
	partitions map[uint64]*fakePartition
	disk       *memdisk.Disk

	OnMetadata func(metadata.Request, func(metadata.Response)) bool
	OnSend     func(partition.SendRequest, func(partition.SendReply)) bool
	OnStore    func(partition.WriteHeader, partition.StoreOffset, func(partition.OffsetReply)) bool
	OnClaim    func(partition.WriteHeader, partition.Fence, func(partition.OffsetReply)) bool
	OnBarrier  func(partition.WriteHeader, func(partition.OffsetReply)) bool
	OnPoll     func(backend.PollRequest, func(backend.PollReply)) bool
	OnDelete   func(func(partition.OffsetReply)) func(partition.OffsetReply) // wraps the callback, and may change the reply
	OnOffset   func(func(partition.OffsetReply)) bool
	OnStats    func(group uint64) (f partition.Snapshot, ok, taken bool)

	OnPolled     func(backend.PollRequest, bool) bool
	OnFresh      func()
	OnAwaitStats func() bool

	Proposed []metadata.Request // all, in order
	Polls    int                // calls of Polled

	watches []*watch
	jobs    chan func()
	done    chan struct{}
}

type fakePartition struct {
	*partition.Machine
	op uint64
}

// jobsMax exceeds the number of jobs that any test queues.
const jobsMax = 1 << 14

// NewNode returns a node of a new cluster.
func NewNode(t testing.TB) *Node {
	t.Helper()
	return NewNodeAt(t, schema.LevelKnown)
}

// NewNodeAt is NewNode for a cluster whose level is held back.
func NewNodeAt(t testing.TB, level schema.Level) *Node {
	t.Helper()
	n := &Node{
		meta: metadata.New(), feed: feed.NewLog(feed.Capacity{Resources: 1024, Activity: 1024}), time: 1_700_000_000_000_000,
		partitions: map[uint64]*fakePartition{}, disk: memdisk.New(memdisk.Options{}),
		jobs: make(chan func(), jobsMax), done: make(chan struct{}),
	}
	n.feed.Restart(n.meta, [16]byte{}, 0)
	n.RaiseTo(level)
	body, err := metadata.Bootstrap{
		Username: "iggy", PasswordHash: rootHash, Settings: metadata.Settings{ClientsMax: metadata.ClientsDefault, TokensMax: metadata.TokensDefault},
	}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	n.Apply(metadata.Input{Operation: schema.OperationBootstrap, Body: body})
	jobs := n.jobs
	go func() {
		defer close(n.done)
		for job := range jobs {
			job()
		}
	}()
	t.Cleanup(n.stop)
	return n
}

func (n *Node) stop() {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.jobs != nil {
		close(n.jobs)
		n.jobs = nil
	}
}

// Post runs a job on the node's goroutine, as a node does.
func (n *Node) Post(job func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.jobs != nil {
		n.jobs <- job
	}
}

// Between runs a change of the node between two of its jobs.
func (n *Node) Between(change func()) {
	done := make(chan struct{})
	n.Post(func() {
		change()
		close(done)
	})
	<-done
}

// Apply is called on the node's goroutine or before it runs.
func (n *Node) Apply(in metadata.Input) metadata.Output {
	n.mu.Lock()
	n.op++
	n.time += 1000
	in.Op, in.Timestamp = n.op, n.time
	out := n.feed.Apply([16]byte{}, in)
	n.feed.Publish()
	view := n.meta.View()
	n.mu.Unlock()
	for _, c := range out.Changes {
		n.change(view, c)
	}
	return out
}

func (n *Node) Feed() *feed.Snapshot { return n.feed.Snapshot() }

func (n *Node) change(view *metadata.View, c metadata.Change) {
	n.mu.Lock()
	defer n.mu.Unlock()
	switch c.Kind {
	case metadata.GroupCreated:
		m, err := partition.New(partition.Config{
			Config: segment.Config{Group: c.Group, Partition: c.Partition, Disk: n.disk}, Incarnation: c.Revision,
		})
		if err != nil {
			panic(err)
		}
		n.partitions[c.Group] = &fakePartition{Machine: m}
	case metadata.GroupRemoved:
		delete(n.partitions, c.Group)
	case metadata.GroupPurged:
		n.partitions[c.Group].apply(n, partition.Entry{Operation: partition.OpPurge, Body: partition.Purge{Generation: c.Generation, Recorded: true}.Append(nil)})
	}
}

// apply is called with the lock held.
func (p *fakePartition) apply(n *Node, e partition.Entry) partition.Result {
	p.op++
	e.Op = p.op
	if e.Timestamp == 0 {
		n.time += 1000
		e.Timestamp = n.time
	}
	return p.Machine.Apply(e)
}

// WriteSegments moves the messages of all partitions out of memory, into their files.
func (n *Node) WriteSegments(t testing.TB) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, p := range n.partitions {
		for j := p.Store().NextWrite(true); j != nil; j = p.Store().NextWrite(true) {
			if err := j.Run(); err != nil {
				t.Fatal(err)
			}
			p.Store().WriteDone(j, nil)
		}
		p.Store().Evict(0)
	}
}

// DiskReads counts the reads of segments and their indexes.
func (n *Node) DiskReads() int { return n.disk.Reads() }

func (n *Node) View() *metadata.View {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.meta.View()
}

func (n *Node) CommitOp() uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.op
}

func (n *Node) FirstOffset(group uint64) (first uint64, remote bool) {
	stats, _ := n.Stats(group)
	return stats.FirstOffset, stats.Remote
}

func (n *Node) Primary(group uint64) partition.Primary {
	stats, _ := n.Stats(group)
	if stats.Remote {
		return partition.Primary{}
	}
	return stats.Primary
}

func (n *Node) Stats(group uint64) (partition.Snapshot, bool) {
	if n.OnStats != nil {
		if f, ok, taken := n.OnStats(group); taken {
			return f, ok
		}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	p, ok := n.partitions[group]
	if !ok {
		return partition.Snapshot{}, false
	}
	stats := p.Stats().Snapshot()
	stats.Primary.Known = true
	return stats, true
}

func (n *Node) AwaitStats(_ uint64, done func(bool)) {
	n.Post(func() { done(n.OnAwaitStats == nil || n.OnAwaitStats()) })
}

func (n *Node) Current() bool { return !n.Stale.Load() }

func (n *Node) Fresh(done func(bool)) {
	if n.OnFresh != nil {
		n.OnFresh()
	}
	done(!n.Stale.Load())
}

// Cluster implements backend.Backend.
func (n *Node) Cluster(netip.Addr) backend.Membership {
	view := n.View()
	return backend.Membership{
		Name: "single-node", ID: view.ClusterID(), LevelAllowed: schema.LevelKnown,
		Nodes: append([]backend.Node{{
			Name: "iggy-node", Address: "127.0.0.1", TCP: 8090, QUIC: 8080, HTTP: 3000, WebSocket: 8092,
		}}, n.Others...),
	}
}

// Groups implements backend.Backend.
func (n *Node) Groups(done func(membership.NodeID, []backend.GroupStatus)) {
	n.Post(func() { done(1, []backend.GroupStatus{{View: 3}, {Group: 7}}) })
}

// StepDown implements backend.Backend.
func (n *Node) StepDown(req backend.StepDown, done func([]backend.SteppedDown)) {
	n.Post(func() { done([]backend.SteppedDown{{Group: req.Group, Successor: 2}}) })
}

// Host implements backend.Backend.
func (n *Node) Host() backend.Stats { return backend.Stats{ProcessID: 42, Hostname: "host"} }

// Watch implements backend.Backend.
func (n *Node) Watch(group, arrived uint64, wake func()) (stop func()) {
	w := &watch{group, arrived, wake}
	n.mu.Lock()
	n.watches = append(n.watches, w)
	n.mu.Unlock()
	n.Post(n.wake)
	return func() {
		n.mu.Lock()
		defer n.mu.Unlock()
		n.watches = slices.DeleteFunc(n.watches, func(other *watch) bool { return other == w })
	}
}

type watch struct {
	group, arrived uint64
	wake           func()
}

// wake wakes the polls whose partition has received enough bytes or was deleted.
func (n *Node) wake() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.watches = slices.DeleteFunc(n.watches, func(w *watch) bool {
		p, ok := n.partitions[w.group]
		if ok && p.Stats().Snapshot().Arrived < w.arrived {
			return false
		}
		w.wake()
		return true
	})
}

// Watching returns the number of polls that wait for messages.
func (n *Node) Watching() int {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.watches)
}

func (n *Node) Metadata(req metadata.Request, done func(metadata.Response)) {
	n.Post(func() {
		n.mu.Lock()
		n.Proposed = append(n.Proposed, req)
		n.mu.Unlock()
		if n.OnMetadata == nil || !n.OnMetadata(req, done) {
			done(n.Decide(req))
		}
	})
}

// Stored implements backend.Backend. The node hands over no partitions.
func (n *Node) Stored(group uint64, o partition.StoreOffset) {}

// Decide runs an operation as a node with one replica does.
func (n *Node) Decide(req metadata.Request) metadata.Response {
	in := metadata.Input{
		Operation: req.Operation, Client: req.Client, Session: req.Session,
		Request: req.Request, RequestSum: req.RequestSum, User: req.User,
	}
	switch req.Operation {
	case schema.OperationRegister:
		in.Body = req.Body
		switch out := n.Apply(in); out.Login {
		case metadata.LoginOtherUser:
			return metadata.Response{Outcome: metadata.OutcomeEvict, Reason: schema.EndOtherUser}
		case metadata.LoginNoUser:
			return metadata.Response{Outcome: metadata.OutcomeEvict, Reason: schema.EndInvalidCredentials}
		case metadata.LoginNoToken:
			return metadata.Response{Outcome: metadata.OutcomeEvict, Reason: schema.EndInvalidToken}
		case metadata.LoginInactive:
			return metadata.Response{Outcome: metadata.OutcomeEvict, Reason: schema.EndUserInactive}
		default:
			return metadata.Response{Outcome: metadata.OutcomeReply, Op: out.Session, Born: out.Born}
		}
	case schema.OperationAudit, schema.OperationLogin, schema.OperationClaimConsumer, schema.OperationMirror, schema.OperationSettleKeys, schema.OperationStepKeyMove,
		schema.OperationMoveGroupStart:
		in.Body = req.Body
		return metadata.Response{Outcome: metadata.OutcomeReply, Body: n.Apply(in).Body, Op: n.CommitOp()}
	case schema.OperationLogout, schema.OperationDetach, schema.OperationReportSessions, schema.OperationCompleteGroupRevocation:
		in.Body = req.Body
		n.Apply(in)
		return metadata.Response{Outcome: metadata.OutcomeReply, Op: n.CommitOp()}
	}
	return n.request(req, in)
}

func (n *Node) request(req metadata.Request, in metadata.Input) metadata.Response {
	switch v := n.View().CheckRequest(req.Client, req.Session, req.Request, req.RequestSum); v.Kind {
	case metadata.VerdictNew:
	case metadata.VerdictDuplicate:
		return metadata.Response{Outcome: metadata.OutcomeReply, Body: v.Reply.Body(), Operation: v.Reply.Operation, Op: v.Reply.Op, Timestamp: v.Reply.Timestamp}
	case metadata.VerdictNoSession:
		return metadata.Response{Outcome: metadata.OutcomeEvict, Reason: schema.EndUnknown}
	case metadata.VerdictFenced:
		return metadata.Response{Outcome: metadata.OutcomeEvict, Reason: schema.EndReplaced}
	case metadata.VerdictAlreadyApplied:
		return metadata.Response{Outcome: metadata.OutcomeResult, Code: galgo.CodeRequestAlreadyApplied}
	default:
		return metadata.Response{Outcome: metadata.OutcomeDrop}
	}
	if m, err := schema.DecodeDeleteSegmentsRequest(req.Body); req.Operation == schema.OperationDeleteSegments && err == nil {
		req.Body = metadata.Truncation{DeleteSegmentsRequest: m}.Append(nil) // no segment here is ever full
	}
	op, body, err := metadata.Admit(n.View(), req.Operation, req.Body)
	if err != nil {
		code, _ := galgo.CodeOf(err)
		return metadata.Response{Outcome: metadata.OutcomeStatus, Code: code}
	}
	body, ok := metadata.AdmitReplication(op, body, n.View().ReplicaRules(0, 0))
	if !ok {
		return metadata.Response{Outcome: metadata.OutcomeStatus, Code: galgo.CodeInvalidReplicationFactor}
	}
	if placed, ok := n.View().Place(op, body, onFirstNode); ok {
		body = placed
	}
	logged := metadata.Request{Operation: op, Body: body, Audit: req.Audit, Host: req.Host}.WithAudit()
	in.Operation, in.Body = logged.Operation, logged.Body
	out := n.Apply(in)
	return metadata.Response{Outcome: metadata.OutcomeReply, Body: out.Body, Operation: op, Op: n.CommitOp(), Timestamp: n.Now()}
}

func onFirstNode(_ *metadata.View, topics []metadata.NewPartitions) (nodes [][]membership.NodeID) {
	for _, t := range topics {
		for range t.Count {
			nodes = append(nodes, []membership.NodeID{0})
		}
	}
	return nodes
}

func (n *Node) SendAll(sends []partition.Send) {
	for _, s := range sends {
		if s.Borrowed {
			s.Batch, s.Borrowed = slices.Clone(s.Batch), false
		}
		n.Post(func() {
			if n.OnSend == nil || !n.OnSend(s.SendRequest, s.Done) {
				s.Done(n.Store(s.SendRequest))
				n.wake()
			}
		})
	}
}

// Store stores a batch as a node with one replica does.
func (n *Node) Store(req partition.SendRequest) partition.SendReply {
	n.mu.Lock()
	defer n.mu.Unlock()
	p, ok := n.partitions[req.Group]
	if !ok {
		return partition.SendReply{Code: galgo.CodeTransientNotAccepted}
	}
	if req.Idempotent {
		if v, base := p.CheckIdempotent(req.Client, req.Request); v == partition.Duplicate {
			return partition.SendReply{Base: base, Op: p.op}
		}
	}
	n.time += 1000
	base := p.Frontier().Stamp(req.Batch, n.time)
	r := p.apply(n, partition.Entry{
		Timestamp: n.time, Operation: partition.OpSend, Client: req.Client, Request: req.Request,
		Idempotent: req.Idempotent, Begun: req.Transaction.Begun, Offset: base, Body: req.Batch,
	})
	return partition.SendReply{Code: r.Code, Base: r.Base, Op: p.op}
}

func (n *Node) Write(req partition.WriteHeader, body partition.WriteBody, done func(partition.OffsetReply)) {
	n.Post(func() {
		switch b := body.(type) {
		case partition.ReadBarrier:
			if n.OnBarrier == nil || !n.OnBarrier(req, done) {
				done(partition.OffsetReply{})
			}
			return
		case partition.StoreOffset:
			if n.OnStore != nil && n.OnStore(req, b, done) {
				return
			}
		case partition.Fence:
			if n.OnClaim != nil && n.OnClaim(req, b, done) {
				return
			}
		case partition.DeleteOffset:
			if n.OnDelete != nil {
				done = n.OnDelete(done)
			}
		}
		done(n.write(req, body))
	})
}

func (p *fakePartition) write(n *Node, body partition.WriteBody) (code galgo.Code) {
	switch b := body.(type) {
	case partition.StoreOffset:
		code = p.CheckStore(b.Kind, b.Key, b.Offset, 0)
	case partition.DeleteOffset:
		code = p.CheckDelete(b.Kind, b.Key)
	case partition.RevertOffset:
		if body = partition.ReversalOf(p.Machine, b); body == nil {
			code = galgo.CodeInvalidOffset
		}
	}
	if code != galgo.CodeOK {
		return code
	}
	return p.apply(n, partition.Entry{Operation: body.Operation(), Body: body.Append(nil)}).Code
}

func (n *Node) Consumers(group uint64, done func([]partition.Consumer, bool)) {
	n.Post(func() {
		n.mu.Lock()
		p, ok := n.partitions[group]
		var all []partition.Consumer
		if ok {
			all = p.Consumers(partition.Retention{})
		}
		n.mu.Unlock()
		done(all, ok)
	})
}

// Foresee cannot count, because the node has no retention.
func (n *Node) Foresee(_ uint64, _ *metadata.TopicAlteration, _ uint64, done func(partition.Forecast, bool)) {
	done(partition.Forecast{}, false)
}

func (n *Node) Producers(_ uint64, done func([]partition.ProducerState, bool)) { done(nil, false) }

func (n *Node) Leader(_ uint64, done func(membership.NodeID, bool)) { done(0, true) }

// isMember checks that a member owns the partition.
func (n *Node) isMember(group uint64, kind galgo.ConsumerKind, key uint32, client galgo.ClientID, has func(*metadata.ConsumerGroup, galgo.ClientID, uint32) bool) bool {
	if kind != galgo.ConsumerGroup {
		return true
	}
	view := n.View()
	p, ok := view.PartitionOf(group)
	if !ok {
		return false
	}
	g, ok := view.ConsumerGroupAt(p.Stream, p.Topic, key)
	return ok && has(g, client, p.ID)
}

func (n *Node) Polled(req backend.PollRequest, _ uint64, any bool) bool {
	n.mu.Lock()
	n.Polls++
	n.mu.Unlock()
	return (n.OnPolled == nil || n.OnPolled(req, any)) && n.isMember(req.Group, req.Kind, req.Key, req.Member, (*metadata.ConsumerGroup).MayPoll)
}

func (n *Node) write(req partition.WriteHeader, body partition.WriteBody) partition.OffsetReply {
	if kind, key := partition.ConsumerOf(body); !n.isMember(req.Group, kind, key, req.Member, (*metadata.ConsumerGroup).Owns) {
		return partition.OffsetReply{Code: galgo.CodeResourceNotFound}
	}
	n.mu.Lock()
	defer n.mu.Unlock()
	p, ok := n.partitions[req.Group]
	if !ok {
		return partition.OffsetReply{Code: galgo.CodeTransientNotAccepted}
	}
	return partition.OffsetReply{Code: p.write(n, body), Op: p.op}
}

func (n *Node) Poll(req backend.PollRequest, done func(backend.PollReply)) {
	n.Post(func() {
		if n.OnPoll != nil && n.OnPoll(req, done) {
			return
		}
		if !n.isMember(req.Group, req.Kind, req.Key, req.Member, (*metadata.ConsumerGroup).MayPoll) {
			done(backend.PollReply{Code: galgo.CodeConsumerGroupPartitionNotOwned})
			return
		}
		done(n.Read(req))
	})
}

// Read plans a poll without checking its member.
func (n *Node) Read(req backend.PollRequest) backend.PollReply {
	n.mu.Lock()
	defer n.mu.Unlock()
	p, ok := n.partitions[req.Group]
	if !ok {
		return backend.PollReply{Code: galgo.CodeTransientNotAccepted}
	}
	return backend.PollReply{Code: p.Poll(partition.PollRequest{
		Strategy: req.Strategy, Count: req.Count, Bytes: req.Bytes, Kind: req.Kind, Key: req.Key, Below: req.Below, SkipRemains: req.SkipRemains,
		SkipsOlder: req.SkipsOlder, NotBefore: req.NotBefore,
	}, req.Plan)}
}

func (n *Node) Offset(group uint64, kind galgo.ConsumerKind, key uint32, done func(partition.OffsetReply)) {
	n.Post(func() {
		if n.OnOffset != nil && n.OnOffset(done) {
			return
		}
		n.mu.Lock()
		p, ok := n.partitions[group]
		reply := partition.OffsetReply{Code: galgo.CodeTransientNotAccepted}
		if ok {
			reply = p.ReadOffset(kind, key)
		}
		n.mu.Unlock()
		done(reply)
	})
}

// AddUser creates a user, as root would.
func (n *Node) AddUser(t testing.TB, name, password string, active bool, permissions *galgo.Permissions) {
	t.Helper()
	n.AsRoot(t, schema.OperationCreateUser, metadata.NewUser{
		Username: name, PasswordHash: auth.Hash([]byte(password), [auth.SaltLen]byte{2}, auth.CheapParams()), Active: active, Permissions: permissions,
	})
}

// AsRoot runs an operation in a hidden session of root.
func (n *Node) AsRoot(t testing.TB, op schema.Operation, body schema.Body) {
	t.Helper()
	root, _ := n.View().User(galgo.NumericID(0))
	client := galgo.ClientID{0xFF}
	session := n.Apply(metadata.Input{Operation: schema.OperationRegister, Client: client, Body: metadata.PasswordOf(root).Append(nil)}).Session
	a := n.Decide(metadata.Request{Operation: op, Client: client, Session: session, Request: 1, Body: body.Append(nil)})
	if code, _, err := schema.SplitResult(a.Body); a.Outcome != metadata.OutcomeReply || code != galgo.CodeOK || err != nil {
		t.Fatalf("%v: outcome %d, %v, %v, %v", op, a.Outcome, a.Code, code, err)
	}
	n.Apply(metadata.Input{Operation: schema.OperationLogout, Client: client, Session: session, Request: 2})
}

// Operations lists the metadata operations that were proposed.
func (n *Node) Operations() []schema.Operation {
	n.mu.Lock()
	defer n.mu.Unlock()
	var all []schema.Operation
	for _, r := range n.Proposed {
		all = append(all, r.Operation)
	}
	return all
}

// LastProposed returns the last metadata request.
func (n *Node) LastProposed() metadata.Request {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.Proposed[len(n.Proposed)-1]
}

// Now is the node's time in µs.
func (n *Node) Now() uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.time
}

// Advance advances the node's clock.
func (n *Node) Advance(µs uint64) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.time += µs
}

// Corruption implements backend.Backend.
func (n *Node) Corruption(done func(adminapi.NodeDamage)) {
	n.Post(func() {
		done(adminapi.NodeDamage{Lately: []adminapi.Finding{}, Waiting: []adminapi.Finding{}})
	})
}

// Restore applies a step of a restore, and places the partitions that it adds.
func (n *Node) Restore(o metadata.RestoreOp) {
	n.Between(func() {
		body, _ := n.View().Place(schema.OperationRestore, o.Encode(), onFirstNode)
		n.Apply(metadata.Input{Operation: schema.OperationRestore, Body: body})
	})
}

// RaiseTo raises the feature level.
func (n *Node) RaiseTo(level schema.Level) {
	raise := metadata.RaiseLevel{Level: level, ID: metadata.ClusterID{1}, Founders: []topology.NodeInfo{topology.SingleNode(topology.DiskID{1})}}
	n.Apply(metadata.Input{Operation: schema.OperationRaiseLevel, Body: raise.Encode()})
}

// UserWith adds a user with global permissions and ACLs, whose password is "secret".
func (n *Node) UserWith(t testing.TB, name string, global galgo.GlobalPermissions, acls ...policy.ACL) schema.Actor {
	n.AddUser(t, name, "secret", true, &galgo.Permissions{Global: global})
	n.AsRoot(t, schema.OperationAlterPrincipal, policy.PrincipalChange{Name: name, Add: acls})
	u, _ := n.View().User(galgo.NamedID(name))
	return u.Actor()
}
