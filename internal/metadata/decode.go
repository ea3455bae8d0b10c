package metadata

import (
	"bytes"
	"errors"
	"fmt"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// Errors of Decode about the client table. Package stored has the others.
var (
	// ErrDuplicateClient: two sessions with one client id.
	ErrDuplicateClient = errors.New("client id is in the table twice")
	// ErrDuplicateSlot: two sessions in one slot.
	ErrDuplicateSlot = errors.New("slot is in the table twice")
	// ErrSlotRange: a slot above the largest table.
	ErrSlotRange = errors.New("slot is out of range")
	// ErrReply: an inconsistent cached reply.
	ErrReply = errors.New("invalid reply")
)

// Decode restores a state machine from the two parts of a snapshot. Its view encodes to exactly
// these bytes. Decode rejects bytes that no state machine can have written, with an error that
// wraps one of these errors and names the part and the position.
func Decode(state, clients []byte) (*Machine, error) {
	m := New()
	if err := m.s.decodeState(state); err != nil {
		return nil, err
	}
	if err := m.s.decodeClients(clients); err != nil {
		return nil, err
	}
	return m, nil
}

// Minimum sizes of records in bytes, with one-byte names. They let the decoder reject a count that
// the remaining input cannot hold, before it allocates memory.
const (
	userSizeMin   = 4 + 2 + 8 + 8 + 3 + 8 + 1 + 8 + 8 + 1 + 4
	tokenSizeMin  = 2 + 32 + 8 + 8
	streamSizeMin = 4 + 2 + 8 + 4
	topicSizeMin  = 4 + 2 + 8 + topicOptionsSizeMin + 4 + 8 + 4
	partitionSize = 6 * 8
	groupSizeMin  = 4 + 2 + 8 + 4
	clientSizeMin = 4 + 16 + 8 + 4 + 8 + 16 + 8 + 8 + 1 + 9 + 1
	replySizeMin  = 8 + 16 + 8 + 8 + 1 + 4 + 4

	topicOptionsSizeMin = 44
)

func (s *state) decodeState(b []byte) error {
	r := stored.NewReader("state", b)
	version := r.Uint8()
	if version < stateVersion || version > stateVersionSections {
		r.Fail(stored.ErrVersion, "%d, this release reads %d to %d; start the version of galgo that wrote the snapshot", version, stateVersion, stateVersionSections)
	}
	if version >= stateVersionLevel {
		recorded := readLevel(r)
		s.level, s.id = recorded.Level, recorded.ID
	}
	s.applied = r.Uint64()
	s.timestamp = r.Uint64()
	s.revision = r.Uint64()
	s.catalog.nextGroup = r.Uint64()
	s.rooted = r.Bool()
	if s.rooted {
		s.settings = readSettings(r)
	} else if n := r.Uint64(); n != 0 {
		r.Fail(stored.ErrCorrupt, "settings are %#x, but must be zero before bootstrap", n)
	}
	s.decodeUsers(r)
	s.decodeStreams(r)
	if version != stateVersion {
		s.decodeCoordinatedGroups(r)
	}
	if version == stateVersionSections {
		s.decodeSections(r)
	}
	if s.level.Has(schema.Membership) && !s.topology.HasFounders() {
		r.Fail(stored.ErrCorrupt, "a snapshot of level %d has no nodes", s.level)
	}
	if s.level.Has(schema.UniformRules) && !s.principals.ACLsEnforced() {
		r.Fail(stored.ErrCorrupt, "a snapshot of level %d does not enforce ACLs", s.level)
	}
	if version == stateVersionCreatedOps || version == stateVersionSections && r.Left() > 0 {
		s.decodeCreatedOps(r)
	}
	s.checkMirroredTopics(r)
	return r.End()
}

// checkAscending checks that the ids of a list increase. id is at index i, and before is the previous
// id.
func checkAscending(r *stored.Reader, what string, i, id, before uint32) {
	if i > 0 && id <= before {
		r.Fail(stored.ErrCorrupt, "ids are out of order: %s %d follows %d", what, id, before)
	}
}

func (s *state) decodeUsers(r *stored.Reader) {
	n := r.Count(UsersMax, userSizeMin)
	if n > 0 && !s.rooted {
		r.Fail(stored.ErrCorrupt, "%d users exist before bootstrap", n)
	}
	var before uint32
	for i := range n {
		u := readUser(r)
		checkAscending(r, "user", i, u.ID, before)
		switch {
		case u.ID >= UsersMax:
			r.Fail(stored.ErrCorrupt, "user id %d, at most %d", u.ID, UsersMax-1)
		case !usernameFits(s.level, u.Name):
			r.Fail(stored.ErrCorrupt, "user %d has the name %q, which level %d does not allow", u.ID, u.Name, s.level)
		case u.Born < 1 || u.Born > u.PasswordOp || u.PasswordOp > s.applied:
			r.Fail(stored.ErrCorrupt, "user %d has inconsistent ops: created at op %d, password set at op %d, last applied op %d", u.ID, u.Born, u.PasswordOp, s.applied)
		}
		if u.SessionsFrom > s.applied || u.Kept > u.SessionsFrom {
			r.Fail(stored.ErrCorrupt, "user %d has inconsistent ops: sessions valid from op %d, kept session %d, last applied op %d", u.ID, u.SessionsFrom, u.Kept, s.applied)
		}
		if u.ID == RootUser && !u.Active {
			r.Fail(stored.ErrCorrupt, "root is not active")
		}
		if !cow.Insert(&s.users.names, u.Name, u.ID) {
			r.Fail(stored.ErrCorrupt, "user name %q occurs twice", u.Name)
		}
		if r.Err() != nil {
			return
		}
		s.users.put(u)
		s.users.decodeTokens(r, u, s.applied)
		before = u.ID
	}
	if r.Err() == nil && s.rooted != cow.Has(s.users.records, RootUser) {
		r.Fail(stored.ErrCorrupt, "bootstrapped is %t, which does not match whether the root user exists", s.rooted)
	}
}

func readUser(r *stored.Reader) *User {
	u := &User{ID: r.Uint32()}
	u.Name = r.Name(1, NameMax)
	u.CreatedAt = r.Uint64()
	u.Born = r.Uint64()
	u.PasswordHash = readPasswordHash(r)
	u.PasswordOp = r.Uint64()
	u.Active = r.Bool()
	u.SessionsFrom = r.Uint64()
	u.Kept = r.Uint64()
	u.Permissions = readPermissions(r)
	return u
}

func (s *state) decodeStreams(r *stored.Reader) {
	n := r.Count(StreamsMax, streamSizeMin)
	var before uint32
	for i := range n {
		stream := &Stream{ID: r.Uint32()}
		checkAscending(r, "stream", i, stream.ID, before)
		if stream.ID >= StreamsMax {
			r.Fail(stored.ErrCorrupt, "stream id %d, at most %d", stream.ID, StreamsMax-1)
		}
		stream.Name = r.Name(1, NameMax)
		stream.CreatedAt = r.Uint64()
		if !cow.Insert(&s.catalog.streamNames, stream.Name, stream.ID) {
			r.Fail(stored.ErrCorrupt, "stream name %q occurs twice", stream.Name)
		}
		stream.Topics = r.Count(uint64(s.limits().topics), topicSizeMin)
		s.decodeTopics(r, stream)
		if r.Err() != nil {
			return
		}
		s.catalog.putStream(stream)
		before = stream.ID
	}
}

func (s *state) decodeTopics(r *stored.Reader, stream *Stream) {
	var before uint32
	for i := range stream.Topics {
		t := readTopic(r, stream.ID, s.limits().topics, s.level)
		checkAscending(r, "topic", i, t.ID, before)
		if !cow.Insert(&s.catalog.topicNames, topicName(stream.ID, t.Name), t.ID) {
			r.Fail(stored.ErrCorrupt, "topic name %q occurs twice in stream %d", t.Name, stream.ID)
		}
		t.OffsetEpoch = readEpoch(r, s.level)
		t.Partitions = r.Count(PartitionsMax, partitionSize)
		s.decodePartitions(r, t)
		t.NextConsumerGroup = r.Uint64()
		if t.NextConsumerGroup > ConsumerGroupsMax {
			r.Fail(stored.ErrCorrupt, "the next consumer group id is %d, at most %d", t.NextConsumerGroup, uint64(ConsumerGroupsMax))
		}
		s.decodeConsumerGroups(r, t)
		if r.Err() != nil {
			return
		}
		s.catalog.putTopic(t)
		before = t.ID
	}
}

func readTopic(r *stored.Reader, stream, topicsMax uint32, level schema.Level) *Topic {
	t := &Topic{Stream: stream, ID: r.Uint32(), hasOldRules: true}
	if t.ID >= topicsMax {
		r.Fail(stored.ErrCorrupt, "topic id %d, at most %d", t.ID, topicsMax-1)
	}
	t.Name = r.Name(1, NameMax)
	t.CreatedAt = r.Uint64()
	if level >= schema.Level5 {
		flags := r.Uint8()
		t.hasOldRules, t.LostEpochs = flags&topicCreatedAtLevel5 == 0 && !level.Has(schema.ExplicitRules), flags&topicLostEpochs != 0
		if flags != t.flags(level) {
			r.Fail(stored.ErrCorrupt, "topic %q has the unknown flags %#x", t.Name, flags)
		}
	}
	t.Options = stored.ReadTopicOptions(r)
	return t
}

func (s *state) decodePartitions(r *stored.Reader, t *Topic) {
	for id := range t.Partitions {
		p := &Partition{Stream: t.Stream, Topic: t.ID, ID: id}
		p.Group = r.Uint64()
		p.CreatedAt = r.Uint64()
		p.CreatedRevision = r.Uint64()
		p.PurgeGeneration = r.Uint64()
		p.DeletedBelow = r.Uint64()
		p.DeletedUntil = r.Uint64()
		p.OffsetEpoch = readEpoch(r, s.level)
		if p.Group < 1 || p.Group >= s.catalog.nextGroup {
			r.Fail(stored.ErrCorrupt, "a partition has consensus group id %d, want 1..%d", p.Group, s.catalog.nextGroup-1)
		}
		if p.CreatedRevision > s.revision {
			r.Fail(stored.ErrCorrupt, "consensus group %d was created at revision %d, after the current revision %d", p.Group, p.CreatedRevision, s.revision)
		}
		if !cow.Insert(&s.catalog.byGroup, p.Group, p.key()) {
			r.Fail(stored.ErrCorrupt, "consensus group %d has two partitions", p.Group)
		}
		if r.Err() != nil {
			return
		}
		cow.Set(&s.catalog.partitions, p.key(), p)
	}
}

func (s *state) decodeConsumerGroups(r *stored.Reader, t *Topic) {
	most := uint64(ConsumerGroupsAtOnceMax)
	if s.level >= schema.Level3 {
		most += CoordinatedGroupsMax
	}
	t.ConsumerGroups = r.Count(most, groupSizeMin)
	var before uint32
	for i := range t.ConsumerGroups {
		g := &ConsumerGroup{Stream: t.Stream, Topic: t.ID, ID: r.Uint32()}
		checkAscending(r, "consumer group", i, g.ID, before)
		if uint64(g.ID) >= t.NextConsumerGroup {
			r.Fail(stored.ErrCorrupt, "consumer group id %d is not below the next id to assign, %d", g.ID, t.NextConsumerGroup)
		}
		g.Name = r.Name(1, NameMax)
		g.Generation = r.Uint64()
		g.Members = readMembers(r, t)
		if !cow.Insert(&s.groups.names, groupName(t.key(), g.Name), g.ID) {
			r.Fail(stored.ErrCorrupt, "consumer group name %q occurs twice", g.Name)
		}
		if r.Err() != nil {
			return
		}
		s.groups.put(g)
		before = g.ID
	}
}

func (s *state) decodeClients(b []byte) error {
	r := stored.NewReader("clients", b)
	version := r.VersionUpTo(clientsVersionShared)
	n := r.Count(uint64(s.settings.ClientsMax), clientSizeMin)
	var before uint32
	for i := range n {
		c := readClient(r)
		if i > 0 && c.Slot == before {
			r.Fail(ErrDuplicateSlot, "%d", c.Slot)
		}
		checkAscending(r, "slot", i, c.Slot, before)
		if cow.Has(s.clients.slots, string(c.ID[:])) {
			r.Fail(ErrDuplicateClient, "%s", c.ID)
		}
		if c.LatestCommit > s.applied {
			r.Fail(stored.ErrCorrupt, "client %s committed op %d, after the last applied op %d", c.ID, c.LatestCommit, s.applied)
		}
		if u, ok := cow.Get(s.users.records, c.User); !ok || u.Born >= c.Born || !u.holds(c.Epoch) {
			r.Fail(stored.ErrCorrupt, "client %s has a session of user %d, op %d, who does not exist or no longer has that session", c.ID, c.User, c.Epoch)
		}
		if r.Err() != nil {
			return r.Err()
		}
		s.clients.put(c)
		before = c.Slot
	}
	if version == clientsVersionShared {
		s.decodeShared(r)
	}
	s.checkMembers(r)
	return r.End()
}

func readClient(r *stored.Reader) *Client {
	c := &Client{Slot: r.Uint32()}
	if c.Slot >= ClientsMax {
		r.Fail(ErrSlotRange, "%d, at most %d", c.Slot, ClientsMax-1)
	}
	c.ID = r.Array16()
	c.Epoch = r.Uint64()
	c.User = r.Uint32()
	c.Watermark = r.Uint64()
	c.WatermarkSum = r.Array16()
	c.LatestCommit = r.Uint64()
	c.Born = r.Uint64()
	c.Detached = r.Bool()
	c.Home = readHome(r)
	if c.ID.IsZero() || c.Born < 1 || c.Born > c.Epoch || c.Epoch > c.LatestCommit {
		r.Fail(stored.ErrCorrupt, "client %s has a zero id or inconsistent ops: created at %d, session %d, last commit %d", c.ID, c.Born, c.Epoch, c.LatestCommit)
	}
	n := r.Uint8()
	if n > RepliesMax {
		r.Fail(ErrReply, "client %s has %d cached replies, at most %d", c.ID, n, RepliesMax)
		return c
	}
	for range n {
		c.Replies = append(c.Replies, readReply(r))
	}
	if err := c.checkReplies(); r.Err() == nil && err != nil {
		r.Fail(ErrReply, "client %s: %v", c.ID, err)
	}
	return c
}

func readReply(r *stored.Reader) Reply {
	p := Reply{Request: r.Uint64()}
	p.RequestSum = r.Array16()
	p.Op = r.Uint64()
	p.Timestamp = r.Uint64()
	p.Operation = schema.Operation(r.Uint8())
	p.partitions = r.Uint32()
	n := r.Uint32()
	if n > ReplyMax {
		r.Fail(ErrReply, "body of %d bytes, limit %d", n, ReplyMax)
	}
	p.body = append([]byte(nil), r.Bytes(uint64(n))...)
	return p
}

// checkReplies validates a client's cached replies: there is at least one, ops and request numbers
// increase, the last is for the client's latest commit, and a Register reply is for the current
// session.
func (c *Client) checkReplies() error {
	if len(c.Replies) == 0 {
		return fmt.Errorf("a client table entry has no cached reply")
	}
	var op, request uint64
	for i := range c.Replies {
		p := &c.Replies[i]
		if err := p.check(c); err != nil {
			return err
		}
		if p.Op <= op || p.Request != 0 && p.Request <= request {
			return fmt.Errorf("cached replies are out of order: op %d, request %d follows op %d, request %d", p.Op, p.Request, op, request)
		}
		op, request = p.Op, max(request, p.Request)
	}
	switch {
	case op != c.LatestCommit:
		return fmt.Errorf("the last cached reply is for op %d, want %d", op, c.LatestCommit)
	case request > 0 && request != c.Watermark:
		return fmt.Errorf("the last cached reply is for request %d, want %d", request, c.Watermark)
	}
	return nil
}

func (r *Reply) check(c *Client) error {
	switch {
	case (r.Request == 0) != (r.Operation == schema.OperationRegister):
		return fmt.Errorf("request %d has operation %d, but request number 0 is for Register and only for Register", r.Request, r.Operation)
	case r.Request == 0 && (r.Op != c.Epoch || len(r.body) != 0):
		return fmt.Errorf("the Register reply of op %d has %d bytes; want an empty reply for session %d", r.Op, len(r.body), c.Epoch)
	case r.partitions > PartitionsPerRequestMax:
		return fmt.Errorf("a cached reply has %d partitions, at most %d", r.partitions, PartitionsPerRequestMax)
	case r.partitions > 0 && r.Operation != schema.OperationCreateTopicWithAssignments:
		return fmt.Errorf("the reply to operation %d has %d partitions, but only a new topic has any", r.Operation, r.partitions)
	}
	return nil
}

// readPermissions reads the output of appendPermissions. It rejects unsorted lists and flags other than
// 0 and 1, so that equal permissions always have equal bytes.
func readPermissions(r *stored.Reader) *galgo.Permissions {
	if !r.Bool() {
		return nil
	}
	n := r.Uint32()
	if n > PermissionsMax {
		r.Fail(stored.ErrCorrupt, "permissions of %d bytes, limit %d", n, PermissionsMax)
	}
	b := r.Bytes(uint64(n))
	if r.Err() != nil {
		return nil
	}
	p, err := codec.DecodePermissions(b)
	if err != nil {
		r.Fail(stored.ErrCorrupt, "%v", err)
		return nil
	}
	p.Sort()
	if !bytes.Equal(codec.AppendPermissions(nil, p), b) {
		r.Fail(stored.ErrCorrupt, "permissions are not sorted, or have flags other than 0 and 1")
	}
	return &p
}
