package config

import (
	"errors"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"galgo/internal/storage/layout"
)

var generalKeys = []key{
	{name: "display_config", def: "false", at: func(c *Config) any { return &c.DisplayConfig },
		help: "print the configuration at start, as galgo config does"},
	{name: "shutdown_timeout", def: "25s", min: "1s", max: "15m", at: func(c *Config) any { return &c.ShutdownTimeout },
		help: "how long a graceful shutdown may take before it is aborted; keep it below the supervisor's grace period, 30s in Kubernetes"},
	{name: "replica_id", def: "0", max: "255", at: func(c *Config) any { return &c.Cluster.ReplicaID },
		help: "this node's entry in cluster.nodes; unless set, the entry with this machine's host name. Must be 0 without cluster.enabled"},
	{name: "root.username", def: "", env: true, at: func(c *Config) any { return &c.Root.Username },
		help: "name of the first user, 3 to 50 bytes; used while no user exists, or root has the password iggy"},
	{name: "root.password", def: "", env: true, secret: true, at: func(c *Config) any { return &c.Root.Password },
		help: "password of the first user, 3 to 100 bytes"},
}

var transportKeys = []key{
	{name: "admin.address", def: "", check: optional(checkAddress), at: func(c *Config) any { return &c.Admin.Address },
		help: "host and port for /livez, /readyz and /metrics, over HTTP without TLS or authentication; empty: disabled"},
	{name: "admin.show_names", def: "false", at: func(c *Config) any { return &c.Admin.ShowNames },
		help: "include the series that name users, streams, topics and consumer groups at admin.address"},
	{name: "tcp.enabled", def: "true", at: func(c *Config) any { return &c.TCP.Enabled },
		help: "accept clients over TCP"},
	{name: "tcp.address", def: "127.0.0.1:8090", check: checkAddress, at: func(c *Config) any { return &c.TCP.Address },
		help: "host and port to bind for clients; port 0 picks a free port"},
	{name: "tcp.advertised_address", def: "", check: optional(checkAdvertised), at: func(c *Config) any { return &c.TCP.AdvertisedAddress },
		help: "host or host:port to advertise to clients, if it differs from the bound address"},
	{name: "tcp.tls.enabled", def: "false", at: func(c *Config) any { return &c.TCP.TLS.Enabled },
		help: "accept clients over TLS only, on the same port"},
	{name: "tcp.tls.self_signed", def: "true", at: func(c *Config) any { return &c.TCP.TLS.SelfSigned },
		help: selfSignedHelp},
	{name: "tcp.tls.cert_file", def: "", at: func(c *Config) any { return &c.TCP.TLS.CertFile },
		help: certHelp},
	{name: "tcp.tls.key_file", def: "", at: func(c *Config) any { return &c.TCP.TLS.KeyFile },
		help: keyHelp},
	clientAuthKey("tcp.tls", tcpClients),
	clientCAKey("tcp.tls", tcpClients),
	clientUsernameKey("tcp.tls", tcpClients),
	{name: "quic.enabled", def: "true", at: func(c *Config) any { return &c.QUIC.Enabled },
		help: "accept clients over QUIC, which is always encrypted"},
	{name: "quic.address", def: "127.0.0.1:8080", check: checkAddress, at: func(c *Config) any { return &c.QUIC.Address },
		help: "host and UDP port to bind for QUIC; port 0 picks a free port"},
	{name: "quic.max_concurrent_bidi_streams", def: "128", min: "1", max: "65536", at: func(c *Config) any { return &c.QUIC.Streams },
		help: "maximum requests in flight per connection; those of clients before protocol 0.12 are handled sequentially"},
	{name: "quic.initial_mtu", def: "1200 B", min: "1200 B", max: "65535 B", at: func(c *Config) any { return &c.QUIC.InitialMTU },
		help: "packet size until path MTU discovery finds a better one; values above 1452 B count as 1452 B"},
	{name: "quic.receive_window", def: "64 MiB", min: "1 B", max: "4294967295 B", at: func(c *Config) any { return &c.QUIC.ReceiveWindow },
		help: "maximum bytes in flight to the server per connection; the window starts at 64 KiB and grows as the server reads"},
	{name: "quic.stream_receive_window", def: "64 MiB", min: "1 B", at: func(c *Config) any { return &c.QUIC.StreamReceiveWindow },
		help: "maximum bytes in flight to the server per request; at most quic.receive_window"},
	{name: "quic.keep_alive_interval", def: "10s", at: func(c *Config) any { return &c.QUIC.KeepAliveInterval },
		help: "idle time after which the server sends a keep-alive packet; 0: never"},
	{name: "quic.max_idle_timeout", def: "30s", at: func(c *Config) any { return &c.QUIC.MaxIdleTimeout },
		help: "idle time after which a connection is closed; 0: never"},
	{name: "quic.certificate.self_signed", def: "true", at: func(c *Config) any { return &c.QUIC.Certificate.SelfSigned },
		help: "generate a certificate for localhost at each start and ignore cert_file; for development. With cert_file, it defaults to false"},
	{name: "quic.certificate.cert_file", def: "", at: func(c *Config) any { return &c.QUIC.Certificate.CertFile },
		help: certHelp},
	{name: "quic.certificate.key_file", def: "", at: func(c *Config) any { return &c.QUIC.Certificate.KeyFile },
		help: keyHelp},
	clientAuthKey("quic.certificate", quicClients),
	clientCAKey("quic.certificate", quicClients),
	clientUsernameKey("quic.certificate", quicClients),
	{name: "websocket.enabled", def: "true", at: func(c *Config) any { return &c.WebSocket.Enabled },
		help: "accept clients over WebSocket"},
	{name: "websocket.address", def: "127.0.0.1:8092", check: checkAddress, at: func(c *Config) any { return &c.WebSocket.Address },
		help: "host and port to bind for WebSocket; port 0 picks a free port"},
	{name: "websocket.max_message_size", def: "64 MiB", min: "64 KiB", at: func(c *Config) any { return &c.WebSocket.MaxMessageSize },
		help: "largest WebSocket message that the server accepts; message_bus.max_message_size applies too"},
	{name: "websocket.tls.enabled", def: "false", at: func(c *Config) any { return &c.WebSocket.TLS.Enabled },
		help: "accept clients over TLS only (wss), on the same port"},
	{name: "websocket.tls.self_signed", def: "true", at: func(c *Config) any { return &c.WebSocket.TLS.SelfSigned },
		help: selfSignedHelp},
	{name: "websocket.tls.cert_file", def: "", at: func(c *Config) any { return &c.WebSocket.TLS.CertFile },
		help: certHelp},
	{name: "websocket.tls.key_file", def: "", at: func(c *Config) any { return &c.WebSocket.TLS.KeyFile },
		help: keyHelp},
	clientAuthKey("websocket.tls", webSocketClients),
	clientCAKey("websocket.tls", webSocketClients),
	clientUsernameKey("websocket.tls", webSocketClients),
	{name: "limits.connections", def: "8192", min: "1", max: strconv.Itoa(connectionsMax), at: func(c *Config) any { return &c.Limits.Connections },
		help: "maximum open client connections; further ones are closed immediately. The default is lower if the process has less than 1 GiB of memory"},
	{name: "limits.requests_per_connection", def: "256", min: "1", max: "65536", at: func(c *Config) any { return &c.Limits.RequestsPerConnection },
		help: "maximum sends and offset writes in flight per connection; at the limit the server stops reading the socket"},
	{name: "limits.bytes_per_connection", def: "128 MiB", min: "64 KiB", max: "16 GiB", at: func(c *Config) any { return &c.Limits.BytesPerConnection },
		help: "maximum bytes of sends and offset writes in flight per connection; at least message_bus.max_message_size"},
	{name: "limits.poll_wait", def: "30s", min: "1ms", max: "10m", at: func(c *Config) any { return &c.Limits.Polls.WaitMax },
		help: "longest time that a poll of Iggy's protocol 0.12 waits for messages; a longer wait is shortened to it"},
	{name: "limits.waiting_polls", def: "8192", min: "1", max: strconv.Itoa(waitingPollsMax), at: func(c *Config) any { return &c.Limits.Polls.Waiting },
		help: "maximum such polls waiting on this node; further ones are refused, and clients retry"},
	{name: "limits.waiting_polls_per_session", def: "64", min: "1", max: strconv.Itoa(waitingPollsMax), at: func(c *Config) any { return &c.Limits.Polls.WaitingPerSession },
		help: "maximum such polls waiting for one session"},
	{name: "limits.poll_bytes", def: "16 MiB", min: "1 KiB", max: "1 GiB", at: func(c *Config) any { return &c.Limits.Polls.BytesMax },
		help: "maximum size of the reply to such a poll, unless its first message is larger; message_bus.max_message_size applies too"},
	{name: "limits.login_concurrency", def: "2", min: "1", max: "256", at: func(c *Config) any { return &c.Limits.LoginConcurrency },
		help: "maximum password hashes computed concurrently; each needs memory and a CPU core"},
	{name: "limits.login_slowdown", def: "true", at: func(c *Config) any { return &c.Limits.LoginSlowdown },
		help: "throttle failed logins, by user name and client address"},
	{name: "message_bus.max_message_size", def: "64 MiB", min: "64 KiB", max: "64 MiB", at: func(c *Config) any { return &c.MessageBus.MaxMessageSize },
		help: "maximum size of a request or response frame; a batch from a producer also has at most a sixteenth of the memory"},
	{name: "message_bus.handshake_grace", def: "10s", min: "100ms", max: "5m", at: func(c *Config) any { return &c.MessageBus.HandshakeGrace },
		help: "timeout of the TLS handshake, the WebSocket upgrade and the QUIC handshake"},
}

