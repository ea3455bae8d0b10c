package node

import (
	"log/slog"
	"net"
	"syscall"
	"testing"

	"galgo/internal/config"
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
	return net.Listen(network, "127.0.0.1:0")
}

func TestATakenDefaultPortStopsTheStart(t *testing.T) {
	for taken, remedy := range map[string]string{
		"127.0.0.1:9092": "kafka.enabled=false", "127.0.0.1:3000": "http.enabled=false", "127.0.0.1:8081": "set schemas.address to a free address, or to off",
	} {
		c, usual := runConfig(), config.Default()
		c.Kafka.Address, c.HTTP.Address, c.Schemas.Address = usual.Kafka.Address, usual.HTTP.Address, usual.Schemas.Address
		_, err := beginWith(t, Options{Config: c, Log: slog.New(slog.DiscardHandler), Network: withTaken{address: taken}}, empty()).ends(t)
		wantRefusal(t, err, remedy)
	}
}
