package config

import (
	"errors"
	"net"
	"net/netip"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"galgo/internal/storage/layout"
)

var generalKeys = []key{
	{name: "display_config", def: "false", at: func(c *Config) any { return &c.DisplayConfig },
		help: "print the configuration at start, as galgo config does"},
	{name: "shutdown_timeout", def: "25s", min: "1s", max: "15m", at: func(c *Config) any { return &c.ShutdownTimeout },
		help: "how long the whole stop may take before it is cut short; keep it below what the supervisor gives, 30s in Kubernetes"},
	{name: "replica_id", def: "0", max: "255", at: func(c *Config) any { return &c.Cluster.ReplicaID },
		help: "which entry of cluster.nodes this process is; if it is not set, the entry with this machine's host name. Only 0 without cluster.enabled"},
	{name: "root.username", def: "", env: true, at: func(c *Config) any { return &c.Root.Username },
		help: "name of the first user, 3 to 50 bytes; used only while there is no user"},
	{name: "root.password", def: "", env: true, secret: true, at: func(c *Config) any { return &c.Root.Password },
		help: "its password, 3 to 100 bytes"},
}

var transportKeys = []key{
	{name: "admin.address", def: "", check: optional(checkAddress), at: func(c *Config) any { return &c.Admin.Address },
		help: "host and port for /livez, /readyz and /metrics, over HTTP without TLS; empty: none. Anybody who reaches it may ask"},
	{name: "admin.show_names", def: "false", at: func(c *Config) any { return &c.Admin.ShowNames },
		help: "the metrics at admin.address include the series that name streams, topics and consumer groups"},
	{name: "tcp.enabled", def: "true", at: func(c *Config) any { return &c.TCP.Enabled },
		help: "accept clients over TCP"},
	{name: "tcp.address", def: "127.0.0.1:8090", check: checkAddress, at: func(c *Config) any { return &c.TCP.Address },
		help: "host and port to bind for clients; port 0 takes a free one"},
	{name: "tcp.advertised_address", def: "", check: optional(checkAdvertised), at: func(c *Config) any { return &c.TCP.AdvertisedAddress },
		help: "host or host:port that clients are told to dial, if it differs from what is bound"},
	{name: "tcp.tls.enabled", def: "false", at: func(c *Config) any { return &c.TCP.TLS.Enabled },
		help: "accept clients over TLS only, on the same port"},
	{name: "tcp.tls.self_signed", def: "true", at: func(c *Config) any { return &c.TCP.TLS.SelfSigned },
		help: "make a certificate for localhost at each start if cert_file is empty or does not exist; for development"},
	{name: "tcp.tls.cert_file", def: "", at: func(c *Config) any { return &c.TCP.TLS.CertFile },
		help: certHelp},
	{name: "tcp.tls.key_file", def: "", at: func(c *Config) any { return &c.TCP.TLS.KeyFile },
		help: keyHelp},
	{name: "quic.enabled", def: "true", at: func(c *Config) any { return &c.QUIC.Enabled },
		help: "accept clients over QUIC, which is always encrypted"},
	{name: "quic.address", def: "127.0.0.1:8080", check: checkAddress, at: func(c *Config) any { return &c.QUIC.Address },
		help: "host and UDP port to bind for QUIC; port 0 takes a free one"},
	{name: "quic.max_concurrent_bidi_streams", def: "1", min: "1", max: "65536", at: func(c *Config) any { return &c.QUIC.Streams },
		help: "requests of one connection in flight; they are handled one after the other"},
	{name: "quic.initial_mtu", def: "1200 B", min: "1200 B", max: "65535 B", at: func(c *Config) any { return &c.QUIC.InitialMTU },
		help: "size of the first packets; more than 1452 B counts as 1452 B, and the size that the path carries is found out later"},
	{name: "quic.receive_window", def: "64 MiB", min: "1 B", max: "4294967295 B", at: func(c *Config) any { return &c.QUIC.ReceiveWindow },
		help: "bytes that a connection may have in flight to the server; it begins with 64 KiB and grows as the server reads"},
	{name: "quic.stream_receive_window", def: "64 MiB", min: "1 B", at: func(c *Config) any { return &c.QUIC.StreamReceiveWindow },
		help: "bytes that one request may have in flight to the server; at most quic.receive_window"},
	{name: "quic.keep_alive_interval", def: "10s", at: func(c *Config) any { return &c.QUIC.KeepAliveInterval },
		help: "how long a client may be silent before the server asks whether it is there; 0: never asks"},
	{name: "quic.max_idle_timeout", def: "30s", at: func(c *Config) any { return &c.QUIC.MaxIdleTimeout },
		help: "how long a connection may be silent before it is closed; 0: for ever"},
	{name: "quic.certificate.self_signed", def: "true", at: func(c *Config) any { return &c.QUIC.Certificate.SelfSigned },
		help: "make a certificate for localhost at each start, whatever cert_file says; for development"},
	{name: "quic.certificate.cert_file", def: "", at: func(c *Config) any { return &c.QUIC.Certificate.CertFile },
		help: certHelp},
	{name: "quic.certificate.key_file", def: "", at: func(c *Config) any { return &c.QUIC.Certificate.KeyFile },
		help: keyHelp},
	{name: "websocket.enabled", def: "true", at: func(c *Config) any { return &c.WebSocket.Enabled },
		help: "accept clients over WebSocket"},
	{name: "websocket.address", def: "127.0.0.1:8092", check: checkAddress, at: func(c *Config) any { return &c.WebSocket.Address },
		help: "host and port to bind for WebSocket; port 0 takes a free one"},
	{name: "websocket.max_message_size", def: "64 MiB", min: "64 KiB", at: func(c *Config) any { return &c.WebSocket.MaxMessageSize },
		help: "largest message to the server; message_bus.max_message_size is a limit, too"},
	{name: "websocket.tls.enabled", def: "false", at: func(c *Config) any { return &c.WebSocket.TLS.Enabled },
		help: "accept clients over TLS only (wss), on the same port"},
	{name: "websocket.tls.self_signed", def: "true", at: func(c *Config) any { return &c.WebSocket.TLS.SelfSigned },
		help: "make a certificate for localhost at each start if cert_file is empty or does not exist; for development"},
	{name: "websocket.tls.cert_file", def: "", at: func(c *Config) any { return &c.WebSocket.TLS.CertFile },
		help: certHelp},
	{name: "websocket.tls.key_file", def: "", at: func(c *Config) any { return &c.WebSocket.TLS.KeyFile },
		help: keyHelp},
	{name: "limits.connections", def: "8192", min: "1", max: "1000000", at: func(c *Config) any { return &c.Limits.Connections },
		help: "open client connections; more are closed at once"},
	{name: "limits.requests_per_connection", def: "256", min: "1", max: "65536", at: func(c *Config) any { return &c.Limits.RequestsPerConnection },
		help: "sends and offset writes of one connection in flight; at the limit its socket is not read"},
	{name: "limits.bytes_per_connection", def: "128 MiB", min: "64 KiB", max: "16 GiB", at: func(c *Config) any { return &c.Limits.BytesPerConnection },
		help: "bytes of sends and offset writes of one connection in flight; at least message_bus.max_message_size"},
	{name: "limits.login_concurrency", def: "2", min: "1", max: "256", at: func(c *Config) any { return &c.Limits.LoginConcurrency },
		help: "password hashes computed at the same time; each takes memory and a core"},
	{name: "limits.login_slowdown", def: "true", at: func(c *Config) any { return &c.Limits.LoginSlowdown },
		help: "slow down the guessing of passwords, by user name and address"},
	{name: "message_bus.max_message_size", def: "64 MiB", min: "64 KiB", max: "64 MiB", at: func(c *Config) any { return &c.MessageBus.MaxMessageSize },
		help: "largest frame, of requests and of replies"},
	{name: "message_bus.handshake_grace", def: "10s", min: "100ms", max: "5m", at: func(c *Config) any { return &c.MessageBus.HandshakeGrace },
		help: "how long a client may take for TLS, the upgrade to WebSocket or the handshake of QUIC"},
}

