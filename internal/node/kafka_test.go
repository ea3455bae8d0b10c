package node

import (
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
)

// withTaken is the machine's network, in which one address cannot be bound.
type withTaken struct {
	Network
	address string
}

func (w withTaken) Listen(network, address string) (net.Listener, error) {
	if address == w.address {
		return nil, syscall.EADDRINUSE
	}
	return net.Listen(network, address)
}

func TestOnlyAChosenPortForKafkaStopsTheStart(t *testing.T) {
	start := func(address string) *running {
		c := runConfig()
		c.Kafka.Address = address
		return beginWith(t, Options{Config: c, Log: slog.New(slog.DiscardHandler), Network: withTaken{address: address}}, empty())
	}
	start("127.0.0.1:9092").serves(t)
	if _, err := start("127.0.0.1:9192").ends(t); err == nil || !strings.Contains(err.Error(), "kafka.address") {
		t.Fatal(err)
	}
}
