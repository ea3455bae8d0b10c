package sim

// An excuse is a reason for which a check demands less in a run. The coverage counts the runs with each, and the tests fail
// when those become more common, because a fault of galgo could hide behind them.
type excuse string

const (
	excuseOrder      excuse = "prepare order"  // progress is slow, so links stop reordering prepares
	excuseStalls     excuse = "disk stalls"    // disks stop stalling, because that keeps ending the passes of compaction
	excuseSpoiled    excuse = "spoiled state"  // no progress under load is demanded, because a corrupt state may need an operator
	excuseDamaged    excuse = "damaged disk"   // no node is taken out for a transfer, because it may have the last good copy
	excuseOnlyCopy   excuse = "only copy"      // a single node cannot repair a segment, so it need not compact, and neither its files nor a mirror's keys are compared
	excuseDeletion   excuse = "late deletion"  // a deletion of segments is judged by the offsets of a replica that lags
	excuseNoReserve  excuse = "no reserve"     // a start on a full disk fails, because it lacks its reserve or changes the number of shards
	excuseMadeRoom   excuse = "room made"      // segments may be missing, because a transfer has removed them on a full disk
	excuseLostMarker excuse = "no sync marker" // corruption of the last write of a log may pass for a torn write
	excuseRefusal    excuse = "refused disk"   // a node with a corrupt disk does not start
	excuseFatal      excuse = "fatal error"    // a node stops itself after a fault of its disk
	excuseShortLog   excuse = "short log"      // a node with a corrupt disk starts without ops that it had
	excuseVolatile   excuse = "lost tail"      // a single node has lost messages of a topic that waits for no sync
	excuseOwnWord    excuse = "limit lifted"   // a node says that a silent peer or a failed write has suspended a rule of transfers
	excuseLateCommit excuse = "late commit"    // a member drops a commit that protocol 0.11 cannot tell from a seek
	excuseTransfer   excuse = "in transfer"    // a failover may pass over a replica that fetches a checkpoint
	excuseFailedIO   excuse = "failed call"    // a stop, or a read for a backup, fails on a node with a fault of its disk or memory
	excuseLeftFile   excuse = "file left"      // a node whose disk has failed a call keeps a file until its next start
	excuseLostMember excuse = "lost member"    // a disk that was lost or corrupted since counts for the quorum of a new epoch
)

// excusedMax has the most runs in a hundred that may need each excuse. Any change of galgo changes what the seeds reach, so
// each is well above the usual number.
var excusedMax = map[excuse]int{
	excuseOrder: 12, excuseStalls: 3, excuseSpoiled: 16, excuseDamaged: 14, excuseOnlyCopy: 8,
	excuseDeletion: 3, excuseNoReserve: 6, excuseMadeRoom: 4, excuseLostMarker: 3,
	excuseRefusal: 18, excuseFatal: 65, excuseShortLog: 3, excuseVolatile: 10, excuseOwnWord: 5,
	excuseLateCommit: 15, excuseTransfer: 3, excuseFailedIO: 5, excuseLeftFile: 3, excuseLostMember: 4,
}

// excused returns its condition, and counts the run if that holds.
func (w *world) excused(e excuse, condition bool) bool {
	if condition && w.cover.Excuses[string(e)] == 0 {
		w.logf("a check demands less: %s", e)
		count(&w.cover.Excuses, string(e))
	}
	return condition
}
