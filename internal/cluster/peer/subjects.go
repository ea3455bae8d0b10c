package peer

// A subject is the type of a request between nodes. The numbers are part of the peer protocol, and the package that serves a
// subject defines its bodies. A node that does not know a subject, or cannot serve it yet, responds at once with no bytes.
const (
	// Package router serves these.
	SubjectMetadata       uint8 = 1
	SubjectSend           uint8 = 2
	SubjectStoreOffset    uint8 = 3
	SubjectDeleteOffset   uint8 = 4
	SubjectFresh          uint8 = 5
	SubjectFence          uint8 = 6
	SubjectDeleteRecords  uint8 = 16
	SubjectReadBarrier    uint8 = 17
	SubjectEndTransaction uint8 = 18
	SubjectQueue          uint8 = 19
	SubjectFollowed       uint8 = 21
	SubjectApplied        uint8 = 32 // responds once a given metadata op is applied

	// Package node serves these.
	SubjectSurvey uint8 = 7  // empty; asks for the clock, before a retention pass
	SubjectReport uint8 = 34 // asks for the connections, audit records, load or problems of a node

	SubjectProbe  uint8 = 33 // empty; package connectivity must respond at once
	SubjectBackup uint8 = 35 // see backup.Holder
	SubjectReads  uint8 = 36 // see remote.Server
	SubjectMirror uint8 = 41 // see mirror.Service.HandleCall
	SubjectTier   uint8 = 43 // see tier.Service.HandleCall

	// Package resize serves these.
	SubjectUsage uint8 = 37 // empty; asks for the disk and the partitions of a node
	SubjectList  uint8 = 38 // asks for the list of nodes or of moves
	SubjectElect uint8 = 40 // has a u64 for each partition that the receiver should hand to its preferred node
)
