package space

import "math"

// Claim is the room that a long piece of work has yet to write. Without it, each of several would find enough, and all would
// stop at the watermark. A Claim of a nil Manager always fits.
type Claim struct {
	m     *Manager
	use   Use
	bytes uint64
	ended bool
}

// NewClaim returns an empty claim. It does not block.
func (m *Manager) NewClaim(use Use) *Claim { return &Claim{m: m, use: use} }

// Take claims n bytes, or returns the error of Check if they do not fit beside the other claims. It asks the filesystem.
func (c *Claim) Take(n uint64) error {
	if c.m == nil || n == 0 {
		return nil
	}
	free, kept, limited := c.m.roomFor(c.use)
	c.m.claiming.Lock()
	defer c.m.claiming.Unlock()
	others := c.others(free - min(free, kept))
	if limited && free < n+kept+others {
		return noSpace(n+others, kept, free)
	}
	if !c.ended {
		c.set(n)
	}
	return nil
}

// Lacking returns the bytes that must be freed before Take succeeds.
func (c *Claim) Lacking(n uint64) uint64 {
	free, kept, limited := c.m.roomFor(c.use)
	if !limited {
		return 0
	}
	c.m.claiming.Lock()
	defer c.m.claiming.Unlock()
	needed := n + kept + c.others(free-min(free, kept))
	return needed - min(free, needed)
}

// Others returns the bytes of the claims that this one must leave room for. It does not block.
func (c *Claim) Others() uint64 {
	if c.m == nil {
		return 0
	}
	c.m.claiming.Lock()
	defer c.m.claiming.Unlock()
	return c.others(math.MaxUint64)
}

// others leaves out the less urgent uses, so that a copy never keeps work from freeing the disk. Claims that producers have left
// too little room for count as none. They will not be met anyway, and may take hours to find that out.
func (c *Claim) others(room uint64) (bytes uint64) {
	for _, claimed := range c.m.claimed[c.use:] {
		bytes += claimed
	}
	bytes -= c.bytes
	if bytes > room {
		return 0
	}
	return bytes
}

func (c *Claim) set(n uint64) { c.m.claimed[c.use], c.bytes = c.m.claimed[c.use]-c.bytes+n, n }

// Wrote takes n bytes off the claim, because the filesystem counts them now. It does not block.
func (c *Claim) Wrote(n uint64) {
	if c.m == nil {
		return
	}
	c.m.claiming.Lock()
	defer c.m.claiming.Unlock()
	c.set(c.bytes - min(n, c.bytes))
}

// End gives up the rest, also of a Take that is still running. It does not block.
func (c *Claim) End() {
	if c.m == nil {
		return
	}
	c.m.claiming.Lock()
	defer c.m.claiming.Unlock()
	c.set(0)
	c.ended = true
}
