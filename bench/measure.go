package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"time"
)

// bench is one run of this program.
type bench struct {
	options
	talk    io.Writer
	results []result
}

// A result has the turns of all contenders in a row. The first is galgo.
type result struct {
	row
	nodes       int
	limitedDisk bool
	sides       []side
}

// A side is the measured turns of one contender.
type side struct {
	name  string
	warm  bool
	turns []sample
}

// A sample is the outcome of a turn with its cost.
type sample struct {
	outcome
	usage
	peak     int64   // resident bytes of the largest node
	foreign  float64 // share of the machine that other programs used
	repeated bool    // a leader moved in the first attempt
}

func (s sample) rate() float64           { return float64(s.count) / s.took.Seconds() }
func (s sample) storedRate() float64     { return float64(s.stored) / s.took.Seconds() }
func (s sample) cpuEach() float64        { return s.cpu / float64(s.count) }
func (s sample) writtenEach() float64    { return s.written / float64(s.count) }
func (s sample) compilingShare() float64 { return s.compiling / s.cpu }

// runRows goes on with new clusters after a row has failed, so that one failure does not cost the whole run.
func (b *bench) runRows(ctx context.Context, rows []row, all []*contender) (failures error) {
	for i, r := range rows {
		start, last := time.Now(), i == len(rows)-1
		if ctx.Err() != nil {
			break
		}
		err := b.runRow(ctx, r, all)
		for _, c := range all {
			if err == nil && !last {
				err = c.closeLoad(ctx)
			}
		}
		name := fmt.Sprint(r.name, "/", all[0].nodes)
		if err != nil {
			fmt.Fprintf(b.talk, "%s failed: %v\n", name, err)
			failures = errors.Join(failures, fmt.Errorf("%s failed; its error is above", name), stopAll(all))
		}
		fmt.Fprintf(b.talk, "%s took %v\n", name, time.Since(start).Round(time.Second))
	}
	return errors.Join(failures, stopAll(all))
}

func stopAll(all []*contender) (err error) {
	for _, c := range all {
		err = errors.Join(err, c.stop())
	}
	return err
}

func (b *bench) runRow(ctx context.Context, r row, all []*contender) error {
	res := result{row: r, nodes: all[0].nodes, limitedDisk: b.limitDisk}
	for _, c := range all {
		warm, err := c.warmUp(ctx, r)
		if err != nil {
			return c.failure(ctx, err)
		}
		res.sides = append(res.sides, side{name: c.name, warm: warm})
	}
	for pair := range b.pairs {
		for place := range all {
			i, profile := (pair+place)%len(all), "" // The order rotates, because going first can cost a tenth.
			if b.perf != "" && i == 0 && pair == b.pairs-1 {
				profile = filepath.Join(b.perf, fmt.Sprintf("%s-%d.data", r.name, res.nodes))
			}
			s, err := all[i].turn(ctx, r, b.duration, profile)
			if err != nil {
				return all[i].failure(ctx, err)
			}
			all[i].say(r, fmt.Sprint("pair ", pair+1), s)
			res.sides[i].turns = append(res.sides[i].turns, s)
		}
	}
	b.results = append(b.results, res)
	return nil
}

// measure runs the load. Its cost includes what the servers do right afterwards, such as the writes that they have put off.
func (c *contender) measure(ctx context.Context, r row, d time.Duration, profile string) (s sample, _ error) {
	// Otherwise the syncs of one contender would wait for the dirty pages of another.
	if err := syncDisk(c.dir); err != nil {
		return s, err
	}
	if c.supply && !r.latency {
		stop, err := supplyMemory(supplyLeast + int64(c.written))
		if err != nil {
			return s, err
		}
		defer stop()
	}
	if profile != "" {
		stop, err := startProfile(ctx, profile, c.talk)
		if err != nil {
			return s, err
		}
		defer stop()
	}
	for _, p := range c.cluster.servers {
		if err := p.resetPeak(); err != nil {
			return s, err
		}
	}
	before := c.cluster.usage()
	from, err := now()
	if err != nil {
		return s, err
	}
	if s.outcome, err = c.load.run(ctx, d); err != nil {
		return s, err
	}
	if s.count == 0 {
		return s, errors.New("nothing was acknowledged; give a longer -duration")
	}
	to, err := now()
	if err != nil {
		return s, err
	}
	s.foreign = foreignShare(from, to, c.cluster.cpu()-before.cpu+s.clientCPU)
	s.clientCPU += to.self - from.self
	if r.after > 0 {
		err = pause(ctx, r.after)
	} else {
		err = c.cluster.awaitIdle(ctx, time.Second)
	}
	s.usage = c.cluster.usage().since(before)
	for _, p := range c.cluster.servers {
		peak := p.peak()
		if peak == 0 {
			return s, fmt.Errorf("%s has exited", p.name)
		}
		s.peak = max(s.peak, peak)
	}
	return s, err
}
