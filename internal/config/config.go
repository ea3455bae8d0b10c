package config

import (
	"log/slog"
	"time"
)

// Config is the configuration of a server. Get one from [Load] or [Default]; check one that
// you have changed with [Config.Validate].
type Config struct {
	DisplayConfig   bool          // show the configuration at start
	ShutdownTimeout time.Duration // how long a graceful stop may take before it is cut short
	Fresh           bool          // remove the data directory before the start; only a flag sets it
	Replace         bool          // the disk of this replica is lost: start with an empty one; only a flag sets it
	Root            Root
	Admin           Admin
	TCP             TCP
	HTTP            HTTP
	QUIC            QUIC
	WebSocket       WebSocket
	Kafka           Kafka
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
	Cluster         Cluster
}

// Root has the credentials of the first user. They are used only while there is no user. Both
// are set or both are empty; without them the server chooses.
type Root struct {
	Username string // 3 to 50 bytes
	Password string // 3 to 100 bytes, secret
}

// Admin is where load balancers and the like ask for the health and the metrics of a node.
type Admin struct {
	Address   string // host:port that is bound for HTTP; empty: none
	ShowNames bool   // of streams, topics and consumer groups, in the metrics
}

// TCP is the binary protocol for clients.
type TCP struct {
	Transport
	AdvertisedAddress string // host or host:port that clients are told; empty: the address bound
	TLS               TLS
}

// Transport is a listener for clients.
type Transport struct {
	Enabled bool
	Address string // host:port that is bound; port 0 takes a free one
}

// TLS is for listeners whose transport is not always encrypted.
type TLS struct {
	Enabled bool
	Certificate
}

// Certificate is where a listener's certificate comes from.
type Certificate struct {
	SelfSigned bool
	CertFile   string // PEM, read again when it changes
	KeyFile    string
}

// QUIC is the binary protocol over QUIC.
type QUIC struct {
	Transport
	Streams             int           // requests of one connection under way
	InitialMTU          ByteSize      // of packets, until the path is known
	ReceiveWindow       ByteSize      // what a connection may have under way to the server
	StreamReceiveWindow ByteSize      // the same of one request
	KeepAliveInterval   time.Duration // 0: none
	MaxIdleTimeout      time.Duration // 0: none
	Certificate         Certificate
}

// WebSocket is the binary protocol in messages of WebSocket.
type WebSocket struct {
	Transport
	MaxMessageSize ByteSize // of a message to the server; MessageBus.MaxMessageSize bounds it, too
	TLS            TLS
}

// System has the settings of the whole process.
type System struct {
	Path         string   // the data directory
	MemoryBudget ByteSize // requests and polled messages held for all connections
	CachedBehind ByteSize // bytes at the end of a segment that stay in the page cache; 0: the system decides
	Shards       int      // loops that share the partitions
	Encryption   Encryption
	Runtime      Runtime
	Logging      Logging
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
	Retention             time.Duration // rotated files whose newest record is older are removed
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

// WAL shapes every write-ahead log of the node.
type WAL struct {
	FileSize ByteSize // size of one preallocated file
	Limit    ByteSize // live bytes of one log that make a checkpoint due
}

// Metadata is about the group that orders changes of streams, topics, users and sessions.
type Metadata struct {
	PrepareQueueDepth int      // operations in flight
	JournalSlots      int      // operations the log holds before it must be checkpointed
	CheckpointMargin  int      // a checkpoint is due this many operations before the slots run out
	CheckpointBytes   ByteSize // a checkpoint is due after this many bytes of operations, too
	ClientsTableMax   int      // sessions remembered
	PartitionsMax     int      // of all topics together; 0: no limit
}

// Partition has the settings of each partition.
type Partition struct {
	PrepareQueueDepth int      // operations in flight in one partition
	Durability        string   // DurabilityFsync or DurabilityMemory, for topics that do not say
	TailBytes         ByteSize // newest batches of a partition kept in memory for readers
	WriteOnce         bool     // large batches go to their segments alone, and not through the log
	WriteOnceFrom     ByteSize // the least size of such a batch
}

// The values of Partition.Durability.
const (
	// DurabilityFsync acknowledges what a quorum has synced.
	DurabilityFsync = "fsync"
	// DurabilityMemory acknowledges what the operating system of a single node has. A power loss
	// may lose it. Several nodes sync all the same.
	DurabilityMemory = "memory"
)

// ConsumerGroup is about the members of consumer groups.
type ConsumerGroup struct {
	RebalancingTimeout time.Duration // how long a member may keep a partition that is to move to another one
}

// Heartbeat ends the sessions of silent members of consumer groups.
type Heartbeat struct {
	Enabled  bool
	Interval time.Duration // a member is silent after 1.2 times this long without a request
}

// DataMaintenance is about jobs that work on stored messages in the background.
type DataMaintenance struct {
	Messages Messages
	Scrub    Cleaner // reads all files again within the interval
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
	RequestsPerConnection int      // sends and offset writes of one connection in flight; at the limit its socket is not read
	BytesPerConnection    ByteSize // bytes of these requests
	LoginConcurrency      int      // password hashes computed at a time
	LoginSlowdown         bool     // slow down addresses whose passwords keep being refused
}

// Cluster is the roster and this node's place in it.
type Cluster struct {
	Enabled   bool
	Name      string // is written into the data directory and cannot change
	ReplicaID int    // the roster entry this process is
	LevelMax  int    // the level of the cluster is not raised above this; 0: no bound. It binds a single node too
	Nodes     []Node
	Timing    ClusterTiming
	Rebalance ClusterRebalance
	Auth      ClusterAuth
	TLS       ClusterTLS
}

// ClusterTiming is how long nodes wait for each other.
type ClusterTiming struct {
	HeartbeatTimeout     time.Duration // how long a primary may be silent before an election starts
	CommitBroadcast      time.Duration // between heartbeats of an idle primary
	PrepareRetransmit    time.Duration
	ViewChangeRetransmit time.Duration
	ViewChangeStatus     time.Duration // how long one election may take
	Probe                time.Duration // between questions of a restarted node
	ProbeAttempts        int           // unanswered questions before it takes part in an election
	Repair               time.Duration // before another node is asked for missing operations
	Compare              time.Duration // between comparisons of the replicas' states, at most; 0: none
}

// ClusterRebalance moves primaries back to the nodes that they were spread over, after failures.
type ClusterRebalance struct {
	Enabled        bool
	MovesPerMinute int           // of one node
	Settled        time.Duration // a primary stays at least this long where it is
}

// ClusterAuth is how nodes prove that they belong to the cluster.
type ClusterAuth struct {
	Enabled              bool
	SharedSecret         string // at least 32 bytes
	PreviousSharedSecret string // accepted as well, while the secret is replaced
}

// ClusterTLS secures the links between nodes.
type ClusterTLS struct {
	Enabled                   bool
	SelfSigned                bool
	CertFile, KeyFile, CAFile string
}

// TakeFreePorts has every listener take a free port of the loopback interface, so that a test
// can run several servers.
func (c *Config) TakeFreePorts() {
	const free = "127.0.0.1:0"
	c.TCP.Address, c.QUIC.Address, c.WebSocket.Address, c.HTTP.Address, c.Kafka.Address = free, free, free, free, free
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
