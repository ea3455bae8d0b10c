package sim

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"sort"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
	"galgo/internal/vsr"
	"galgo/internal/vsr/membership"
)

// model is the state that every replica must have. It learns each op from the first replica that
// applies it, and all others must apply the same op. It computes the contents of partitions with
// its own code. For the metadata it runs another instance of the production state machine.
type model struct {
	w      *world
	groups map[vsr.GroupID]*groupModel
	order  []*groupModel // in order of their first op

	// epochs has the members of each epoch of the groups that were placed by the metadata, or have been reconfigured.
	epochs map[vsr.GroupID][]membership.List

	metadata *metadata.Machine
	results  []metadataResult // by op - 1
	users    userLedger
	kafka    kafkaLedger
	sessions sessionLedger

	transactions transactionLedger

	partitionsMax uint32                     // the most partitions that any topic has had
	endedEpochs   map[partitionNumber]uint32 // see checkEpochs
}

// groupModel is the log of one group, and the state that results from it.
type groupModel struct {
	raised bool // partition.OpRaise is committed
	id     vsr.GroupID
	chosen []fingerprint // by op - 1

	compaction  compactionModel
	imports     importModel
	copy        *copyModel // nil unless a mirror has created it
	gaps        gapModel
	uploads     []*uploadedSegment
	queues      partitionQueues
	sends       []storedSend
	purges      []storedPurge
	truncations []storedTruncation
	deletions   map[uint64]requestedDeletion // of segments, by its offset
	offsets     map[consumerKey][]storedOffset
	fences      map[uint32][]ownerFence // by consumer group
	next        uint64                  // offset of the next message
	time        uint64
	acked       vsr.Op // the highest op that was acknowledged to a client
	acks        []timedOp
	due         vsr.Op      // acknowledged so long ago that every read must include it
	viewStarts  []viewStart // by view

	volatile       bool // durability memory: a single node may lose the last ops in a power loss
	forgot         bool // it has lost ops in that way
	recordsDeleted bool // its first offset may be inside a segment

	transactional bool                 // It has had a transaction.
	ends          map[uint64]storedEnd // by the op that began the transaction
}

// fingerprint identifies a prepare without relying on the production code's checksums.
type fingerprint struct {
	identity vsr.Identity
	bytes    uint64
}

func (i fingerprint) String() string { return fmt.Sprintf("%v (%08x)", i.identity, i.bytes>>32) }

func fingerprintOf(p *vsr.Prepare) fingerprint {
	var head [vsr.HeaderSize]byte
	p.PutHeader(head[:])
	sum := crc32.Update(crc32.Checksum(head[:], castagnoli), castagnoli, p.Body)
	return fingerprint{p.Identity, uint64(sum)<<32 | uint64(len(p.Body))}
}

type storedSend struct {
	op         vsr.Op
	generation uint64
	base       uint64
	taken      int64  // see takenAt
	time       uint64 // the server's timestamp
	size       uint64 // bytes
	checksum   uint64
	begun      uint64 // of its transaction, or 0
	send       *sendRecord
}

type storedPurge struct {
	op         vsr.Op
	generation uint64
}

type consumerKey struct {
	kind galgo.ConsumerKind
	key  uint32
}

// storedOffset is a consumer's offset, and the op that stored it.
type storedOffset struct {
	op    vsr.Op
	value uint64
	set   bool
	by    galgo.ClientID
}

// ownerFence records the op at which a member of a consumer group fenced earlier owners of the
// partition. since is the member's owner epoch.
type ownerFence struct {
	op    vsr.Op
	since uint64
}

// metadataResult is the result of a metadata op.
type metadataResult struct {
	client    galgo.ClientID
	request   uint64
	operation schema.Operation // as logged; see schema.Logged
	time      int64            // when it was first applied anywhere
	output    metadata.Output
	hash      uint64 // of the state after it
}

