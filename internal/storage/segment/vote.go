package segment

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"

	"galgo/internal/message/batch"
	"galgo/internal/storage/cipher"
	"galgo/internal/sys/buffer"
)

// VoteInput holds the other replicas' copies of a segment, starting at a position.
type VoteInput struct {
	From     Position
	Copies   []Copy
	Replicas int  // size of the group, including replicas that did not respond
	Learner  bool // This replica is not among them, and its copy has no vote against theirs.
	// Batches before position Contested need a majority even if all copies agree, because a replica
	// that is known to differ may be among those that did not respond.
	Contested uint64
}

// VoteResult is the decision on the batches from VoteInput.From up to Next.
type VoteResult struct {
	Patches    []Patch // correct bytes for the local batches that are corrupt or outvoted
	Fault      string  // describes the first of those batches, or the batch at Undecided
	Dissenters []uint8 // replicas with a valid batch that did not win the vote
	// Undecided is the position of a batch without a winner: either valid copies differ (Disputed),
	// or no replica has a valid copy.
	Undecided  *Position
	Disputed   bool
	KeyUnknown bool // the local batch there is encrypted with a key that this node does not have
	Next       Position
	More       bool // the local batch at Next may be corrupt too
}

// vote is a valid batch from another replica.
type vote struct {
	replica uint8
	batch   []byte
}

// tally holds a reader for each copy. The local copy is read twice, because polls see the page
// cache and a restart sees the device.
type tally struct {
	VoteInput
	VoteResult
	device, cache *salvageReader
	others        []*salvageReader // one for each of Copies
}

// Vote compares the local file with the copies, batch by batch, and decides which version is
// correct. See "Segment repair" in docs/internals/repair.md.
func (x *Scanner) Vote(h VoteInput) (VoteResult, error) {
	c := tally{VoteInput: h, VoteResult: VoteResult{Next: h.From}}
	for _, o := range h.Copies {
		r := x.salvageReader(patched{bytes.NewReader(nil), []Patch{{pos: o.From.Pos, bytes: o.Batches}}}, o.From)
		r.encryptor, r.end = nil, min(x.end, o.From.Pos+uint64(len(o.Batches)))
		c.others = append(c.others, r)
	}
	err := x.with(fromDevice, h.From, func(device *salvageReader) error {
		return x.with(byName, h.From, func(cache *salvageReader) error {
			c.device, c.cache = device, cache
			readers := append([]*salvageReader{device, cache}, c.others...)
			for _, r := range readers {
				r.memory.use = buffer.Copy // One of h.Copies has the turn.
			}
			c.run()
			if slices.ContainsFunc(readers, func(r *salvageReader) bool { return r.memory.refused }) {
				return ErrNoMemory
			}
			return nil
		})
	})
	return c.VoteResult, err
}

func (c *tally) run() {
	for voters := 0; c.Next.Pos < c.device.end; {
		own, fault := c.own()
		votes := c.votes()
		if len(votes) < voters || c.Next.Pos-c.From.Pos >= CopyBytes { // a copy has ended, so the caller must request more
			c.More = fault != ""
			return
		}
		voters = len(votes)
		if own == nil && voters == 0 {
			c.skipLost(fault)
			return
		}
		right := c.elect(own, votes)
		if right == nil {
			c.Undecided, c.Disputed, c.Fault = new(c.Next), true, c.describe("the replicas have different batches, and no version has a majority")
			return
		}
		if own != nil && !bytes.Equal(own, right) {
			fault = c.describe("the batch has valid checksums, but a majority of replicas has a different one")
		}
		if fault != "" {
			c.patch(right, fault)
		}
		c.Next.Pos += uint64(len(right))
		c.Next.Offset += uint64(batch.Batch(right).MessageCount())
	}
}

func (c *tally) describe(what string) string {
	return fmt.Sprintf("at byte %d, offset %d: %s", c.Next.Pos, c.Next.Offset, what)
}

// own returns the local batch if it is valid in the page cache or on the device. fault is not empty
// if either read failed, so that the batch must be rewritten.
func (c *tally) own() (valid []byte, fault string) {
	for _, r := range []*salvageReader{c.cache, c.device} {
		r.moveTo(c.Next.Pos, c.Next.Offset)
		r.time = 0 // the batch before may have been outvoted
		b, err := r.batch()
		if err == nil {
			valid = b
		} else if damage, ok := err.(*CorruptionError); ok {
			fault, c.KeyUnknown = c.describe(damage.Reason), errors.Is(damage, cipher.ErrKeyUnknown)
		}
	}
	return valid, fault
}

func (c *tally) votes() (votes []vote) {
	for i, r := range c.others {
		if r.position() != c.Next || r.pos >= r.end {
			continue
		}
		if b, err := r.batch(); err == nil {
			votes = append(votes, vote{c.Copies[i].Replica, b})
		}
	}
	return votes
}

// elect returns the version of the batch that wins the vote, or nil if none does.
func (c *tally) elect(own []byte, votes []vote) (right []byte) {
	var all [][]byte
	if own != nil && (!c.Learner || len(votes) == 0) {
		all = append(all, own)
	}
	for _, v := range votes {
		all = append(all, v.batch)
	}
	for _, b := range all {
		if n := countEqual(all, b); n > c.Replicas/2 || n == len(all) && c.Next.Pos >= c.Contested {
			right = b
			break
		}
	}
	for _, v := range votes {
		if !bytes.Equal(v.batch, right) && countEqual(all, v.batch) < len(all) && !slices.Contains(c.Dissenters, v.replica) {
			c.Dissenters = append(c.Dissenters, v.replica)
		}
	}
	return right
}

func countEqual(all [][]byte, b []byte) (n int) {
	for _, other := range all {
		if bytes.Equal(b, other) {
			n++
		}
	}
	return n
}

// patch adds a patch with the winning batch, encrypted if the file is.
func (c *tally) patch(right []byte, fault string) {
	stored := make([]byte, 0, len(right)+cipher.TagSize)
	if s := c.cache.encryptor; s != nil {
		stored = s.append(stored, right)
	} else {
		stored = append(stored, right...)
	}
	c.Patches = append(c.Patches, Patch{seg: c.cache.seg, pos: c.Next.Pos, bytes: stored})
	c.Fault = cmp.Or(c.Fault, fault)
}

// skipLost records a batch that no replica has, and moves to the next batch that any replica has.
func (c *tally) skipLost(fault string) {
	c.Undecided, c.Fault = new(c.Next), fault
	c.cache.skipCorrupt()
	c.Next = c.cache.position()
	for _, r := range c.others {
		if r.pos > c.Undecided.Pos && r.next > c.Undecided.Offset && r.pos < min(r.end, c.Next.Pos) {
			c.Next, c.More = r.position(), true
		}
	}
	if c.Next.Pos < c.cache.end {
		c.Fault += fmt.Sprintf("; the next valid batch has offset %d", c.Next.Offset)
	}
}
