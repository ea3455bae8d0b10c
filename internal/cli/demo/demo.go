// Package demo is the engine of galgo demo. It runs a cluster of local server processes under load,
// kills the primary repeatedly or grows and shrinks the cluster, and checks through the client and on
// disk that every acknowledged message survives exactly once and in order.
package demo

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/escape"
	"galgo/internal/cli/inspect"
)

// Config describes a run.
type Config struct {
	// Grow selects the scenario that adds and removes nodes. It ignores the next three fields.
	Grow         bool
	Nodes        int
	Duration     time.Duration
	KillInterval time.Duration
	Dir          string   // an existing directory for the data and logs of the nodes
	Environ      []string // of the nodes; variables of galgo and Iggy are dropped
	// Printf prints one line of progress. It is called from several goroutines.
	Printf func(format string, args ...any)
}

// Result has the totals of a successful run.
type Result struct {
	Nodes        int
	Acknowledged int64 // messages
	Read         int64 // messages
	Kills        int32
	LongestPause time.Duration // between two acknowledgements in one partition
	// DiskFractions has, for each of the most nodes that Config.Grow reaches, the fraction of all data on its disk.
	DiskFractions []float64
}

type demo struct {
	cfg        Config
	cluster    cluster
	partitions []*partitionLoad
	began      time.Time
	kills      atomic.Int32
	fractions  []float64
}

const (
	partitionCount = 3
	downtime       = 1500 * time.Millisecond // between the kill of a node and its restart
	checkTimeout   = 30 * time.Second        // timeout for all nodes to have all messages at the end
)

// Run starts the nodes as child processes of the current executable, and kills them all before it
// returns. It fails if any acknowledged message is lost, duplicated or reordered.
func Run(ctx context.Context, cfg Config) (_ Result, err error) {
	d := &demo{cfg: cfg}
	size, running := cfg.Nodes, cfg.Nodes
	if cfg.Grow {
		size, running = grownNodes, 1
	}
	if d.cluster, err = newCluster(cfg.Dir, size, !cfg.Grow, cfg.Environ); err != nil {
		return Result{}, err
	}
	defer d.cluster.kill()
	d.began = time.Now()
	if err := d.cluster[:running].start(ctx); err != nil {
		return Result{}, err
	}
	if !cfg.Grow {
		d.event("%d nodes have formed a cluster, after %v", cfg.Nodes, time.Since(d.began).Round(time.Millisecond))
	}
	if err := d.exercise(ctx); err != nil {
		return Result{}, err
	}
	acked, read, pause := d.counts()
	return Result{len(d.cluster), acked, read, d.kills.Load(), pause, d.fractions}, nil
}

// event prints a line with the elapsed time.
func (d *demo) event(format string, args ...any) {
	d.cfg.Printf("%6.1fs  %s", time.Since(d.began).Seconds(), fmt.Sprintf(format, args...))
}

func (d *demo) dial(ctx context.Context, first int) (*client.Client, error) {
	if d.cfg.Grow { // The other nodes do not run yet.
		first = 0
	}
	a := d.cluster.addresses(first)
	return client.Dial(ctx, a[0], client.WithAddresses(a[1:]...), client.WithPassword("iggy", "iggy"), client.WithRetryBudget(time.Minute))
}

// exercise runs the load and the scenario, and then checks all nodes.
func (d *demo) exercise(ctx context.Context) error {
	admin, err := d.dial(ctx, 0)
	if err != nil {
		return err
	}
	defer admin.Close()
	stream, topic := galgo.NamedID("demo"), galgo.NamedID("events")
	if _, err := admin.CreateStream(ctx, "demo"); err != nil {
		return err
	}
	count, padding, pace, scenario := partitionCount, "", time.Duration(0), d.killPrimaries
	if d.cfg.Grow {
		count, padding, pace, scenario = growPartitions, strings.Repeat(".", growPadding), growPace, d.grow
	}
	if _, err := admin.Admin().CreateTopicIn(ctx, stream, client.TopicSpec{Name: "events", Partitions: uint32(count)}); err != nil {
		return err
	}
	for i := range count {
		d.partitions = append(d.partitions, &partitionLoad{id: uint32(i), padding: padding, pace: pace})
	}
	if err := d.load(ctx, stream, topic, func(ctx context.Context) error { return scenario(ctx, admin) }); err != nil {
		return err
	}
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	return d.checkMessages(ctx, stream, topic)
}

