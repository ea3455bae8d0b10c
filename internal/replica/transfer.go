package replica

import (
	"errors"
	"slices"

	"galgo/internal/replica/sched"
	"galgo/internal/storage/disk"
	"galgo/internal/sys/buffer"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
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

	// offers holds the last offer to each replica, so that two transfers do not end each other.
	offers []offered
	usedAt uint64 // tick at which one of them was last made or read
	// requesters lists the requests that wait while an offer is being prepared, which takes a state
	// comparison and perhaps a checksum.
	requesters []vsr.Transfer
	failures   int // consecutive failures; see Retry
}

// offered is an offer with its content.
type offered struct {
	vsr.Offer
	parts  Parts
	to     uint8 // a node
	summed bool  // it has its Sum
}

// transferable is the part of a StateMachine that a Transfer uses.
type transferable interface {
	Checkpoint(above vsr.Op, done func(head vsr.Header, p Parts))
	Install(o vsr.Offer, reset bool)
}

// TransferHooks let a shard take part in checkpoint transfers. Each may be nil.
type TransferHooks struct {
	// Fetch fetches and verifies a checkpoint in place of Staging, which collects all bytes in one
	// file. It ends by calling TransferStored or TransferFailed of the VSR core.
	Fetch func(source membership.NodeID, o vsr.Offer)
	// Abandon ends a Fetch that the VSR core no longer waits for, as when the replica has entered another epoch.
	Abandon func()
	// Unreadable reports that the local checkpoint could not be read, so its files may be corrupt.
	Unreadable func(Parts)
}

// Staging returns the files in which the group collects a checkpoint from a peer.
func (c *Transfer) Staging() Staging { return c.staging }

// ForgetOffer drops the cached offers. Call it when the files of the checkpoint have changed or may be corrupt.
func (c *Transfer) ForgetOffer() { c.offers = nil }

// ExpireOffers drops the cached offers if no peer has used one for the given number of ticks.
func (c *Transfer) ExpireOffers(ticks uint64) {
	if c.host.now-c.usedAt > ticks {
		c.offers = nil
	}
}

func (c *Transfer) do(t vsr.Transfer) {
	switch t.Action {
	case vsr.TransferOffer:
		c.offer(t)
	case vsr.TransferRead:
		c.read(t)
	case vsr.TransferBegin:
		if c.hooks.Fetch != nil {
			c.hooks.Fetch(membership.NodeID(t.To), t.Offer)
		} else {
			c.begin(t.Offer)
		}
	case vsr.TransferWrite:
		c.write(t)
	case vsr.TransferInstall:
		c.comparer.beforeInstall(func() { c.finishAndInstall(t.Offer, t.Reset) })
	case vsr.TransferAbandon:
		// Keep the staged data, because the next attempt may resume from it.
		if c.hooks.Abandon != nil {
			c.hooks.Abandon()
		}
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
			c.respond(t.To, offered{})
			return
		}
		for _, o := range c.offers {
			if o.Op == head.Op && o.Identity == head.Identity && (o.summed || t.NoSum) {
				c.respond(t.To, o)
				return
			}
		}
		c.requesters = append(c.requesters, t)
		if len(c.requesters) == 1 {
			c.compareAndOffer(offered{Offer: vsr.Offer{Op: head.Op, Identity: head.Identity, Timestamp: head.Timestamp, Size: p.Size()}, parts: p})
		}
	})
}

// compareAndOffer offers a checkpoint unless other replicas contradict this replica's state.
func (c *Transfer) compareAndOffer(o offered) {
	c.comparer.beforeOffer(func(ok bool) {
		switch {
		case !ok:
			c.respondToRequesters(offered{})
		case slices.ContainsFunc(c.requesters, func(t vsr.Transfer) bool { return !t.NoSum }):
			c.sumAndOffer(o)
		default:
			c.respondToRequesters(o)
		}
	})
}

