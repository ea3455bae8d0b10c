package config

import (
	"log/slog"
	"time"
)

// Config is the configuration of a server. Get one from [Load] or [Default]; check one that
// you have changed with [Config.Validate].
type Config struct {
	DisplayConfig   bool          // show the configuration at start
	ShutdownTimeout time.Duration // how long a graceful shutdown may take before it is aborted
	CPUs            int           // that the process may use, or 0
	Memory          ByteSize      // likewise; see FitMemory
	Fresh           bool          // remove the data directory before the start; only a flag sets it
	NewCluster      bool          // an empty node may found a cluster; only a flag sets it
	Replace         bool          // start with an empty directory to replace a lost disk; only a flag sets it
	Root            Root
	Admin           Admin
	TLS             TLS // Load passes it on to the listeners, which read only their own.
	TCP             TCP
	HTTP            HTTP
	QUIC            QUIC
	WebSocket       WebSocket
	Kafka           Kafka
	Schemas         Schemas
	System          System
	WAL             WAL
	Metadata        Metadata
	Tokens          Tokens
	Partition       Partition
	ConsumerGroup   ConsumerGroup
	Heartbeat       Heartbeat
	DataMaintenance DataMaintenance
	MessageBus      MessageBus
	Limits          Limits
	Store           Store
	Backup          Backup
	Cluster         Cluster
}

// Root has the credentials of the first user. They are used while there is no user or root has the well-known password, and with
// System.ResetRootPassword. Both are set or both are empty; without them the server chooses.
type Root struct {
	Username string // 3 to 50 bytes
	Password string // 3 to 100 bytes, secret
}

// Admin is the listener for the health checks and the metrics of a node.
type Admin struct {
	Address   string // host:port that is bound for HTTP; empty: none
	ShowNames bool   // of streams, topics and consumer groups, in the metrics
}

// TCP is the binary protocol for clients.
type TCP struct {
	Transport
	AdvertisedAddress string // host or host:port advertised to clients; empty: the bound address
	TLS               TLS
}

// Transport is a listener for clients.
type Transport struct {
	Enabled bool
	Address string // host:port to bind; port 0 picks a free port
}

// TLS is for listeners whose transport is not always encrypted.
type TLS struct {
	Enabled bool
	Certificate
}

// Certificate is where a listener's certificate comes from.
type Certificate struct {
	SelfSigned bool
	CertFile   string // PEM, reloaded when it changes
	KeyFile    string
	Clients    ClientAuth
}

// QUIC is the binary protocol over QUIC.
type QUIC struct {
	Transport
	Streams             int           // requests in flight per connection
	InitialMTU          ByteSize      // packet size until the path MTU is discovered
	ReceiveWindow       ByteSize      // bytes in flight to the server per connection
	StreamReceiveWindow ByteSize      // bytes in flight to the server per request
	KeepAliveInterval   time.Duration // 0: none
	MaxIdleTimeout      time.Duration // 0: none
	Certificate         Certificate
}

// WebSocket is the binary protocol over WebSocket.
type WebSocket struct {
	Transport
	MaxMessageSize ByteSize // of a message to the server; MessageBus.MaxMessageSize bounds it, too
	TLS            TLS
}

// System has the settings of the whole process.
type System struct {
	Path         string   // the data directory
	MemoryBudget ByteSize // see limits.MemoryPool
	CachedBehind ByteSize // bytes at the end of a segment that stay in the page cache; 0: the system decides
	Shards       int      // event loops that the partitions are spread over
	Encryption   Encryption
	Runtime      Runtime
	Logging      Logging

	ResetRootPassword bool // to that of Root, at each start
}

// Encryption encrypts the data directory. Only one of Key and KeyFile may be set.
type Encryption struct {
	Enabled   bool
	Key       string // base64 of 32 bytes, secret
	KeyFile   string // file with the key in the first line and older keys in the next ones
	OlderKeys string // separated by commas, secret
}

// Runtime is the directory of files that describe the running process.
type Runtime struct {
	Path string // below System.Path
}

