package main

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// Times of a failover measurement.
const (
	gapWarm    = time.Second             // of writes before the kill
	gapAfter   = 1500 * time.Millisecond // of writes after the first that succeeds again
	gapLimit   = 30 * time.Second        // without a write that succeeds
	writeLimit = 250 * time.Millisecond  // for one attempt
	writePause = 2 * time.Millisecond    // before the next attempt
)

// longestGap runs one writer, kills the leader, and returns the longest time between two acknowledged
// writes.
func longestGap(ctx context.Context, w write, kill func() error) (load, error) {
	g := &gap{write: w}
	if err := g.writeFor(ctx, gapWarm, gapLimit); err != nil {
		return load{}, err
	}
	if err := kill(); err != nil {
		return load{}, err
	}
	killed := time.Now()
	for g.last.Before(killed) {
		if time.Since(killed) > gapLimit {
			return load{}, fmt.Errorf("no write succeeded within %v after the leader was killed", gapLimit)
		}
		if err := g.attempt(ctx); err != nil {
			return load{}, err
		}
	}
	if err := g.writeFor(ctx, gapAfter, gapLimit); err != nil {
		return load{}, err
	}
	return load{rate: g.longest.Seconds()}, nil
}

// gap measures the longest time between two acknowledged writes.
type gap struct {
	write   write
	last    time.Time // when the last write was acknowledged; zero: none yet
	longest time.Duration
}

func (g *gap) writeFor(ctx context.Context, d, limit time.Duration) error {
	for start := time.Now(); g.last.IsZero() || time.Since(start) < d; {
		if time.Since(start) > limit {
			return fmt.Errorf("no write succeeded within %v", limit)
		}
		if err := g.attempt(ctx); err != nil {
			return err
		}
	}
	return nil
}

// attempt tries one write, which may fail. It returns an error only if ctx has ended.
func (g *gap) attempt(ctx context.Context) error {
	limited, cancel := context.WithTimeout(ctx, writeLimit)
	err := g.write(limited)
	cancel()
	if err != nil {
		return pause(ctx, writePause)
	}
	g.acknowledged(time.Now())
	return nil
}

func (g *gap) acknowledged(at time.Time) {
	if !g.last.IsZero() {
		g.longest = max(g.longest, at.Sub(g.last))
	}
	g.last = at
}

// quantiles returns the median and the 99th percentile of durations, in ms.
func quantiles(all []time.Duration) (p50, p99 float64) {
	if len(all) == 0 {
		return 0, 0
	}
	slices.Sort(all)
	at := func(q float64) float64 { return all[int(q*float64(len(all)-1))].Seconds() * 1000 }
	return at(0.5), at(0.99)
}
