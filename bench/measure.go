package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"time"
)

// sample is the result of one run of a job, with its cost.
type sample struct {
	load
	tool    string
	count   int
	server  float64 // CPU seconds of the servers
	peak    int64   // peak memory of the largest server, in bytes
	foreign float64 // share of the machine that other programs used
}

// pair holds the results of both systems for a row, from one turn each.
type pair struct {
	ours, theirs sample
	bare         float64 // rate of the bare program; 0 if it was not run
}

// result holds all pairs of a row.
type result struct {
	pairs   []pair
	dropped int
	tools   map[string]bool // modes of the peer's tool that are still run; nil: all
}

// bench is one run of this program.
type bench struct {
	options
	talk    io.Writer
	results map[string]*result
	runs    int
	freed   time.Time // when much memory was last freed
}

// preparer is a system that needs unmeasured setup before a job.
type preparer interface {
	prepare(ctx context.Context, j job) error
}

func (b *bench) all(ctx context.Context, stages []stage) error {
	return b.eachPair(stages, func(m match, n int) error { return b.pair(ctx, m, n) })
}

// withoutPeers runs only galgo's turns, and prints its figures.
func (b *bench) withoutPeers(ctx context.Context, stages []stage, out io.Writer) error {
	return b.eachPair(stages, func(m match, _ int) error {
		samples, err := m.ourTurn(ctx)
		if err != nil {
			return err
		}
		for i, r := range m.rows {
			figures := sideOf([]pair{{ours: samples[i][0]}}, ours, func(s sample) float64 { return s.rate })
			fmt.Fprintf(out, "%-7s %s\n", r.id, figures.text(func(v float64) string { return figure(r, v) }))
		}
		return nil
	})
}

// pair gives galgo and the peer a turn each.
func (b *bench) pair(ctx context.Context, s match, n int) error {
	start := time.Now()
	ours, theirs, err := b.bothTurns(ctx, s, n)
	if err != nil {
		return err
	}
	bare, err := b.bareTurn(ctx, s.stage)
	if err != nil {
		return fmt.Errorf("the bare program: %w", err)
	}
	for i, r := range s.rows {
		if s.cappedByBare && bare[r.id] < theirs[i][0].rate {
			theirs[i][0].load = load{rate: bare[r.id]}
		}
		b.result(r).add(r, ours[i][0], theirs[i], bare[r.id], b.foreign)
		best := b.result(r).best(r, theirs[i])
		fmt.Fprintf(b.talk, "%-4s pair %d: galgo %s, %s %s, ratio %.2f, others %.0f and %.0f %%\n",
			r.id, n+1, figure(r, ours[i][0].rate), r.beside, figure(r, best.rate), ours[i][0].rate/best.rate, 100*ours[i][0].foreign, 100*best.foreign)
	}
	fmt.Fprintf(b.talk, "%s: pair %d took %v\n", s.name, n+1, time.Since(start).Round(100*time.Millisecond))
	return nil
}

// bothTurns runs galgo and the peer. The order alternates between pairs, because the first system can be a tenth
// slower. galgo always runs first if its result sets the rate limit of the peer.
func (b *bench) bothTurns(ctx context.Context, s match, n int) (ours, theirs [][]sample, err error) {
	runOurs := func() (err error) {
		if ours, err = s.ourTurn(ctx); err != nil {
			return fmt.Errorf("galgo: %w", err)
		}
		return nil
	}
	runTheirs := func() (err error) {
		jobs := b.peerJobs(s.stage, n, ours)
		if theirs, err = s.peer.turn(ctx, s.rows, func(r row) []job { return jobs[r.id] }); err != nil {
			return fmt.Errorf("the compared system: %w", err)
		}
		return nil
	}
	first, second := runOurs, runTheirs
	if n%2 == 1 && !slices.ContainsFunc(s.rows, func(r row) bool { return r.ours.kind == halfLoad }) {
		first, second = second, first
	}
	if err = first(); err == nil {
		err = second()
	}
	return ours, theirs, err
}

