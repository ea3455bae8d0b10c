package node

import (
	"context"
	"crypto/tls"

	"golang.org/x/sync/errgroup"

	"galgo/internal/protocol/kafka"
	"galgo/internal/protocol/listener"
	"galgo/internal/protocol/transport"
)

// listenKafka opens the Kafka listeners.
func (n *Node) listenKafka(secure *tls.Config) error {
	address := n.cfg.Listen().Kafka
	if address == "" {
		return nil
	}
	l, err := n.listenStream(address)
	if err != nil {
		return errCannotBind("kafka.address", err)
	}
	listen := transport.ListenTCP
	if secure != nil && n.cfg.Kafka.AllowPlaintext {
		listen = transport.ListenEither
	}
	if external := n.cfg.Listen().KafkaExternal; external != "" {
		second, err := n.listenStream(external)
		if err != nil {
			l.Close()
			return errCannotBind("kafka.external_addresses", err)
		}
		n.kafka, n.bound.KafkaExternal = append(n.kafka, listen(second, secure)), second.Addr().String()
	}
	n.kafka, n.bound.Kafka = append(n.kafka, listen(l, secure)), l.Addr().String()
	n.warnOfKafka(address)
	return nil
}

func (n *Node) warnOfKafka(address string) {
	self, clustered := n.cfg.Cluster.Self()
	if clustered && isLoopback(address) && !isLoopback(self.PeerAddress()) {
		n.log.Warn("Kafka clients cannot connect: they are sent to this node's address in cluster.nodes, but kafka.address binds the loopback interface: set it to 0.0.0.0:9092")
	}
	if user := n.cfg.Kafka.AnonymousUser; user != "" && !isLoopback(address) {
		n.log.Warn("Kafka clients on other machines need no password; unset kafka.anonymous_user to require one", "setting", "kafka.anonymous_user", "user", user)
	}
}

// serveKafka serves until ctx ends or a listener fails.
func (n *Node) serveKafka(ctx context.Context) error {
	if n.kafka == nil {
		return nil
	}
	s := kafka.New(n.broker, &n.cfg, n.issuers, n.log)
	s.UsePortMap(n.kafkaPorts)
	stop := s.Coordinate()
	defer stop()
	all, ctx := errgroup.WithContext(ctx)
	context.AfterFunc(ctx, stop) // A connection may be waiting for a write of its group.
	for _, l := range n.kafka {
		all.Go(func() error { return listener.Serve(ctx, l, n.broker, n.cfg.MessageBus.HandshakeGrace, s.Serve) })
	}
	return all.Wait()
}

// kafkaDisplay is the bound address as the log shows it.
func (n *Node) kafkaDisplay() string {
	if n.cfg.Kafka.Enabled && n.cfg.Listen().Kafka == "" {
		return "off (no ports.kafka in cluster.nodes)"
	}
	shown := displayAddress(n.bound.Kafka, n.cfg.Kafka.TLS.Enabled)
	if n.bound.KafkaExternal != "" {
		shown += ", external " + n.bound.KafkaExternal
	}
	return shown
}
