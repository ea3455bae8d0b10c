package metadata

import (
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
	"galgo/internal/metadata/topology"
	"galgo/internal/metadata/txn"
)

// state is the result of applying the metadata log. Its tables are copy-on-write B-trees of
// immutable values, so it is copied in O(1). Snapshots hold only the records of the tables; Decode
// rebuilds their indexes.
type state struct {
	applied   uint64 // op of the last input; 0 before the first
	timestamp uint64 // µs, of the last input
	settings  Settings
	// level is the feature level, which decides the effect of operations and the version of
	// snapshots. id is set when the level is first raised.
	level schema.Level
	id    ClusterID
	// rooted is set by Bootstrap. Before that there is no user and no session.
	rooted bool
	// firstLevel is Level6 if Bootstrap ran at that level, until the next raise. Otherwise it is 0.
	firstLevel schema.Level
	// revision grows with each op that makes, deletes, purges or truncates partitions, deletes a
	// consumer group, hands partitions over, or ends memberships with their session. New partitions
	// are marked with it.
	revision uint64

	users       userTable
	principals  policy.Table
	clients     clientTable
	catalog     catalog
	groups      groupTable
	coordinated coordinatedTable
	consumers   consumerOwners
	configs     ConfigTable

	transactions txn.Table
	registry     subjects.Table
	queues       queues.Table
	mirrors      mirrors.Table

	backups Backups
	restore restoreTable
	audit   auditTable

	topology topology.Table
	balance  Balance

	// origin is that of the op which is being applied, or of the requests for which a view is. It is not stored.
	origin RequestOrigin
}

func newState() state {
	return state{
		level:       schema.Level2,
		users:       newUserTable(),
		principals:  policy.New(),
		clients:     newClientTable(),
		catalog:     newCatalog(),
		groups:      newGroupTable(),
		coordinated: newCoordinatedTable(),
		consumers:   newConsumerOwners(),
		configs:     ConfigTable{newTable[string, *ConfigSet](), cow.New[uint64, int]()},
		restore:     newRestoreTable(),
		audit:       newAuditTable(),
		topology:    topology.New(),

		transactions: txn.New(),
		registry:     subjects.New(),
		queues:       queues.New(),
		mirrors:      mirrors.New(),
	}
}

func (s *state) copied() state {
	c := *s
	c.users = s.users.copied()
	c.principals = s.principals.Clone()
	c.clients = s.clients.copied()
	c.catalog = s.catalog.copied()
	c.groups = s.groups.copied()
	c.coordinated = s.coordinated.copied()
	c.consumers = s.consumers.copied()
	c.configs = ConfigTable{cow.Clone(s.configs.sets), cow.Clone(s.configs.owned)}
	c.transactions = s.transactions.Clone()
	c.registry = s.registry.Clone()
	c.queues = s.queues.Clone()
	c.mirrors = s.mirrors.Clone()
	c.restore = s.restore.copied()
	c.audit = s.audit.copied()
	c.topology = s.topology.Clone()
	return c
}

// Settings are the settings that must be equal on all nodes, because the results of operations depend
// on them. Only schema.OperationConfigure changes them.
type Settings struct {
	// ClientsMax bounds the client table: ClientsMin .. ClientsMax.
	ClientsMax uint32
	// TokensMax bounds the personal access tokens of a user, 0 .. TokensMax.
	TokensMax uint32
}
