package node

// filesOpen bounds the segment files that stay open between uses.
const filesOpen = 512

// fileBudget divides the limit of open files. Clients must not be able to exhaust it, because the
// node stops if a WAL cannot open its next file.
type fileBudget struct {
	connections int // client connections
	segments    int // idle segment files that stay open
	unsynced    int // segments with unsynced writes at which a checkpoint is due; twice as many may keep two files open each
}

// divideFiles gives client connections at most half of the allowed files, unsynced segments a
// quarter, and idle segments an eighth. The rest is for WAL files, segment reads and everything
// else.
func divideFiles(allowed, connections int) fileBudget {
	return fileBudget{
		connections: max(1, min(connections, allowed/2)),
		segments:    max(1, min(filesOpen, allowed/8)),
		unsynced:    max(1, allowed/16),
	}
}
