package shard

import (
	"errors"

	"galgo/internal/storage/disk"
	"galgo/internal/vsr"
)

// checkpointTransfer sends checkpoints of one group to other replicas and receives theirs,
// off the loop, step by step as the core asks (vsr.TransferAction). Its owner supplies the
// functions that know what a checkpoint of the group consists of.
type checkpointTransfer struct {
	core    func() *vsr.Core
	touch   func()
	gone    func() bool
	exec    Executor
	disk    disk.Disk
	staging staging
	compare *comparer
	note    func(msg string, args ...any)
	// afterPause runs f on the loop after a pause: the disk may have room again then.
	afterPause func(f func())
	// stagingInUse, if set, says whether the bytes that were staged last must stay for now.
	stagingInUse func() bool
	// newest finds the newest checkpoint, making one if it is not above op. done runs on
	// the loop; without parts there is none.
	newest func(above vsr.Op, done func(head vsr.Header, p parts))
	// copyLocal, if set, returns a job that goes on from the first stored bytes of an offer with what this
	// replica has itself. It runs off the loop, one call at a time.
	copyLocal func(o vsr.Offer, stored uint64) func() (more uint64, err error)
	// install makes the staged checkpoint the state. It ends with a call of installed.
	install func(o vsr.Offer, reset bool)
	// unreadable and rejected, if set, are told that the files here, or those of a peer, may be damaged.
	unreadable func(parts)
	rejected   func()

	offered vsr.Offer // the last one, and what it consists of
	parts   parts
	used    bool // something may be staged
	// receiving is the offer that is being staged; resumed: a part of it was there before.
	// If all of it was collected now and it still is not what was offered, what this replica
	// has itself may be the cause: the next offer then comes from the peer alone (peerOnly).
	receiving         vsr.Offer
	resumed, peerOnly bool
	failures          int // in a row, of what is tried again
	// summing: a checkpoint is being compared, or read for its checksum. askers are the replicas that
	// wait for the offer.
	summing bool
	askers  []uint8
}

func (c *checkpointTransfer) do(t vsr.Transfer) {
	switch t.Action {
	case vsr.TransferOffer:
		c.offer(t)
	case vsr.TransferRead:
		c.read(t)
	case vsr.TransferBegin:
		c.begin(t.Offer)
	case vsr.TransferWrite:
		c.write(t)
	case vsr.TransferInstall:
		c.compare.beforeInstall(func() { c.finishAndInstall(t.Offer, t.Reset) })
	case vsr.TransferAbandon:
		// The staged bytes may serve the next attempt.
	}
}

// run does a job for the core, and tells it the outcome unless the group is gone.
func (c *checkpointTransfer) run(job func() error, done func(error)) {
	c.exec.Go(LaneTransfer, job, func(err error) {
		if !c.gone() {
			done(err)
			c.touch()
		}
	})
}

func (c *checkpointTransfer) offer(t vsr.Transfer) {
	c.newest(t.Offer.Op, func(head vsr.Header, p parts) {
		if c.gone() {
			return
		}
		if p == nil || head.Op <= t.Offer.Op || !c.compare.sound() {
			c.core().Offered(t.To, vsr.Offer{})
			c.touch()
			return
		}
		if c.offered.Op == head.Op && c.offered.Identity == head.Identity {
			c.core().Offered(t.To, c.offered)
			c.touch()
			return
		}
		if c.askers = append(c.askers, t.To); !c.summing {
			c.compareAndOffer(head, p)
		}
	})
}

// compareAndOffer offers a checkpoint unless other replicas contradict the state here.
func (c *checkpointTransfer) compareAndOffer(head vsr.Header, p parts) {
	c.summing = true
	c.compare.beforeOffer(func(ok bool) {
		if ok {
			c.readAndOffer(head, p)
			return
		}
		c.answerAskers(vsr.Offer{})
		c.touch()
	})
}

func (c *checkpointTransfer) answerAskers(o vsr.Offer) {
	waiting := c.askers
	c.summing, c.askers = false, nil
	for _, to := range waiting {
		c.core().Offered(to, o)
	}
}

// readAndOffer reads a whole checkpoint for its checksum, which may take long, and offers it
// to all replicas that have asked meanwhile.
func (c *checkpointTransfer) readAndOffer(head vsr.Header, p parts) {
	o := vsr.Offer{Op: head.Op, Identity: head.Identity, Timestamp: head.Timestamp, Size: p.size()}
	c.run(func() (err error) {
		r := p.open(c.disk)
		defer r.Close()
		o.Sum, err = sumOf(r, o.Size)
		return err
	}, func(err error) {
		if err != nil {
			c.readFailed(o, p, err)
			o = vsr.Offer{}
		} else {
			c.offered, c.parts = o, p
		}
		c.answerAskers(o)
	})
}

