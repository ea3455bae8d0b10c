package replica

import (
	"errors"

	"galgo/internal/replica/sched"
	"galgo/internal/storage/disk"
	"galgo/internal/vsr"
)

// Transfer sends the checkpoints of one group to peers and receives theirs. The VSR core requests
// each step as a vsr.Transfer, and the I/O runs off the event loop. The StateMachine supplies and
// installs the checkpoints.
type Transfer struct {
	host     *Host
	of       owner
	machine  transferable
	hooks    TransferHooks
	staging  Staging
	comparer *comparer

	offered vsr.Offer // the last offer; parts holds its content
	parts   Parts
	used    bool // staged files may exist
	// receiving is the offer that is being staged, and resumed says that an earlier attempt had
	// stored some of it. If a checkpoint that was not resumed fails verification, the bytes from
	// CopyLocal may be the cause. peerOnly is then set, and the next checkpoint is fetched entirely
	// from the peer.
	receiving         vsr.Offer
	resumed, peerOnly bool
	failures          int // consecutive failures; see Retry
	// summing is set while an offer is being prepared, which takes a state comparison and a
	// checksum. requesters lists the replicas that wait for that offer.
	summing    bool
	requesters []uint8
}

// transferable is the part of a StateMachine that a Transfer uses.
type transferable interface {
	Checkpoint(above vsr.Op, done func(head vsr.Header, p Parts))
	Install(o vsr.Offer, reset bool)
}

// TransferHooks let a shard take part in checkpoint transfers. Each may be nil.
type TransferHooks struct {
	// StagingInUse reports whether the previously staged checkpoint must be kept for now.
	StagingInUse func() bool
	// CopyLocal returns a job that extends the staged bytes from local files instead of fetching them. The job returns
	// the new number of staged bytes. Such jobs run off the event loop, one at a time.
	CopyLocal func(o vsr.Offer, stored uint64) func() (more uint64, err error)
	// Unreadable reports that the local checkpoint could not be read, so its files may be corrupt.
	Unreadable func(Parts)
	// Rejected reports that a peer's checkpoint failed verification, so the peer's files may be corrupt.
	Rejected func()
}

// Staging returns the files in which the group collects a checkpoint from a peer.
func (c *Transfer) Staging() Staging { return c.staging }

// NoteStaged records that staged files were found at startup, so that DiscardStaged removes them.
func (c *Transfer) NoteStaged() { c.used = true }

// ForgetOffer drops the cached offer. Call it when the files of the checkpoint have changed or may be corrupt.
func (c *Transfer) ForgetOffer() { c.offered = vsr.Offer{} }

func (c *Transfer) do(t vsr.Transfer) {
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
		c.comparer.beforeInstall(func() { c.finishAndInstall(t.Offer, t.Reset) })
	case vsr.TransferAbandon:
		// Keep the staged data, because the next attempt may resume from it.
	}
}

// Run runs a job on the transfer queue. Unless the group has been removed meanwhile, it then calls
// done and requests a turn.
func (c *Transfer) Run(job func() error, done func(error)) {
	c.host.cfg.Executor.Go(sched.QueueTransfer, job, func(err error) {
		if !c.of.removed() {
			done(err)
			c.of.Touch()
		}
	})
}

func (c *Transfer) offer(t vsr.Transfer) {
	c.machine.Checkpoint(t.Offer.Op, func(head vsr.Header, p Parts) {
		if c.of.removed() {
			return
		}
		if p == nil || head.Op <= t.Offer.Op || !c.comparer.sound() {
			c.of.Core().Offered(t.To, vsr.Offer{})
			c.of.Touch()
			return
		}
		if c.offered.Op == head.Op && c.offered.Identity == head.Identity {
			c.of.Core().Offered(t.To, c.offered)
			c.of.Touch()
			return
		}
		c.requesters = append(c.requesters, t.To)
		if !c.summing {
			c.compareAndOffer(head, p)
		}
	})
}

// compareAndOffer offers a checkpoint unless other replicas contradict this replica's state.
func (c *Transfer) compareAndOffer(head vsr.Header, p Parts) {
	c.summing = true
	c.comparer.beforeOffer(func(ok bool) {
		if ok {
			c.readAndOffer(head, p)
			return
		}
		c.respondToRequesters(vsr.Offer{})
		c.of.Touch()
	})
}

func (c *Transfer) respondToRequesters(o vsr.Offer) {
	waiting := c.requesters
	c.summing, c.requesters = false, nil
	for _, to := range waiting {
		c.of.Core().Offered(to, o)
	}
}

// readAndOffer computes the checksum of a checkpoint, which may take long, and then offers it to
// all replicas that have requested one meanwhile.
func (c *Transfer) readAndOffer(head vsr.Header, p Parts) {
	o := vsr.Offer{Op: head.Op, Identity: head.Identity, Timestamp: head.Timestamp, Size: p.Size()}
	c.Run(func() (err error) {
		r := p.Open(c.host.cfg.Disk)
		defer r.Close()
		o.Sum, err = Checksum(r, o.Size)
		return err
	}, func(err error) {
		if err != nil {
			c.readFailed(o, p, err)
			o = vsr.Offer{}
		} else {
			c.offered, c.parts = o, p
		}
		c.respondToRequesters(o)
	})
}