// load runs a producer and a consumer for each partition until the scenario ends. The consumers end
// when they have read everything that the producers have sent.
func (d *demo) load(ctx context.Context, stream, topic galgo.Identifier, scenario func(context.Context) error) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	produced, done := context.WithCancel(context.WithoutCancel(ctx))
	defer done()
	var producers, others errgroup.Group
	run := func(g *errgroup.Group, f func() error) {
		g.Go(func() error {
			err := f()
			stop(err)
			return err
		})
	}
	for i, p := range d.partitions {
		writer, err := d.dial(ctx, i)
		if err != nil {
			return err
		}
		defer writer.Close()
		reader, err := d.dial(ctx, i+1)
		if err != nil {
			return err
		}
		defer reader.Close()
		run(&producers, func() error { return p.produce(ctx, writer, stream, topic) })
		run(&others, func() error { return p.consume(produced, reader, stream, topic) })
	}
	run(&others, func() error { return scenario(ctx) })
	err := producers.Wait()
	done()
	return cmp.Or(err, others.Wait())
}

// report prints the counts once a second.
func (d *demo) report(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
			acked, read, _ := d.counts()
			d.event("acknowledged %d, read %d, leader killed %d times", acked, read, d.kills.Load())
		}
	}
}

func (d *demo) counts() (acked, read int64, pause time.Duration) {
	for _, p := range d.partitions {
		acked += p.acked.Load()
		read += p.read.Load()
		pause = max(pause, time.Duration(p.pause.Load()))
	}
	return acked, read, pause
}

// killPrimaries kills the node that leads the metadata group and starts it again, every KillInterval.
func (d *demo) killPrimaries(ctx context.Context, c *client.Client) error {
	var reports sync.WaitGroup
	defer reports.Wait()
	ctx, stop := context.WithTimeout(ctx, d.cfg.Duration)
	defer stop()
	reports.Go(func() { d.report(ctx) })
	for {
		if !sleep(ctx, d.cfg.KillInterval) {
			return nil
		}
		n, err := d.leader(ctx, c)
		if err != nil || n == nil {
			return err
		}
		n.kill()
		d.kills.Add(1)
		d.event("%s, the leader, is killed", n.name)
		sleep(ctx, downtime)
		if err := n.start(); err != nil {
			return err
		}
		if err := n.waitReady(context.WithoutCancel(ctx)); err != nil {
			return err
		}
		d.event("%s is back", n.name)
	}
}

// leader returns the node that leads the metadata group, or nil if ctx has ended.
func (d *demo) leader(ctx context.Context, c *client.Client) (*node, error) {
	for {
		m, err := c.ClusterMetadata(context.WithoutCancel(ctx))
		if err != nil {
			return nil, err
		}
		for i, n := range m.Nodes {
			if n.Role == client.RoleLeader {
				return d.cluster[i], nil
			}
		}
		if !sleep(ctx, 10*time.Millisecond) {
			return nil, nil
		}
	}
}

func sleep(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}

// checkMessages reads all messages again from each node, and then verifies the files.
func (d *demo) checkMessages(ctx context.Context, stream, topic galgo.Identifier) error {
	ctx, cancel := context.WithTimeout(ctx, checkTimeout)
	defer cancel()
	for _, n := range d.cluster {
		c, err := client.Dial(ctx, n.address, client.WithPassword("iggy", "iggy"))
		if err != nil {
			return fmt.Errorf("%s: %w", n.name, err)
		}
		for _, p := range d.partitions {
			if err := p.readAll(ctx, c, stream, topic); err != nil {
				c.Close()
				return fmt.Errorf("%s: %w", n.name, err)
			}
		}
		if err := c.Close(); err != nil {
			return err
		}
		d.event("%s has everything, in order", n.name)
	}
	return d.verify(ctx)
}

// verify kills all nodes and compares their files.
func (d *demo) verify(ctx context.Context) error {
	d.cluster.kill()
	var dirs []string
	for _, n := range d.cluster {
		dirs = append(dirs, n.dir)
	}
	r, err := inspect.Verify(ctx, dirs, nil)
	if err != nil {
		return err
	}
	if !r.Sound {
		return fmt.Errorf("the nodes' files failed verification: %s; see galgo verify", escape.Text(r.Problems[0].String()))
	}
	if r.Elsewhere > 0 {
		return fmt.Errorf("%d partitions are on none of the remaining nodes; see galgo verify", r.Elsewhere)
	}
	d.event("all nodes are killed, and their files are intact and equal: %d messages on %s", r.Directories[0].Messages, d.cluster[0].name)
	return nil
}
