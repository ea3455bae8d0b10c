package segment

import (
	"galgo/internal/message/batch"
	"galgo/internal/message/compression"
)

// takesAsSent reports whether the reply would have had a batch from the entry whole, if that had not been compressed. Any other
// read of it converts or copies messages, as from a batch that its producer has compressed.
func (r *Reply) takesAsSent(p *Plan, b batch.Batch, from, to uint32) bool {
	c, _ := b.Compressed()
	if c.Encoding == batch.EncodingRecords {
		return p.takesRecords(b, compression.None)
	}
	return to-from == b.MessageCount() && r.space(p, b) == b.ExpandedSize()
}

// appendAsSent appends a whole batch that takesAsSent, and reports whether it has fit. inPart means that the reader wants less of it.
//
// A backlog is expanded straight into the reply. Readers at the tail share an expansion, and so do the workers of a queue.
func (r *Reply) appendAsSent(p *Plan, b batch.Batch, inPart bool) (fits bool, _ error) {
	if r.Count > 0 && b.ExpandedSize() > p.bytes-r.Bytes {
		return false, nil
	}
	if r.Limiter != nil && b.ExpandedSize() > p.bytes { // The reader has not reserved that much.
		r.Limiter.WaitToLoad(b.ExpandedSize())
	}
	pool := p.Decompression.Pool
	if pool == nil || r.ahead || !r.inTail && !inPart {
		sent, memory, err := compression.AsSent(b)
		defer memory.Release()
		if err != nil {
			return false, p.undecodable(b, err)
		}
		r.holds.Add(memory)
		r.appendExpanded(sent)
		return true, nil
	}
	sent, err := pool.ShareAsSent(b, p.cfg.Group, p.Now)
	if err != nil {
		return false, p.undecodable(b, err)
	}
	defer sent.Memory.Release()
	if !p.Now.IsZero() && sent.Batch.IsCompressed() {
		r.setMemo(len(r.Chunks), &sent.Check.Memo)
	}
	r.holds.Add(sent.Memory)
	r.appendExpanded(sent.Batch)
	return true, nil
}

func (r *Reply) appendExpanded(b batch.Batch) {
	r.append(b)
	r.expanded += len(b)
}

// dropCompressed releases what was read from files if no chunk refers to it, because a response may wait long for its client.
func (r *Reply) dropCompressed() {
	if r.expanded > 0 && r.expanded == r.Bytes {
		r.releaseBuffers()
	}
}
