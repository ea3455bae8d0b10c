package partition

// Segments returns how many segments a checkpoint names.
func (c *Checkpoint) Segments() int { return len(c.segments) }

// SegmentBytes returns how many bytes of segment i are sent to another replica: those of
// the log and then those of the index.
func (c *Checkpoint) SegmentBytes(i int) int64 {
	return int64(c.segments[i].size) + indexPos(c.segments[i].entries)
}

// ReadLocal reads what this replica has of segment i of a checkpoint that another replica made,
// so that it need not be sent over the network. It passes the bytes of the log and then those
// of the index to write, in order. Each record of the log is verified, and the index is derived
// from them. Present stops without an error where the log ends or does not verify, and at
// the offset below (see Machine.WrittenBelow): the rest has to come from others. The bytes are
// valid during the call of write. The only errors are those of write.
func (c *Checkpoint) ReadLocal(cfg Config, i int, below uint64, write func(b []byte) error) error {
	cfg, err := cfg.withDefaults()
	if err != nil {
		return nil // the caller installs the checkpoint next, which refuses this Config
	}
	seg := newSegment(&cfg, c.Generation, c.segments[i].base)
	file, err := cfg.Disk.Open(seg.logName)
	if err != nil {
		return nil
	}
	defer file.Close()
	size, err := file.Size()
	if err != nil {
		return nil
	}
	want := &c.segments[i]
	w := walker{
		seg: seg, file: file, partition: uint64(cfg.Partition), end: min(uint64(size), want.size), next: want.base, readSize: windowMax, buffer: reusedBuffer(),
	}
	for {
		b, head, err := w.record()
		if err != nil || b == nil || head.base >= below {
			break
		}
		seg.append(head.length, head.base, head.count, head.time, cfg.IndexInterval)
		if err := write(b); err != nil {
			return err
		}
	}
	if seg.size != want.size || seg.entries() != want.entries {
		return nil
	}
	id := seg.indexIdentity(cfg.IndexInterval)
	index := id.appendHeader(make([]byte, 0, indexPos(want.entries)))
	return write(appendEntries(index, id.seed(), 0, seg.memIndex))
}
