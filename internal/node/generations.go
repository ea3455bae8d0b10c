package node

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"galgo/internal/cluster/formation"
	"galgo/internal/cluster/peer"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/superblock"
	"galgo/internal/sys/clock"
)

const (
	// generationInterval is the least time between two writes of the node's own generation, and of those of its peers.
	generationInterval = time.Second
	// lastGenerationTimeout is how long a stop waits for a peer that does not respond.
	lastGenerationTimeout = 200 * time.Millisecond
)

// generations lets reverted disks be recognized; see formation.Start.
type generations struct {
	cluster *cluster
	due     chan struct{} // The node has applied an op or left a view since it last raised its generation.
	changed chan struct{} // The file GENERATIONS may be out of date.
	final   atomic.Bool   // The node sends no more frames, because no generation would cover their promises.
	stored  []byte        // the content of that file

	raising sync.Mutex
	raised  uint64 // how far above the boot number
}

// recordStart gives the links what the disk remembers, with this start. That must be durable before the boot number, which
// would otherwise hide that the disk is an old copy.
func (g *generations) recordStart(start formation.Start) error {
	known, err := readGenerationsFile(g.cluster.disk)
	isAbsent := errors.Is(err, disk.ErrNotExist)
	if err != nil && !isAbsent {
		g.cluster.node.log.Warn("cannot read "+generationsFile+", so a disk that was reverted before this start may go unnoticed; writing it again", "err", err)
	}
	known.Starts = known.Starts.With(start)
	g.cluster.links.Remember(&known)
	if isAbsent { // The level, which is not known yet, may not allow the file.
		return nil
	}
	return g.store()
}

func (g *generations) store() error {
	b := encodeGenerationsFile(g.cluster.links.Generations())
	if bytes.Equal(b, g.stored) {
		return nil
	}
	err := disk.Replace(g.cluster.disk, generationsFile, [][]byte{b})
	if err == nil {
		g.stored = b
	}
	return err
}

// keepStoring stores what the peers tell, until work ends and once more.
func (g *generations) keepStoring(work context.Context) {
	const warning = "cannot update " + generationsFile + ", so after a restart this node may not notice that the disk of another was reverted"
	store := func() error {
		if !g.cluster.node.engine.View().Level().IsServed() { // An earlier release would leave the file out of date.
			return nil
		}
		return g.store()
	}
	g.keepWriting(work, g.changed, store, warning)
	if err := store(); err != nil {
		g.cluster.node.log.Warn(warning, "err", err)
	}
}

// keepRaising lets the peers recognize a copy of the disk that is taken while this process runs. An idle node
// writes nothing.
func (g *generations) keepRaising(work context.Context) {
	g.keepWriting(work, g.due, g.raise, cannotRaiseGeneration)
}

const cannotRaiseGeneration = "cannot update " + superblock.BootName + ", so the other nodes would not notice a revert of this disk"

// keepWriting calls write after each signal and each failure, at most once in generationInterval, until work ends.
func (g *generations) keepWriting(work context.Context, signal chan struct{}, write func() error, warning string) {
	for failing := false; ; {
		select {
		case <-work.Done():
			return
		case <-signal:
		}
		err := write()
		if err != nil {
			notify(signal)
			if !failing {
				g.cluster.node.log.Warn(warning+"; retrying", "err", err)
			}
		}
		failing = err != nil
		if !clock.Sleep(work, clock.System{}, generationInterval) {
			return
		}
	}
}

func (g *generations) raise() error {
	notify(g.changed) // The op may have raised the level.
	if g.cluster.links.Peers().Empty() {
		return nil
	}
	g.raising.Lock()
	defer g.raising.Unlock()
	g.raised++
	err := g.cluster.writeBoot(superblock.Boot{Number: g.cluster.boot + g.raised})
	if err == nil {
		g.cluster.links.SetGeneration(g.cluster.boot + g.raised)
	}
	return err
}

// tellLast makes the peers refuse every copy from before a graceful stop, however little it lacks.
func (g *generations) tellLast() {
	g.final.Store(true)
	if err := g.raise(); err != nil {
		g.cluster.node.log.Warn(cannotRaiseGeneration, "err", err)
		return
	}
	g.cluster.callPeers(peer.SubjectProbe, nil, lastGenerationTimeout) // The request follows the generation on its connection.
}