func newModel(w *world) *model {
	return &model{w: w, groups: map[vsr.GroupID]*groupModel{}, epochs: map[vsr.GroupID][]membership.List{}, metadata: metadata.New(), users: newUserLedger(), kafka: newKafkaLedger(), sessions: newSessionLedger(w), transactions: newTransactionLedger(), endedEpochs: map[partitionNumber]uint32{}}
}

func (m *model) group(id vsr.GroupID) *groupModel {
	g := m.groups[id]
	if g == nil {
		g = &groupModel{id: id, offsets: map[consumerKey][]storedOffset{}, fences: map[uint32][]ownerFence{}}
		m.groups[id] = g
		m.order = append(m.order, g)
	}
	return g
}

// head returns the last op that any replica has applied.
func (g *groupModel) head() vsr.Op { return vsr.Op(len(g.chosen)) }

// applies is called before a replica applies an op. It checks that all replicas apply the same ops
// in order.
func (m *model) applies(n *node, p *vsr.Prepare) {
	g := m.group(p.Group)
	m.w.cover.Applied++
	if was, ok := n.applied[p.Group]; ok && p.Op != was+1 && !n.installed(p.Group, p.Op) {
		m.w.fail("order", "node %d applies op %d of group %d after op %d", n.id, p.Op, p.Group, was)
	}
	n.applied[p.Group] = p.Op
	switch head := g.head(); {
	case p.Op == 0 || p.Op > head+1:
		m.w.fail("order", "node %d applies op %d of group %d, but no replica has applied op %d", n.id, p.Op, p.Group, head+1)
	case p.Op <= head:
		if was, is := g.chosen[p.Op-1], fingerprintOf(p); was != is {
			m.w.fail("agreement", "node %d applies %v at op %d of group %d, where %v was applied before", n.id, is, p.Op, p.Group, was)
		}
	default:
		g.chosen = append(g.chosen, fingerprintOf(p))
		m.w.upgrader.checkCommit(n, p)
		before := m.metadata.View()
		if p.Operation == vsr.OperationReconfigure {
			m.learnReconfiguration(n, g, p)
		}
		m.learn(g, p)
		m.w.upgrader.raised(before.Level())
		if m.w.backups != nil {
			m.w.backups.check.learn(p, before)
		}
	}
}

// learn applies an op to the model when it is first seen.
func (m *model) learn(g *groupModel, p *vsr.Prepare) {
	if p.Group == vsr.MetadataGroup {
		m.learnMetadata(p)
		return
	}
	if !g.raised && p.Operation != partition.OpRaise && p.Operation != vsr.OperationReconfigure {
		m.w.fail("level", "op %d of group %d has operation %d, and precedes the partition's raise", p.Op, g.id, p.Operation)
	}
	if p.Operation == partition.OpSends {
		m.learnSends(g, p)
		return
	}
	var err error
	switch p.Operation {
	case partition.OpImport, partition.OpImported, partition.OpAdopt, partition.OpSource:
		err = m.learnImport(g, p)
	case partition.OpSend:
		m.checkNotRestoring(g.id, "a send")
		if g.copy != nil {
			m.w.mirrors.checkSend(g, p)
		}
		m.learnGap(g, p)
		err = m.learnSend(g, p)
	case partition.OpUploaded:
		err = m.w.tier.uploads.learn(g, p)
	case partition.OpHistory:
		err = m.learnHistory(g, p)
	case partition.OpStoreOffset:
		m.checkNotRestoring(g.id, "an offset")
		var s partition.StoreOffset
		if s, err = partition.DecodeStoreOffset(p.Body); err == nil {
			m.learnStore(g, p, s)
		}
	case partition.OpDeleteOffset:
		var d partition.DeleteOffset
		if d, err = partition.DecodeDeleteOffset(p.Body); err == nil {
			m.sessions.learnWrite(g, p, d.OwnerEpoch, g.delete(p.Op, d))
		}
	case partition.OpFence:
		var c partition.Fence
		if c, err = partition.DecodeFence(p.Body); err == nil {
			g.fence(p.Op, galgo.ConsumerGroup, c.Key, c.OwnerEpoch)
		}
	case partition.OpPurgeMessages:
		err = m.learnPurge(g, p)
	case partition.OpDeleteRecords:
		err = m.learnDeleteRecords(g, p)
	case partition.OpEndTransaction:
		err = m.learnEnd(g, p)
	case partition.OpRaise:
		g.raised = true
		m.w.cover.Raises++
	case partition.OpForgetSessions:
		err = m.sessions.learnForgotten(g, p)
	case partition.OpRewrite:
		err = m.learnRewrite(g, p)
	case partition.OpRewritten:
		err = m.learnRewritten(g, p)
	case partition.OpSeal:
		m.w.cover.Seals++
		_, err = partition.DecodeSeal(p.Body)
	case partition.OpTruncate:
		var upTo uint64
		if upTo, err = partition.DecodeTruncate(p.Body); err == nil {
			m.truncate(g, p.Op, upTo)
		}
	}
	if err != nil {
		m.w.fail("log", "op %d of group %d: %v", p.Op, p.Group, err)
	}
}

