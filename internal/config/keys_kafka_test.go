package config

import (
	"fmt"
	"net/netip"
	"testing"
)

func TestKafkaEndpointOfASingleNode(t *testing.T) {
	for _, tt := range []struct{ address, advertised, tcp, want string }{
		{"0.0.0.0:0", "", "", "10.0.0.7 41000"},
		{"0.0.0.0:0", "", "example.com:1", "example.com 41000"},
		{"10.0.0.7:0", "", "example.com", "10.0.0.7 41000"},
		{"0.0.0.0:0", "localhost", "example.com", "localhost 41000"},
		{"0.0.0.0:0", "[::1]:19092", "", "::1 19092"},
	} {
		c := Default()
		c.Kafka.Address, c.Kafka.AdvertisedAddress, c.TCP.AdvertisedAddress = tt.address, tt.advertised, tt.tcp
		if host, port := c.KafkaEndpoint(0, c.AdvertisedNodes(Bound{}, netip.Addr{})[0].Host, "10.0.0.7:41000"); fmt.Sprint(host, " ", port) != tt.want {
			t.Errorf("%+v: %s %d", tt, host, port)
		}
	}
}
