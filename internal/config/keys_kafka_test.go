package config

import (
	"fmt"
	"net/netip"
	"strings"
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
		if host, port := c.KafkaEndpoint(c.AdvertisedNodes(Bound{}, netip.Addr{})[0], "10.0.0.7:41000"); fmt.Sprint(host, " ", port) != tt.want {
			t.Errorf("%+v: %s %d", tt, host, port)
		}
	}
}

// withExternal returns a single node or, with several addresses, a cluster whose entries are not in the order of their ids.
func withExternal(addresses ...string) Config {
	c := Default()
	c.Kafka.Address, c.Kafka.ExternalAddresses = "0.0.0.0:9092", addresses
	if len(addresses) > 1 {
		c.Cluster.Enabled = true
		c.Cluster.Nodes = []Node{{Name: "b", ReplicaID: 1, Ports: Ports{Kafka: 9092}}, {Name: "a", Ports: Ports{Kafka: 9092}}}
	}
	return c
}

func TestKafkaEndpointFollowsTheListener(t *testing.T) {
	for _, tt := range []struct {
		c           Config
		local, want string
	}{
		{withExternal("[::1]:19092"), "10.0.0.7:9092", "10.0.0.7 9092"},
		{withExternal("[::1]:19092"), "10.0.0.7:19092", "::1 19092"},
		{withExternal("a:19092", "b:29092"), "10.0.0.7:9092", "inside 9092"},
		{withExternal("a:19092", "b:29092"), "10.0.0.7:19092", "b 29092"},
	} {
		m := tt.c.AdvertisedNodes(Bound{}, netip.Addr{})[0]
		m.Host = "inside"
		if host, port := tt.c.KafkaEndpoint(m, tt.local); fmt.Sprint(host, " ", port) != tt.want || tt.c.Listen().KafkaExternal != "0.0.0.0:19092" {
			t.Errorf("%v at %s: %s %d, want %s; it binds %s", tt.c.Kafka.ExternalAddresses, tt.local, host, port, tt.want, tt.c.Listen().KafkaExternal)
		}
	}
}

func TestBadExternalAddressesAreRefused(t *testing.T) {
	for addresses, want := range map[string]string{
		"localhost": "host and port", "19092": "host and port", ":19092": "host and port", "0.0.0.0:19092": "host and port", "a:0": "host and port",
		"a:70000": "host and port", "10.0.1:19092": "host and port", "PLAINTEXT://a:19092": "host and port",
		"a:9092": "another port", "a:8090": "tcp.address", "a:1 b:2 c:3": "one address for each node", "a:1 A:1": "another address",
	} {
		c, v := withExternal(strings.Fields(addresses)...), validation{}
		v.listeners(&c)
		v.kafkaExternal(&c)
		if len(v.problems) != 1 || v.problems[0].Key != externalSetting || !strings.Contains(v.problems[0].Want, want) {
			t.Errorf("%s: %v, want %q", addresses, v.problems, want)
		}
	}
}
