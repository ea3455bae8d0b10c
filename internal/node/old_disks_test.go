package node

import (
	"context"
	"sync"
	"testing"

	"galgo"
	"galgo/internal/broker/auth"
	"galgo/internal/broker/groups"
	"galgo/internal/config"
	"galgo/internal/engine"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/storage/superblock"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// directNetwork delivers the frames of engines in one process.
type directNetwork []*engine.Engine

func (n directNetwork) Send(f membership.Frame) {
	head, body := vsr.AppendFrame(nil, &f.Message)
	m, err := vsr.DecodeFrame(append(head, body...))
	if err != nil {
		panic(err)
	}
	n[m.To].Deliver(membership.Frame{Message: m})
}

// oldDisks returns the disks of a killed cluster whose metadata has an old level and the root user iggy. Package test has
// the directories of the real releases.
func oldDisks(t *testing.T, cfg []config.Config, level schema.Level) (disks []*memdisk.Disk) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	engines, loops := make(directNetwork, len(cfg)), make([][]*loop, len(cfg))
	raise := metadata.RaiseLevel{Level: level, ID: metadata.ClusterID{1}}
	for i, c := range cfg {
		d := empty()
		keys, err := Keys(c.System.Encryption)
		o := engine.Options{
			LevelServed: schema.Level1, Keys: keys, Config: c, Clock: wallClock{}, Clocks: newClocks(), Random: randomUint64, Tails: int64(c.TailsMemory()), SegmentFiles: 64, UnsyncedSegments: 64,
			Members: groups.NewMembers(metadata.Home{}, c.ConsumerGroup.RebalancingTimeout), Fail: func(err error) { t.Error(err) }, Note: func(string, ...any) {},
			Loop: func() engine.Loop {
				loops[i] = append(loops[i], newLoop())
				return loops[i][len(loops[i])-1]
			},
		}
		if len(cfg) > 1 {
			o.Node, o.Nodes, o.Boot, o.Network, o.Timing = membership.NodeID(i), len(cfg), 1, engines, timing(&c.Cluster.Timing)
		}
		if err == nil {
			engines[i], err = engine.Open(d, o)
		}
		if err == nil && len(cfg) > 1 {
			err = superblock.WriteBoot(d, superblock.Boot{Number: o.Boot})
		}
		if err != nil {
			t.Fatal(err)
		}
		self := topology.SingleNode(engines[i].Replicas().DiskID())
		if len(cfg) > 1 {
			self.ID, self.Name = o.Node, hostOf(i)
		}
		disks, raise.Founders = append(disks, d), append(raise.Founders, self)
	}
	var running sync.WaitGroup
	for i, e := range engines {
		for j, l := range loops[i] {
			for index := range l.queues {
				running.Go(func() { l.runQueue(ctx, index) })
			}
			running.Go(func() { l.run(ctx, e.Drivers()[j]) })
		}
	}
	commit := func(op schema.Operation, body []byte, applied func(*metadata.View) bool) {
		eventuallyNil(t, func() (err error) {
			for _, e := range engines {
				if !applied(e.View()) {
					e.Metadata(metadata.Request{Operation: op, Body: body}, func(metadata.Response) {})
					err = &galgo.Error{Code: galgo.CodeTransientNotCommitted}
				}
			}
			return err
		})
	}
	commit(schema.OperationRaiseLevel, raise.Encode(), func(v *metadata.View) bool { return v.Level() == level })
	hash := auth.Hash([]byte(auth.WellKnown), [auth.SaltLen]byte{1}, auth.CheapParams())
	root, err := metadata.Bootstrap{Username: auth.WellKnown, PasswordHash: hash, Settings: metadata.Settings{ClientsMax: 64}}.Encode()
	if err != nil {
		t.Fatal(err)
	}
	commit(schema.OperationBootstrap, root, (*metadata.View).Bootstrapped)
	for i, e := range engines { // A start then knows that these ops are committed.
		saved := make(chan error, 1)
		loops[i][0].Post(func() { e.Drivers()[0].Checkpoint(func(err error) { saved <- err }) })
		if err := <-saved; err != nil {
			t.Fatal(err)
		}
	}
	stop()
	running.Wait()
	for i := range disks {
		disks[i] = disks[i].Kill()
	}
	return disks
}
