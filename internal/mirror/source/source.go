// Package source is the contract between a mirror and the cluster that it follows. Package kafkasource implements it over
// Kafka's protocol, and the simulator in memory. All offsets are those that Kafka's clients see.
package source

import (
	"context"
	"errors"
	"slices"
	"time"

	"galgo/internal/api/adminapi"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata/queues"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition/queue"
)

// Config says how to reach a source.
type Config struct {
	Brokers     []string
	Security    adminapi.MirrorSecurity
	Credentials adminapi.MirrorCredentials
	// Thorough has Describe fail unless every broker responds, because the metadata of each may lack the newest topics and partitions.
	Thorough bool
}

// Cluster reads a source, and never writes to it. It is safe for concurrent use. Each call has a timeout of its own. Errors say
// what to do next, and contain no credentials.
type Cluster interface {
	// Describe lists the topics, without Kafka's internal ones. A source hides those that the login may not see, so it asks by
	// name for the known ones that the list lacks. These are left out only if they do not exist.
	Describe(ctx context.Context, known []string) (Description, error)
	// Configs returns the effective configs of each topic.
	Configs(ctx context.Context, topics []string) ([]Configs, error)
	// Offsets returns a bound of each partition, from its present leader.
	Offsets(ctx context.Context, of []Partition, bound Bound) ([]Offset, error)
	// Sizes returns the bytes of one replica of each partition.
	Sizes(ctx context.Context, of []Partition) ([]uint64, error)
	// Groups returns the consumer groups by name. It fails rather than leave out one that the login may see, or a known one.
	Groups(ctx context.Context, q GroupQuery) ([]Group, error)
	// GroupsAtOp is Groups as of one op of the metadata of a galgo source (M10). It returns the op 0 if the source cannot do that.
	GroupsAtOp(ctx context.Context, known []string) (_ []Group, op uint64, _ error)
	// Queues returns the share groups, or the queues of galgo, by name. Like Groups, it leaves out no known one that exists.
	// They have only their part in some sorted topics, and snapshots of at most snapshotMax bytes.
	Queues(ctx context.Context, known, topics []string, snapshotMax int) ([]Queue, error)
	// Ends is Offsets for the high watermarks, with what a galgo source adds. op may be 0.
	Ends(ctx context.Context, of []Partition, op uint64) ([]End, error)
	// ACLs returns all ACLs, or ErrNoAuthorizer.
	ACLs(ctx context.Context) ([]ACL, error)
	// Denials is ACLs for those that deny. A galgo source also identifies their users, and those of some other principals.
	Denials(ctx context.Context, others []string) ([]ACL, Users, error)
	// Schemas reads the registry of a galgo source, or returns ErrNoSchemaExport.
	Schemas(ctx context.Context, r adminapi.SchemaExportRequest) (adminapi.SchemaExport, error)
	// Fetch reads with read_committed, and returns a result for each position. Earlier positions get the bytes first.
	Fetch(ctx context.Context, req FetchRequest) ([]Fetched, error)
	Close()
}

// Description is the metadata of a source, as some of its brokers know it.
type Description struct {
	ClusterID string
	IsGalgo   bool
	Topics    []Topic // by name
}

// Topic is a topic of the source. With an Err it has only a name.
type Topic struct {
	Name    string
	ID      topicname.ID
	Leaders []Leader // by partition
	Err     error
}

// Leader is the broker that serves a partition, or -1, and its leader epoch, or -1.
type Leader struct{ Broker, Epoch int32 }

// Configs are those of one topic.
type Configs struct {
	Values map[string]string
	Set    []string // the names of those that somebody has set, for the topic or for the brokers; sorted
	Err    error
}

// Partition names a partition of the source.
type Partition struct {
	Topic   string
	TopicID topicname.ID
	Index   int32
}

// Bound selects an offset of a partition.
type Bound uint8

// The bounds.
const (
	First         Bound = iota
	HighWatermark       // includes open transactions
)

// Offset is a bound of one partition.
type Offset struct {
	Value uint64
	Err   error
}

// Range has the offsets From to To-1.
type Range = struct{ From, To uint64 }

// End is the high watermark of a partition; see gaps.End.
type End struct {
	Offset
	// Gap is the last one, and GapBefore the end of the one before it.
	Gap       Range
	GapBefore uint64
	Cleaned   uint64 // the highest value if the source has not told it
	Ungrouped uint32 // how many offsets consumers without a group have stored
	Keys      KeyNotes

	Known        bool // the rest is as of the op
	Stable, Next uint64
	Hidden       []Range
}

// KeyNotes is what a topic of the source has noted about hidden keys; see gaps.KeysTag.
type KeyNotes struct {
	MayHide bool
	MovedAt uint64
}

