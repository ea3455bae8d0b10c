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

// Capabilities lists those below, by level. docs/reference/older-clusters.md has a generated copy.
var Capabilities []Capability

func since(level Level, name string) Capability {
	Capabilities = append(Capabilities, Capability{level, name})
	return Capability{level, name}
}

// What each level adds. The state machine replays old logs by this table, so a released row keeps its level for ever.
var (
	Coordination = since(Level2, "a group, a producer id or a topic config of a Kafka client")
	Bundles      = since(Level2, "a bundle of changes")
	EarlySeals   = since(Level2, "the early seal of a segment")

	Transactions       = since(Level3, "a transaction")
	Backups            = since(Level3, "a backup or a restore")
	Compaction         = since(Level3, "compaction")
	CompressedBatches  = since(Level3, "the storage of compressed batches")
	ACLs               = since(Level3, "a change of ACLs or quotas")
	SCRAM              = since(Level3, "SCRAM")
	ManagedCredentials = since(Level3, "a change of another user's credentials")
	ExistingGrants     = since(Level3, "the check that permissions are on existing streams and topics")
	SharedSessions     = since(Level3, "Iggy's protocol 0.12")
	ResourceUpdates    = since(Level3, "an update of single fields")
	ExternalOffsets    = since(Level3, "an offset of an external consumer")
	GroupOwners        = since(Level3, "an owner of a Kafka group")
	GroupQuotas        = since(Level3, "a quota in bytes for Kafka groups")
	MixedGroups        = since(Level3, "a group with both of Kafka's protocols")
	OffsetEpochs       = since(Level3, "an offset epoch")
	PurgeFences        = since(Level3, "a request that names the last purge")
	RaisedPartitions   = since(Level3, "an idempotency key or a shared producer")

	Membership = since(Level4, "a change of nodes or of their replicas")

	Queues           = since(Level5, "a queue")
	Mirrors          = since(Level5, "a mirror")
	Schemas          = since(Level5, "the schema registry")
	SchemaValidation = since(Level5, "schema validation")
	ColdTier         = since(Level5, "the cold tier")
	Gaps             = since(Level5, "a gap in place of lost offsets")
	Generations      = since(Level5, "a durable record of the disks of peers")
	SingleNode       = since(Level5, "a single node that can grow")
	ReplicatedAudit  = since(Level5, "a replicated audit log")
	EnforcedACLs     = since(Level5, "an ACL or a quota with all of Kafka's meaning")
	PartialGrants    = since(Level5, "a change of single permissions")
	LongUserNames    = since(Level5, "a user name of any length")
	BoundCredentials = since(Level5, "access that ends with its credential")
	RecordedLogins   = since(Level5, "a replicated record of HTTP logins")
	ConsumerOwners   = since(Level5, "an owner of a single consumer")
	SharedCharges    = since(Level5, "a charge to each user for its own offsets")
	GroupBatches     = since(Level5, "one operation for the commits of several groups")
	RevertedCommits  = since(Level5, "the revert of an auto-commit")
	Configs          = since(Level5, "a config of a group or a broker")
	StrictTopics     = since(Level5, "a topic with Kafka's defaults, sizes and replication factor")
	ChosenNodes      = since(Level5, "the choice of nodes for new partitions")
	DeletionByID     = since(Level5, "the deletion of a topic by its id")
	CompressedSends  = since(Level5, "a compressed send")
	GatheredWrites   = since(Level5, "the gathered writes of release 0.4.0")
	MovedStaging     = since(Level5, "catching up without a second copy of a segment")
	RemoteRanges     = since(Level5, "a count of the aborted messages on another node")

	SharedOps      = since(Level6, "one operation for the waiting batches of a partition")
	CopiedQueues   = since(Level6, "the copy of a queue by a mirror")
	TieredCopies   = since(Level6, "the local retention of a mirror")
	NativeCopies   = since(Level6, "the ids and header types of messages in a mirror")
	SkippedUploads = since(Level6, "a gap in place of a lost cold segment")
	DeletedQueues  = since(Level6, "a record of deleted queues")
	AutoQueues     = since(Level6, "a topic whose workers create no queues")
	Protection     = since(Level6, "the protection of a topic")
	LenientSchemas = since(Level6, "the config validateNewSchemas")
	Superseding    = since(Level6, "the removal of a deleted version whose schema is registered again")
	OpenDefaults   = since(Level6, "the defaults of a new cluster")
	QueueControls  = since(Level6, "order by key, a pause, an age of dead letters, or cancelling or hurrying a message in a queue")

	ExplicitRules = since(Level7, "a setting in place of a rule that depended on the age of a topic or cluster")
	UniformRules  = since(Level7, "the same rules for all topics, users and tokens")
)

// operationNeeds has the operations that the level above LevelServed adds.
var operationNeeds = map[Operation]Capability{}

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
