package data

import (
	"galgo/internal/partition"
	"galgo/internal/replica"
	"galgo/internal/shard"
	"galgo/internal/storage/disk"
	"galgo/internal/vsr"
)

// localSegments adds to a checkpoint that comes from a peer the segments that this replica
// has already: they are the same bytes on every replica, so a node that was away for an hour
// does not fetch a year. Each record is verified, and in the end all bytes are
// (staging.finish), wherever they came from.
type localSegments struct {
	config  partition.Config
	spec    shard.GroupSpec
	staging replica.Staging

	offer vsr.Offer
	ckpt  *partition.Checkpoint // of the offer; nil until its head has come
	at    int64                 // where the files of segment next begin
	next  int                   // first segment that was not looked for yet
}

// addNext goes on from the first stored bytes of an offer, by a segment at most, and returns
// how many bytes there are then. If there are no more, the rest has to come from the peer.
// The files have committed messages of one generation, below an offset.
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

// readHead reads the head of an offer, which names its segments; false if it is not there
// yet.
func (s *localSegments) readHead(o vsr.Offer, stored uint64) bool {
	if o == s.offer {
		return s.ckpt != nil
	}
	r := s.staging.Open(vsr.Offer{Size: stored})
	defer r.Close()
	_, c, files, err := decodeStaged(r, s.spec, o)
	if err != nil {
		return false // not all of it is there yet; or it is damaged, which shows when it is installed
	}
	s.offer, s.ckpt, s.at, s.next = o, c, files, 0
	return true
}

// copySegment adds what is here of the segment whose files begin at from, beyond the stored
// bytes.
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