// read serves a piece of the last offer. A peer that asks for a piece of another one gets
// nothing, and starts over.
func (c *checkpointTransfer) read(t vsr.Transfer) {
	if t.Offer != c.offered || t.Offset > t.Offer.Size || !c.compare.sound() {
		c.core().ChunkRead(t, nil)
		c.touch()
		return
	}
	p := c.parts
	data := make([]byte, min(uint64(t.Length), t.Offer.Size-t.Offset))
	c.run(func() error {
		r := p.open(c.disk)
		defer r.Close()
		_, err := r.ReadAt(data, int64(t.Offset))
		return err
	}, func(err error) {
		if err != nil {
			c.readFailed(t.Offer, p, err)
			data = nil
		}
		c.core().ChunkRead(t, data)
	})
}

func (c *checkpointTransfer) readFailed(o vsr.Offer, p parts, err error) {
	if !errors.Is(err, disk.ErrNotExist) { // mostly removed since by a purge
		c.note("a checkpoint for a peer cannot be read", "group", c.staging.name, "op", o.Op, "err", err)
	}
	if c.unreadable != nil {
		c.unreadable(p)
	}
}

func (c *checkpointTransfer) begin(o vsr.Offer) {
	if c.stagingInUse != nil && c.stagingInUse() {
		c.postpone(func() { c.begin(o) })
		return
	}
	var stored uint64
	c.used, c.receiving = true, o
	c.run(func() (err error) {
		stored, err = c.staging.begin(o)
		return err
	}, func(err error) {
		if err != nil {
			c.retry("no place for a checkpoint from a peer", err, func() { c.begin(o) })
			return
		}
		c.failures, c.resumed = 0, stored > 0
		c.continueFrom(o, stored)
	})
}

// continueFrom goes on from the first stored bytes with what this replica has itself, and
// then has the core ask the peer for what follows.
func (c *checkpointTransfer) continueFrom(o vsr.Offer, stored uint64) {
	if c.copyLocal == nil || c.peerOnly || o != c.receiving || stored >= o.Size {
		c.core().TransferStored(o, stored)
		return
	}
	var more uint64
	job := c.copyLocal(o, stored)
	c.run(func() (err error) {
		more, err = job()
		return err
	}, func(err error) {
		switch {
		case err != nil:
			c.retry("a piece of a checkpoint was not written", err, func() { c.continueFrom(o, stored) })
		case more > stored:
			c.continueFrom(o, more)
		default:
			c.core().TransferStored(o, stored)
		}
	})
}

func (c *checkpointTransfer) write(t vsr.Transfer) {
	if !c.staging.fits(t.Offer, t.Offset, t.Data) {
		c.core().TransferStored(t.Offer, t.Offset)
		c.touch()
		return
	}
	c.run(func() error { return c.staging.write(t.Offer, t.Offset, t.Data) }, func(err error) {
		if err != nil {
			c.retry("a piece of a checkpoint from a peer was not written", err, func() { c.write(t) })
			return
		}
		c.failures = 0
		c.continueFrom(t.Offer, t.Offset+uint64(len(t.Data)))
	})
}

// retry runs f again after a pause, and notes the failure.
func (c *checkpointTransfer) retry(what string, err error, f func()) {
	if c.failures++; rare(c.failures) {
		c.note(what+"; it will be tried again", "group", c.staging.name, "attempt", c.failures, "err", err)
	}
	c.postpone(f)
}

// postpone runs f after a pause, unless the group is gone by then.
func (c *checkpointTransfer) postpone(f func()) {
	c.afterPause(func() {
		if !c.gone() {
			f()
		}
	})
}

// finishAndInstall verifies the staged bytes and has them installed.
func (c *checkpointTransfer) finishAndInstall(o vsr.Offer, reset bool) {
	c.run(func() error { return c.staging.finish(o) }, func(err error) {
		if err != nil {
			c.reject(o, err)
			return
		}
		c.install(o, reset)
	})
}

// discardStaged removes the staged bytes of a group that is gone.
func (c *checkpointTransfer) discardStaged() {
	if !c.used {
		return
	}
	c.exec.Go(LaneTransfer, c.staging.discard, func(err error) {
		if err != nil {
			c.note("what a peer sent was not removed; the next start removes it", "group", c.staging.name, "err", err)
		}
	})
}

// reject removes staged bytes that cannot be used. Nothing else was changed yet.
func (c *checkpointTransfer) reject(o vsr.Offer, why error) {
	c.note("a checkpoint from a peer cannot be used; another will be asked for", "group", c.staging.name, "op", o.Op, "err", why)
	c.peerOnly = !c.resumed
	if c.rejected != nil {
		c.rejected()
	}
	c.run(c.staging.discard, func(error) { c.core().TransferDone(o, false) })
}

// installed tells the core that the checkpoint is the state.
func (c *checkpointTransfer) installed(o vsr.Offer) {
	c.failures, c.peerOnly = 0, false
	c.core().TransferDone(o, true)
	c.compare.installed()
	c.touch()
}