func (m *model) learnMetadata(p *vsr.Prepare) {
	m.w.cover.MetadataApplied++
	before := m.metadata.View()
	out := m.metadata.Apply(metadata.Input{
		Op: uint64(p.Op), Timestamp: p.Timestamp, Operation: schema.Operation(p.Operation), Client: p.Client,
		Session: p.Session, Request: p.Request, RequestSum: p.RequestSum, User: p.User, Body: p.Body,
	})
	m.learnUsers(p, before, &out)
	m.kafka.learn(m, p, before, &out)
	m.sessions.learn(p, before, m.metadata.View())
	m.w.schemas.learn(p, before, m.metadata.View())
	m.w.queues.noteHiddenKeys(m.metadata.View())
	for _, change := range out.Changes {
		m.checkEpochs(before, change)
		m.learnAssignment(before, change)
		switch change.Kind {
		case metadata.GroupCreated:
			m.groupMade(change.Group)
			m.partitionsMax = max(m.partitionsMax, change.Partition+1)
		case metadata.GroupTruncated:
			g := m.group(vsr.GroupID(change.Group))
			if g.requestDeletion(change.Below, m.w.nodes); g.copy != nil && !before.IsMirroredGroup(change.Group) {
				g.copy.deletedBelow = max(g.copy.deletedBelow, change.Below)
			}
		}
	}
	if m.w.mirrors != nil {
		m.w.mirrors.learn(p, before, &out)
	}
	if p.Operation == uint8(schema.OperationRestore) {
		m.w.backups.restores.check.learn(before, m.metadata.View(), out.Changes)
	}
	if p.Operation == uint8(schema.OperationCompleteGroupRevocation) {
		m.w.cover.HandOvers++
	}
	m.w.checks.groups(m.metadata.View())
	m.results = append(m.results, metadataResult{p.Client, p.Request, schema.Operation(p.Operation), m.w.now, out, hashOf(m.metadata.View())})
}

// hashOf returns a hash of the metadata's snapshot encoding.
func hashOf(v *metadata.View) uint64 { return sum64(v.EncodeState()) ^ sum64(v.EncodeClients())<<1 }

func sum64(b []byte) uint64 {
	h := uint64(14695981039346656037)
	for len(b) >= 8 {
		h = (h ^ binary.LittleEndian.Uint64(b)) * 1099511628211
		h ^= h >> 32
		b = b[8:]
	}
	for _, c := range b {
		h = (h ^ uint64(c)) * 1099511628211
	}
	return h
}

