package demo

import (
	"cmp"
	"context"
	"fmt"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"time"

	"galgo/client"
	"galgo/internal/storage/layout"
)

const (
	grownNodes     = 6
	growPartitions = 12
	growReplicas   = 3
	// The load is paced, so that the amount of data does not depend on the machine.
	growPadding = 500
	growPace    = 40 * time.Millisecond
	// growRate makes the moves last long enough for a kill to interrupt them.
	growRate    = 4_000_000
	stepTimeout = 3 * time.Minute
)

// grow takes the cluster from one node to three, to six, and to the three newest. It kills a node in each step.
func (d *demo) grow(ctx context.Context, c *client.Client) error {
	a, f := c.Admin(), d.cluster
	steps := []func() error{
		func() error { return d.begin(ctx, a) },

		func() error { return d.join(f[1:3]) },
		func() error { return d.killDuringMove(ctx, a, true) },
		func() error { return d.settle(ctx, a, f[:3]) },

		func() error { return d.join(f[3:]) },
		func() error { return d.killDuringMove(ctx, a, false) },
		func() error { return d.settle(ctx, a, f) },

		func() error { return d.remove(ctx, a, f[:3]) },
		func() error { return d.killDuringMove(ctx, a, true) },
		func() error { return d.settle(ctx, a, f[3:]) },
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	f[:3].kill() // They stop by themselves, but may not have yet.
	d.cluster = f[3:]
	return nil
}

// await retries a check until it returns nil. Its last error says what was missing.
func await(ctx context.Context, check func() error) error {
	for deadline := time.Now().Add(stepTimeout); ; {
		err := check()
		switch {
		case err == nil:
			return nil
		case time.Now().After(deadline):
			return fmt.Errorf("after %v: %w", stepTimeout, err)
		case !sleep(ctx, 100*time.Millisecond):
			return context.Cause(ctx)
		}
	}
}

func (d *demo) begin(ctx context.Context, a client.Admin) error {
	if _, err := a.SetBalance(ctx, client.BalanceChange{RateLimit: new(uint64(growRate))}); err != nil {
		return err
	}
	sleep(ctx, 2*time.Second)
	return d.settle(ctx, a, d.cluster[:1])
}

func (f cluster) names() string {
	var names []string
	for _, n := range f {
		names = append(names, n.name)
	}
	return strings.Join(names, ", ")
}

// join does not wait for the nodes, so that the first moves are not missed.
func (d *demo) join(nodes cluster) error {
	d.event("%s join", nodes.names())
	for _, n := range nodes {
		if err := n.start(); err != nil {
			return err
		}
	}
	return nil
}

func (d *demo) remove(ctx context.Context, a client.Admin, nodes cluster) error {
	d.event("%s are removed", nodes.names())
	for _, n := range nodes {
		if err := await(ctx, func() error { return a.RemoveNode(ctx, client.NodeRemoval{Name: n.name}) }); err != nil {
			return err
		}
	}
	return nil
}

// killDuringMove kills and restarts the target or a source of a move that has bytes left to copy.
func (d *demo) killDuringMove(ctx context.Context, a client.Admin, target bool) error {
	var m client.Move
	err := await(ctx, func() error {
		list, err := a.Moves(ctx)
		at := slices.IndexFunc(list.Moves, func(m client.Move) bool { return m.State == "running" && m.BytesLeft > 0 })
		if at < 0 {
			return cmp.Or(err, fmt.Errorf("none of %d moves is running", list.Total))
		}
		m = list.Moves[at]
		return nil
	})
	if err != nil {
		return err
	}
	role := "is a source of"
	if target {
		role = "receives"
	}
	n := d.cluster[slices.IndexFunc(d.cluster, func(n *node) bool {
		had := slices.Contains(m.From, n.name)
		return had != target && (had || slices.Contains(m.To, n.name))
	})]
	n.kill()
	d.kills.Add(1)
	d.event("%s is killed while it %s partition %d, with %s left", n.name, role, m.Partition, megabytes(m.BytesLeft))
	sleep(ctx, downtime)
	return n.start()
}

func megabytes(bytes uint64) string { return fmt.Sprintf("%.1f MB", float64(bytes)/1e6) }

// settle waits until the cluster has exactly these nodes and nothing moves, and prints how much of the data each disk has.
func (d *demo) settle(ctx context.Context, a client.Admin, nodes cluster) error {
	var total uint64
	var fractions []float64
	err := await(ctx, func() (err error) {
		if err := atRest(ctx, a, len(nodes)); err != nil {
			return err
		}
		total, fractions = nodes.fractions()
		want := min(1, growReplicas/float64(len(nodes)))
		if slices.Min(fractions) < 0.8*want || slices.Max(fractions) > 1.2*want {
			return fmt.Errorf("the disks have %.2f of the data, want about %.2f each", fractions, want)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if len(nodes) == grownNodes {
		d.fractions = fractions
	}
	var each []string
	for i, n := range nodes {
		each = append(each, fmt.Sprintf("%s %.0f%%", n.name, 100*fractions[i]))
	}
	d.event("%s on disk: %s", megabytes(total), strings.Join(each, ", "))
	return nil
}

func atRest(ctx context.Context, a client.Admin, nodes int) error {
	list, err := a.Nodes(ctx)
	if err != nil {
		return err
	}
	if len(list.Nodes) != nodes || slices.ContainsFunc(list.Nodes, func(n client.ListedNode) bool { return n.State != "active" || !n.Up }) {
		return fmt.Errorf("the cluster has %+v, want %d nodes that are active", list.Nodes, nodes)
	}
	moves, err := a.Moves(ctx)
	if err == nil && moves.Total+moves.UnderReplicated > 0 {
		return fmt.Errorf("the moves have not ended: %+v", moves)
	}
	return err
}

// fractions measures the files of the partitions. It returns the size of one copy of all, and each node's fraction of that.
func (f cluster) fractions() (total uint64, fractions []float64) {
	largest, sums := map[string]uint64{}, make([]uint64, len(f))
	for i, n := range f {
		sizes := map[string]uint64{}
		files, _ := fs.Glob(os.DirFS(n.dir), path.Join(layout.Groups, "*", "*.log"))
		for _, name := range files {
			if info, err := fs.Stat(os.DirFS(n.dir), name); err == nil { // The node may have deleted it.
				sizes[path.Dir(name)] += uint64(info.Size())
			}
		}
		for group, size := range sizes {
			sums[i], largest[group] = sums[i]+size, max(largest[group], size)
		}
	}
	for _, size := range largest {
		total += size
	}
	for _, sum := range sums {
		fractions = append(fractions, float64(sum)/float64(max(total, 1)))
	}
	return total, fractions
}