// Upper bounds that the conversions of aliases need too.
const (
	connectionsMax  = 1_000_000
	waitingPollsMax = 1_000_000
)

// The descriptions of all certificate and key files.
const (
	certHelp = "PEM file of the certificate and its chain, which turns TLS on; reloaded when it changes"
	keyHelp  = "PEM file of the certificate's private key"

	selfSignedHelp = "generate a certificate for localhost at each start if cert_file is empty or does not exist; for development. With cert_file, it defaults to false"
)

var systemKeys = []key{
	{name: "system.path", def: "local_data", check: checkPath, at: func(c *Config) any { return &c.System.Path },
		help: "the data directory"},
	{name: "system.reset_root_password", def: "false", at: func(c *Config) any { return &c.System.ResetRootPassword },
		help: "at the start, give the root user the password of GALGO_ROOT_PASSWORD, which ends its logins and access tokens"},
	{name: "system.memory_budget", def: "2 GiB", min: "16 MiB", max: "1 TiB", at: func(c *Config) any { return &c.System.MemoryBudget },
		help: "maximum bytes of requests, responses, reads, caches and compaction; at the limit the server stops reading sockets. The default is lower if the process has less than 6 GiB of memory"},
	{name: "system.cached_behind", def: "0", max: "1 TiB", at: func(c *Config) any { return &c.System.CachedBehind },
		help: "bytes at the end of each segment to keep in the page cache; older messages are read from disk; 0: the operating system decides"},
	{name: "system.shards", def: "0", min: "0", max: "1024", at: func(c *Config) any { return &c.System.Shards },
		help: "number of event loops that the partitions are spread over, each with its own write-ahead log; a start converts the directory to another number; 0: that of the directory, and for a new one a quarter of the CPUs"},
	{name: "system.encryption.enabled", def: "false", at: func(c *Config) any { return &c.System.Encryption.Enabled },
		help: "encrypt messages, names and all state in the data directory; only for a new directory. A key turns it on"},
	{name: "system.encryption.key", def: "", secret: true, at: func(c *Config) any { return &c.System.Encryption.Key },
		help: "32 bytes in base64, as from openssl rand -base64 32; prefer GALGO_SYSTEM_ENCRYPTION_KEY to a configuration file"},
	{name: "system.encryption.key_file", def: "", at: func(c *Config) any { return &c.System.Encryption.KeyFile },
		help: "alternative to system.encryption.key: a file that only its owner and group can read, with the key on the first line and older keys on the following lines"},
	{name: "system.encryption.older_keys", def: "", secret: true, at: func(c *Config) any { return &c.System.Encryption.OlderKeys },
		help: "previous keys, separated by commas, to decrypt existing data; new data is encrypted with the current key"},
	{name: "system.runtime.path", def: "runtime", check: checkBelow, at: func(c *Config) any { return &c.System.Runtime.Path },
		help: "directory for current_config.toml, below system.path"},
	{name: "system.logging.path", def: "logs", check: checkLogs, at: func(c *Config) any { return &c.System.Logging.Path },
		help: "directory of the log files, below system.path"},
	{name: "system.logging.level", def: defaultLevel, oneOf: levels, simplify: simpleLevel, at: func(c *Config) any { return &c.System.Logging.Level },
		help: "minimum level that is logged"},
	{name: "system.logging.audit", def: "true", at: func(c *Config) any { return &c.System.Logging.Audit },
		help: "log who changes streams, topics, users, permissions and offsets, regardless of system.logging.level"},
	{name: "system.logging.file_enabled", def: "true", at: func(c *Config) any { return &c.System.Logging.FileEnabled },
		help: "log to files as well as to standard error. With encryption, it defaults to false, because the files are not encrypted"},
	{name: "system.logging.max_file_size", def: "500 MB", at: func(c *Config) any { return &c.System.Logging.MaxFileSize },
		help: "size at which a log file is rotated; half of max_total_size if that is less; 0: never"},
	{name: "system.logging.max_total_size", def: "4 GB", at: func(c *Config) any { return &c.System.Logging.MaxTotalSize },
		help: "total size of the log files above which the oldest rotated ones are deleted; 0: never"},
	{name: "system.logging.rotation_check_interval", def: "1h", min: "1s", at: func(c *Config) any { return &c.System.Logging.RotationCheckInterval },
		help: "how often the age and size of the log files are checked"},
	{name: "system.logging.retention", def: "7 days", check: checkLogRetention, at: func(c *Config) any { return &c.System.Logging.Retention },
		help: "a rotated log file is deleted when its newest record is this old, at least 1s; 0: never"},
}

