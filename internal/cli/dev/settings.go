package dev

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"galgo/internal/config"
	"galgo/internal/node"
	"galgo/internal/node/launch"
	"galgo/internal/sys/freeport"
)

// ports are those of one node.
type ports struct{ kafka, iggy, http, peer, schemas int }

var usualPorts = ports{kafka: 9092, iggy: 8090, http: 3000, schemas: 8081}

// healthPort is where the health check of the image asks.
const healthPort = 9600

// choosePorts gives the first node the ports that clients try by default, and the others the next ones, unless free ones are wanted.
func choosePorts(o *Options) ([]ports, error) {
	all := make([]ports, o.Nodes)
	if o.Nodes > 1 { // Each must know the ports of the others before it starts.
		free, err := freeport.Take(5 * o.Nodes)
		if err != nil {
			return nil, fmt.Errorf("cannot find free ports: %w", err)
		}
		for i := range all {
			all[i] = ports{free[5*i], free[5*i+1], free[5*i+2], free[5*i+3], free[5*i+4]}
		}
	}
	for i := 0; i < o.Nodes && !o.FreePorts; i++ {
		take := func(port *int, usual int, needed bool) {
			if needed || isFree(o.address(usual+i)) {
				*port = usual + i
			}
		}
		take(&all[i].kafka, usualPorts.kafka, i == 0)
		take(&all[i].iggy, usualPorts.iggy, i == 0)
		take(&all[i].http, usualPorts.http, false) // Many web frameworks use it too, and people get to the console by its printed address.
		take(&all[i].schemas, usualPorts.schemas, false)
	}
	return all, nil
}

func (o *Options) address(port int) string { return net.JoinHostPort(o.Host, strconv.Itoa(port)) }

func isFree(address string) bool {
	l, err := net.Listen("tcp", address)
	return err == nil && l.Close() == nil
}

func nodeName(i int) string { return fmt.Sprint("node-", i) }

// clusterSecret keeps the secret with the data, because the credentials of mirrors are encrypted with it.
func clusterSecret(dir string) (string, error) {
	secret, path := rand.Text()+rand.Text(), filepath.Join(dir, "secret")
	if dir == "" {
		return secret, nil
	}
	if stored, err := os.ReadFile(path); len(stored) > 0 || err != nil && !errors.Is(err, fs.ErrNotExist) {
		return string(stored), err
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return "", err
	}
	return secret, os.WriteFile(path, []byte(secret), 0o600)
}

func clusterSettings(host, secret string, all []ports) []string {
	if net.ParseIP(host).IsUnspecified() {
		host = "127.0.0.1"
	}
	set := []string{"cluster.enabled=true", "cluster.name=dev", "cluster.auth.enabled=true", "cluster.auth.shared_secret=" + secret}
	for i, p := range all {
		for key, value := range map[string]any{
			"name": nodeName(i), "ip": "127.0.0.1", "advertised_address": host, "replica_id": i,
			"ports.kafka": p.kafka, "ports.tcp": p.iggy, "ports.http": p.http, "ports.tcp_replica": p.peer,
		} {
			set = append(set, fmt.Sprintf("cluster.nodes.%d.%s=%v", i, key, value))
		}
	}
	return set
}

// settings returns those of each node.
func settings(o *Options) (all [][]string, _ error) {
	chosen, err := choosePorts(o)
	if err != nil {
		return nil, err
	}
	var cluster []string
	if o.Nodes > 1 {
		secret, err := clusterSecret(o.Data)
		if err != nil {
			return nil, fmt.Errorf("cannot keep the cluster's secret; give --data a directory that you may write: %w", err)
		}
		cluster = clusterSettings(o.Host, secret, chosen)
	}
	for i, p := range chosen {
		own := []string{"kafka.address=" + o.address(p.kafka), "tcp.address=" + o.address(p.iggy), "http.address=" + o.address(p.http), "http.console=on",
			"schemas.address=" + o.address(p.schemas)}
		if o.Nodes > 1 {
			own = append(own, fmt.Sprint("replica_id=", i))
		}
		if o.Container && i == 0 && !o.FreePorts {
			own = append(own, "admin.address="+freeport.Loopback(healthPort))
		}
		all = append(all, slices.Concat(launch.Development(), cluster, own, o.Set))
	}
	return all, checkReach(o.Host, all[0])
}

// checkReach refuses settings that open a listener to other machines. Whoever reaches it is root, which only --host asks for.
func checkReach(host string, settings []string) error {
	c, _, err := config.Load(config.LoadInput{NoDefaultFile: true, Set: settings})
	if err != nil || !config.IsLoopbackHost(host) || !node.Reachable(c.Listen()) { // The start reports a wrong setting, with the warnings.
		return nil
	}
	return errors.New("--set opens a listener to other machines, where anybody could act as root; if you want that, give --host too, such as --host 0.0.0.0")
}
