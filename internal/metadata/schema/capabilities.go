package schema

import (
	"fmt"

	"galgo"
)

// Capability is something that a cluster can do from a level on.
type Capability struct {
	Level Level
	Name  string // the subject of a refusal
}

func since(level Level, name string) Capability { return Capability{level, name} }

// What the state machine must know of each level. It replays old logs by this table, so a released row keeps its level for ever.
var (
	Backups        = since(Level3, "a backup or a restore")
	Compaction     = since(Level3, "compaction")
	ACLs           = since(Level3, "a change of ACLs or quotas")
	SCRAM          = since(Level3, "SCRAM")
	ExistingGrants = since(Level3, "the check that permissions are on existing streams and topics")
	SharedSessions = since(Level3, "Iggy's protocol 0.12")
	GroupOwners    = since(Level3, "an owner of a Kafka group")
	GroupQuotas    = since(Level3, "a quota in bytes for Kafka groups")
	OffsetEpochs   = since(Level3, "an offset epoch")

	Membership = since(Level4, "a change of nodes or of their replicas")

	Queues           = since(Level5, "a queue")
	Mirrors          = since(Level5, "a mirror")
	Schemas          = since(Level5, "the schema registry")
	SchemaValidation = since(Level5, "schema validation")
	ColdTier         = since(Level5, "the cold tier")
	Gaps             = since(Level5, "a gap in place of lost offsets")
	SingleNode       = since(Level5, "a single node that can grow")
	ReplicatedAudit  = since(Level5, "a replicated audit log")
	EnforcedACLs     = since(Level5, "an ACL or a quota with all of Kafka's meaning")
	PartialGrants    = since(Level5, "a change of single permissions")
	LongUserNames    = since(Level5, "a user name of any length")
	BoundCredentials = since(Level5, "access that ends with its credential")
	RecordedLogins   = since(Level5, "a replicated record of HTTP logins")
	ConsumerOwners   = since(Level5, "an owner of a single consumer")
	SharedCharges    = since(Level5, "a charge to each user for its own offsets")
	Configs          = since(Level5, "a config of a group or a broker")
	StrictTopics     = since(Level5, "a topic with Kafka's defaults, sizes and replication factor")

	CopiedQueues   = since(Level6, "the copy of a queue by a mirror")
	DeletedQueues  = since(Level6, "a record of deleted queues")
	AutoQueues     = since(Level6, "a topic whose workers create no queues")
	Protection     = since(Level6, "the protection of a topic")
	LenientSchemas = since(Level6, "the config validateNewSchemas")
	Superseding    = since(Level6, "the removal of a deleted version whose schema is registered again")
	QueueControls  = since(Level6, "order by key, a pause, an age of dead letters, or cancelling or hurrying a message in a queue")

	ExplicitRules    = since(Level7, "a setting in place of a rule that depended on the age of a topic or cluster")
	UniformRules     = since(Level7, "the same rules for all topics, users and tokens")
	GroupCreators    = since(Level7, "the creator of a consumer group, who alone among its readers may delete it")
	WholeChanges     = since(Level7, "a new name together with configs or partitions")
	WholeProtection  = since(Level7, "the protection of a topic's schemas and rules of compaction")
	ReportedLosses   = since(Level7, "telling a group what it has lost in a purge, or in a partition where it has no offset")
	StreamsByACL     = since(Level7, "managing streams and the credentials of all users by ACLs")
	SettledKeys      = since(Level7, "a key hash other than kafka and iggy")
	WholeCopies      = since(Level7, "a mirror or a restore that carries the protection of topics, and a mirror of large queues")
	CopiedLosses     = since(Level7, "a mirror whose copy knows which messages only a queue has kept")
	RestoredLosses   = since(Level7, "a backup that knows which messages only a queue has kept")
	QueueFloors      = since(Level7, "a floor below 64 KiB for a queue that exceeds its share of the memory")
	IDsApart         = since(Level7, "a schema id far from those that stored messages may have")
	EntryCompression = since(Level7, "batches that the node which receives them has compressed")
	IndexedTimes     = since(Level7, "an index of the producers' times")
	RecordBlocks     = since(Level7, "compacted batches in the form of Kafka's records")
	BundledMembers   = since(Level7, "a client that joins or leaves any number of consumer groups, many in one request")
	OneRetention     = since(Level7, "a limit of retention that means the same under each of its names")
)

// operationNeeds has the operations that the level above LevelServed adds.
var operationNeeds = map[Operation]Capability{OperationMoveGroupStart: ReportedLosses, OperationSettleKeys: SettledKeys, OperationStepKeyMove: SettledKeys}

// Has reports whether a cluster at this level has a capability.
func (l Level) Has(c Capability) bool { return l >= c.Level }

// Require returns a *galgo.Error unless the level has a capability.
func (l Level) Require(c Capability) error {
	if l.Has(c) {
		return nil
	}
	return galgo.Errorf(galgo.CodeFeatureUnavailable, "%s", c.Refusal())
}

// CheckOperation returns a *galgo.Error unless the level has an operation.
func (l Level) CheckOperation(op Operation) error { return l.Require(operationNeeds[op]) }

// Refusal is the text of every refusal for a level. A caller that must keep another code than that of Require uses it directly.
func (c Capability) Refusal() string {
	return fmt.Sprintf("%s needs a cluster at level %d; run galgo cluster upgrade", c.Name, c.Level)
}

// For returns the capability under the name of a particular use.
func (c Capability) For(use string) Capability { return Capability{c.Level, use} }