// read serves a chunk of the last offer. A peer that requests a chunk of another offer gets no data
// and starts over.
func (c *Transfer) read(t vsr.Transfer) {
	if t.Offer != c.offered || t.Offset > t.Offer.Size || !c.comparer.sound() {
		c.of.Core().ChunkRead(t, nil)
		c.of.Touch()
		return
	}
	p := c.parts
	data := make([]byte, min(uint64(t.Length), t.Offer.Size-t.Offset))
	c.Run(func() error {
		r := p.Open(c.host.cfg.Disk)
		defer r.Close()
		_, err := r.ReadAt(data, int64(t.Offset))
		return err
	}, func(err error) {
		if err != nil {
			c.readFailed(t.Offer, p, err)
			data = nil
		}
		c.of.Core().ChunkRead(t, data)
	})
}

func (c *Transfer) readFailed(o vsr.Offer, p Parts, err error) {
	if !errors.Is(err, disk.ErrNotExist) { // a missing file usually means a purge since the offer
		c.host.cfg.Note("cannot read a checkpoint that a peer has requested; the peer repeats its request: check this node's disk if the error persists", "group", c.staging.name, "op", o.Op, "err", err)
	}
	if c.hooks.Unreadable != nil {
		c.hooks.Unreadable(p)
	}
}

func (c *Transfer) begin(o vsr.Offer) {
	if c.hooks.StagingInUse != nil && c.hooks.StagingInUse() {
		c.postpone(func() { c.begin(o) })
		return
	}
	var stored uint64
	c.used, c.receiving = true, o
	c.Run(func() (err error) {
		stored, err = c.staging.Begin(o)
		return err
	}, func(err error) {
		if err != nil {
			c.Retry("cannot create the files for a checkpoint from a peer", err, func() { c.begin(o) })
			return
		}
		c.failures, c.resumed = 0, stored > 0
		c.continueFrom(o, stored)
	})
}

// continueFrom extends the first stored bytes of an offer from local files as far as possible. It
// then lets the VSR core request the next chunk from the peer.
func (c *Transfer) continueFrom(o vsr.Offer, stored uint64) {
	if c.hooks.CopyLocal == nil || c.peerOnly || o != c.receiving || stored >= o.Size {
		c.of.Core().TransferStored(o, stored)
		return
	}
	var more uint64
	job := c.hooks.CopyLocal(o, stored)
	c.Run(func() (err error) {
		more, err = job()
		return err
	}, func(err error) {
		switch {
		case err != nil:
			c.Retry("cannot copy local segments into a checkpoint from a peer", err, func() { c.continueFrom(o, stored) })
		case more > stored:
			c.continueFrom(o, more)
		default:
			c.of.Core().TransferStored(o, stored)
		}
	})
}

func (c *Transfer) write(t vsr.Transfer) {
	if !c.staging.fits(t.Offer, t.Offset, t.Data) {
		c.of.Core().TransferStored(t.Offer, t.Offset)
		c.of.Touch()
		return
	}
	c.Run(func() error { return c.staging.Write(t.Offer, t.Offset, t.Data) }, func(err error) {
		if err != nil {
			c.Retry("cannot write a chunk of a checkpoint from a peer", err, func() { c.write(t) })
			return
		}
		c.failures = 0
		c.continueFrom(t.Offer, t.Offset+uint64(len(t.Data)))
	})
}

// Retry logs a failed step, described by what, and runs f after a pause.
func (c *Transfer) Retry(what string, err error, f func()) {
	c.failures++
	if sched.ShouldLog(c.failures) {
		c.host.cfg.Note(what+"; retrying", "group", c.staging.name, "attempt", c.failures, "err", err)
	}
	c.postpone(f)
}

// postpone runs f after a pause, unless the group has been removed by then.
func (c *Transfer) postpone(f func()) {
	c.host.retries.Add(func() {
		if !c.of.removed() {
			f()
		}
	})
}

// finishAndInstall verifies the staged data and passes it to the state machine.
func (c *Transfer) finishAndInstall(o vsr.Offer, reset bool) {
	c.Run(func() error { return c.staging.Finish(o) }, func(err error) {
		if err != nil {
			c.Reject(o, err)
			return
		}
		c.machine.Install(o, reset)
	})
}

// DiscardStaged deletes the staged files of a removed group.
func (c *Transfer) DiscardStaged() {
	if !c.used {
		return
	}
	c.host.cfg.Executor.Go(sched.QueueTransfer, c.staging.Discard, func(err error) {
		if err != nil {
			c.host.cfg.Note("cannot remove the temporary files of a checkpoint from a peer; no data is affected, and the next start removes them", "group", c.staging.name, "err", err)
		}
	})
}

// Reject discards a staged checkpoint that failed verification, so that the VSR core requests
// another. The caller must not have changed the log or the state yet.
func (c *Transfer) Reject(o vsr.Offer, why error) {
	c.host.cfg.Note("a checkpoint from a peer is unusable and was discarded before it changed this replica; requesting another", "group", c.staging.name, "op", o.Op, "err", why)
	c.peerOnly = !c.resumed
	if c.hooks.Rejected != nil {
		c.hooks.Rejected()
	}
	c.Run(c.staging.Discard, func(error) { c.of.Core().TransferDone(o, false) })
}

// installed reports a completed installation to the VSR core and the comparer.
func (c *Transfer) installed(o vsr.Offer) {
	c.failures, c.peerOnly = 0, false
	c.of.Core().TransferDone(o, true)
	c.comparer.installed()
	c.of.Touch()
}
