package metadata

import (
	"math"
	"slices"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// GroupWrite is the body of schema.OperationGroupWrite, with which a coordinator stores a rebalance
// or commits offsets. It identifies a partition by its consensus group id, and a topic by that of
// its first partition, because those ids are never reused.
//
//	size  field
//	   1  version       1, or 2 if any commit has a transaction
//	 1+n  name
//	   8  after         version of the group; 0: there is none
//	   1  delete        0 or 1
//	   1  rebalanced    1 if a rebalance and subscribers follow
//	24+n  rebalance     as appendRebalance says
//	   4  subscribers   count; each:
//	   8    topic
//	 4+n    members     as appendSubscribers says
//	   4  adoptions     count; each:
//	   8    topic
//	   8    purges      of its first partition
//	   4    group       id of the consumer group
//	   8    generation  of the consumer group
//	   4    offsets     count; each, ascending, as AppendCommittedOffset says
//	   4  commits       count; each:
//	   8    partition
//	   8    purges      of the partition
//	   1    forget      0 or 1
//	18+n    offset      as AppendCommittedOffset says
//	   8    transaction only in version 2
type GroupWrite struct {
	Name string
	// After is the Version of the group that the coordinator based this write on. The write is
	// rejected if the group's Version differs, which fences a deposed coordinator.
	After uint64
	// Delete removes the group and its offsets. The fields below are then ignored.
	Delete bool
	// If Rebalance is not nil, it replaces the group's last rebalance, and Subscribers replaces the
	// members of all the group's subscriptions.
	Rebalance   *Rebalance
	Subscribers []TopicSubscribers
	Adoptions   []Adoption
	Commits     []Commit
}

// TopicSubscribers are the members that read a topic.
type TopicSubscribers struct {
	Topic   uint64
	Members []Subscriber
}

// Adoption moves the offsets of a consumer group from its partitions to the metadata. It is ignored
// if a member has joined or the topic was purged since the offsets were read.
type Adoption struct {
	Topic, Purges uint64
	Group         uint32
	Generation    uint64
	Offsets       []schema.CommittedOffset
}

// Commit stores an offset, or deletes it if Forget is set.
type Commit struct {
	Group, Purges uint64 // of the partition
	Forget        bool
	schema.CommittedOffset
	// Transaction, unless it is 0, is the Begun of an open transaction. The offset is then stored when that commits.
	Transaction uint64
}

// CommitIn returns a Commit for the partition's current purge generation.
func CommitIn(p *Partition, next int64, epoch int32, text string) Commit {
	return Commit{Group: p.Group, Purges: p.PurgeGeneration, CommittedOffset: schema.CommittedOffset{Partition: p.ID, Next: next, Epoch: epoch, Text: text}}
}

// CommitResult is the result of a Commit. The response to a GroupWrite has one byte for each.
type CommitResult uint8

// The results of a Commit.
const (
	CommitDone          CommitResult = iota
	CommitPartitionGone              // the partition was deleted or purged
	CommitGroupOccupied              // the consumer group has members that did not join through the coordinator
	CommitNotAdopted                 // its offsets are still in the partitions
	CommitTooManyGroups              // the topic has too many consumer groups
	CommitRestoring                  // the topic is being restored
	CommitTransactionEnded
	CommitTransactionsFull // see LimitTransactionBytes
	CommitIsQueue          // the topic has a queue with the name of the group
)

// groupWriteTransactional is the version of a GroupWrite with commits of transactions.
const groupWriteTransactional = 2

const (
	groupWriteSizeMin = 1 + 2 + 8 + 1 + 1 + 4 + 4
	commitSizeMin     = 8 + 8 + 1 + stored.CommittedOffsetSizeMin
)

// CommitsSize is about how many bytes the write takes if it has only commits.
func (w *GroupWrite) CommitsSize() int {
	n := groupWriteSizeMin + len(w.Name)
	for i := range w.Commits {
		n += commitSizeMin + len(w.Commits[i].Text)
	}
	return n
}

func (w *GroupWrite) version() uint8 {
	if slices.ContainsFunc(w.Commits, func(c Commit) bool { return c.Transaction > 0 }) {
		return groupWriteTransactional
	}
	return stored.BodyVersion
}

func (w *GroupWrite) Encode() []byte { return w.append(nil) }

func (w *GroupWrite) append(b []byte) []byte {
	version := w.version()
	b = le.AppendUint64(stored.AppendName(append(b, version), w.Name), w.After)
	b = stored.AppendBool(stored.AppendBool(b, w.Delete), w.Rebalance != nil)
	if w.Rebalance != nil {
		b = stored.AppendList(appendRebalance(b, w.Rebalance), w.Subscribers, func(b []byte, r TopicSubscribers) []byte {
			return appendSubscribers(le.AppendUint64(b, r.Topic), r.Members)
		})
	}
	b = stored.AppendList(b, w.Adoptions, func(b []byte, a Adoption) []byte {
		b = le.AppendUint64(le.AppendUint64(b, a.Topic), a.Purges)
		b = le.AppendUint64(le.AppendUint32(b, a.Group), a.Generation)
		return stored.AppendList(b, a.Offsets, stored.AppendCommittedOffset)
	})
	return stored.AppendList(b, w.Commits, func(b []byte, c Commit) []byte {
		b = le.AppendUint64(le.AppendUint64(b, c.Group), c.Purges)
		if b = stored.AppendCommittedOffset(stored.AppendBool(b, c.Forget), c.CommittedOffset); version == groupWriteTransactional {
			b = le.AppendUint64(b, c.Transaction)
		}
		return b
	})
}

// DecodeGroupWrite reads the body of schema.OperationGroupWrite.
func DecodeGroupWrite(body []byte) (GroupWrite, error) {
	r := stored.NewReader("write of a coordinated group", body)
	limitGroupWrite(r, body)
	w := readGroupWrite(r)
	return w, r.End()
}

func limitGroupWrite(r *stored.Reader, body []byte) {
	if len(body) > GroupWriteMax {
		r.Fail(stored.ErrCorrupt, "the body has %d bytes, limit %d", len(body), GroupWriteMax)
	}
}

func readGroupWrite(r *stored.Reader) GroupWrite {
	version := r.VersionUpTo(groupWriteTransactional)
	w := GroupWrite{Name: r.Name(1, NameMax), After: r.Uint64(), Delete: r.Bool()}
	if r.Bool() {
		w.Rebalance = new(readRebalance(r))
		w.Subscribers = stored.ReadList(r, math.MaxUint32, 8+4, func() TopicSubscribers { return TopicSubscribers{r.Uint64(), readSubscribers(r)} })
	}
	w.Adoptions = stored.ReadList(r, math.MaxUint32, 8+8+4+8+4, func() Adoption {
		return Adoption{r.Uint64(), r.Uint64(), r.Uint32(), r.Uint64(), readCommittedOffsets(r, PartitionsMax)}
	})
	w.Commits = stored.ReadList(r, math.MaxUint32, commitSizeMin, func() Commit {
		c := Commit{Group: r.Uint64(), Purges: r.Uint64(), Forget: r.Bool(), CommittedOffset: stored.ReadCommittedOffset(r)}
		if version == groupWriteTransactional {
			c.Transaction = r.Uint64()
		}
		return c
	})
	if r.Err() == nil && version != w.version() {
		r.Fail(stored.ErrVersion, "%d, but no commit has a transaction", version)
	}
	return w
}

// MemberCommit is the body of schema.OperationMemberCommit. It stores an offset for a Member of a
// consumer group whose offsets are in the metadata.
//
//	off  size   field
//	  0     1   version      1
//	  1     8   partition    its consensus group
//	  9     8   purges       of the partition
//	 17     4   group        id of the consumer group
//	 21     8   generation   of the consumer group
//	 29    16   member
//	 45     8   next         offset to read next
//	 53     1   monotone     1: never move back
type MemberCommit struct {
	Partition, Purges uint64
	Group             uint32
	Generation        uint64
	Member            galgo.ClientID
	Next              int64
	Monotone          bool
}

func (c *MemberCommit) Encode() []byte {
	b := le.AppendUint64(le.AppendUint64([]byte{stored.BodyVersion}, c.Partition), c.Purges)
	b = le.AppendUint64(le.AppendUint32(b, c.Group), c.Generation)
	return stored.AppendBool(le.AppendUint64(append(b, c.Member[:]...), uint64(c.Next)), c.Monotone)
}

// DecodeMemberCommit reads the body of schema.OperationMemberCommit.
func DecodeMemberCommit(body []byte) (MemberCommit, error) {
	r := stored.NewReader("commit of a member", body)
	r.Version(stored.BodyVersion)
	c := MemberCommit{r.Uint64(), r.Uint64(), r.Uint32(), r.Uint64(), r.Array16(), int64(r.Uint64()), r.Bool()}
	return c, r.End()
}

// AdmitGroupOperation reports whether the body of a GroupWrite, GroupBatch or MemberCommit decodes, so that it
// may be proposed.
func AdmitGroupOperation(op schema.Operation, body []byte) bool {
	var err error
	switch op {
	case schema.OperationGroupWrite:
		_, err = DecodeGroupWrite(body)
	case schema.OperationGroupBatch:
		_, err = DecodeGroupBatch(body)
	default:
		_, err = DecodeMemberCommit(body)
	}
	return err == nil
}
