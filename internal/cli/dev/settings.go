package dev

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"net"
	"path/filepath"
	"slices"

	"galgo/internal/auth"
	"galgo/internal/config"
	"galgo/internal/freeport"
)

// defaults differ from those of galgo server. None changes what is stored, so that command can go on with the directory.
var defaults = []string{
	"kafka.anonymous_user=" + auth.WellKnown,
	"quic.enabled=false", "websocket.enabled=false", // Few clients use them, and their ports are often taken.
	"wal.file_size=1MiB", "wal.limit=32MiB", // A start writes the first files of each log in full.
	"data_maintenance.messages.interval=1s", // A test of retention or compaction must not wait for minutes.
	"system.logging.level=warn", "system.logging.file_enabled=false", "system.logging.audit=false",
}

// ports are those of one node.
type ports struct{ kafka, iggy, http, peer int }

var usualPorts = ports{kafka: 9092, iggy: 8090, http: 3000}

// choosePorts gives the first node the ports that clients try by default, unless free ones are wanted.
func choosePorts(o *Options) ([]ports, error) {
	all := make([]ports, o.Nodes)
	if o.Nodes > 1 { // Each must know the ports of the others before it starts.
		free, err := freeport.Take(4 * o.Nodes)
		if err != nil {
			return nil, fmt.Errorf("cannot find free ports: %w", err)
		}
		for i := range all {
			all[i] = ports{free[4*i], free[4*i+1], free[4*i+2], free[4*i+3]}
		}
	}
	if first := &all[0]; !o.FreePorts {
		first.kafka, first.iggy = usualPorts.kafka, usualPorts.iggy
		if isFree(usualPorts.http) { // Many web frameworks use it too, and people get to the console by its printed address.
			first.http = usualPorts.http
		}
	}
	return all, nil
}

func isFree(port int) bool {
	l, err := net.Listen("tcp", freeport.Loopback(port))
	return err == nil && l.Close() == nil
}

func nodeName(i int) string { return fmt.Sprint("node-", i) }

func clusterSettings(all []ports) []string {
	set := []string{"cluster.enabled=true", "cluster.name=dev", "cluster.auth.enabled=true", "cluster.auth.shared_secret=" + rand.Text() + rand.Text()}
	set = append(set, "system.logging.level=error") // The nodes warn of each other at every start and stop.
	for i, p := range all {
		for key, value := range map[string]any{
			"name": nodeName(i), "ip": "127.0.0.1", "replica_id": i, "ports.kafka": p.kafka, "ports.tcp": p.iggy, "ports.http": p.http, "ports.tcp_replica": p.peer,
		} {
			set = append(set, fmt.Sprintf("cluster.nodes.%d.%s=%v", i, key, value))
		}
	}
	return set
}

// inputs returns the configuration of each node. It has no file and no variables, because those of a real server would open
// that server's data and backups to clients without a password.
func inputs(o *Options, dir string) (all []config.LoadInput, _ error) {
	chosen, err := choosePorts(o)
	if err != nil {
		return nil, err
	}
	var cluster []string
	if o.Nodes > 1 {
		cluster = clusterSettings(chosen)
	}
	for i, p := range chosen {
		var path string
		own := []string{"kafka.address=" + freeport.Loopback(p.kafka), "tcp.address=" + freeport.Loopback(p.iggy), "http.address=" + freeport.Loopback(p.http)}
		if o.Nodes > 1 {
			path, own = filepath.Join(dir, nodeName(i)), append(own, fmt.Sprint("replica_id=", i))
		}
		all = append(all, config.LoadInput{
			NoDefaultFile: true, Flags: map[string]string{"with-default-root-credentials": "true"},
			Set: slices.Concat(defaults, cluster, own, []string{"system.path=" + cmp.Or(path, dir)}, o.Set),
		})
	}
	return all, nil
}