// The help for the files of all certificates.
const (
	certHelp = "PEM file of the certificate and its chain; read again when it changes"
	keyHelp  = "PEM file of the certificate's private key"
)

var systemKeys = []key{
	{name: "system.path", def: "local_data", check: checkPath, at: func(c *Config) any { return &c.System.Path },
		help: "the data directory"},
	{name: "system.memory_budget", def: "2 GiB", min: "64 MiB", max: "1 TiB", at: func(c *Config) any { return &c.System.MemoryBudget },
		help: "bytes of requests and polled messages held for all connections together; at the limit no socket is read; unless set, less where the process may use less than 5 GiB of memory"},
	{name: "system.cached_behind", def: "0", max: "1 TiB", at: func(c *Config) any { return &c.System.CachedBehind },
		help: "bytes at the end of each segment that stay in the page cache; messages before them are read from the disk; 0: the system decides"},
	{name: "system.shards", def: "1", min: "1", max: "1024", at: func(c *Config) any { return &c.System.Shards },
		help: "loops that share the partitions, each with a log of its own"},
	{name: "system.encryption.enabled", def: "false", at: func(c *Config) any { return &c.System.Encryption.Enabled },
		help: "encrypt messages, names and all state in the data directory; can only be chosen for a new directory"},
	{name: "system.encryption.key", def: "", secret: true, at: func(c *Config) any { return &c.System.Encryption.Key },
		help: "base64 of 32 bytes, as openssl rand -base64 32 prints; better set in GALGO_SYSTEM_ENCRYPTION_KEY than in a file"},
	{name: "system.encryption.key_file", def: "", at: func(c *Config) any { return &c.System.Encryption.KeyFile },
		help: "instead of system.encryption.key: a file that only its owner and group may read, with the key in the first line and older keys in the next ones"},
	{name: "system.encryption.older_keys", def: "", secret: true, at: func(c *Config) any { return &c.System.Encryption.OlderKeys },
		help: "keys that data may still be encrypted under, separated by commas; new data is encrypted under the current key"},
	{name: "system.runtime.path", def: "runtime", check: checkBelow, at: func(c *Config) any { return &c.System.Runtime.Path },
		help: "directory for current_config.toml, below system.path"},
	{name: "system.logging.path", def: "logs", check: checkLogs, at: func(c *Config) any { return &c.System.Logging.Path },
		help: "directory of the log files, below system.path"},
	{name: "system.logging.level", def: "info", oneOf: levels, simplify: simpleLevel, at: func(c *Config) any { return &c.System.Logging.Level },
		help: "least severe level that is logged"},
	{name: "system.logging.audit", def: "true", at: func(c *Config) any { return &c.System.Logging.Audit },
		help: "log who changes streams, topics, users, rights and offsets, at every system.logging.level"},
	{name: "system.logging.file_enabled", def: "true", at: func(c *Config) any { return &c.System.Logging.FileEnabled },
		help: "log to files too, not only to standard error"},
	{name: "system.logging.max_file_size", def: "500 MB", at: func(c *Config) any { return &c.System.Logging.MaxFileSize },
		help: "size at which a log file is rotated; half of max_total_size if that is less; 0: never"},
	{name: "system.logging.max_total_size", def: "4 GB", at: func(c *Config) any { return &c.System.Logging.MaxTotalSize },
		help: "size of all log files above which the oldest rotated ones are removed; 0: never"},
	{name: "system.logging.rotation_check_interval", def: "1h", min: "1s", at: func(c *Config) any { return &c.System.Logging.RotationCheckInterval },
		help: "how often the age and size of the log files are checked"},
	{name: "system.logging.retention", def: "7 days", min: "1s", at: func(c *Config) any { return &c.System.Logging.Retention },
		help: "age of its newest record at which a rotated log file is removed"},
}

