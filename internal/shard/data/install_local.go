package data

import (
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/storage/disk"
	"galgo/internal/vsr"
)

// localSegments fills a checkpoint from a peer with the segments that this replica already has.
// Segments are identical on all replicas, so a node that was down for an hour need not fetch a year
// of messages. Each copied record is verified, and replica.Staging.Finish finally verifies all
// data, wherever it came from.
type localSegments struct {
	config  partition.Config
	spec    shard.GroupSpec
	staging replica.Staging

	offer vsr.Offer
	ckpt  *partition.Checkpoint // decoded from the offer; nil until its header has arrived
	at    int64                 // offset in the staged data of the segment with index next
	next  int                   // first segment that has not been looked for locally
}

// addNext extends the first stored bytes of an offer by at most one segment, and returns the new
// length. If that is unchanged, the next bytes must come from the peer. The local files hold
// committed messages of the given purge generation, up to the offset below.
func (s *localSegments) addNext(o vsr.Offer, stored, generation, below uint64) (uint64, error) {
	if !s.readHead(o, stored) || s.ckpt.Generation != generation {
		return stored, nil
	}
	for ; s.next < len(s.ckpt.Segments); s.next++ {
		size := s.ckpt.SegmentBytes(s.next)
		if s.at > int64(stored) {
			return stored, nil
		}
		if s.at+size > int64(stored) {
			more, err := s.copySegment(s.next, s.at, int64(stored), below)
			if err != nil {
				return stored, err
			}
			s.next, s.at = s.next+1, s.at+size
			return uint64(more), nil
		}
		s.at += size
	}
	return stored, nil
}

// readHead decodes the header of an offer, which lists its segments. It returns false if the header
// has not arrived yet.
func (s *localSegments) readHead(o vsr.Offer, stored uint64) bool {
	if o == s.offer {
		return s.ckpt != nil
	}
	r := s.staging.Open(vsr.Offer{Size: stored})
	defer r.Close()
	_, c, files, err := decodeStaged(r, s.spec, o)
	if err != nil {
		return false // incomplete, or corrupt, which the installation will report
	}
	s.offer, s.ckpt, s.at, s.next = o, c, files, 0
	return true
}

// copySegment copies the local part of a segment that starts at the offset from in the staged data.
// It skips the bytes that are already stored.
func (s *localSegments) copySegment(segment int, from, stored int64, below uint64) (more int64, err error) {
	var f disk.File
	if f, err = s.config.Disk.Open(s.staging.DataFile()); err != nil {
		return stored, err
	}
	defer f.Close()
	at := from
	err = s.ckpt.ReadLocal(s.config.Config, segment, below, func(b []byte) error {
		begin := at
		at += int64(len(b))
		if at <= stored {
			return nil
		}
		b = b[max(0, stored-begin):]
		if err := f.WriteAt(b, at-int64(len(b))); err != nil {
			return err
		}
		stored = at
		return nil
	})
	return stored, err
}
