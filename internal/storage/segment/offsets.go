package segment

// Offsets are dense: within a generation, every offset from Store.Low up to Store.Next has a message. Readers rely on
// this to detect misplaced batches, and the statistics rely on it to count messages. All such code calls one of the
// two functions below, so a feature that leaves gaps, such as compaction, starts here.

// continues reports whether a batch or segment that starts at offset base may follow one that ends before offset end.
func continues(end, base uint64) bool { return base == end }

// MessagesBetween returns the number of retained messages with offsets from first up to, but not including, end.
func MessagesBetween(first, end uint64) uint64 { return end - first }
