package cli

import (
	"context"
	"fmt"
	"sync"
	"time"

	"galgo/internal/cli/bench"
)

const progressInterval = 500 * time.Millisecond

// runWithProgress runs a workload, and shows its progress on a terminal unless --quiet is set.
func runWithProgress(ctx context.Context, e *env, b *bench.Bench, w bench.Workload) ([]bench.Result, error) {
	if !e.globals.quiet && isTerminal(e.program.Stderr) {
		quit := make(chan struct{})
		var showing sync.WaitGroup
		showing.Go(func() { showProgress(e, b, quit) })
		defer showing.Wait()
		defer close(quit)
	}
	return b.Run(ctx, w)
}

func showProgress(e *env, b *bench.Bench, quit <-chan struct{}) {
	tick := time.NewTicker(progressInterval)
	defer tick.Stop()
	start, last := time.Now(), uint64(0)
	for {
		select {
		case <-quit:
			e.sayInline("\r\x1b[K")
			return
		case <-tick.C:
		}
		done := b.Completed()
		rate := float64(done-last) / progressInterval.Seconds()
		last = done
		e.sayInline("\r\x1b[K%d done, %.0f/s, %v", done, rate, time.Since(start).Round(time.Second))
	}
}

func printBench(e *env, f bench.Config, w bench.Workload, results []bench.Result) error {
	v := struct {
		Kind       string         `json:"kind"`
		Clients    int            `json:"clients"`
		InFlight   int            `json:"in_flight"`
		Partitions uint32         `json:"partitions"`
		Size       int            `json:"message_size_bytes"`
		Batch      int            `json:"messages_per_batch"`
		Balanced   bool           `json:"balanced,omitempty"`
		Group      bool           `json:"group,omitempty"`
		Consumers  int            `json:"consumers,omitempty"`
		RateLimit  uint64         `json:"rate_limit_bytes_per_second,omitempty"`
		Results    []bench.Result `json:"results"`
	}{string(w), f.Clients, f.InFlight, f.Partitions, f.MessageSize, f.BatchSize, f.Balanced, f.Group, f.Consumers, f.Rate, results}
	t := table{{"", "Messages", "Seconds", "Messages/s", "MB/s", "Mean (ms)", "p50", "p90", "p99", "p99.9", "Max"}}
	for _, r := range results {
		t.add(r.Name, numberCell(r.Messages), decimal(r.Seconds), numberCell(uint64(r.PerSecond+0.5)), fmt.Sprintf("%.1f", r.MBps),
			decimal(r.Mean), decimal(r.P50), decimal(r.P90), decimal(r.P99), decimal(r.P999), decimal(r.Max))
	}
	return e.print(v, t)
}

func printOperations(e *env, clients int, r bench.Result) error {
	v := struct {
		Kind       string  `json:"kind"`
		Clients    int     `json:"clients"`
		Operations uint64  `json:"operations"`
		Seconds    float64 `json:"seconds"`
		PerSecond  float64 `json:"operations_per_second"`
		bench.Latencies
	}{"metadata", clients, r.Messages, r.Seconds, r.PerSecond, r.Latencies}
	t := table{{"Operations", "Seconds", "Operations/s", "Mean (ms)", "p50", "p90", "p99", "p99.9", "Max"}}
	t.add(numberCell(v.Operations), decimal(v.Seconds), numberCell(uint64(v.PerSecond+0.5)), decimal(v.Mean), decimal(v.P50), decimal(v.P90), decimal(v.P99), decimal(v.P999), decimal(v.Max))
	return e.print(v, t)
}

func decimal(v float64) string { return fmt.Sprintf("%.3f", v) }
