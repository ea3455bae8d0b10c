package config

import (
	"net"
	"strings"
	"time"
)

// Kafka is the listener for clients of Apache Kafka's protocol.
type Kafka struct {
	Transport
	AdvertisedAddress string   // host or host:port that a single node advertises
	ExternalAddresses []string // host:port of each node by replica id, for the clients of a second listener
	AnonymousUser     string   // the user of clients without SASL; empty: they are refused
	SCRAM             Switch
	AutoCreateTopics  bool
	Partitions        int           // default partition count of a new topic
	Retention         time.Duration // of a new topic without retention.ms; 0: for ever
	TLS               TLS
	AllowPlaintext    bool // beside TLS

	InitialRebalanceDelay time.Duration
	// PretendReplicas lets fewer than three nodes accept topics that ask for three, and name themselves as often as a topic has
	// declared replicas. Only galgo dev and galgotest set it.
	PretendReplicas bool
}

var kafkaKeys = []key{
	{name: "kafka.enabled", def: "true", at: func(c *Config) any { return &c.Kafka.Enabled },
		help: "accept Apache Kafka clients; a cluster node also needs ports.kafka in cluster.nodes"},
	{name: "kafka.address", def: "127.0.0.1:9092", check: checkAddress, at: func(c *Config) any { return &c.Kafka.Address },
		help: "host and port to bind for Kafka clients; port 0 picks a free port"},
	{name: "kafka.advertised_address", def: "", check: optional(checkAdvertised), at: func(c *Config) any { return &c.Kafka.AdvertisedAddress },
		help: "host or host:port that a single node advertises to Kafka clients; empty: the local address of the client's connection"},
	{name: externalSetting, def: "[]", at: func(c *Config) any { return &c.Kafka.ExternalAddresses },
		help: "host:port of each node, in the order of replica_id, for Kafka clients of a second network. A node also listens on the port of its entry, at the host of kafka.address, and advertises these addresses there. With cluster.peer_address, give only the address of this node"},
	{name: "kafka.anonymous_user", def: "", at: func(c *Config) any { return &c.Kafka.AnonymousUser },
		help: "the user that Kafka clients without SASL act as; empty: they are refused. Anyone who can reach the port gets this user's permissions"},
	{name: "kafka.scram", def: auto, at: func(c *Config) any { return &c.Kafka.SCRAM },
		help: "offer SCRAM-SHA-256 and SCRAM-SHA-512, and store their keys with each password that is set from now on. Whoever reads the data directory can guess passwords faster from these keys. auto: true, unless a config of all brokers with this name, which an upgrade may store, says otherwise"},
	{name: "kafka.auto_create_topics", def: "true", at: func(c *Config) any { return &c.Kafka.AutoCreateTopics },
		help: "create a missing topic if the client allows auto-creation and its user has the permission"},
	{name: "kafka.partitions", def: "1", min: "1", max: "1000", at: func(c *Config) any { return &c.Kafka.Partitions },
		help: "default number of partitions of a topic that a Kafka client creates"},
	{name: "kafka.retention", def: "0s", min: "0s", max: "36500d", at: func(c *Config) any { return &c.Kafka.Retention },
		help: "retention.ms of a topic that a Kafka client creates without one, or whose retention.ms it deletes; Kafka's own default is 7d. 0s: such topics keep all messages"},
	{name: "kafka.initial_rebalance_delay", def: "200ms", min: "0s", max: "1m", at: func(c *Config) any { return &c.Kafka.InitialRebalanceDelay },
		help: "how long an empty group waits for further members before it assigns partitions, as Kafka's group.initial.rebalance.delay.ms"},
	{name: "kafka.tls.enabled", def: "false", at: func(c *Config) any { return &c.Kafka.TLS.Enabled },
		help: "serve TLS only, on the same port"},
	{name: "kafka.tls.allow_plaintext", def: "false", at: func(c *Config) any { return &c.Kafka.AllowPlaintext },
		help: "with kafka.tls.enabled, also serve clients without TLS on that port, so that they can change one by one"},
	{name: "kafka.tls.self_signed", def: "true", at: func(c *Config) any { return &c.Kafka.TLS.SelfSigned },
		help: selfSignedHelp},
	{name: "kafka.tls.cert_file", def: "", at: func(c *Config) any { return &c.Kafka.TLS.CertFile },
		help: certHelp},
	{name: "kafka.tls.key_file", def: "", at: func(c *Config) any { return &c.Kafka.TLS.KeyFile },
		help: keyHelp},
	clientAuthKey("kafka.tls", kafkaClients),
	clientCAKey("kafka.tls", kafkaClients),
	clientUsernameKey("kafka.tls", kafkaClients),
}

// KafkaEndpoint returns the address to advertise to a Kafka client for one of
// [Config.AdvertisedNodes]. local is the local address of the client's
// connection. Port 0 means that the node has no Kafka listener.
func (c *Config) KafkaEndpoint(m Member, local string) (host string, port int) {
	advertised := c.Kafka.AdvertisedAddress
	switch _, _, err := net.SplitHostPort(advertised); {
	case c.isExternal(local):
		return c.externalEndpoint(m)
	case c.Cluster.Enabled:
		return m.Host, m.Ports.Kafka
	case err == nil:
		return hostOf(advertised), portOf(advertised)
	case advertised != "":
		return strings.Trim(advertised, "[]"), portOf(local)
	case c.TCP.AdvertisedAddress != "" && unspecified(c.Kafka.Address):
		return m.Host, portOf(local)
	}
	return hostOf(local), portOf(local)
}