// GroupQuery selects what Cluster.Groups returns.
type GroupQuery struct {
	Known []string
	// Final asks only for the commits in these partitions, but also for Group.Pending and Group.Reads.
	Final []Partition
}

// Group is a consumer group of the source.
type Group struct {
	Name    string
	Commits []Commit // by topic and partition
	// Pending means that a transaction has a commit which is not decided yet.
	Pending bool
	// Reads lists the topics that its members may be reading. If that is unknown, it has those of its commits.
	Reads []string
	// Denied is set if the login may not describe the group. Its commits are then unknown.
	Denied error
}

// Commit is the offset that a group reads next.
type Commit struct {
	Topic     string
	Partition int32
	Offset    uint64
	Text      string
}

// Queue is a share group, or all queues of a name.
type Queue struct {
	Name       string
	HasMembers bool
	Configs    schema.TopicConfigs // those that somebody has set for the group
	Topics     []QueueTopic
	// Lacks says what could not be read. Unless that is only the configs, the queue has no Topics.
	Lacks error
	// Denied means that the cause is a missing right, which does not pass by itself.
	Denied bool
}

// QueueTopic is a Queue in one topic.
type QueueTopic struct {
	Topic      string
	Definition queues.Definition
	Partitions []QueuePartition
}

// QueuePartition has a Snapshot, with native offsets, or else a Start.
type QueuePartition struct {
	Index    int32
	Snapshot *queue.Snapshot
	// All jobs below Start are finished. Kafka moves it only with the acknowledgement after the one that has finished them.
	Start uint64
	// Unknown means that there is neither: the group has not read the partition yet, or the source has failed to find out.
	Unknown bool
	// Lag counts the unfinished jobs, or is negative.
	Lag int64
}

// ErrNoSchemaExport means that the source is galgo 0.5.0.
var ErrNoSchemaExport = errors.New("the source runs release 0.5.0, which serves its schemas only at its registry's port")

// ErrNoAuthorizer means that the broker which was asked checks no ACLs.
var ErrNoAuthorizer = errors.New("a broker of the source runs without an authorizer")

// ACL has the numbers of Kafka's protocol.
type ACL struct {
	Principal, Host, Name                    string
	Resource, Pattern, Operation, Permission int8
}

// Users has a number for each principal that is a user. A later user of the same name has another.
type Users map[string]uint64

// WithoutACL returns the topics that no ACL names.
func WithoutACL(topics []string, all []ACL) []string {
	const onTopic, prefixed = 2, 4
	literal, prefixes := map[string]bool{}, map[string]bool{}
	for _, a := range all {
		switch {
		case a.Resource != onTopic:
		case a.Pattern == prefixed:
			prefixes[a.Name] = true
		default:
			literal[a.Name] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(topics), func(name string) bool {
		covered := literal["*"] || literal[name]
		for end := len(name); end > 0 && !covered; end-- {
			covered = prefixes[name[:end]]
		}
		return covered
	})
}

// FetchRequest reads from one broker. The first batch is returned even if it exceeds the limits.
type FetchRequest struct {
	Broker                int32
	Positions             []Position
	Bytes, PartitionBytes int
	Wait                  time.Duration // for the first byte
	// Native lets a galgo source send batches that only a records.Copier reads.
	Native bool
}

// NoEpoch is the epoch of a copy that has nothing which a truncation could contradict.
const NoEpoch = -1

// Position is the end of a copy.
type Position struct {
	Partition
	LeaderEpoch int32 // as Describe has returned it
	Offset      uint64
	// Epoch identifies the history that the copy belongs to. It is the leader epoch of its last batch, or of the one that was
	// about to follow. A galgo source has none, and gives Fetched.Epoch instead.
	Epoch int64
}

// ErrThrottled is the way in which a source paces a login with a quota. The next request waits for as long as it has asked.
var ErrThrottled = errors.New("a quota of the source holds back the mirror; consumer_byte_rate of its login sets that")

// ErrTruncated means that the source has certainly lost records below a position.
var ErrTruncated = errors.New("the source has lost records that were copied")

// Fetched continues the history of a position, in the topic with its id. If that is not certain, it has only an Err. Each
// error but ErrTruncated may pass, perhaps with another leader.
type Fetched struct {
	Err error
	// First is the first offset. If it is above the position, that is no error, and Records and Stable mean nothing.
	First, Stable uint64
	// Thinned is the offset below which retention may have removed records, although First is lower. ThinnedAt rises each time
	// that it does. Both may be newer than Records; see gaps.Field.
	Thinned, ThinnedAt uint64
	// Epoch is NoEpoch if the batches have their own.
	Epoch   int64
	Records []byte // record batches; the first may begin below the position, and the last may be cut off
	Aborted []Aborted
	Keys    KeyNotes
}

// Aborted is an aborted transaction with records in a response.
type Aborted struct{ Producer, First int64 }
