package node

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/broker/auth"
	"galgo/internal/broker/groups"
	"galgo/internal/cluster/peer"
	"galgo/internal/cluster/services"
	"galgo/internal/cluster/upgrade"
	"galgo/internal/config"
	"galgo/internal/engine"
	"galgo/internal/mirror"
	"galgo/internal/mirror/source"
	"galgo/internal/observe/logging"
	"galgo/internal/observe/metrics"
	"galgo/internal/protocol/httpapi"
	"galgo/internal/protocol/iggy"
	"galgo/internal/protocol/issuer"
	"galgo/internal/protocol/kafka"
	"galgo/internal/protocol/transport"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/objstore"
	"galgo/internal/storage/space"
)

// Options configure a node.
type Options struct {
	Config config.Config
	Log    *slog.Logger
	// Console is where a generated password is shown, which must be in no log file; nil means standard error.
	Console io.Writer
	// Sources says which values of Config the operator has set. The node may fit the others to its disk.
	Sources config.Sources
	// Disk, if set, is used instead of the directory at Config.System.Path. The node
	// does not close it.
	Disk disk.Disk
	// Network, if set, is used instead of the machine's network.
	Network Network
	// PasswordCost, if set, is the cost of new password hashes. Tests lower it; no setting does.
	PasswordCost auth.Params
	// VerifyRoot refuses a directory whose root user has another name or password than Config.Root, with ErrOtherRoot.
	VerifyRoot bool
	// FailOnFullDisk ends a start that would wait for disk space, because no operator is there to free some.
	FailOnFullDisk bool
	// Extras are the parts that this package does not import.
	Extras Extras
	// KafkaPorts, if set, says which address to advertise to Kafka's clients.
	KafkaPorts kafka.PortMap
	// Version is the server version that is reported to clients.
	Version string
	// Tracer, if set, is called for the requests of clients.
	Tracer broker.Tracer
	// LogDropped, if set, returns how many records of Log were dropped, for the metrics.
	LogDropped func() (stderr, file uint64)
	// Opened, if set, is called when the data directory is locked. The function that it
	// returns is called before the lock is released.
	Opened func() (closing func())
	// Ready, if set, is called when clients can connect.
	Ready func(*Node)
}

// Extras are optional parts of a node; package extras has them.
type Extras struct {
	OpenS3     func(c config.Store, bucket, prefix string) (objstore.Store, error)
	OpenSource func(source.Config) (source.Cluster, error)
	Routes     func(version string) []httpapi.Route
}

// Network is how a node listens for connections and dials other nodes.
type Network interface {
	Listen(network, address string) (net.Listener, error)
	Dial(ctx context.Context, network, address string) (net.Conn, error)
}

// Node is one running server.
type Node struct {
	rootChecks sync.Map // of bool, by rootCheck

	// See Options.
	passwordCost   auth.Params
	extras         Extras
	kafkaPorts     kafka.PortMap
	failOnFullDisk bool
	console        io.Writer

	cfg      config.Config
	network  Network // nil for the machine's network
	log      *slog.Logger
	version  string
	owned    *disk.OS       // the data directory, if the node opened it
	space    *space.Manager // nil unless the node opened the data directory
	engine   *engine.Engine
	members  *groups.Members
	backend  backend.Backend // The router in a cluster, otherwise the engine.
	cluster  *cluster        // nil for a single node
	loops    []*loop         // The event loop of the metadata, then one for each data shard.
	upgrades *upgrade.Service
	backups  *backups
	tier     *coldTier
	mirrors  *mirror.Service
	sealer   *mirrorKeys
	broker   *broker.Broker
	iggy     *iggy.Server
	issuers  *issuer.Set
	http     *httpListener        // nil without HTTP
	kafka    []transport.Listener // none without Kafka's protocol
	addr     net.Addr             // address of the first listener
	bound    config.Bound         // addresses of all listeners

	announced atomic.Bool // The listeners are open, so other goroutines may read http and bound.

	files        fileBudget
	certificates certificateWatch
	metrics      metrics.Metrics
	tracer       broker.Tracer
	parts        services.Parts

	root   *rootUser // root user that this node tries to create, if any
	health health

	readiness readiness
	problems  atomic.Pointer[problemFinder] // nil until the event loops run

	warnings logging.Recent // Recent warnings of the log, for the overview.

	clock *clockWatch

	stopping atomic.Bool
	fatal    context.CancelCauseFunc
}

// ErrFailed means that the node stopped itself, because it could otherwise lose acknowledged data
// or serve wrong data.
var ErrFailed = errors.New("node: stopped because it cannot continue safely")

func randomUint64() uint64 {
	var b [8]byte
	rand.Read(b[:]) // never fails: the runtime ends the process instead
	return binary.LittleEndian.Uint64(b[:])
}