// Logging says what is logged and where to.
type Logging struct {
	Path                  string // below System.Path
	Level                 string // off, error, warn, info, debug or trace
	Audit                 bool   // record changes and seeks, whatever Level is
	FileEnabled           bool
	MaxFileSize           ByteSize // a file is rotated beyond this; 0: never
	MaxTotalSize          ByteSize // the oldest rotated files are removed beyond this; 0: never
	RotationCheckInterval time.Duration
	Retention             time.Duration // rotated files whose newest record is older are removed; 0: never
}

// LevelTrace and LevelOff extend the levels of slog at both ends.
const (
	LevelTrace = slog.LevelDebug - 4
	LevelOff   = slog.LevelError + 4
)

// SlogLevel returns Level as a threshold for slog.
func (l Logging) SlogLevel() slog.Level {
	switch l.Level {
	case "trace":
		return LevelTrace
	case "debug":
		return slog.LevelDebug
	case "warn":
		return slog.LevelWarn
	case "error":
		return slog.LevelError
	case "off":
		return LevelOff
	default:
		return slog.LevelInfo
	}
}

// WAL has the settings of every write-ahead log of the node.
type WAL struct {
	FileSize ByteSize // size of one preallocated file
	Limit    ByteSize // live bytes in one WAL that trigger a checkpoint
}

// Metadata has the settings of the consensus group that replicates streams, topics, users and
// sessions.
type Metadata struct {
	PrepareQueueDepth int      // operations in flight
	JournalSlots      int      // operations the WAL holds before it must be checkpointed
	CheckpointMargin  int      // a checkpoint is due this many operations before the slots run out
	CheckpointBytes   ByteSize // a checkpoint is due after this many bytes of operations, too
	ClientsTableMax   int      // capacity of the client table, in sessions
	PartitionsMax     int      // of all topics together; 0: no limit
	// ChangeLogResources and ChangeLogActivity are the records that this node keeps for clients that
	// follow the metadata: of streams, topics, groups, users and tokens, and of sessions and members.
	ChangeLogResources, ChangeLogActivity int
}

// Partition has the settings of each partition.
type Partition struct {
	PrepareQueueDepth int      // operations in flight in one partition
	Durability        string   // DurabilityFsync or DurabilityMemory, for topics that do not set it
	TailBytes         ByteSize // newest batches of a partition kept in memory for readers
	WriteOnce         bool     // write large batches directly to their segments, bypassing the WAL
	WriteOnceFrom     ByteSize // minimum size of a direct write
}

// The values of Partition.Durability.
const (
	// DurabilityFsync acknowledges a write when a quorum has synced it.
	DurabilityFsync = "fsync"
	// DurabilityMemory acknowledges a write on a single node when it is in the page cache. A power
	// loss may lose it. A cluster of several nodes still syncs.
	DurabilityMemory = "memory"
)

// ConsumerGroup has the settings of consumer groups.
type ConsumerGroup struct {
	RebalancingTimeout time.Duration // how long a member may keep a partition that is being reassigned
}

// Heartbeat expires the sessions of inactive consumer group members.
type Heartbeat struct {
	Enabled  bool
	Interval time.Duration // a session expires after 1.2 times this long without a request
}

// DataMaintenance has the settings of the background jobs on stored messages.
type DataMaintenance struct {
	Messages   Messages
	Compaction Compaction
	Scrub      Cleaner // verifies all files once per interval
}

// Compaction has the resources for compacting topics.
type Compaction struct {
	Memory ByteSize // for the keys of the partition that is being compacted
}

// Messages is the job that applies message_expiry and max_topic_size.
type Messages struct {
	Cleaner
	// Hold keeps messages that a consumer with a stored offset has not read yet.
	Hold bool
}

// MessageBus has the limits of frames, and of the handshake before the first one.
type MessageBus struct {
	MaxMessageSize ByteSize      // largest frame, requests and replies
	HandshakeGrace time.Duration // for TLS, the upgrade to WebSocket and the like
}