// peerJobs returns the compared system's jobs by row. If galgo has already run, they get the same
// rate limits as galgo's jobs.
func (b *bench) peerJobs(s stage, n int, ours [][]sample) map[string][]job {
	jobs := map[string][]job{}
	for i, r := range s.rows {
		limit := 0
		if ours != nil {
			limit = ours[i][0].limit
		}
		if limit > 0 {
			fmt.Fprintf(b.talk, "%-4s pair %d: both at %.0f MB/s\n", r.id, n+1, float64(limit)/1e6)
		}
		for _, j := range b.result(r).kept(r.theirs) {
			j.limit = limit
			jobs[r.id] = append(jobs[r.id], j)
		}
	}
	return jobs
}

// bareTurn runs the bare program on the rows that it supports, and returns its rates.
func (b *bench) bareTurn(ctx context.Context, s stage) (rates map[string]float64, err error) {
	var rows []row
	for _, r := range s.rows {
		if r.bare != nil {
			rows = append(rows, r)
		}
	}
	rates = map[string]float64{}
	if !b.bare && !s.cappedByBare || s.bare == nil || len(rows) == 0 {
		return rates, nil
	}
	bare := contender{bench: b, start: s.bare}
	samples, err := bare.turn(ctx, rows, func(r row) []job { return []job{*r.bare} })
	for i := range samples {
		rates[rows[i].id] = samples[i][0].rate
	}
	return rates, err
}

func (b *bench) result(r row) *result {
	if b.results[r.id] == nil {
		b.results[r.id] = &result{}
	}
	return b.results[r.id]
}

// measure waits for a quiet machine, runs a job, and measures its cost.
func (b *bench) measure(ctx context.Context, s system, row string, j job) (sample, error) {
	if p, ok := s.(preparer); ok {
		if err := p.prepare(ctx, j); err != nil {
			return sample{}, err
		}
	}
	if err := awaitQuiet(ctx, b.quiet); err != nil {
		return sample{}, err
	}
	if j.kind == sendToRead {
		time.Sleep(reclaimTime - time.Since(b.freed))
	} else if b.supply {
		stop, err := supplyMemory(supplyFor(j, len(s.servers())))
		if err != nil {
			return sample{}, err
		}
		defer func() { stop(); b.freed = time.Now() }()
	}
	if b.perf != "" {
		stop, err := startProfile(ctx, filepath.Join(b.perf, row+".data"), b.talk)
		if err != nil {
			return sample{}, err
		}
		defer stop()
	}
	var before float64
	for _, p := range s.servers() {
		if err := p.resetPeak(); err != nil {
			return sample{}, err
		}
		before += p.cpu()
	}
	from, err := now()
	if err != nil {
		return sample{}, err
	}
	l, err := s.run(ctx, j)
	if err != nil {
		return sample{}, err
	}
	to, err := now()
	if err != nil {
		return sample{}, err
	}
	out := sample{load: l, tool: j.tool, count: j.count}
	for _, p := range s.servers() {
		out.server += p.cpu()
		out.peak = max(out.peak, p.peak())
	}
	out.server = max(0, out.server-before)
	out.foreign = foreignShare(from, to, out.server+l.cpu)
	if j.kind == failover || j.kind == recovery {
		out.server, out.foreign = 0, 0 // the CPU time of a killed server cannot be read
	}
	if l.rate <= 0 {
		return out, errors.New("the tool reports no completed operations")
	}
	return out, nil
}

// The compared system's tool can run a job in several modes. After the first pair, a mode runs
// again only if it reached the fraction keepWay of the best mode's rate.
const keepWay = 0.85

// kept returns the jobs whose modes are still run.
func (r *result) kept(all []job) (jobs []job) {
	for _, j := range all {
		if r.tools == nil || r.tools[j.tool] {
			jobs = append(jobs, j)
		}
	}
	return jobs
}

// add adds a pair of results, unless other programs used too much CPU while the pair ran.
func (r *result) add(row row, ours sample, theirs []sample, bare, foreign float64) {
	best := r.best(row, theirs)
	if r.tools == nil {
		r.tools = map[string]bool{}
		for _, t := range theirs {
			r.tools[t.tool] = better(row, t.rate, best.rate*keepWay) || t.tool == best.tool
		}
	}
	if ours.foreign > foreign || best.foreign > foreign {
		r.dropped++
		return
	}
	r.pairs = append(r.pairs, pair{ours, best, bare})
}

func better(r row, a, b float64) bool { return a > b != r.less }

func (r *result) best(row row, all []sample) sample {
	best := all[0]
	for _, s := range all[1:] {
		if better(row, s.rate, best.rate) {
			best = s
		}
	}
	return best
}