// Run recovers the node from its data directory, serves clients until ctx ends, and shuts down. It
// returns nil after a graceful shutdown, an error if the data must not be served, or an error that
// wraps ErrFailed if the node stopped itself.
//
// Run returns at most shutdown_timeout after the shutdown began. Work that is stuck then keeps the
// lock of the data directory, so the caller should exit the process. Only the founder of a second
// cluster stays longer, until ctx ends at the latest.
func Run(ctx context.Context, o Options) error {
	n := &Node{cfg: o.Config, log: o.Log, version: o.Version, network: o.Network, passwordCost: o.PasswordCost, extras: o.Extras, kafkaPorts: o.KafkaPorts, failOnFullDisk: o.FailOnFullDisk}
	n.log, n.console = n.warnings.Beside(n.log), cmp.Or[io.Writer](o.Console, os.Stderr)
	work, fatal := context.WithCancelCause(context.Background())
	n.fatal = fatal
	n.certificates.log, n.certificates.metrics = n.log, &n.metrics
	n.issuers = issuer.NewSet(&n.cfg.HTTP.JWT, n.log)
	n.clock = newClockWatch(n.log, wallClock{}.Now)
	err := n.boundStop(ctx, work, func(grace context.Context) error { return n.run(ctx, work, grace, o) })
	if errors.Is(err, ErrSecondCluster) {
		return errors.Join(err, n.cluster.stopJoinedNodes(ctx))
	}
	return err
}

// run starts the node and stops it again. Clients are served until ctx ends, the last checkpoints
// are awaited until grace ends, and everything else runs until work ends.
func (n *Node) run(ctx, work, grace context.Context, o Options) error {
	n.tracer = o.Tracer
	if n.network == nil {
		err := CheckAddresses(&n.cfg) // The listeners open last, when the start has changed the directory.
		if err != nil {
			return err
		}
	}
	n.watchProcess(&o)
	closed, err := n.openAdmin(work)
	if err != nil {
		return err
	}
	defer closed()
	defer n.fatal(nil)
	d := o.Disk
	if d == nil {
		var opened *disk.OS
		if err := n.retryOnFullDisk(ctx, work, func() (err error) { opened, err = openDirectory(o.Config); return err }); err != nil {
			if ctx.Err() != nil { // The node was stopped while it waited for disk space.
				return nil
			}
			return err
		}
		n.owned, d = opened, opened
		defer opened.Close()
	}
	if o.Opened != nil {
		defer o.Opened()()
	}
	d = n.watchDisk(d)
	if n.owned != nil {
		n.space = newSpaceManager(d, n.owned, &n.cfg, o.Sources, n.log)
		d = n.space.Disk()
	}
	if err := n.recover(ctx, work, d); err != nil {
		n.fatal(nil)
		n.cluster.wait()
		if ctx.Err() != nil { // it was stopped while it waited for the other nodes
			return nil
		}
		n.log.Error("the node failed to start", "err", err)
		return err
	}
	if o.VerifyRoot && hasOtherRoot(n.engine.View(), &n.cfg) { // before retention or a client can change anything
		n.fatal(nil)
		n.cluster.wait()
		return errors.Join(ErrOtherRoot, n.engine.Close())
	}
	running := n.start(work)
	n.watchEngine(work)
	err = n.serve(ctx, work, o.Ready)
	return errors.Join(err, n.stop(work, grace, running))
}

// start runs the event loops of the shards, their I/O queues and the periodic jobs. When the node
// stops, a disk job that has begun is finished. The next start recovers from the jobs that did not
// run.
func (n *Node) start(work context.Context) *sync.WaitGroup {
	running := new(sync.WaitGroup)
	run := func(l *loop, d engine.Driver) {
		for index := range l.queues {
			running.Go(func() { l.runQueue(work, index) })
		}
		running.Go(func() { l.run(work, d) })
	}
	if n.space != nil {
		n.space.Tend() // The reserve takes back what the recovery has used, before the partitions can.
		running.Go(func() { every(work, tendInterval, n.engine.Replicas().TendDisk) })
	}
	for i, d := range n.engine.Drivers() {
		run(n.loops[i], d)
	}
	if self, _ := n.cfg.Cluster.Self(); n.cluster != nil {
		n.certificates.guardPeers(n.cluster.tls, peer.Node{Name: self.Name, Address: self.PeerAddress()})
	}
	n.readiness.node = n
	n.problems.Store(&problemFinder{node: n, work: work, started: time.Now()})
	n.broker.SetProblemFinder(n.problems.Load())
	n.health.running.Store(&loopSet{len(n.loops), n.engine.VisitStatuses})
	n.engine.Replicas().EraseInheritedLogs()
	running.Go(func() { n.applyRetention(work, func() { n.retain(work) }) })
	running.Go(func() { retainShortLived(work, n.cfg.DataMaintenance, n.engine, n.clock.uptime) })
	running.Go(func() { n.cluster.followNodes(work) })
	running.Go(func() { n.scrub(work) })
	n.broker.SampleRates()
	running.Go(func() { every(work, broker.RateInterval, n.broker.SampleRates) })
	for _, job := range n.parts.EngineJobs() {
		running.Go(func() { job(work) })
	}
	running.Go(func() { n.certificates.run(work) })
	return running
}

