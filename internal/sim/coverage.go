package sim

import (
	"fmt"
	"io"
	"maps"
	"reflect"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/vsr"
)

// Coverage counts the situations that runs have reached, and so shows what the simulator does not
// test. The field names appear in its output.
type Coverage struct {
	Starts, StartsFailed, Kills, PowerLosses, Stops, GaveUp int
	Refused, Replacements, Healed, LogsRotten               int // refused disks; replaced disks; nodes recovered; WALs corrupted
	HeadsRotten, BodiesRotten, PlacedRotten, HolesFilled    int // corrupted WAL headers, bodies and direct writes; WAL repairs
	FailoverKills, FailoverIsolations, FailoverLinkCuts     int // lasting faults of faultFailover
	FramesCut, FramesLost, FramesRepeated, FramesLate       int

	// Injected faults by name.
	Deeds map[string]int `json:",omitempty"`
	// Frames by kind.
	Frames map[string]int `json:",omitempty"`
	// Crashes at crash points, by name of the crash point.
	Ambushes map[string]int `json:",omitempty"`
	// Scenarios around reassignments, by name.
	MoveScenarios map[string]int `json:",omitempty"`
	// Runs in which a check has demanded less, by excuse.
	Excuses map[string]int `json:",omitempty"`

	// Crashes during a disk job, by what the job was writing.
	DiedInLog, DiedInSegment, DiedAtStart                               int
	DiedInSnapshot, DiedInSuperblock, DiedInPrune                       int // phases of the metadata's checkpoint
	DiedInTable, DiedInFreeing                                          int // phases of the partitions' checkpoint
	SegmentsMended, PollsMended, Forged                                 int // segments repaired; polls that succeeded on a retry; forged batches
	Reshards                                                            int // starts that changed the number of shards
	TornTails                                                           int
	Placed, Vouches                                                     int // WAL records of direct writes and of their syncs, found at starts
	Reused                                                              int // files of dropped segments that were recycled
	Gaps                                                                int // sends that have skipped offsets
	Forgotten                                                           int // lost ops of topics with durability memory
	Traps, Dances, Echoes                                               int // triggers fired; scenarios completed; replayed responses
	ViewChanges, Repairs, Transfers                                     int
	Loads                                                               int // oversize ops that were read again after their commit
	TurnsRefused                                                        int // to oversize ops
	CaughtUpUnderLoad                                                   int // see transferCheck
	Cuts                                                                int // log truncations
	Truncations                                                         int // see vsr.Core.Nacked
	Applied, MetadataApplied                                            int
	Sends, SendsAcked, SendsRepeated, SendsAlreadyStored                int
	Polls, PolledMessages, PollsOfDisk, PollsStale                      int
	PollsDamaged, PollsFailed, Reads, ReadsTimed                        int
	Silences                                                            int // backups whose heartbeats resumed after an election timeout
	LongPauses, LiesRefused                                             int // pauses that need a quorum check; invalid messages rejected
	Offsets, OffsetReads                                                int
	MemberPolls, MemberCommits, MembersFenced, Claims                   int
	KafkaCommits, GroupsBatched, CoordinatorsFenced, Adoptions          int
	RebalanceHandOvers, RebalanceFenced, RebalanceFailovers             int // commits of Kafka members: after another member's; refused; at another node
	RebalanceUpgrades, RebalanceDowngrades, RebalancesSettled           int // Kafka groups that changed their protocol; that were stable in the end
	Forwarded, ForwardsLost                                             int // requests of routers
	Pipelined, ReadBack, SessionsEnded                                  int // by applications
	Binds, LoginsRepeated, SharedChangesRepeated                        int // by applications with shared sessions
	SessionsMoved, SessionsExpired, SessionsForgotten                   int // got another home; ended unused; removed from a partition
	SharedWritesRepeated, WritesTooOld, ExternalOffsets                 int
	StrictSends, StrictRefused                                          int
	Fetches, FetchesWoken, FetchesCancelled, MemberFetches              int
	StaleIncarnations, StaleOwners                                      int // positions that were refused
	GroupsChecked, HandOvers, SegmentsDeleted                           int
	Sequenced, OutOfSequence, Trims                                     int // batches of Kafka producers that were stored, and refused; delete-records ops
	Seals, AllExpired                                                   int // segments that were sealed early; partitions that retention emptied
	SharedOps, SharedInTransactions                                     int // ops with several batches; their batches that belong to transactions
	Compressed                                                          int // committed batches that are stored compressed
	CompressedAtEntry                                                   int // those of them that readers get as they were sent
	TransactionsCommitted, TransactionsAborted, OffsetsInTransactions   int
	ProducersFenced, LateEndsRefused, AbortedRemoved                    int // of transactions; the last counts messages
	AbortedRestored                                                     int // ranges of aborted or open transactions in restored partitions
	EarlyCommitsRead                                                    int // that include a transaction before its end is applied
	Swaps, RewritesOutdated, Compacted, TombstonesRemoved               int // segments replaced; ops that came too late; messages removed
	Oversized, Raises                                                   int // truncations by size; partitions with partition.OpRaise
	OldClustersRaised, CrashesInRaise                                   int // raises of a cluster that this release does not serve; crashes during any raise
	Changes, ChangesAcked, Recreated, Purges, Bundles                   int
	AnsweredFromTable, Evictions, Fenced, Logins                        int
	NotAccepted, NotCommitted, TimeOuts, ConnectionsLost                int
	GateReads, StatesCompared, FilesCompared                            int
	RemoteReads                                                         int // reads that another node has served
	Reconfigurations, Cancellations, Admissions, Inheritances, Removals int
	AllocatorOps, ReconfigurationsCorrupt, ForgedMoves                  int // ops that begin or cancel moves; corrupted reconfigurations; moves of a group with a forged batch
	Successors                                                          int // replicas that have followed another one of their group on the same disk
	PartitionsDescribed, LagsMeasured, RemoteCuts                       int // where partitions are spread; states that a node has kept for the backup of another
	Outvoted                                                            int // replicas whose state a majority contradicted
	SchemasRegistered, SchemasRead, SchemaRefusals                      int
	SchemasRemoved, SchemasRestored                                     int // permanently; ids that were checked for a restored topic
	Recoveries                                                          int // after a lost majority, whose result was checked
	Linearized                                                          int
	Denied, TokensMade, TokensSwept, UsersGone                          int
	UsersChanged, CredentialsManaged                                    int

	Backups, BackupsResumed, CommitsBackedUp                int // recorded; attempts that replaced a running one; commits of the copier in backups
	CutsPurged, CutsTruncated                               int // states that lost their oldest segment during the upload
	BackupsPartial                                          int
	HoldsLate, ManifestsLate, UploadsForged, ObjectsDeleted int
	Restores, RestoresToATime, RestoresWhole, Imports       int // completed restores; ops with batches
	RestoresRemoved                                         int // cancelled or failed
	StoresAway, StoresEmpty, Clones                         int

	TierUploaded, TierCopied, TierAdopted, TierBorrowed          int // segments; the last: adopted from another series
	TierEvicted, TierEvictedEarly, TierRecalled, TierDamaged     int // files
	TierAbandoned                                                int // files that were removed before the checkpoint of their eviction, for which there was no room
	TierLatePurged, TierLateDropped, TierLateRewritten           int // uploads whose segment was gone before their op
	TierLateDeposed, TierLateRepeated                            int // whose node no longer led; whose segment had got another
	TierPowerBefore, TierPowerAfter, TierPowerInRecall           int // before the checkpoint of an eviction; after the removal
	TierBackedUp, TierLostInBackup, TierRepaired, TierForged     int // uploads
	TierDeleted                                                  int // objects
	TierPolls, TierPollsDelayed, TierHistoryPolls, TierRecovered int // served by the store; in an outage; through a broker; after a recovery
	TierOutages, TierThousandsRead                               int

	MirrorCopied, MirrorVerified                     int // records
	MirrorSchemas, MirrorDenials                     int // copied records that need some
	MirrorAborted, MirrorHoles, MirrorSkipped        int // records that were not copied: aborted; compacted; deleted
	MirrorCommits, MirrorTrims, MirrorDropped        int // the last: truncations of copies that follow
	MirrorTruncated, MirrorExpired, MirrorTombstones int // stops
	MirrorTopicsGone, MirrorCopiesDeleted            int
	MirrorPoints, MirrorHidden                       int // checks of a point; records that a promotion has hidden
	MirrorPromoted, MirrorLost                       int // topics

	// Most of these count messages.
	QueueOps, QueueOpsRepeated, QueueOpsForgotten         int // logged; answered or logged again; lost with the power
	QueueDelivered, QueueRemote, QueueScheduled           int // in all; by a node without a replica; with a time of delivery
	QueueAccepted, QueueAcceptedLate, QueueGivenBack      int
	QueueExpired, QueueDied, QueueRevived, QueueDiscarded int
	QueueFormerHolder                                     int // acknowledgements of a message that another worker has by now
	QueueRenewedLate                                      int // by the op in which the lease would have ended
	QueueDisconnectLate                                   int // while the worker has leases on its next connection
	QueueTakerDied                                        int // leases that ran out after their node had died with the messages
	QueueFailovers, QueueClockAhead, QueueClockBack       int // leases that ran out after several new primaries; after a jump
	QueueOldSeek, QueueOldPurge, QueueOldQueue            int // receipts from before a seek, a purge or a deletion
	QueueSkipped                                          int // vanished without a take
	QueueSpared, QueueVanished, QueueGaps, QueueAborted   int // by rewrites; compacted before their turn; skipped by scans
	QueueRemoved, QueueThinned, QueuePinned               int // by retention and deletions; by rewrites for retention; truncations that a queue has cut short
	QueueFragmented, QueueFull                            int // large takes of which every second message failed; accepted at the memory limit
	QueueRestored, QueueExported, QueueCopiedAgain        int // the last: stored copies that another process has sent again
	QueueKeyAdvanced, QueueKeyJoined                      int // after an earlier message of the key; after a delay or a revival
	QueueCancelled, QueueAged, QueueHiddenKeys            int
	QueuesDrained, QueueIdleChecks, QueueThousandsWait    int
}

