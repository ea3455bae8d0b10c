package tier

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"galgo/internal/partition"
)

// Status is what one node knows of its work.
type Status struct {
	// Backlog is the size in bytes of the sealed segments that this node leads and has yet to upload. Borrowed is that of those
	// which it has yet to copy from another series, and Recalling that of the files which it has yet to get back.
	Backlog, Borrowed, Recalling uint64
	// The bytes of the segments that this process has uploaded, evicted and recalled.
	Uploaded, Evicted, Recalled uint64
	// Failure says why the work that has been failing the longest fails, and what to do. It is "" if none does.
	Failure      string
	FailingSince time.Time
	// Lost lists the cold segments that the store lacks or has corrupted, as far as this node has noticed.
	Lost []LostSegment
}

// LostSegment is a cold segment that cannot be read in full.
type LostSegment struct {
	Group, Base, Last uint64
	Upload            partition.Upload
	Reason            string
}

// Status returns the state as of the last plan.
func (s *Service) Status() Status {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.status
}

func (s *Service) publish(p *plan, now time.Time) {
	status := Status{
		Backlog: p.backlog, Borrowed: p.borrowed, Recalling: p.recalling,
		Uploaded: s.moved[upload] + s.moved[copyUpload], Evicted: s.moved[evict], Recalled: s.moved[recall],
	}
	if p.withoutRoom == 0 {
		s.withoutRoomSince = now
	} else {
		status.FailingSince = s.withoutRoomSince
		status.Failure = fmt.Sprintf("the disk has no room to recall %d bytes, which are read from the store meanwhile; "+
			"enlarge it, lower the retention, or set local_retention again", p.withoutRoom)
	}
	listed := make(map[segmentID]bool)
	for _, f := range slices.Backward(s.table.reported()) {
		if !errors.Is(f.err, errLost) {
			status.Failure, status.FailingSince = f.err.Error(), f.since
		} else if !listed[f.segmentID] {
			listed[f.segmentID], status.Lost = true, append(status.Lost, LostSegment{f.group, f.at.Base, f.last, f.upload, f.err.Error()})
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.status = status
}
