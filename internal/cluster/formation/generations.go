package formation

import "slices"

// Start is one start of a node on a disk. The generation of a disk is a durable number that only rises: a start sets it to
// the boot number, and the process then counts it up while it works. So the disk has never had a generation between Found
// and Boot, and a peer that has seen one has seen another copy of the disk.
type Start struct{ Found, Boot uint64 }

// StartsMax limits the starts that a disk remembers, and tells in a handshake.
const StartsMax = 1024

// Starts are the latest starts on a disk, from the oldest on. Any may be missing.
type Starts []Start

// With adds a start. It drops those that ended before their boot number was durable, because the disk may yet get the
// generations that they would have skipped.
func (all Starts) With(next Start) Starts {
	all = append(slices.DeleteFunc(slices.Clone(all), func(s Start) bool { return s.Boot > next.Found }), next)
	return all[max(0, len(all)-StartsMax):]
}

func (all Starts) skipped(generation uint64) bool {
	return slices.ContainsFunc(all, func(s Start) bool { return s.Found < generation && generation < s.Boot })
}

// LastSeen is what a node remembers of another one.
type LastSeen struct {
	Boot       uint64 // the highest with which that node has taken part
	Disk       [16]byte
	Generation uint64 // the highest that it has told of Disk
}

// Note records a generation that a process has made durable, unless a later process of its node is known.
func (s *LastSeen) Note(disk [16]byte, boot, generation uint64) {
	if boot >= s.Boot {
		*s = LastSeen{boot, disk, max(generation, s.GenerationOf(disk))}
	}
}

// GenerationOf returns the highest generation that a disk is known to have had, or 0.
func (s *LastSeen) GenerationOf(disk [16]byte) uint64 {
	if disk != s.Disk {
		return 0
	}
	return s.Generation
}

// Verdict is the result of Judge.
type Verdict uint8

// The verdicts.
const (
	Current      Verdict = iota
	OutdatedBoot         // The node runs twice, or its clock has gone back.
	OutdatedDisk         // The disk lacks something that it has had.
)

// Judge compares a process that takes part, with Boot and Last of its Step, to the earlier ones of its node. A node tells
// only durable numbers, so no crash can make its disk look outdated.
func (s *LastSeen) Judge(disk [16]byte, boot, last uint64, starts Starts) Verdict {
	switch known := s.GenerationOf(disk); {
	case boot == s.Boot:
		return Current
	case last < known || starts.skipped(known):
		return OutdatedDisk
	case boot < s.Boot:
		return OutdatedBoot
	case last < s.Boot:
		return OutdatedDisk
	}
	return Current
}