var storageKeys = []key{
	{name: "wal.file_size", def: "64 MiB", min: "1 MiB", max: "1 GiB", check: checkPages, at: func(c *Config) any { return &c.WAL.FileSize },
		help: "size of one preallocated file of a write-ahead log"},
	{name: "wal.limit", def: "512 MiB", min: "2 MiB", max: "1 TiB", at: func(c *Config) any { return &c.WAL.Limit },
		help: "live bytes of one write-ahead log at which a checkpoint is made; at least two files"},
	{name: "metadata.prepare_queue_depth", def: "64", min: "1", max: "127", at: func(c *Config) any { return &c.Metadata.PrepareQueueDepth },
		help: "metadata operations in flight"},
	{name: "metadata.journal_slots", def: "16384", min: "256", max: "1048576", at: func(c *Config) any { return &c.Metadata.JournalSlots },
		help: "metadata operations that the log holds before they must be in a checkpoint"},
	{name: "metadata.checkpoint_margin", def: "64", min: "1", at: func(c *Config) any { return &c.Metadata.CheckpointMargin },
		help: "how many operations before journal_slots run out a checkpoint is made"},
	{name: "metadata.checkpoint_bytes", def: "32 MiB", min: "64 KiB", max: "64 GiB", at: func(c *Config) any { return &c.Metadata.CheckpointBytes },
		help: "bytes of metadata operations after which a checkpoint is made, too"},
	{name: "metadata.clients_table_max", def: "8192", min: "2", max: "65536", at: func(c *Config) any { return &c.Metadata.ClientsTableMax },
		help: "client sessions that are remembered, connected or not"},
	{name: "metadata.partitions_max", def: "0", min: "0", max: "1000000000", at: func(c *Config) any { return &c.Metadata.PartitionsMax },
		help: "partitions of all topics together, beyond which none are added; 0: one for each 24 KiB of the memory that the process may use"},
	{name: "partition.prepare_queue_depth", def: "32", min: "1", max: "127", at: func(c *Config) any { return &c.Partition.PrepareQueueDepth },
		help: "operations in flight in one partition"},
	{name: "partition.durability", def: DurabilityFsync, oneOf: []string{DurabilityFsync, DurabilityMemory}, at: func(c *Config) any { return &c.Partition.Durability },
		help: "what an acknowledgement means for topics that do not set it: fsync: synced by a quorum; memory: written and not synced, on a single node only"},
	{name: "partition.tail_bytes", def: "4 MiB", min: "64 KiB", max: "1 GiB", at: func(c *Config) any { return &c.Partition.TailBytes },
		help: "newest batches of each partition that are kept in memory for readers, in addition to system.memory_budget; 256 MiB for all partitions together"},
	{name: "partition.write_once", def: "true", at: func(c *Config) any { return &c.Partition.WriteOnce },
		help: "write large batches to their segments alone, and not to the write-ahead log as well; releases without this setting refuse a directory in which that was done"},
	{name: "partition.write_once_from", def: "256 KiB", min: "64 KiB", max: "64 MiB", at: func(c *Config) any { return &c.Partition.WriteOnceFrom },
		help: "least size of a batch that is written once; it then waits for two syncs instead of one, so choose more on a disk whose syncs are slow"},
}

