package segment

// totals are sums over the segments of a store; see Info.
type totals struct{ bytes, removed, shrinkage uint64 }

func (t *totals) include(s *segment) {
	t.bytes, t.removed, t.shrinkage = t.bytes+s.size, t.removed+s.removed, t.shrinkage+s.shrinkage
}

func (t *totals) exclude(s *segment) {
	t.bytes, t.removed, t.shrinkage = t.bytes-s.size, t.removed-s.removed, t.shrinkage-s.shrinkage
}

// Bytes returns the size of all segments, including batches that are not written yet.
func (t *totals) Bytes() uint64 { return t.bytes }

// Shrinkage returns the sum of Info.Shrinkage.
func (t *totals) Shrinkage() uint64 { return t.shrinkage }
