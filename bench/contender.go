package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"
)

// A contender is one of the systems of a stage, which take turns. It starts on an empty directory for each turn, unless
// it is a repeater.
type contender struct {
	*bench
	start starter
	warm  job // run after each start, and not measured

	running system // nil between starts
	data    string // the directory of running
}

// A repeater is a system that can run the same jobs again and again. It is started once, warmed up with these jobs, and
// kept for all turns, because a JVM needs minutes of a load to compile the code for it.
type repeater interface {
	// endRound leaves nothing behind that would slow down the next round, of this system or of another.
	endRound() error
}

const (
	// roundLimit is the timeout for a start, and for running all jobs of a stage once.
	roundLimit = 10 * time.Minute
	// A system is warm when a round takes at least the share levelShare of the CPU time of the round before.
	levelShare = 0.9
	// warmRoundsMax ends a run whose system never becomes warm.
	warmRoundsMax = 12
)

// turn measures the jobs of all rows. After an error the directory stays, with the logs of the servers.
func (c *contender) turn(ctx context.Context, rows []row, jobs func(row) []job) (samples [][]sample, err error) {
	if c.running == nil {
		err = c.launch(ctx)
		if err == nil && c.repeats() && !c.alone { // Alone there is no JVM, and a profile would count the warm-up.
			err = c.warmUp(ctx, rows, jobs)
		}
	}
	if err == nil {
		samples, err = c.round(ctx, rows, jobs)
	}
	if err != nil {
		c.stop()
		return nil, err
	}
	if c.repeats() {
		return samples, nil
	}
	return samples, c.close()
}

func (c *contender) repeats() bool {
	_, ok := c.running.(repeater)
	return ok
}

func (c *contender) launch(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, roundLimit)
	defer cancel()
	c.runs++
	if c.data, err = filepath.Abs(filepath.Join(c.dir, fmt.Sprint("run-", c.runs))); err != nil {
		return err
	}
	if err := os.MkdirAll(c.data, 0o700); err != nil {
		return err
	}
	s, err := c.start(ctx, &c.options, c.data)
	if err != nil {
		return err
	}
	c.running = s
	if c.warm.kind != "" {
		_, err = s.run(ctx, c.warm.scaled(c.scale))
	}
	return err
}

// warmUp repeats the jobs until the CPU time of the servers has stopped falling for each kind of job.
func (c *contender) warmUp(ctx context.Context, rows []row, jobs func(row) []job) error {
	var before map[kind]float64
	level := map[kind]bool{}
	for n := range warmRoundsMax {
		samples, err := c.round(ctx, rows, jobs)
		if err != nil {
			return fmt.Errorf("warm-up: %w", err)
		}
		seconds := map[kind]float64{}
		for i, r := range rows {
			seconds[r.ours.kind] += samples[i][0].server
		}
		for k, took := range seconds {
			fmt.Fprintf(c.talk, "%s, warm-up %d: %.2f s of CPU to %s\n", filepath.Base(c.data), n+1, took, k)
			if n > 0 && took >= levelShare*before[k] {
				level[k] = true
			}
		}
		if len(level) == len(seconds) {
			return nil
		}
		before = seconds
	}
	return fmt.Errorf("the CPU time of the servers still falls after %d rounds; a larger -scale warms them up sooner", warmRoundsMax)
}

func (c *contender) round(ctx context.Context, rows []row, jobs func(row) []job) (samples [][]sample, err error) {
	ctx, cancel := context.WithTimeout(ctx, roundLimit)
	defer cancel()
	c.freed = time.Now()
	done := map[job]sample{} // rows may share a job
	for _, r := range rows {
		var all []sample
		for _, j := range jobs(r) {
			one, ok := done[j]
			if !ok {
				if one, err = c.measure(ctx, c.running, r.id, j.scaled(c.scale)); err != nil {
					return nil, fmt.Errorf("%s: %w", r.id, err)
				}
				done[j] = one
			}
			all = append(all, one)
		}
		samples = append(samples, all)
	}
	if r, ok := c.running.(repeater); ok {
		err = r.endRound()
	}
	return samples, err
}

func (c *contender) stop() {
	if c.running != nil {
		c.running.stop()
		c.running = nil
	}
}

// close stops the system if it runs, and removes its directory.
func (c *contender) close() error {
	if c.running == nil {
		return nil
	}
	c.stop()
	return removeAll(c.data)
}

// A match is a stage while it runs.
type match struct {
	stage
	galgo, peer *contender
}

// eachPair calls play for each pair of each stage.
func (b *bench) eachPair(stages []stage, play func(m match, n int) error) (err error) {
	for _, s := range stages {
		m := match{s, &contender{bench: b, start: s.ours, warm: s.warm}, &contender{bench: b, start: s.theirs, warm: s.warmed}}
		for n := 0; n < b.pairs && err == nil; n++ {
			if err = play(m, n); err != nil {
				err = fmt.Errorf("%s, pair %d: %w", s.name, n+1, err)
			}
		}
		if err = errors.Join(err, m.galgo.close(), m.peer.close()); err != nil {
			return err
		}
	}
	return nil
}

func (m match) ourTurn(ctx context.Context) ([][]sample, error) {
	return m.galgo.turn(ctx, m.rows, func(r row) []job { return []job{r.ours} })
}
