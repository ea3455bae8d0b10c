package broker

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"time"

	"galgo/internal/backend"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/groups"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/storage/disk"
	"galgo/internal/sys/clock"
	"galgo/internal/vsr/membership"
)

// Defaults of Options.
const (
	DefaultConnections  = 4096
	DefaultByteBudget   = 512 << 20
	DefaultResponseMax  = 64 << 20
	DefaultReplyTimeout = 25 * time.Second
	DefaultStopGrace    = 2 * time.Second
)

// Options configures a broker. Only Hasher is required.
type Options struct {
	// Hasher hashes and checks passwords.
	Hasher authn.Passwords
	// Logger gets the records about clients, including the audit log; nil: slog.Default.
	Logger *slog.Logger
	// Diagnostics serves requests for a snapshot; nil: they are refused.
	Diagnostics Diagnostics
	// Resizer serves the requests about the nodes; nil on a single node.
	Resizer backend.Resizer
	// Upgrade raises the cluster to a level, or refuses with a *galgo.Error if a node does not allow it. It may be nil.
	Upgrade func(context.Context, schema.Level) error
	// MinReplicas is schema.ReplicaRules.Floor. The broker uses it only to explain refusals.
	MinReplicas int
	// Restorer serves the requests to restore; nil: they are refused.
	Restorer Restorer
	// Mirrors serves the requests about mirrors; nil: they are refused.
	Mirrors Mirrors
	// Backups has the settings of this node's backups. Topics can have local_retention only with a store and a schedule.
	Backups BackupSettings
	// ExpiryFailure says why this node cannot delete expired backups, or returns ""; may be nil.
	ExpiryFailure func() string
	// FindSeries returns an error unless this node finds a series of backups in its store within the timeout; may be nil.
	FindSeries func(series uint64, timeout time.Duration) error
	// SkipLost is tier.Service.SkipLost; may be nil.
	SkipLost func(ctx context.Context, group, offset uint64) (first, last uint64, _ error)
	// StoreUse may be nil.
	StoreUse func() StoreUse
	// ConfirmMount lets a series start in this node's store although that lacks the cold data; may be nil.
	ConfirmMount func() error
	// Tracer is called for each request; may be nil.
	Tracer Tracer
	// Isolated reports whether this node has no contact with a quorum; nil: never. Requests then fail without waiting.
	Isolated func() bool
	// CannotServe reports whether a client whose request has failed should go to another node; nil: Isolated.
	CannotServe func() bool
	// OwnStats returns the statistics of this node's replica of a partition, also while it is catching up; nil: those of the backend.
	OwnStats func(group uint64) (partition.Snapshot, bool)
	// FullDisks returns the nodes whose full disks keep a partition from storing messages; nil: none.
	FullDisks func(group uint64) membership.NodeSet
	// RequestReport passes a request to Broker.Report at another node. It calls done once, with nil if that fails. It may be
	// nil.
	RequestReport func(replica membership.NodeID, request []byte, done func(response []byte))
	// IsRebalancing reads the stored state of a coordinated group, whose format belongs to its protocol; nil: never.
	IsRebalancing func(coordinatorState []byte) bool
	// Clock is the only source of time, waiting and concurrency; nil: clock.System.
	Clock clock.Clock
	// Random is the source of the client ids and keys that the broker generates. It must not fail; nil:
	// crypto/rand.
	Random io.Reader
	// Version is the server version that is reported to clients, 1..255 bytes; empty: "galgo".
	Version string

	// Connections limits the open connections of all protocols together. 0: 4096.
	Connections int
	// PartitionsMax is the limit on all partitions together, which the node enforces. 0: none.
	PartitionsMax int
	// ByteBudget limits the memory that the requests, polled messages and long responses of all
	// connections hold. One that is larger waits until it is alone. 0: 512 MiB.
	ByteBudget int64
	// ShardQueueBytes is the limit that the shards apply to their queues, for the report of limits; 0 if it is unknown.
	ShardQueueBytes uint64
	// ResponseMax is the most that one response reserves of the budget, in bytes. 0: 64 MiB.
	ResponseMax int64
	// BatchBytes limits the batches of producers, and BatchAdvice ends the refusal of a larger one. 0: ResponseMax.
	BatchBytes  int
	BatchAdvice string

	// ReadAheadMax is how many connections may read ahead at a time. 0: half of the CPUs.
	ReadAheadMax int
	// StoresAsSent turns Broker.CompressAtEntry off. The simulator compresses batches itself, with the same result on every CPU.
	StoresAsSent bool

	// Cold has the segments that are in the object store. Without it their reads fail with a retriable error.
	Cold partition.ColdSource

	// Disk takes oversize responses, and DiskHeadroom is its spool.Options.Headroom. Without a disk they stay in memory.
	Disk         disk.Disk
	DiskHeadroom func() uint64

	// Polls limits the polls that wait for messages.
	Polls groups.PollLimits

	// LoginsUnthrottled disables the delays after wrong passwords.
	LoginsUnthrottled bool
	// SCRAM reports whether SCRAM is offered, and its keys are stored with each new password; nil: never.
	SCRAM func() bool
	// IndependentTokens lets new access tokens outlive the credentials that make them.
	IndependentTokens bool
	// ExpiryGrace is how long a session outlasts an expired token that the cleaner has not removed. 0 means no limit.
	ExpiryGrace time.Duration

	// Encrypted says that the node encrypts its data. The broker only reports that.
	Encrypted bool

	// CleanerDisabled says that the node compacts nothing. The broker only reports that.
	CleanerDisabled bool

	// Topics has the settings of this node that concern topics.
	Topics TopicOptions

	// ReplyTimeout is how long a request waits for the backend before its outcome is reported as
	// unknown. Keep it below the 30 s after which clients give up. 0: 25 s.
	ReplyTimeout time.Duration
	// Home identifies this node in the metadata, as the node that its sessions are connected to.
	Home metadata.Home
	// HeartbeatInterval is how often group members are checked for silence. See SessionTimeout. 0:
	// never.
	HeartbeatInterval time.Duration
	// StopGrace is how long a stopping broker waits for the sessions of closed connections to be
	// detached. 0: 2 s.
	StopGrace time.Duration
}

