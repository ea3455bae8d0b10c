// Package datadir formats and checks the data directory of a node, and maintains the second copies of the files that
// no peer can supply. Its functions do blocking I/O.
//
// Startup calls [RepairFromCopies], then [Format], then opens the shards, and finally calls [RenewCopies]. A directory
// that belongs to another node or lacks a file is refused with one of the errors of this package. It is never formatted
// again.
package datadir
