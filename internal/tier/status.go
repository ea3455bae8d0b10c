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
	// HasUploads means that a replica of this node has an uploaded segment.
	HasUploads bool
	// The bytes of the segments that this process has uploaded, evicted and recalled.
	Uploaded, Evicted, Recalled uint64
	// Failure says why the work that has been failing the longest fails, and what to do. It is "" if none does.
	Failure      string
	FailingSince time.Time
	// Lost lists the cold segments that the store lacks or has corrupted, as far as this node has noticed.
	Lost []LostSegment

	waiting uint64 // see plan; unlike Backlog, it includes what other nodes upload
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

// SpaceAdvice says why the disk is short of space despite local_retention, and what to do. It is "" if no topic has the option.
// It names no topic, because the health check shows it without a login.
func (s *Service) SpaceAdvice() string {
	view := s.o.View()
	for stream := range view.Streams() {
		for t := range view.Topics(stream) {
			if t.Options.Configs.Tiered() {
				return s.Status().spaceAdvice()
			}
		}
	}
	return ""
}

func (s Status) spaceAdvice() string {
	const hasten = "test the store with galgo store check on each node, and raise store.rate if it is set"
	const meanwhile = ". Meanwhile slow the producers, remove other files or enlarge the disk"
	switch {
	case s.Failure != "":
		return "the cold tier fails, and so may free no space; galgo cluster status says why, and galgo store check tests the store" + meanwhile
	case s.Backlog > 0:
		return fmt.Sprintf("%d bytes wait for their upload; %s", s.Backlog, hasten) + meanwhile
	case s.waiting > 0: // A replica that is behind does not know whether they are uploaded.
		return fmt.Sprintf("the cold tier evicts %d bytes when this node learns that their leaders have uploaded them. "+
			"If galgo cluster status shows uploads that wait, %s", s.waiting, hasten) + meanwhile
	}
	return "the cold tier evicts what it can; if that is too little, lower the retention of the topics that do not use it, remove other files or enlarge the disk"
}

func (s *Service) publish(p *plan, now time.Time) {
	status := Status{
		Backlog: p.backlog, Borrowed: p.borrowed, Recalling: p.recalling, HasUploads: p.hasUploads, waiting: p.waiting,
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