// countFault counts an injected fault.
func (c *Coverage) countFault(f fault) { count(&c.Deeds, string(f)) }

// countStale counts a refusal of an outdated position.
func (c *Coverage) countStale(code galgo.Code) {
	switch code {
	case galgo.CodeHistoryUnavailable:
		c.StaleIncarnations++
	case galgo.CodeConsumerGroupPartitionNotOwned:
		c.StaleOwners++
	}
}

// frame counts a frame by its kind.
func (c *Coverage) frame(k vsr.MessageKind) {
	count(&c.Frames, k.String())
	switch k {
	case vsr.MessageRepairPrepare:
		c.Repairs++
	}
}

func count(m *map[string]int, key string) {
	if *m == nil {
		*m = map[string]int{}
	}
	(*m)[key]++
}

// countCrash counts a crash by the disk call at which it happened.
func (c *Coverage) countCrash(d *plannedCrash) {
	at := d.hit
	if d.point != "" {
		count(&c.Ambushes, d.point)
	}
	has := func(part string) bool { return strings.Contains(at.Name, part) }
	freeing := at.Op&(memdisk.OpRemove|memdisk.OpRename) != 0
	switch {
	case has("metadata/snapshot") && at.Op == memdisk.OpRemove:
		c.DiedInPrune++
	case has("metadata/snapshot"):
		c.DiedInSnapshot++
	case has("superblock"):
		c.DiedInSuperblock++
	case has("checkpoint"):
		c.DiedInTable++
	case has("wal") && freeing:
		c.DiedInFreeing++
	case has("wal"):
		c.DiedInLog++
	case has("groups/"):
		c.DiedInSegment++
	}
}

