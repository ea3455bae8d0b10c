// Package formation has the rules by which a node founds a cluster, joins one, or replaces a lost disk, and by which
// nodes recognize an empty, reverted or cloned disk. They are pure functions: package node reads the disk and carries
// out the steps, and package peer carries the reports. docs/internals/decisions/0018 explains why they are safe.
package formation

// Phase is a node's progress in joining its cluster. The numbers are sent to peers.
type Phase uint8

// The phases. A node that has not joined has made no promises to other nodes.
const (
	Empty     Phase = iota // The data directory was never formatted.
	Formatted              // The data directory is formatted.
	Joined                 // The node takes part in consensus, and may have voted or acknowledged ops.
)

// String returns the name of the phase.
func (p Phase) String() string {
	return [...]string{"empty", "formatted", "joined", "unknown"}[min(p, Joined+1)]
}

// Disk is what a data directory says.
type Disk struct {
	Formatted     bool
	Used          bool   // A replica has stored something. It matters only while Generation is 0.
	Generation    uint64 // See Start. It is 0 if the disk has never taken part.
	Asked         bool   // It has asked to be admitted.
	Admitted      bool   // A running cluster has admitted it, so it is no founder's.
	Outdated      bool   // A peer has found it to be an old copy.
	SecondCluster bool   // Its cluster was stopped as a second one; see Collision.
}

// Phase returns the phase of a node that does not take part yet.
func (d Disk) Phase() Phase {
	if d.Formatted {
		return Formatted
	}
	return Empty
}

// Flags are what the operator says.
type Flags struct {
	Founders int  // the nodes that the settings list, with this one
	Join     bool // The settings name nodes to ask for admission.
	Replace  bool
	MayFound bool // An empty node that lists no other may found a cluster.
}

// Peer is what another founder has reported to this process.
type Peer struct {
	Connected bool
	Accepted  bool // It has accepted this node, and so has told the boot number that it knows.
	Phase     Phase
}

// Reports are what a process has learned since its start. Older ones would prove nothing.
type Reports struct {
	Started  uint64 // the time of the start, in µs
	Random   uint64
	Peers    []Peer
	BootSeen uint64 // the highest boot number of this node that a peer knows
	Refused  bool   // A cluster that admits its disks has refused this one, or has dialed it while it was empty.
	Denied   bool   // The request to be admitted was denied.
	Inherits bool   // The response was that the disk takes the id of the lost one.
	Listened bool   // Every running node has had the time to dial this one.
}

// Action is what a node does next.
type Action uint8

// The actions. After one that is neither TakePart, Replace nor a refusal, the node calls Next again.
const (
	Wait     Action = iota // for more reports
	Ask                    // to be admitted
	Format                 // the disk
	Replace                // Format the disk as one that does not know its former votes, and take part.
	TakePart               // Make Step.Boot durable, and then report the phase Joined.

	RefuseOutdated // The node also records that on the disk, because the peer that knows may be down next time.
	RefuseSecondCluster
	RefuseBootLost
	RefuseUnfinished
	RefuseNotAdmitted
	RefuseEmpty
	RefuseNothingToReplace
	RefuseToFound
)

// Step is the result of Next.
type Step struct {
	Action Action
	// Boot is the boot number of the process, and Last the generation that it reports to have found.
	Boot, Last uint64
}

// bootSpread limits the random part of a boot number. It is 66 ms, so that restarts do not outrun the clock, from which
// a replacement of the disk takes its number.
const bootSpread = 1 << 16

// Next decides what a node does that does not take part yet.
func Next(d Disk, f Flags, r Reports) Step {
	s := Step{Action: action(d, f, r), Boot: max(r.Started, d.Generation+1, r.BootSeen+1), Last: d.Generation}
	if r.Started <= d.Generation { // A copy would otherwise count through the very generations that its original has had.
		s.Boot += r.Random % bootSpread
	}
	if s.Action == Replace || s.Action == TakePart && d.Generation == 0 && (d.Admitted || f.Founders > 1) {
		s.Last = s.Boot - 1 // A new disk owes nothing to the boots of a former one with its node id.
	}
	return s
}

func action(d Disk, f Flags, r Reports) Action {
	switch {
	case d.Outdated:
		return RefuseOutdated
	case d.SecondCluster:
		return RefuseSecondCluster
	case d.Formatted && (d.Generation > 0 || f.Founders == 1 && !d.Admitted): // A single node has stored no boot number.
		return TakePart
	case d.Generation > 0 || d.Used:
		return RefuseBootLost
	case d.Admitted && d.Formatted:
		return TakePart
	case d.Admitted:
		return Format
	case d.Formatted:
		return whileFormatted(f, r)
	case r.Inherits && !r.Refused && r.count(func(p Peer) bool { return p.Accepted }) == 0: // It needs the last generation of that id.
		return Wait
	case r.Inherits:
	case f.Join && r.Denied:
		return RefuseNotAdmitted
	case r.Denied: // A cluster with fixed members admits nobody, and takes the disk as that of its founder.
	case f.Join || f.Replace && f.Founders > 1:
		return Ask
	case d.Asked:
		return RefuseUnfinished
	}
	return whileEmpty(f, r)
}

func whileEmpty(f Flags, r Reports) Action {
	begun := r.count(func(p Peer) bool { return p.Phase == Joined }) > 0
	switch {
	case (r.Refused || begun) && !f.Replace:
		return RefuseEmpty
	case r.Refused:
		return RefuseNotAdmitted
	case begun:
		return Replace
	case f.Founders == 1 && !f.MayFound:
		return RefuseToFound
	case f.Founders == 1 && !r.Listened: // Its settings do not name the nodes that may have joined it.
		return Wait
	case r.count(func(Peer) bool { return true }) < f.Founders-1:
		return Wait
	case f.Replace:
		return RefuseNothingToReplace
	}
	return Format
}

func whileFormatted(f Flags, r Reports) Action {
	switch {
	case r.Refused:
		return RefuseNotAdmitted
	case r.BootSeen > 0: // The disk was copied before its first boot.
		return RefuseOutdated
	case r.count(func(p Peer) bool { return p.Accepted && p.Phase >= Formatted }) < f.Founders-1:
		return Wait
	}
	return TakePart
}

// count counts the connected peers that match.
func (r Reports) count(matches func(Peer) bool) (n int) {
	for _, p := range r.Peers {
		if p.Connected && matches(p) {
			n++
		}
	}
	return n
}