var storageKeys = []key{
	{name: "wal.file_size", def: "64 MiB", min: "1 MiB", max: "1 GiB", check: checkPages, at: func(c *Config) any { return &c.WAL.FileSize },
		help: "size of each preallocated write-ahead log file"},
	{name: "wal.limit", def: "512 MiB", min: "2 MiB", max: "1 TiB", at: func(c *Config) any { return &c.WAL.Limit },
		help: "live bytes in a write-ahead log that trigger a checkpoint; at least twice wal.file_size"},
	{name: "metadata.prepare_queue_depth", def: "64", min: "1", max: "127", at: func(c *Config) any { return &c.Metadata.PrepareQueueDepth },
		help: "maximum metadata operations in flight"},
	{name: "metadata.journal_slots", def: "16384", min: "256", max: "1048576", at: func(c *Config) any { return &c.Metadata.JournalSlots },
		help: "maximum metadata operations in the log since the last checkpoint; more while they take fewer bytes than the schema registry"},
	{name: "metadata.checkpoint_margin", def: "64", min: "1", at: func(c *Config) any { return &c.Metadata.CheckpointMargin },
		help: "a checkpoint starts when this many of the journal_slots are left"},
	{name: "metadata.checkpoint_bytes", def: "32 MiB", min: "64 KiB", max: "64 GiB", at: func(c *Config) any { return &c.Metadata.CheckpointBytes },
		help: "bytes of metadata operations that also trigger a checkpoint"},
	{name: "metadata.clients_table_max", def: "8192", min: "2", max: "65536", at: func(c *Config) any { return &c.Metadata.ClientsTableMax },
		help: "maximum client sessions in the client table, connected or not"},
	{name: "metadata.partitions_max", def: "0", min: "0", max: "1000000000", at: func(c *Config) any { return &c.Metadata.PartitionsMax },
		help: "maximum partitions of all topics together; 0: one per 24 KiB of the process's memory limit"},
	{name: "metadata.change_log_resource_capacity", def: "65536", min: "1", max: "1048576", at: func(c *Config) any { return &c.Metadata.ChangeLogResources },
		help: "changes of streams, topics, partitions, consumer groups, users and tokens that the node keeps for clients that follow the metadata"},
	{name: "metadata.change_log_activity_capacity", def: "16384", min: "1", max: "1048576", at: func(c *Config) any { return &c.Metadata.ChangeLogActivity },
		help: "changes of sessions and group members that the node keeps for those clients"},
	{name: "partition.prepare_queue_depth", def: "32", min: "1", max: "127", at: func(c *Config) any { return &c.Partition.PrepareQueueDepth },
		help: "maximum operations in flight per partition"},
	{name: "partition.durability", def: DurabilityFsync, oneOf: []string{DurabilityFsync, DurabilityMemory}, at: func(c *Config) any { return &c.Partition.Durability },
		help: "when a write is acknowledged, unless the topic sets it; fsync: after a quorum has synced it; memory: after it is written but not synced, on a single node only"},
	{name: "partition.tail_bytes", def: "4 MiB", min: "64 KiB", max: "1 GiB", at: func(c *Config) any { return &c.Partition.TailBytes },
		help: "bytes of the newest batches cached in memory per partition, outside system.memory_budget; a shard caches eight times as much, and all together use at most 256 MiB, or an eighth of the memory"},
	{name: "partition.write_once", def: "true", at: func(c *Config) any { return &c.Partition.WriteOnce },
		help: "write large batches directly to their segments, bypassing the write-ahead log; releases without this setting cannot open a directory with such writes"},
	{name: "partition.write_once_from", def: "256 KiB", min: "64 KiB", max: "64 MiB", at: func(c *Config) any { return &c.Partition.WriteOnceFrom },
		help: "minimum batch size for a direct write, which waits for two syncs instead of one; raise it if the disk syncs slowly, which also keeps smaller batches from sharing one"},
}