// Add adds the counters of o to c.
func (c *Coverage) Add(o *Coverage) {
	into, from := reflect.ValueOf(c).Elem(), reflect.ValueOf(o).Elem()
	for i := range into.NumField() {
		switch f := into.Field(i); f.Kind() {
		case reflect.Int:
			f.SetInt(f.Int() + from.Field(i).Int())
		case reflect.Map:
			for _, key := range from.Field(i).MapKeys() {
				if f.IsNil() {
					f.Set(reflect.MakeMap(f.Type()))
				}
				sum := from.Field(i).MapIndex(key).Int()
				if was := f.MapIndex(key); was.IsValid() {
					sum += was.Int()
				}
				f.SetMapIndex(key, reflect.ValueOf(int(sum)))
			}
		}
	}
}

// Counters returns all counters by name, in a fixed order.
func (c *Coverage) Counters() (all []Counter) {
	v := reflect.ValueOf(c).Elem()
	for i := range v.NumField() {
		name := v.Type().Field(i).Name
		switch f := v.Field(i); f.Kind() {
		case reflect.Int:
			all = append(all, Counter{name, int(f.Int())})
		case reflect.Map:
			m := f.Interface().(map[string]int)
			for _, key := range keysOf(name) {
				all = append(all, Counter{name + "/" + key, m[key]})
			}
		}
	}
	return all
}

// Counter is one counter of a Coverage.
type Counter struct {
	Name  string
	Count int
}

// keysOf lists all keys that a map of Coverage can have, including those with a count of 0.
func keysOf(field string) (keys []string) {
	switch field {
	case "Deeds":
		for _, d := range newNemesis(&world{plan: plan{faults: everyFault()}}).injectors {
			keys = append(keys, string(d.fault))
		}
		keys = append(keys, string(faultHoles))

		keys = append(keys, string(faultSpoil), string(faultTail), string(faultFull), string(faultSlowDisk))
		return append(keys, string(faultFork), string(faultStray), string(faultAstray), string(faultDecay), string(faultDoubt))
	case "Excuses":
		for _, e := range slices.Sorted(maps.Keys(excusedMax)) {
			keys = append(keys, string(e))
		}
		return keys
	case "Ambushes":
		return crashPointNames()
	case "MoveScenarios":
		return moveScenarioNames()
	}
	for k := vsr.MessageSuspect; k <= vsr.MessageHeaders; k++ {
		if k.String() != "unknown" {
			keys = append(keys, k.String())
		}
	}
	return keys
}

func everyFault() map[fault]bool {
	all := map[fault]bool{}
	for _, f := range allFaults {
		all[f] = true
	}
	return all
}

// Print writes the counters in columns.
func (c *Coverage) Print(w io.Writer) {
	const columns, width = 4, 32
	for i, counter := range c.Counters() {
		cell := fmt.Sprintf("%-22s %8d", counter.Name, counter.Count)
		if i%columns == columns-1 {
			fmt.Fprintln(w, cell)
		} else {
			fmt.Fprintf(w, "%-*s  ", width, cell)
		}
	}
	fmt.Fprintln(w)
}
