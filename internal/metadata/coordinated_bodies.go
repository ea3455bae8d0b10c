package metadata

import (
	"math"
	"slices"

	"galgo"
	"galgo/internal/metadata/schema"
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
//	   4    offsets     count; each, ascending, as appendCommittedOffset says
//	   4  commits       count; each:
//	   8    partition
//	   8    purges      of the partition
//	   1    forget      0 or 1
//	18+n    offset      as appendCommittedOffset says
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
	Offsets       []CommittedOffset
}

// Commit stores an offset, or deletes it if Forget is set.
type Commit struct {
	Group, Purges uint64 // of the partition
	Forget        bool
	CommittedOffset
	// Transaction, unless it is 0, is the Begun of an open transaction. The offset is then stored when that commits.
	Transaction uint64
}

// CommitIn returns a Commit for the partition's current purge generation.
func CommitIn(p *Partition, next int64, epoch int32, text string) Commit {
	return Commit{Group: p.Group, Purges: p.PurgeGeneration, CommittedOffset: CommittedOffset{p.ID, next, epoch, text}}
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
)

// groupWriteTransactional is the version of a GroupWrite with commits of transactions.
const groupWriteTransactional = 2

const (
	groupWriteSizeMin = 1 + 2 + 8 + 1 + 1 + 4 + 4
	commitSizeMin     = 8 + 8 + 1 + committedOffsetSizeMin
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
	return internalVersion
}

func (w *GroupWrite) Encode() []byte { return w.append(nil) }

func (w *GroupWrite) append(b []byte) []byte {
	version := w.version()
	b = le.AppendUint64(appendName(append(b, version), w.Name), w.After)
	b = appendBool(appendBool(b, w.Delete), w.Rebalance != nil)
	if w.Rebalance != nil {
		b = appendList(appendRebalance(b, w.Rebalance), w.Subscribers, func(b []byte, r TopicSubscribers) []byte {
			return appendSubscribers(le.AppendUint64(b, r.Topic), r.Members)
		})
	}
	b = appendList(b, w.Adoptions, func(b []byte, a Adoption) []byte {
		b = le.AppendUint64(le.AppendUint64(b, a.Topic), a.Purges)
		b = le.AppendUint64(le.AppendUint32(b, a.Group), a.Generation)
		return appendList(b, a.Offsets, appendCommittedOffset)
	})
	return appendList(b, w.Commits, func(b []byte, c Commit) []byte {
		b = le.AppendUint64(le.AppendUint64(b, c.Group), c.Purges)
		if b = appendCommittedOffset(appendBool(b, c.Forget), c.CommittedOffset); version == groupWriteTransactional {
			b = le.AppendUint64(b, c.Transaction)
		}
		return b
	})
}

// DecodeGroupWrite reads the body of schema.OperationGroupWrite.
func DecodeGroupWrite(body []byte) (GroupWrite, error) {
	r := &reader{part: "write of a coordinated group", b: body}
	r.limitGroupWrite()
	w := r.groupWrite()
	return w, r.end()
}

func (r *reader) limitGroupWrite() {
	if len(r.b) > GroupWriteMax {
		r.fail(ErrCorrupt, "the body has %d bytes, limit %d", len(r.b), GroupWriteMax)
	}
}

func (r *reader) groupWrite() GroupWrite {
	version := r.versionUpTo(groupWriteTransactional)
	w := GroupWrite{Name: r.name(1, NameMax), After: r.u64(), Delete: r.bool()}
	if r.bool() {
		w.Rebalance = new(r.rebalance())
		w.Subscribers = readList(r, math.MaxUint32, 8+4, func() TopicSubscribers { return TopicSubscribers{r.u64(), r.subscribers()} })
	}
	w.Adoptions = readList(r, math.MaxUint32, 8+8+4+8+4, func() Adoption {
		return Adoption{r.u64(), r.u64(), r.u32(), r.u64(), r.committedOffsets(PartitionsMax)}
	})
	w.Commits = readList(r, math.MaxUint32, commitSizeMin, func() Commit {
		c := Commit{Group: r.u64(), Purges: r.u64(), Forget: r.bool(), CommittedOffset: r.committedOffset()}
		if version == groupWriteTransactional {
			c.Transaction = r.u64()
		}
		return c
	})
	if r.err == nil && version != w.version() {
		r.fail(ErrVersion, "%d, but no commit has a transaction", version)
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
	b := le.AppendUint64(le.AppendUint64([]byte{internalVersion}, c.Partition), c.Purges)
	b = le.AppendUint64(le.AppendUint32(b, c.Group), c.Generation)
	return appendBool(le.AppendUint64(append(b, c.Member[:]...), uint64(c.Next)), c.Monotone)
}

// DecodeMemberCommit reads the body of schema.OperationMemberCommit.
func DecodeMemberCommit(body []byte) (MemberCommit, error) {
	r := &reader{part: "commit of a member", b: body}
	r.version(internalVersion)
	c := MemberCommit{r.u64(), r.u64(), r.u32(), r.u64(), r.array16(), int64(r.u64()), r.bool()}
	return c, r.end()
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
