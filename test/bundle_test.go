//go:build linux

package test

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/testutil/testenv"
)

// Goroutines of one client create and delete while nodes fail. A change that ran twice would be refused.
func TestBundlesWhileNodesFail(t *testing.T) {
	testenv.Long(t)
	synctest.Test(t, func(t *testing.T) {
		v := newVirtual(t, 0, 3)
		for i := range v.nodes {
			v.start(i)
		}
		for i := range v.nodes {
			v.serves(i)
		}
		c := v.dial(0)
		var stop atomic.Bool
		var made births
		var workers sync.WaitGroup
		for i := range 8 {
			workers.Go(func() {
				for n := 0; !stop.Load() && !t.Failed(); n++ {
					if err := made.cycle(c, fmt.Sprint("s", i), n%8 == 0); err != nil {
						t.Error(err)
					}
				}
			})
		}
		for i := range v.nodes {
			time.Sleep(time.Second)
			v.down(i, (*memdisk.Disk).Kill)
			time.Sleep(time.Second)
			v.start(i)
			v.serves(i)
		}
		time.Sleep(time.Second)
		for i := range v.nodes {
			v.down(i, (*memdisk.Disk).Kill)
		}
		v.start(0)
		v.start(1) // the third node stays down, and the bundle in flight still gets its response
		stop.Store(true)
		workers.Wait()

		if streams, err := c.Streams(t.Context()); err != nil || len(streams) > 0 {
			t.Errorf("%v are left: %v", streams, err)
		}
		if ops, streams := made.ops.Load(), made.streams.Load(); ops > streams/2 {
			t.Errorf("%d streams took %d ops", streams, ops)
		}
		c.Close()
		v.leave(0)
		v.leave(1)
	})
}

// births counts new streams, and the ops that made them: each op has a time of its own.
type births struct {
	streams, ops atomic.Int64
	times        sync.Map
}

func (b *births) cycle(c *client.Client, name string, withTopic bool) error {
	ctx, id := context.Background(), galgo.NamedID(name)
	stream, err := c.CreateStream(ctx, name)
	if err != nil {
		return err
	}
	b.streams.Add(1)
	if _, seen := b.times.LoadOrStore(stream.CreatedAt, true); !seen {
		b.ops.Add(1)
	}
	if withTopic {
		topic, err := c.CreateTopic(ctx, id, client.TopicSpec{Name: name, Partitions: 2})
		if err != nil || topic.Name != name || len(topic.Partitions) != 2 {
			return fmt.Errorf("topic %s is created as %+v: %w", name, topic, err)
		}
	}
	return c.DeleteStream(ctx, id)
}
