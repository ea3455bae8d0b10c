package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"net"
	"slices"
)

// galgoStarter starts nodes that serve a protocol. They inherit the variables of this program, except for those set here.
func galgoStarter(binary string, p protocol) starter {
	return galgoStarterWith((*cluster).launch, binary, p)
}

// A launcher starts the next node of a cluster.
type launcher func(c *cluster, env []string, command string, args ...string) error

func galgoStarterWith(launch launcher, binary string, p protocol) starter {
	return func(_ context.Context, c *cluster) error {
		n := len(c.addresses)
		spare, err := freeAddresses(2*n + 1)
		if err != nil {
			return err
		}
		kafka, iggy, replica := c.addresses, spare[:n], spare[n:2*n]
		env := []string{
			"GALGO_DISPLAY_CONFIG=false", "GALGO_SYSTEM_LOGGING_FILE_ENABLED=false", "GALGO_KAFKA_ANONYMOUS_USER=iggy",
			"GALGO_HTTP_ENABLED=false", "GALGO_QUIC_ENABLED=false", "GALGO_WEBSOCKET_ENABLED=false",
		}
		if p == iggyProtocol {
			kafka, iggy = iggy, kafka
			env = append(env, "GALGO_PARTITION_DURABILITY=memory") // as Iggy's default
		}
		c.binary, c.commands, c.http = binary, iggy[0], spare[2*n]
		if p == ownProtocol {
			env = append(env, "GALGO_HTTP_ENABLED=true", "GALGO_HTTP_ADDRESS="+c.http)
		}
		if n > 1 { // The secret encrypts the links.
			env = append(env, "GALGO_CLUSTER_AUTH_ENABLED=true", "GALGO_CLUSTER_AUTH_SHARED_SECRET="+rand.Text()+rand.Text())
		}
		for i := 0; i < n && n > 1; i++ {
			node := fmt.Sprintf("GALGO_CLUSTER_NODES_%d_", i)
			env = append(env, "GALGO_CLUSTER_ENABLED=true", fmt.Sprint(node, "NAME=n", i), node+"IP=127.0.0.1", fmt.Sprint(node, "REPLICA_ID=", i),
				node+"PORTS_TCP="+portOf(iggy[i]), node+"PORTS_TCP_REPLICA="+portOf(replica[i]), node+"PORTS_KAFKA="+portOf(kafka[i]))
		}
		for i := 0; i < n && err == nil; i++ {
			own := []string{"GALGO_TCP_ADDRESS=" + iggy[i], "GALGO_KAFKA_ADDRESS=" + kafka[i], fmt.Sprint("GALGO_REPLICA_ID=", i), "GALGO_SYSTEM_PATH=" + c.nodeDir(i)}
			err = launch(c, slices.Concat(env, own), binary, "server")
		}
		return err
	}
}

func portOf(address string) string {
	_, port, _ := net.SplitHostPort(address)
	return port
}