var maintenanceKeys = []key{
	{name: "consumer_group.rebalancing_timeout", def: "30s", min: "1ms", at: func(c *Config) any { return &c.ConsumerGroup.RebalancingTimeout },
		help: "how long a rebalance waits for a member to commit what it polled before its partition is reassigned"},
	{name: "heartbeat.enabled", def: "true", at: func(c *Config) any { return &c.Heartbeat.Enabled },
		help: "end the sessions of consumer group members that stop sending requests"},
	{name: "heartbeat.interval", def: "30s", min: "100ms", at: func(c *Config) any { return &c.Heartbeat.Interval },
		help: "a member's session times out after 1.2 times this long without a request"},
	{name: "data_maintenance.messages.cleaner_enabled", def: "true", at: func(c *Config) any { return &c.DataMaintenance.Messages.Enabled },
		help: "enforce retention: the limits of age and size, and compaction"},
	{name: "data_maintenance.messages.interval", def: "1m", min: "100ms", at: func(c *Config) any { return &c.DataMaintenance.Messages.Interval },
		help: "how often retention is enforced; at the default, topics with times of up to 5m are checked every 2s"},
	{name: "data_maintenance.messages.keep_unread", def: "true", at: func(c *Config) any { return &c.DataMaintenance.Messages.Hold },
		help: "the default of keep.unread in the topics that Iggy's clients create"},
	{name: "data_maintenance.compaction.memory", def: "64 MiB", min: "1 MiB", max: "64 GiB", at: func(c *Config) any { return &c.DataMaintenance.Compaction.Memory },
		help: "memory for the keys of the partition that is being compacted, 22 bytes each; further keys go to a temporary file. It is part of system.memory_budget, and by default at most a quarter of that"},
	{name: "data_maintenance.scrub.enabled", def: "true", at: func(c *Config) any { return &c.DataMaintenance.Scrub.Enabled },
		help: "verify all files in the background, compare segments with other nodes, and repair corruption"},
	{name: "data_maintenance.scrub.interval", def: "168h", min: "1s", at: func(c *Config) any { return &c.DataMaintenance.Scrub.Interval },
		help: "the time in which the scrub verifies all files once"},
}

