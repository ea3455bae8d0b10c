package problem

import "galgo/internal/storage/space"

// Kind is a class of problems with the operator's next step.
type Kind struct {
	Class
	Next string
}

// Matches reports whether a problem is of this kind.
func (k Kind) Matches(p Problem) bool { return p.Class == k.Class }

// Kinds lists the kinds that are defined below, the most urgent first. A released code never changes.
var Kinds []Kind

func define(c Class, next string) Kind {
	Kinds = append(Kinds, Kind{c, next})
	return Kind{c, next}
}

func broken(code, next string) Kind   { return define(Class{true, Error, code}, next) }
func degraded(code, next string) Kind { return define(Class{true, Warning, code}, next) }
func advisory(code, next string) Kind { return define(Class{false, Warning, code}, next) }

const (
	checkNode   = "check its process, its log and the network to it; stop no other node meanwhile"
	checkStore  = "galgo backup status shows the attempts, and galgo store check tests the store"
	renew       = "replace its files; the node needs no restart"
	seeMoves    = "galgo cluster moves says what each waits for"
	shrinkQueue = "galgo queue get shows what it holds; let workers finish that, retry or discard dead letters, or delete unused queues, which share its memory"
)

var (
	NoQuorum            = broken("no_quorum", "start the nodes that are down, and check the network between the nodes; if most are lost for good, the last resort is galgo cluster recover")
	SecondCluster       = broken("second_cluster", "clients may be writing to both; stop the nodes of the wrong one, or give each cluster its own shared secret")
	DiskFull            = broken("disk_low", space.Remedy+"; sends then resume by themselves. Retention spares dead letters, which galgo queue list counts")
	Unavailable         = broken("partitions_unavailable", "galgo partition list TOPIC shows their nodes; if those are lost, see galgo cluster recover --help")
	Leaderless          = broken("partitions_leaderless", "if it lasts more than seconds: galgo cluster status --unwell")
	Corruption          = broken("damage_waiting", "galgo cluster status and the node's log name them, and what to do")
	NoRoomToCatchUp     = broken("transfer_without_space", "free disk space, or lower the retention of their topics")
	PeerCertificate     = broken("peer_certificate_invalid", "correct cluster.tls.cert_file or ca_file, and restart no node until then, because it could not rejoin")
	CertificateRejected = broken("certificate_rejected", "correct the files before the node restarts; until then it uses the previous ones")
	CertificateExpired  = broken("certificate_expired", renew)
	BackupOverdue       = broken("backup_overdue", checkStore)
	TierLost            = broken("tier_segments_lost", "put the objects back from a copy or from the versions of the bucket. "+
		"Otherwise galgo partition skip-lost gives up one segment, and galgo topic trim past it also all earlier ones")
	TierUnreadable   = broken("tier_unreadable", "readers of cold messages wait meanwhile; galgo store check on that node tests the store")
	TierWithoutStore = broken("tier_without_store", "give it the store.url that has the cold segments, and restart it")

	NodeUnreachable = degraded("node_unreachable", checkNode)
	NodeStarting    = degraded("node_starting", checkNode)
	NodeStopping    = degraded("node_stopping", checkNode)
	Unknown         = degraded("state_unknown", "if it lasts, check galgo health, the disk and the load of that node; stop no other node meanwhile")
	UnderReplicated = degraded("partitions_under_replicated", "galgo cluster moves shows the copies that are being made; stop no node without galgo node can-stop")
	NodeCatchingUp  = degraded("node_catching_up", "wait, and stop no other node meanwhile; galgo cluster status shows the progress")
	DiskReplaced    = degraded("disk_replaced", "wait, and stop no other node meanwhile; galgo cluster moves shows the copies")
	Behind          = degraded("partitions_behind", "wait, and stop no other node meanwhile; galgo cluster status --unwell shows them")
	NoRedundancy    = degraded("no_redundancy", "copies are made once three nodes are active: galgo node list shows them, and galgo server --join adds one")
	MovesStalled    = degraded("moves_stalled", seeMoves)
	BackupFailed    = degraded("backup_failed", checkStore)
	MirrorStopped   = degraded("mirror_stopped", "galgo mirror status NAME says why, and what to do")
	MirrorBehind    = degraded("mirror_behind", "galgo mirror status NAME shows whether it is paused, stopped or at its rate; an open transaction at the source holds it back too")
	MirrorLacking   = degraded("mirror_lacking", "galgo mirror status NAME says what, and how to get it copied")
	MirrorMisread   = degraded("mirror_schema_conflict", "galgo mirror status NAME names the schemas; make their subjects writable, or delete those here permanently that have their ids or versions")
	TierFailing     = degraded("tier_failing", "it keeps trying; watch its free space, and test the store there with galgo store check")
	SlowReplica     = degraded("replica_slow", "check its disk and its network, or replace it; stop no other node meanwhile")

	// Scripts wait for a healthy cluster, so a state that an operator may choose for good is only advisory.
	TwoNodes           = advisory("no_redundancy", NoRedundancy.Next)
	ExpiryFailed       = advisory("backup_expiry_failed", "galgo store check tests a deletion, and galgo backup create tries again")
	SeriesLeft         = advisory("backup_series_left", "give any copy its own store.url, or it expires your older backups; galgo backup list shows who wrote each")
	TierBacklog        = advisory("tier_backlog", "if that grows, raise store.rate or the bandwidth to the store, or slow the producers")
	TierWithoutBackups = advisory("tier_without_backups", "set backup.interval above 0; only backups can restore cold segments, and free their space in the store")
	DiskLow            = advisory("disk_low", space.Remedy)
	DiskSlow           = advisory("disk_slow", "check the disk and what else uses it, give it more throughput, or add nodes")
	CheckpointFailed   = advisory("checkpoint_failed", `the log record "checkpoint failed" has the error of the disk`)
	CertificateExpires = advisory("certificate_expires", renew)
	TokenExpires       = advisory("token_expires", "give its program a new one from galgo token create NAME EXPIRY --user USER, and then delete the old one")
	IssuerKeys         = advisory("issuer_keys_unavailable", "check the issuer, the network and http.jwt.trusted_issuers; a node that restarts meanwhile refuses its tokens")
	MemoryLow          = advisory("memory_low", "lower system.memory_budget, give the container more, or move other programs away")
	LimitNearlyReached = advisory("limit_nearly_reached", "look up the limit by its name in docs/reference/limits.md, which says how to free or raise it")
	NoFailover         = advisory("no_failover", "add a third node")
	ReplicasMissing    = advisory("replicas_missing", "add nodes; or accept fewer copies with galgo topic update TOPIC --set replicas=1 --set min.insync.replicas=1")
	NodeWaits          = advisory("node_waiting", "galgo node list and galgo cluster moves show the progress")
	LevelOutdated      = advisory("level_outdated", "once you need no way back to an earlier release, run galgo cluster upgrade; to stay at this level, set cluster.level_max")
	StrandedClients    = advisory("clients_without_failover", "restart them before this node stops, or they may hang; galgo client list shows them")
	ACLsNotEnforced    = advisory("acls_not_enforced", "galgo acl report lists the missing ACLs; add those that are needed, and then run galgo acl enforce")
	RestoreDelayed     = advisory("restore_delayed", "it continues when the store is back; galgo store check tests the store, and galgo restore cancel ends the restore")
	RetentionPaused    = advisory("retention_paused", "check that their expiry and size limits keep what you need, then run galgo restore resume-retention")
	RetentionHeld      = advisory("retention_held", "let it catch up, or delete the group, the queue or the offset of a single consumer if nobody needs it; galgo offset list shows all consumers that delay retention")

	// With these a standby still protects its source, and the state of another cluster must not hold up the restarts of this one.
	MirrorTopicDeleted   = advisory("mirror_stopped", MirrorStopped.Next)
	MirrorStrayWrites    = advisory("mirror_stray_writes", "move the producers that still use the source, and send those records again; galgo mirror status NAME names the topics")
	MirrorWaiting        = advisory("mirror_waiting", "galgo mirror status NAME shows the cause; the mirror goes on by itself once that is gone")
	MirrorOmitsTopics    = advisory("mirror_omits_topics", "galgo mirror status NAME says why; remove the cause, or leave them out with galgo mirror update NAME --exclude")
	MirrorHoldsRetention = advisory("mirror_holds_retention", "at the source, discard old dead letters, or let the consumers that delay its retention catch up; if the source is gone, promote the mirror")

	ConsumerLost = advisory("consumer_messages_lost", "the log of the node counts them, and galgo audit shows a purge or a trim; if it was retention, raise that, or run galgo topic update --keep-unread")

	// One user's queue must not hold up the restarts of a cluster.
	QueueCorrupt    = advisory("queue_corrupt", "it goes on when the file is repaired; galgo cluster status names the file, and what to do")
	QueueFull       = advisory("queue_full", shrinkQueue)
	QueueRemoved    = advisory("queue_messages_removed", "galgo queue get counts them; unless that was meant, add workers or raise the retention of the topic")
	JobsMisplaced   = advisory("queue_keys_misplaced", "galgo queue jobs TOPIC QUEUE PARTITION:OFFSET shows the job; give all producers one hash, and let the queue finish such jobs before you send more")
	KeysRespelled   = advisory("queue_key_schemas", "let all producers use one version of the subject TOPIC-key, and delete the others")
	KeysMisplaced   = advisory("keys_misplaced", "give all producers one hash, then delete each such key with galgo produce --tombstone and send it again; or declare your partitioner with galgo topic update --key-hash custom")
	ExportFailed    = advisory("queue_export_failed", "they stay in the queue, which tries again; remove the cause, or set another dead-letter topic")
	QueueNearlyFull = advisory("queue_nearly_full", shrinkQueue)
	QueueBehind     = advisory("queue_behind", "check its workers or add some, or delete the queue if nobody needs it")
	DeadLetters     = advisory("queue_dead_letters", "galgo queue dead shows them with their reasons; then retry or discard them, or redrive those that have moved")
)
