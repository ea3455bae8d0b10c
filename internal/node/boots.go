package node

import (
	"errors"
	"fmt"

	"galgo/internal/cluster/peer"
	"galgo/internal/storage/superblock"
)

// failOutdatedDisk marks the disk as an old copy, so that later starts refuse it too. It returns
// the error with which the node stops.
func (c *cluster) failOutdatedDisk(boot uint64, cause error) error {
	return errors.Join(fmt.Errorf("%w: %w", ErrOutdatedDisk, cause), c.writeBoot(superblock.Boot{Number: boot, Outdated: true}))
}

// failNewerBoot persists the higher boot number that a peer has seen, so that the next start
// chooses one above it. It returns the error with which the node stops.
func (c *cluster) failNewerBoot(boot, own uint64) error {
	err := fmt.Errorf("%w: the peer has seen boot number %d of this replica, and this process has %d; make sure that the replica does not run twice, and that the clock of this machine is right; then start it again", ErrNewerBoot, boot, own)
	return errors.Join(err, c.writeBoot(superblock.Boot{Number: boot}))
}

// writeBoot makes a boot record durable. Several goroutines may call it at once, when peers report
// boot numbers. The number never decreases, and a disk that is marked as an old copy stays marked.
func (c *cluster) writeBoot(l superblock.Boot) error {
	c.writing.Lock()
	defer c.writing.Unlock()
	l = superblock.Boot{Number: max(l.Number, c.written.Number), Outdated: l.Outdated || c.written.Outdated}
	if l == c.written {
		return nil
	}
	if err := superblock.WriteBoot(c.disk, l); err != nil {
		return err
	}
	c.written = l
	return nil
}

// takePart persists the boot number, and then announces that this node is running. It fails if a
// peer has reported a higher boot number meanwhile. NewerBootSeen handles later reports.
func (c *cluster) takePart(number, last uint64) error {
	if err := c.writeBoot(superblock.Boot{Number: number}); err != nil {
		return err
	}
	c.mu.Lock()
	known := c.bootSeen
	if known < number {
		c.boot = number
	}
	c.mu.Unlock()
	if known >= number {
		return c.failNewerBoot(known, number)
	}
	c.links.SetState(number, last, peer.Joined)
	c.links.SetGeneration(number)
	return nil
}

// NewerBootSeen implements peer.Handler. A running process cannot change its boot number, so the
// node stops. The next start chooses a higher number, unless the disk is an old copy.
func (c *cluster) NewerBootSeen(boot uint64, cause error) {
	c.mu.Lock()
	c.bootSeen = max(c.bootSeen, boot)
	own := c.boot
	c.mu.Unlock()
	switch {
	case own == 0:
		c.wakeUp()
	case errors.Is(cause, peer.ErrOutdatedDisk):
		c.node.fail(c.failOutdatedDisk(own, cause))
	case boot > own:
		c.node.fail(c.failNewerBoot(boot, own))
	}
}