// learnSends takes a shared op for the sends that it stands for.
func (m *model) learnSends(g *groupModel, p *vsr.Prepare) {
	all, err := partition.DecodeSends(p.Body, p.Request)
	if err != nil {
		m.w.fail("level", "op %d of group %d is shared, and invalid: %v", p.Op, g.id, err)
		return
	}
	m.w.cover.SharedOps++
	transactional := false
	for s := range all.All {
		alone := vsr.Prepare{Header: p.Header, Body: s.Batch}
		alone.Operation, alone.Offset, alone.Timestamp = partition.OpSend, s.Batch.BaseOffset(), s.Batch.BaseTimestamp()
		alone.Client, alone.Request, alone.Session, alone.User = s.Client, s.Request, s.Begun, s.User
		m.learn(g, &alone)
		if s.Begun > 0 {
			transactional = true
			m.w.cover.SharedInTransactions++
		}
	}
	if transactional != (p.Transaction() > 0) {
		m.w.fail("atomic", "op %d of group %d names transaction %d, but that one of its batches has any is %t", p.Op, g.id, p.Transaction(), transactional)
	}
}

// learnSend checks that offsets have no gaps and timestamps increase, and finds the client's record
// of the batch.
func (m *model) learnSend(g *groupModel, p *vsr.Prepare) error {
	batch, rest, err := batch.Split(p.Body)
	if err == nil {
		err = batch.ValidateStored()
	}
	var checksum uint64
	if err == nil {
		checksum = batch.Checksum()
		batch, err = m.decompressed(g, p.Op, batch)
	}
	if err != nil || len(rest) > 0 {
		return fmt.Errorf("the body is not exactly one batch (%d trailing bytes): %w", len(rest), err)
	}
	s, count, err := m.w.clientSet.sendOf(batch)
	if err != nil {
		return err
	}
	if base := batch.BaseOffset(); base != g.next || p.Offset != g.next {
		m.w.fail("offsets", "op %d of group %d: the offsets disagree: the batch has %d, the prepare has %d, and the partition ends at %d", p.Op, g.id, base, p.Offset, g.next)
	}
	if batch.BaseTimestamp() <= g.time {
		m.w.fail("offsets", "op %d of group %d has timestamp %d, out of order after the previous batch's %d", p.Op, g.id, batch.BaseTimestamp(), g.time)
	}
	g.time = batch.BaseTimestamp()
	g.sends = append(g.sends, storedSend{op: p.Op, generation: g.generation(), base: g.next, taken: m.takenAt(p), time: g.time, size: uint64(len(p.Body)), checksum: checksum, begun: p.Session, send: s})
	g.transactional = g.transactional || p.Session > 0
	m.transactions.stored(m.w, g, p, s)
	if m.w.tier != nil {
		m.w.tier.storedAt = m.w.now
	}
	g.next += uint64(count)
	m.w.checks.stored(g, p.Op, s, batch.BaseOffset())
	return nil
}

func (g *groupModel) generation() uint64 { return g.generationAt(g.head()) }

// generationAt returns the generation of the last purge as of an op.
func (g *groupModel) generationAt(op vsr.Op) uint64 {
	i := sort.Search(len(g.purges), func(i int) bool { return g.purges[i].op > op })
	if i == 0 {
		return 0
	}
	return g.purges[i-1].generation
}

func (m *model) learnPurge(g *groupModel, p *vsr.Prepare) error {
	purge, err := partition.DecodePurge(p.Body)
	g.purge(p.Op, purge.Generation)
	return err
}

func (g *groupModel) purge(op vsr.Op, generation uint64) {
	if generation <= g.generation() {
		return
	}
	g.purges = append(g.purges, storedPurge{op, generation})
	g.next = 0
	// order-free: each consumer gets an entry of its own.
	for k := range g.offsets {
		g.offsets[k] = append(g.offsets[k], storedOffset{op: op})
	}
}

