package data

import (
	"slices"

	"galgo/internal/vsr"
)

// recoveredOps limits the memory of the ops that a start finds in the log and cannot apply yet. The last op of each group is
// one, because only a later one would show its commit.
type recoveredOps struct {
	kept     int64        // by the start
	admitted int64        // bytes that the frames of this turn may bring into the tails
	groups   []*dataGroup // that have got those frames
}

func (c *Config) recoveredLimit() int64 { return max(c.RecoveredBytes, c.TailsBytes) }

// sheds implements replica.ReplayConfig.Sheds.
func (r *recoveredOps) sheds(p *vsr.Prepare, limit int64) bool {
	size := int64(len(p.Body))
	if carriesMessages(p) && r.kept+size > limit {
		return true
	}
	r.kept += size
	return false
}

// postpones reports whether a frame is dropped, because it may commit ops whose bodies have no room yet. All groups would
// otherwise learn of their commits at once. The sender retries.
func (d *Shard) postpones(g *dataGroup) bool {
	r, bytes := &d.recovered, g.replica.ShedBytes()
	if bytes == 0 || slices.Contains(r.groups, g) || d.throttle.failing() { // A failing disk may need these ops to get well.
		return false
	}
	if d.memory.all.bytes-d.memory.written.bytes+r.admitted > d.cfg.recoveredLimit() {
		return true
	}
	r.admitted, r.groups = r.admitted+bytes, append(r.groups, g)
	return false
}

// endTurn is called when the tails have all that the turn has applied.
func (r *recoveredOps) endTurn() { r.admitted, r.groups = 0, nil }
