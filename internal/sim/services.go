package sim

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"strings"
	"time"

	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/broker/auth"
	"galgo/internal/broker/groups"
	"galgo/internal/cluster/services"
	"galgo/internal/cluster/upgrade"
	"galgo/internal/engine"
	"galgo/internal/partition"
	"galgo/internal/protocol/kafka"
	"galgo/internal/vsr/membership"
)

// serving has the parts of a process above its engine.
type serving struct {
	open        bool // Clients can connect.
	upgrades    *upgrade.Service
	tasks       *scheduler
	rpc         *rpc
	backend     *checkedBackend
	cluster     *services.Services // Nil on a single node.
	remote      remoteReads
	parts       services.Parts
	cold        partition.ColdSource // Nil unless the run has the tier.
	tier        nodeTier
	broker      *broker.Broker
	coordinator *groups.Coordinator[*singleMember] // Nil if the run has Kafka groups,
	groupServer kafka.GroupServer                  // which this one serves.
}

// startServices runs when the engine of the node has opened.
func (n *node) startServices(members *groups.Members, revoking <-chan struct{}) {
	w, rng := n.w, stream(n.w.seed, partServices+part(n.id)<<20+part(n.process))
	n.tasks = &scheduler{n: n, rng: rng}
	n.rpc = &rpc{from: n, conns: map[membership.NodeID]*rpcConn{}}
	n.cold = w.tier.openCache(n)
	e := n.engine
	e.Announce(func(netip.Addr) backend.Membership { return n.membership(e) }, func() backend.Stats { return backend.Stats{} })
	var b backend.Backend = e
	var isolated, cannotServe func() bool
	if w.plan.replicas > 1 {
		n.startCluster(members, revoking, rng)
		b, isolated, cannotServe = n.cluster.Router, n.cluster.Monitor.Isolated, n.cluster.Monitor.CannotServe
	}
	n.backend = &checkedBackend{Backend: b, n: n, process: n.process, rng: rng}
	n.broker = broker.New(broker.Options{
		Hasher: plainPasswords{}, Logger: slog.New(slog.DiscardHandler), Clock: n.tasks, Random: randomBytes{rng}, ReadAheadMax: 1, StoresAsSent: true, Isolated: isolated, CannotServe: cannotServe,
		ReplyTimeout: duration(w.plan.work.replyTimeout), HeartbeatInterval: duration(w.plan.work.heartbeat),
		Cold: n.cold, FullDisks: e.Replicas().FullDisks, OwnStats: e.Locator.OwnStats, Home: n.home(), Polls: groups.PollLimits{WaitingPerSession: sharedConnections},
	}, n.backend)
	n.broker.Serve()
	if w.plan.work.rebalances.groups > 0 {
		n.startGroupServer(rng)
	} else {
		n.coordinator = groups.NewCoordinator(n.broker.Groups(), restoreSingleMember)
		n.coordinator.Start()
	}
	n.parts = services.Parts{Cluster: n.cluster, Broker: n.broker, Mirrors: n.newMirrors(rng)}
	if w.backups != nil {
		w.backups.addParts(n)
	}
	if n.cluster != nil {
		n.cluster.Attach(&n.parts)
	}
	n.runJobs(context.Background(), n.parts.EngineJobs())
	n.upgrades = n.newUpgrades(rng)
	n.passGate(n.openPorts)
}

// openPorts lets clients in, and starts the jobs of a node that serves.
func (n *node) openPorts() {
	n.open = true
	if n.servesOldLevel() { // They know no earlier level.
		return
	}
	if b := n.w.backups; b != nil {
		n.runJobs(b.ctx, n.parts.BackupJobs())
	}
	n.runJobs(context.Background(), n.parts.ServingJobs())
}

func (n *node) runJobs(ctx context.Context, jobs []services.Job) {
	for _, job := range jobs {
		n.tasks.Go(func() { job(ctx) })
	}
}

// stopServices ends the tasks and the connections of a process.
func (n *node) stopServices() {
	if n.tasks == nil {
		return
	}
	n.rpc.closed = true
	n.tasks.kill()
	n.serving = serving{}
	for _, other := range n.w.nodes {
		if other.rpc != nil {
			other.rpc.disconnect(n.id, other.rpc.conns[n.id])
		}
	}
}

// membership describes the cluster as an engine of this node knows it.
func (n *node) membership(e *engine.Engine) backend.Membership {
	r := backend.Membership{Self: int(n.id), LevelAllowed: n.levelAllowed()}
	r.Nodes = make([]backend.Node, 0, len(n.w.nodes))
	leader, known := e.MetadataLeader()
	for _, other := range n.w.nodes {
		role := backend.RoleFollower
		if len(n.w.nodes) == 1 || known && leader == other.id {
			role = backend.RoleLeader
		}
		r.Nodes = append(r.Nodes, backend.Node{Name: other.String(), Replica: other.id, Role: role})
	}
	return r
}

// request sends one request to the broker of the client's node, on a new connection. Like try, it
// calls end once: with the response, or after a timeout or a lost connection.
func request[R any](c *client, what string, serve func(context.Context, *broker.Conn) R, end func(R, attemptResult)) {
	n := c.node
	try(c, what, func(_ *engine.Engine, done func(R)) {
		n.tasks.Go(func() {
			conn := n.broker.NewRequestConn(broker.TransportTCP, "")
			conn.Begin()
			r := serve(context.Background(), conn)
			conn.Done()
			conn.Fetcher().DropReadAhead()
			done(r)
		})
	}, end)
}

func duration(µs int64) time.Duration { return time.Duration(µs) * time.Microsecond }

// passwordPrefix makes the passwords long enough for the broker.
const passwordPrefix = "password "

// plainPasswords hashes a password by cutting passwordPrefix. Argon2 would dominate the time of a run.
type plainPasswords struct{}

func (plainPasswords) Hash(_ context.Context, password []byte) (string, error) {
	return strings.TrimPrefix(string(password), passwordPrefix), nil
}

func (plainPasswords) Verify(_ context.Context, hash string, password []byte) (bool, error) {
	return passwordPrefix+hash == string(password), nil
}

func (p plainPasswords) VerifyUncached(ctx context.Context, hash string, password []byte) (bool, error) {
	return p.Verify(ctx, hash, password)
}

func (plainPasswords) VerifyNothing(context.Context, []byte) error { return nil }
func (plainPasswords) Observe(auth.Observer)                       {}

type randomBytes struct{ rng *rand.Rand }

func (r randomBytes) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = byte(r.rng.Uint32())
	}
	return len(b), nil
}