var maintenanceKeys = []key{
	{name: "consumer_group.rebalancing_timeout", def: "30s", min: "1ms", at: func(c *Config) any { return &c.ConsumerGroup.RebalancingTimeout },
		help: "how long a member may keep a partition that is to move to another member while it has not committed what it polled"},
	{name: "heartbeat.enabled", def: "true", at: func(c *Config) any { return &c.Heartbeat.Enabled },
		help: "end the sessions of consumer group members that are silent"},
	{name: "heartbeat.interval", def: "30s", min: "100ms", at: func(c *Config) any { return &c.Heartbeat.Interval },
		help: "a member is silent after 1.2 times this long without a request"},
	{name: "data_maintenance.messages.cleaner_enabled", def: "true", at: func(c *Config) any { return &c.DataMaintenance.Messages.Enabled },
		help: "apply message_expiry and max_topic_size of topics"},
	{name: "data_maintenance.messages.interval", def: "1m", min: "100ms", at: func(c *Config) any { return &c.DataMaintenance.Messages.Interval },
		help: "how often message_expiry and max_topic_size are applied"},
	{name: "data_maintenance.messages.keep_unread", def: "true", at: func(c *Config) any { return &c.DataMaintenance.Messages.Hold },
		help: "keep messages that a consumer or group with a stored offset has not read yet, whatever their age and size"},
	{name: "data_maintenance.scrub.enabled", def: "true", at: func(c *Config) any { return &c.DataMaintenance.Scrub.Enabled },
		help: "read all files again in the background, compare segments with other nodes, and mend what is damaged"},
	{name: "data_maintenance.scrub.interval", def: "168h", min: "1s", at: func(c *Config) any { return &c.DataMaintenance.Scrub.Interval },
		help: "the time within which the scrub reads everything again"},
}

// levels are the values of system.logging.level, least output first.
var levels = []string{"off", "error", "warn", "info", "debug", "trace"}

// simpleLevel returns the level of a filter such as "info,galgo.vsr=debug", and the parts with a
// target. galgo has only one level.
func simpleLevel(text string) (level, dropped string) {
	var rest []string
	for part := range strings.SplitSeq(text, ",") {
		part = strings.TrimSpace(part)
		if strings.Contains(part, "=") {
			rest = append(rest, part)
		} else if part != "" {
			level = strings.ToLower(part)
		}
	}
	if level == "none" {
		level = "off"
	}
	return level, strings.Join(rest, ",")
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
		return errors.New("want an address that clients can dial; " + host + " is none")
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

// stateNames are the files and directories of the server in the data directory. Logs must not be
// there: a new server refuses to start if one of these exists.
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

// walPage is the unit in which the log allocates files, in bytes.
const walPage = 4096

func checkPages(text string) error {
	if size, err := ParseSize(text); err != nil || size%walPage != 0 {
		return errors.New("want a multiple of 4 KiB")
	}
	return nil
}

// optional accepts the empty text, too.
func optional(check func(string) error) func(string) error {
	return func(text string) error {
		if text == "" {
			return nil
		}
		return check(text)
	}
}