// TopicOptions are the settings of a node that package topics needs.
type TopicOptions struct {
	Partitions      int           // kafka.partitions
	Retention       time.Duration // kafka.retention
	PretendReplicas bool          // see config.Kafka
	RequestMax      int64         // Options.BatchBytes
	Unsynced        bool          // partition.durability is memory
	KeepUnread      bool          // data_maintenance.messages.keep_unread
}

func (o Options) withDefaults() Options {
	if o.Logger == nil {
		o.Logger = slog.Default()
	}
	if o.Clock == nil {
		o.Clock = clock.System{}
	}
	if o.Isolated == nil {
		o.Isolated = func() bool { return false }
	}
	if o.CannotServe == nil {
		o.CannotServe = o.Isolated
	}
	if o.FullDisks == nil {
		o.FullDisks = noFullDisks
	}
	if o.Random == nil {
		o.Random = rand.Reader
	}
	o.Version = cmp.Or(o.Version, "galgo")
	o.Connections = cmp.Or(o.Connections, DefaultConnections)
	o.ByteBudget = cmp.Or(o.ByteBudget, DefaultByteBudget)
	o.ResponseMax = cmp.Or(o.ResponseMax, DefaultResponseMax)
	o.BatchBytes = cmp.Or(o.BatchBytes, int(o.ResponseMax))
	o.ReplyTimeout = cmp.Or(o.ReplyTimeout, DefaultReplyTimeout)
	o.StopGrace = cmp.Or(o.StopGrace, DefaultStopGrace)
	return o
}

// Validate returns an error for each invalid field.
func (o Options) Validate() error {
	o = o.withDefaults()
	var errs []error
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf("broker: "+format, args...))
		}
	}
	check(o.Hasher != nil, "Hasher is missing")
	check(len(o.Version) <= 255, "Version has %d bytes, want at most 255", len(o.Version))
	check(o.Connections > 0, "Connections is %d, want above 0", o.Connections)
	check(o.ResponseMax > 0, "ResponseMax is %d, want above 0", o.ResponseMax)
	check(o.ByteBudget > 0, "ByteBudget is %d, want above 0", o.ByteBudget)
	check(o.ReplyTimeout > 0, "ReplyTimeout is %v, want above 0", o.ReplyTimeout)
	check(o.HeartbeatInterval >= 0, "HeartbeatInterval is %v, want 0 or above", o.HeartbeatInterval)
	check(o.StopGrace > 0, "StopGrace is %v, want above 0", o.StopGrace)
	return errors.Join(errs...)
}
