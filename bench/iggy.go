package main

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"galgo/internal/freeport"
)

// The programs of Apache Iggy, in -bin.
const (
	iggyServer = "iggy-server"
	iggyBench  = "iggy-bench"
)

// iggyMessageSize is the size of a payload in the rows that iggy-bench drives.
const iggyMessageSize = 1000

// iggyDriven is one server, Apache Iggy or galgo, under the load of iggy-bench. Each client has a stream of
// its own, with one partition.
type iggyDriven struct {
	binary, dir string
	address     string
	server      *process
	stored      job     // the last publish job: consume jobs read its messages
	full        float64 // the throughput of that job, in bytes a second
}

// startIggy starts Apache Iggy with its defaults, except that it listens only for TCP on loopback.
func startIggy(ctx context.Context, o *options, dir string) (system, error) {
	ports, err := freeport.Take(1)
	if err != nil {
		return nil, err
	}
	d := &iggyDriven{binary: filepath.Join(o.bin, iggyBench), dir: dir, address: freeport.Loopback(ports[0])}
	env := []string{
		"IGGY_SYSTEM_PATH=" + filepath.Join(dir, "iggy"), "IGGY_TCP_ADDRESS=" + d.address, "IGGY_ROOT_USERNAME=iggy", "IGGY_ROOT_PASSWORD=iggy",
		"IGGY_HTTP_ENABLED=false", "IGGY_QUIC_ENABLED=false", "IGGY_WEBSOCKET_ENABLED=false", "IGGY_TELEMETRY_ENABLED=false",
	}
	if d.server, err = launch(dir, "iggy", env, filepath.Join(o.bin, iggyServer)); err != nil {
		return nil, err
	}
	if err := d.server.awaitPort(ctx, d.address); err != nil {
		d.stop()
		return nil, err
	}
	return d, nil
}

// galgoForIggyBench starts one node. The topics of iggy-bench do not set a durability, so the
// server's setting decides.
func galgoForIggyBench(durability string) starter {
	return func(ctx context.Context, o *options, dir string) (system, error) {
		s, err := galgoNodes(1, "GALGO_PARTITION_DURABILITY="+durability)(ctx, o, dir)
		if err != nil {
			return nil, err
		}
		g := s.(*galgoCluster)
		return &iggyDriven{binary: filepath.Join(o.bin, iggyBench), dir: dir, address: g.addresses[0], server: g.all[0]}, nil
	}
}

func (d *iggyDriven) servers() []*process { return []*process{d.server} }

func (d *iggyDriven) stop() { d.server.kill() }

// prepare publishes the messages that a consume job reads. Before a job at half load, it measures
// the maximum rate.
func (d *iggyDriven) prepare(ctx context.Context, j job) error {
	fill := j
	fill.kind, fill.limit = publish, 0
	if j.kind == publish || d.stored == fill {
		return nil
	}
	_, err := d.run(ctx, fill)
	return err
}

func (d *iggyDriven) run(ctx context.Context, j job) (load, error) {
	switch j.kind {
	case publish:
		l, err := d.bench(ctx, j)
		d.stored, d.full = j, l.rate*iggyMessageSize
		return l, err
	case consume:
		return d.bench(ctx, j)
	case halfLoad:
		if j.limit == 0 {
			j.limit = int(d.full / 2)
		}
		l, err := d.bench(ctx, j)
		l.rate, l.limit = l.p99/1000, j.limit
		return l, err
	}
	return load{}, fmt.Errorf("%s does not support jobs of kind %s", iggyBench, j.kind)
}

// iggyBatches is how many batches each client of a job sends or polls.
func iggyBatches(j job) int { return max(j.count/(j.clients*j.batch), 2) }

// iggyArguments is the command line of iggy-bench for a job. The report goes below the directory out.
func iggyArguments(j job, address, out string) []string {
	args := []string{"--message-size", strconv.Itoa(iggyMessageSize), "--messages-per-batch", strconv.Itoa(j.batch), "--message-batches", strconv.Itoa(iggyBatches(j))}
	if j.kind == halfLoad {
		// Keep the stream of the full-load run, because deleting it would add to the measured
		// latency.
		args = append(args, "--reuse-streams", "--rate-limit", fmt.Sprint(j.limit, "B"))
	}
	clients := strconv.Itoa(j.clients)
	if j.kind == consume {
		args = append(args, "pinned-consumer", "--consumers", clients)
	} else {
		args = append(args, "pinned-producer", "--producers", clients)
	}
	return append(args, "--streams", clients, "tcp", "--server-address", address, "output", "--output-dir", out)
}

func (d *iggyDriven) bench(ctx context.Context, j job) (load, error) {
	out, err := os.MkdirTemp(d.dir, "report-")
	if err != nil {
		return load{}, err
	}
	printed, cpu, err := tool(ctx, nil, d.binary, iggyArguments(j, d.address, out)...)
	if err != nil {
		return load{}, err
	}
	made, err := os.ReadDir(out) // the tool names a directory after the run
	if err != nil || len(made) != 1 {
		return load{}, fmt.Errorf("%s left %d reports in %s, want 1:\n%s", iggyBench, len(made), out, tail([]byte(printed)))
	}
	text, err := os.ReadFile(filepath.Join(out, made[0].Name(), "report.json"))
	if err != nil {
		return load{}, err
	}
	l, err := parseIggy(string(text))
	if want := float64(iggyBatches(j) * j.clients * j.batch); err == nil && l.bytes != want*iggyMessageSize {
		err = fmt.Errorf("%s reports %.0f messages, want %.0f", iggyBench, l.bytes/iggyMessageSize, want)
	}
	l.cpu = cpu
	return l, err
}

// iggyReport holds the fields that this program reads from the report of iggy-bench.
type iggyReport struct {
	Groups []struct {
		Summary struct {
			PerSecond float64 `json:"total_throughput_messages_per_second"`
			P50       float64 `json:"average_p50_latency_ms"`
			P99       float64 `json:"average_p99_latency_ms"`
		} `json:"summary"`
	} `json:"group_metrics"`
	Clients []struct {
		Summary struct {
			Messages float64 `json:"total_messages"`
			Seconds  float64 `json:"total_time_secs"`
		} `json:"summary"`
	} `json:"individual_metrics"`
}

func parseIggy(text string) (load, error) {
	var r iggyReport
	if err := json.Unmarshal([]byte(text), &r); err != nil {
		return load{}, fmt.Errorf("parse the report of %s: %w", iggyBench, err)
	}
	if len(r.Groups) != 1 {
		return load{}, fmt.Errorf("the report of %s has %d kinds of clients, want 1", iggyBench, len(r.Groups))
	}
	s := r.Groups[0].Summary
	l := load{rate: s.PerSecond, p50: s.P50, p99: s.P99}
	longest := 0.0
	for _, c := range r.Clients {
		l.bytes += c.Summary.Messages * iggyMessageSize
		longest = max(longest, c.Summary.Seconds)
	}
	if longest <= 0 {
		return load{}, fmt.Errorf("the report of %s has no client with a run time above 0", iggyBench)
	}
	l.carried = l.bytes / iggyMessageSize / longest
	return l, nil
}