const addressWant = "want host:port, such as 127.0.0.1:8090, [::1]:8090 or 0.0.0.0:8090"

func checkAddress(text string) error {
	host, port, err := net.SplitHostPort(text)
	if err != nil || !validHost(host) || !validPort(port) {
		return errors.New(addressWant)
	}
	return nil
}

func checkAdvertised(text string) error {
	host := text
	if h, port, err := net.SplitHostPort(text); err == nil {
		if !validPort(port) || port == "0" {
			return errors.New("want a port of 1 to 65535")
		}
		host = h
	}
	if ip, err := netip.ParseAddr(host); err == nil && ip.IsUnspecified() {
		return errors.New("want an address that clients can dial; " + host + " is a wildcard address")
	}
	if !validHost(host) {
		return errors.New("want a host or host:port that clients can dial, such as broker-1.example.com:8090")
	}
	return nil
}

// validHost reports whether host is an IP address or may be a name.
func validHost(host string) bool {
	if _, err := netip.ParseAddr(host); err == nil {
		return true
	}
	const nameMax = 253
	return host != "" && len(host) <= nameMax && !strings.ContainsFunc(host, func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || r == '.' || r == '-' || r == '_')
	})
}

func validPort(text string) bool {
	_, err := strconv.ParseUint(text, 10, 16)
	return err == nil
}

