package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
)

const iggyMessageSize = 1000

// startIggy starts Apache Iggy with its defaults, except that it listens only for TCP on loopback.
func startIggy(_ context.Context, c *cluster) error {
	return c.launch([]string{
		"IGGY_SYSTEM_PATH=" + c.nodeDir(0), "IGGY_TCP_ADDRESS=" + c.addresses[0], "IGGY_ROOT_USERNAME=iggy", "IGGY_ROOT_PASSWORD=iggy",
		"IGGY_HTTP_ENABLED=false", "IGGY_QUIC_ENABLED=false", "IGGY_WEBSOCKET_ENABLED=false", "IGGY_TELEMETRY_ENABLED=false",
	}, filepath.Join(c.iggy, "iggy-server"))
}

// iggySends is clients of Iggy's protocol, each with its own partition and one request in flight. The client is
// iggy-bench, or galgo bench if Iggy is not installed. Both delete their streams themselves.
type iggySends struct {
	clients, batch int
	perSecond      float64 // messages for each second of a turn, because the tools take a count and not a time
}

// iggyRole is what the clients of a tool do.
type iggyRole string

const (
	iggyProducer iggyRole = "producer"
	iggyConsumer iggyRole = "consumer"
)

func (s iggySends) open(ctx context.Context, c *cluster) (load, error) {
	if c.count {
		return s.openCounted(ctx, c)
	}
	return load{run: func(ctx context.Context, d time.Duration) (outcome, error) {
		o, err := s.run(ctx, c, iggyProducer, max(int(s.perSecond*d.Seconds())/(s.clients*s.batch), 2))
		o.stored = o.count * iggyMessageSize
		return o, err
	}}, nil
}

// iggyBacklog is clients that each read, once, the partition that was filled just before their turn.
type iggyBacklog struct{ clients, batch, messages int }

func (b iggyBacklog) open(_ context.Context, c *cluster) (load, error) {
	s, batches := iggySends{clients: b.clients, batch: b.batch}, b.messages/(b.clients*b.batch)
	return load{
		prepare: func(ctx context.Context) error {
			if c.iggy == "" {
				_, _, _ = tool(ctx, iggyLogin(c), c.galgo, "stream", "delete", "bench", "--yes") // The first turn has none.
			}
			_, err := s.run(ctx, c, iggyProducer, batches, "--keep")
			return errors.Join(err, c.awaitIdle(ctx, time.Second))
		},
		run: func(ctx context.Context, _ time.Duration) (outcome, error) {
			return s.run(ctx, c, iggyConsumer, batches)
		},
	}, nil
}

// run lets each client send or read so many batches. The flags are for galgo bench.
func (s iggySends) run(ctx context.Context, c *cluster, role iggyRole, batches int, flags ...string) (o outcome, err error) {
	if c.iggy == "" {
		o, err = s.galgoBench(ctx, c, iggyLogin(c), role, batches, flags...)
	} else {
		o, err = s.iggyBench(ctx, c, role, batches)
	}
	if want := int64(batches * s.clients * s.batch); err == nil && o.count != want {
		err = fmt.Errorf("the client reports %d messages, want %d", o.count, want)
	}
	return o, err
}

// openCounted keeps the tool's own setup out of the count. It makes the stream beforehand, and a token, because the hash
// of a password is dear by design.
func (s iggySends) openCounted(ctx context.Context, c *cluster) (load, error) {
	token, _, err := tool(ctx, iggyLogin(c), c.galgo, "token", "create", "count", "--quiet")
	if err != nil {
		return load{}, err
	}
	env := []string{"GALGO_ADDRESS=" + c.addresses[0], "GALGO_TOKEN=" + strings.TrimSpace(token), "GALGO_HOME=" + c.data}
	fixed := func(ctx context.Context, requests int) (int64, error) {
		o, err := s.galgoBench(ctx, c, env, iggyProducer, requests, "--keep", "--reuse")
		return o.count / int64(s.batch), err
	}
	_, err = fixed(ctx, 1)
	return load{fixed: fixed}, err
}

func (s iggySends) iggyBench(ctx context.Context, c *cluster, role iggyRole, batches int) (outcome, error) {
	out, err := os.MkdirTemp(c.data, "report-")
	if err != nil {
		return outcome{}, err
	}
	printed, cpu, err := tool(ctx, nil, filepath.Join(c.iggy, "iggy-bench"),
		"--message-size", fmt.Sprint(iggyMessageSize), "--messages-per-batch", fmt.Sprint(s.batch), "--message-batches", fmt.Sprint(batches),
		"pinned-"+string(role), "--"+string(role)+"s", fmt.Sprint(s.clients), "--streams", fmt.Sprint(s.clients), "tcp", "--server-address", c.addresses[0], "output", "--output-dir", out)
	if err != nil {
		return outcome{}, err
	}
	made, err := os.ReadDir(out) // the tool names a directory after the run
	if err != nil || len(made) != 1 {
		return outcome{}, fmt.Errorf("iggy-bench left %d reports in %s, want 1:\n%s", len(made), out, tail([]byte(printed)))
	}
	text, err := os.ReadFile(filepath.Join(out, made[0].Name(), "report.json"))
	if err != nil {
		return outcome{}, err
	}
	o, err := parseIggy(text)
	o.clientCPU = cpu
	return o, err
}

// parseIggy takes the time of the slowest client. The tool's own total is a sum of rates, which is too high if some finish early.
func parseIggy(text []byte) (o outcome, _ error) {
	var report struct {
		Clients []struct {
			Summary struct {
				Messages float64 `json:"total_messages"`
				Seconds  float64 `json:"total_time_secs"`
			}
		} `json:"individual_metrics"`
	}
	if err := json.Unmarshal(text, &report); err != nil {
		return o, fmt.Errorf("parse the report of iggy-bench: %w", err)
	}
	for _, c := range report.Clients {
		o.count += int64(c.Summary.Messages)
		o.took = max(o.took, duration(c.Summary.Seconds))
	}
	return o, nil
}

// iggyLogin is the environment in which galgo's commands log in as the root user.
func iggyLogin(c *cluster) []string {
	return []string{"GALGO_ADDRESS=" + c.addresses[0], "GALGO_USERNAME=iggy", "GALGO_PASSWORD=iggy", "GALGO_HOME=" + c.data}
}

func (s iggySends) galgoBench(ctx context.Context, c *cluster, env []string, role iggyRole, batches int, flags ...string) (outcome, error) {
	args := []string{"bench", string(role), "--clients", fmt.Sprint(s.clients), "--in-flight", "1", "--message-size", fmt.Sprint(iggyMessageSize),
		"--messages-per-batch", fmt.Sprint(s.batch), "--count", fmt.Sprint(batches * s.clients * s.batch), "--output", "json", "--quiet"}
	out, cpu, err := tool(ctx, env, c.galgo, append(args, flags...)...)
	if err != nil {
		return outcome{}, err
	}
	var report struct {
		Results [1]struct {
			Messages  float64
			PerSecond float64 `json:"messages_per_second"`
		}
	}
	if err := json.Unmarshal([]byte(out), &report); err != nil {
		return outcome{}, fmt.Errorf("parse the output of galgo bench: %w", err)
	}
	r := report.Results[0]
	return outcome{count: int64(r.Messages), took: duration(r.Messages / r.PerSecond), clientCPU: cpu}, nil
}