// sumAndOffer computes the checksum of a checkpoint, which may take long, and then offers it to all
// replicas that have requested one meanwhile.
func (c *Transfer) sumAndOffer(o offered) {
	c.Run(func() (err error) {
		r := o.parts.Open(c.host.cfg.Disk)
		defer r.Close()
		o.Sum, err = Checksum(r, o.Size)
		return err
	}, func(err error) {
		if o.summed = true; err != nil {
			c.readFailed(o.Offer, o.parts, err)
			o = offered{}
		}
		c.respondToRequesters(o)
	})
}

func (c *Transfer) respondToRequesters(o offered) {
	waiting := c.requesters
	c.requesters = nil
	for _, t := range waiting {
		c.respond(t.To, o)
	}
}

func (c *Transfer) respond(to uint8, o offered) {
	if o.parts != nil {
		o.to, c.usedAt = to, c.host.now
		c.offers = append(slices.DeleteFunc(c.offers, func(o offered) bool { return o.to == to }), o)
	}
	c.of.Core().Offered(to, o.Offer)
	c.of.Touch()
}

// read serves a chunk of an offer. A peer that requests a chunk of a forgotten offer gets no data
// and requests a new one.
func (c *Transfer) read(t vsr.Transfer) {
	i := slices.IndexFunc(c.offers, func(o offered) bool { return o.Offer == t.Offer })
	if i < 0 || !c.comparer.sound() {
		c.of.Core().ChunkRead(t, nil)
		c.of.Touch()
		return
	}
	p := c.offers[i].parts
	c.usedAt = c.host.now
	data := make([]byte, min(uint64(t.Length), t.Offer.Size-t.Offset))
	c.host.cfg.Background.Spend(uint64(len(data)))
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
	if errors.Is(err, buffer.ErrNoMemory) { // The files are intact, and the peer asks again.
		return
	}
	if !errors.Is(err, disk.ErrNotExist) { // a missing file usually means a purge since the offer
		c.host.cfg.Note("cannot read a checkpoint that a peer has requested; the peer repeats its request: check this node's disk if the error persists", "group", c.staging.name, "op", o.Op, "err", err)
	}
	if c.hooks.Unreadable != nil {
		c.hooks.Unreadable(p)
	}
}

func (c *Transfer) begin(o vsr.Offer) {
	var stored uint64
	c.Run(func() (err error) {
		stored, err = c.staging.Begin(o)
		return err
	}, func(err error) {
		if err != nil {
			c.Retry("cannot create the files for a checkpoint from a peer", err, func() { c.begin(o) })
			return
		}
		c.failures = 0
		c.of.Core().TransferStored(o, stored)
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
		c.of.Core().TransferStored(t.Offer, t.Offset+uint64(len(t.Data)))
	})
}

// Retry logs a failed step, described by what, and runs f after a pause.
func (c *Transfer) Retry(what string, err error, f func()) {
	c.failures++
	if sched.ShouldLog(c.failures) {
		c.host.cfg.Note(what+"; retrying", "group", c.staging.name, "attempt", c.failures, "err", err)
	}
	c.host.retries.Add(func() {
		if !c.of.removed() {
			f()
		}
	})
}

// finishAndInstall verifies the staged data and passes it to the state machine.
func (c *Transfer) finishAndInstall(o vsr.Offer, reset bool) {
	if c.hooks.Fetch != nil {
		c.machine.Install(o, reset)
		return
	}
	c.Run(func() error { return c.staging.Finish(o) }, func(err error) {
		if err != nil {
			c.Reject(o, err)
			return
		}
		c.machine.Install(o, reset)
	})
}

// Reject discards a staged checkpoint that failed verification, so that the VSR core requests
// another. The caller must not have changed the log or the state yet.
func (c *Transfer) Reject(o vsr.Offer, why error) {
	c.host.cfg.Note("a checkpoint from a peer is unusable and was discarded before it changed this replica; requesting another", "group", c.staging.name, "op", o.Op, "err", why)
	c.Run(c.staging.Discard, func(error) { c.of.Core().TransferDone(o, false) })
}

// installed reports a completed installation to the comparer.
func (c *Transfer) installed() {
	c.failures = 0
	c.comparer.installed()
	c.of.Touch()
}