// applyRetention applies message_expiry and max_topic_size at the configured interval. If they are turned off, the
// passes have no limits, and only remove the messages of aborted transactions.
func (n *Node) applyRetention(work context.Context, retain func()) {
	interval := cmp.Or(n.cfg.DataMaintenance.Messages.Interval, time.Minute)
	select {
	case <-work.Done():
	case <-time.After(min(interval, firstPassAfter)):
		retain()
		every(work, interval, retain)
	}
}

// serve opens the listeners and serves until ctx ends or the node fails.
func (n *Node) serve(ctx, work context.Context, ready func(*Node)) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	defer context.AfterFunc(work, stop)()
	defer context.AfterFunc(ctx, n.beginStop)()
	files, err := n.loadListenerFiles() // The bootstrap may raise the level for good, which a start that fails anyway must not do.
	if err != nil {
		return err
	}
	err = n.checkRootBeforeUpgrade()
	if err == nil {
		err = n.bootstrap(ctx)
	}
	if err == nil {
		err = n.secureRoot(ctx)
	}
	if err != nil {
		if ctx.Err() != nil { // The node was stopped while it waited for disk space or for other nodes.
			return nil
		}
		return err
	}
	listeners, err := n.listen(files)
	if err != nil {
		return err
	}
	n.addr = listeners[0].Addr() // there is at least one, as the configuration was checked
	n.announce()
	n.warnOfUnnamedHosts(files)
	shardLayoutOf(n).warn(n.log)
	n.health.serves.Store(true)
	if ready != nil {
		ready(n)
	}
	var jobs sync.WaitGroup
	jobs.Go(func() { n.readiness.awaitSettled(ctx) })
	jobs.Go(func() { n.sweepTokens(ctx) })
	for _, job := range append(n.parts.ServingJobs(), n.parts.BackupJobs()...) {
		jobs.Go(func() { job(ctx) })
	}
	jobs.Go(func() { n.tier.readSeries(ctx, n.engine.View().Backups()) })
	if n.cluster != nil {
		jobs.Go(func() { n.retireMirrorKey(ctx) })
	}
	jobs.Go(func() { n.watchBackupDisks(ctx) })
	err = n.serveAll(ctx, listeners)
	stop()
	jobs.Wait()
	n.tier.cache.Close()
	return err
}

// Addr is the address that clients connect to: over TCP, unless that is off.
func (n *Node) Addr() net.Addr { return n.addr }

// Bound returns the addresses of all transports, empty for those that are off.
func (n *Node) Bound() config.Bound { return n.bound }

// fail stops the node. Only the first error is returned by Run.
func (n *Node) fail(err error) {
	reason := err.Error()
	n.health.failure.CompareAndSwap(nil, &reason)
	if removal := asRemoval(err); removal != nil { // A restart could not help, so this is no ErrFailed.
		n.log.Warn("stopping the node, because it is no longer part of the cluster", "reason", removal)
		n.fatal(removal)
		return
	}
	n.log.Error("stopping the node, because it cannot continue safely", "err", err)
	n.fatal(fmt.Errorf("%w: %w", ErrFailed, err))
}

func (n *Node) note(msg string, args ...any) {
	if n.problems.Load() != nil { // Only then is n.engine set.
		args = withTopic(n.engine.View(), args)
	}
	n.log.Warn(msg, args...)
}

// stop shuts down the shards after serve has returned. They finish their work, take a checkpoint so
// that the next start is fast, and close their WALs. The next start recovers whatever the timeout
// interrupts.
func (n *Node) stop(work, grace context.Context, running *sync.WaitGroup) (err error) {
	failed := context.Cause(work)
	if failed == nil {
		ctx, cancel := context.WithTimeout(grace, n.cfg.ShutdownTimeout) // The timeout also applies if a listener has failed.
		n.drain(ctx)
		cancel()
		if n.cluster != nil {
			n.cluster.generations.tellLast()
		}
	}
	n.fatal(nil)
	running.Wait()
	n.cluster.wait()
	n.broker.FlushAudit()
	if failed == nil {
		failed = notCanceled(context.Cause(work))
		err = n.engine.Close()
	}
	if failed == nil && err == nil {
		n.logCheckpointed()
	}
	return errors.Join(failed, err)
}

func notCanceled(err error) error {
	if errors.Is(err, context.Canceled) {
		return nil
	}
	return err
}

// wallClock is the node's clock.
type wallClock struct{}

func (wallClock) Now() uint64 { return uint64(max(0, time.Now().UnixMicro())) }