// Limits has the limits of what clients may occupy.
type Limits struct {
	Connections           int      // open client connections
	RequestsPerConnection int      // produce requests and offset writes in flight per connection; at the limit its socket is not read
	BytesPerConnection    ByteSize // bytes of these requests
	LoginConcurrency      int      // password hashes computed at a time
	LoginSlowdown         bool     // throttle addresses with repeated failed logins
	Polls                 Polls
}

// Polls has the limits of polls that wait for messages.
type Polls struct {
	WaitMax           time.Duration // a longer wait is shortened to this
	Waiting           int           // on this node
	WaitingPerSession int
	BytesMax          ByteSize // of one reply
}

// Cluster is the membership of the cluster, and this node's identity in it.
type Cluster struct {
	Enabled   bool
	Name      string // stored in the data directory; cannot change
	ReplicaID int    // this node's entry in Nodes
	LevelMax  int    // highest feature level; 0: no limit. It applies to a single node too
	// ReplicationFactor is "all", or the number of copies that the operator requires. See ReplicasFloor.
	ReplicationFactor string
	MinReplicas       string // auto, 1, 3 or 5
	Nodes             []Node
	// PeerAddress and NodeName describe this node instead of Nodes. Load makes them the only entry.
	PeerAddress, NodeName string
	Host                  string // Load derives the addresses from it that are not set
	Zone                  string
	AwaitRecovery         bool     // the node starts no group before galgo cluster recover has run
	Join                  []string // the addresses of the nodes that an empty data directory asks to admit it
	Timing                ClusterTiming
	// TransferRate limits the bytes per second that this node fetches to catch up; 0: no limit.
	TransferRate ByteSize
	Rebalance    ClusterRebalance
	Auth         ClusterAuth
	SecretFile   string // has the secrets instead of Auth; see ReadSecretFile
	Plaintext    bool   // no encryption between two nodes that both have it
	TLS          ClusterTLS
}

// ClusterTiming has the timeouts of the replication protocol.
type ClusterTiming struct {
	HeartbeatTimeout     time.Duration // silence of the primary after which a view change starts
	CommitBroadcast      time.Duration // between heartbeats of an idle primary
	PrepareRetransmit    time.Duration
	ViewChangeRetransmit time.Duration
	ViewChangeStatus     time.Duration // how long one view change may take
	Probe                time.Duration // between a restarted node's probes for the current view
	ProbeAttempts        int           // unanswered probes before it takes part in a view change
	Repair               time.Duration // before missing operations are requested from another node
	Compare              time.Duration // between comparisons of the replicas' states, at most; 0: none
}

// ClusterRebalance moves primaries back to their preferred nodes after failovers.
type ClusterRebalance struct {
	Enabled        bool
	DiskPercentMax int           // the used part of a disk above which replicas leave it
	ReplaceAfter   time.Duration // how long a node may be down before its replicas are replaced; 0: for ever
	MovesPerMinute int           // of one node; 0: no limit
	Settled        time.Duration // minimum time before a primary is moved again; 0: it depends on why it has moved
}

// ClusterAuth is the mutual authentication of nodes.
type ClusterAuth struct {
	Enabled              bool
	SharedSecret         string // at least 32 bytes
	PreviousSharedSecret string // also accepted, during a rotation
}

// ClusterTLS secures the links between nodes.
type ClusterTLS struct {
	Enabled                   bool
	SelfSigned                bool
	AllowUnverified           bool // the certificates of other nodes are not checked
	CertFile, KeyFile, CAFile string
}

// TakeFreePorts makes every listener bind a free loopback port, so that a test can run several
// servers.
func (c *Config) TakeFreePorts() {
	const free = "127.0.0.1:0"
	c.TCP.Address, c.QUIC.Address, c.WebSocket.Address, c.HTTP.Address, c.Kafka.Address = free, free, free, free, free
	c.Schemas.Address = "" // A test that gives HTTP a port must not take that of the registry.
}

// Default returns the compiled-in configuration, which is valid.
func Default() Config {
	var c Config
	for i := range keys {
		k := &keys[i]
		if k.class != active {
			continue
		}
		if err := setText(k.at(&c), k.def); err != nil {
			panic("config: default of " + k.name + ": " + err.Error())
		}
	}
	return c
}