func checkPath(text string) error {
	if text == "" || strings.ContainsRune(text, 0) {
		return errors.New("want a path")
	}
	return nil
}

func checkBelow(text string) error {
	if !filepath.IsLocal(text) || text == "." {
		return errors.New("want a path inside system.path, without .. and not absolute")
	}
	return nil
}

// stateNames are the server's own files and directories in the data directory. The log directory
// must not be one of them, because a new server refuses to start if one exists.
var stateNames = layout.Names()

func checkLogs(text string) error {
	if err := checkBelow(text); err != nil {
		return err
	}
	first, _, _ := strings.Cut(filepath.ToSlash(filepath.Clean(text)), "/")
	if slices.Contains(stateNames, first) {
		return errors.New("want a directory other than " + orList(stateNames) + ", which are the server's own")
	}
	return nil
}

func checkLogRetention(text string) error {
	if d, err := ParseDuration(text); err != nil || d != 0 && d < time.Second {
		return errors.New("want at least 1s, or 0 to keep log files of any age")
	}
	return nil
}

// walPage is the unit in which the WAL allocates files, in bytes.
const walPage = 4096

func checkPages(text string) error {
	if size, err := ParseSize(text); err != nil || size%walPage != 0 {
		return errors.New("want a multiple of 4 KiB")
	}
	return nil
}

// optional extends a check to accept the empty string.
func optional(check func(string) error) func(string) error {
	return func(text string) error {
		if text == "" {
			return nil
		}
		return check(text)
	}
}