// learnStore applies a stored offset to the model. It fails the run if a member of a consumer group
// moves the offset back behind another member's commit.
func (m *model) learnStore(g *groupModel, p *vsr.Prepare, s partition.StoreOffset) {
	k := consumerKey{s.Kind, s.Key}
	was := g.offsetAt(k, p.Op)
	by := m.sessions.clientOf(p.Client)
	stored := g.store(p.Op, k, s, by)
	m.sessions.learnWrite(g, p, s.OwnerEpoch, stored)
	if stored && s.Kind == galgo.ConsumerExternal {
		m.w.cover.ExternalOffsets++
	}
	if !stored || s.Kind != galgo.ConsumerGroup || g.forgot {
		return
	}
	if was.set && s.Offset < was.value && was.by != by {
		m.w.fail("members", "op %d of group %d: %v commits offset %d in consumer group %d, behind the commit of %v at %d",
			p.Op, g.id, p.Client, s.Offset, s.Key, was.by, was.value)
	}
}

// store applies a stored offset. Like the state machine, it refuses an offset above the last
// message unless it is external, and a write from a fenced member.
func (g *groupModel) store(op vsr.Op, k consumerKey, s partition.StoreOffset, by galgo.ClientID) (stored bool) {
	was := g.offsetAt(k, op)
	if !g.fence(op, s.Kind, s.Key, s.OwnerEpoch) || s.Offset >= g.next && s.Kind != galgo.ConsumerExternal || s.Monotone && was.set && s.Offset <= was.value {
		return false
	}
	g.offsets[k] = append(g.offsets[k], storedOffset{op: op, value: s.Offset, set: true, by: by})
	return true
}

func (g *groupModel) delete(op vsr.Op, d partition.DeleteOffset) (deleted bool) {
	if d.OwnerEpoch == partition.GroupDeleted {
		g.fences[d.Key] = append(g.fences[d.Key], ownerFence{op: op})
	} else if !g.fence(op, d.Kind, d.Key, d.OwnerEpoch) {
		return false
	}
	k := consumerKey{d.Kind, d.Key}
	deleted = g.offsetAt(k, op).set
	g.offsets[k] = append(g.offsets[k], storedOffset{op: op})
	return deleted
}

// fence applies an owner epoch, and reports whether its member may write. Once a member has fenced
// the partition or stored an offset, members with lower epochs may not.
func (g *groupModel) fence(op vsr.Op, kind galgo.ConsumerKind, key uint32, since uint64) (may bool) {
	if kind != galgo.ConsumerGroup {
		return true
	}
	var last uint64
	if all := g.fences[key]; len(all) > 0 {
		last = all[len(all)-1].since
	}
	if since > last {
		g.fences[key] = append(g.fences[key], ownerFence{op, since})
	}
	return since >= last
}

// offsetAt returns a consumer's offset as of an op.
func (g *groupModel) offsetAt(k consumerKey, op vsr.Op) storedOffset {
	all := g.offsets[k]
	i := sort.Search(len(all), func(i int) bool { return all[i].op > op })
	if i == 0 {
		return storedOffset{}
	}
	return all[i-1]
}

// at returns the batches of a group as of an op, oldest first, and the offset after
// them.
func (g *groupModel) at(op vsr.Op) (sends []storedSend, next uint64) {
	to := sort.Search(len(g.sends), func(i int) bool { return g.sends[i].op > op })
	generation := g.generationAt(op)
	from := sort.Search(to, func(i int) bool { return g.sends[i].generation >= generation })
	sends = g.sends[from:to]
	if len(sends) > 0 {
		last := sends[len(sends)-1]
		next = last.base + uint64(last.send.count)
	}
	return sends, max(next, g.copiedAt(op))
}

// goal is an op that a replica must reach before it counts as recovered.
type goal struct {
	group vsr.GroupID
	op    vsr.Op
}

// goals returns, for each group, the last op that any replica has applied.
func (m *model) goals() (all []goal) {
	for _, g := range m.order {
		all = append(all, goal{g.id, g.head()})
	}
	return all
}

// exists reports whether a group exists in the newest metadata.
func (m *model) exists(id vsr.GroupID) bool {
	_, ok := m.metadata.View().PartitionOf(uint64(id))
	return ok
}
