package backend

// Load is what a node uses and has served, as it reports it to the other nodes. Sizes are in bytes and times in µs. A
// value that the system does not report is 0.
type Load struct {
	Time, StartTime                             uint64 // by the clock of the node
	DiskFree, DiskTotal                         uint64
	MemoryProcess, MemoryAvailable, MemoryTotal uint64
	Clients                                     uint64
	MessagesIn, BytesIn                         uint64 // since the start
	MessagesOut, BytesOut                       uint64
}
