package metadata

import (
	"bytes"
	"fmt"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

// Decode restores a state machine from the two parts of a snapshot. Its view encodes to exactly
// these bytes. Decode rejects bytes that no state machine can have written, with an error that
// wraps one of this package's errors and names the part and the position.
func Decode(state, clients []byte) (*Machine, error) {
	m := New()
	if err := m.s.decodeState(state); err != nil {
		return nil, err
	}
	if err := m.s.decodeClients(clients); err != nil {
		return nil, err
	}
	m.s.clients.noteSnapshot(m.s.applied, int(m.s.settings.ClientsMax))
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
	r := &reader{part: "state", b: b}
	version := r.u8()
	if version < stateVersion || version > stateVersionSections {
		r.fail(ErrVersion, "%d, this release reads %d to %d; start the version of galgo that wrote the snapshot", version, stateVersion, stateVersionSections)
	}
	if version >= stateVersionLevel {
		recorded := r.level()
		s.level, s.id = recorded.Level, recorded.ID
	}
	s.applied = r.u64()
	s.timestamp = r.u64()
	s.revision = r.u64()
	s.catalog.nextGroup = r.u64()
	s.rooted = r.bool()
	if s.rooted {
		s.settings = r.settings()
	} else if n := r.u64(); n != 0 {
		r.fail(ErrCorrupt, "settings are %#x, but must be zero before bootstrap", n)
	}
	s.decodeUsers(r)
	s.decodeStreams(r)
	if version != stateVersion {
		s.decodeCoordinatedGroups(r)
	}
	if version == stateVersionSections {
		s.decodeSections(r)
	}
	if s.level >= schema.Level4 && !s.assignments.used() {
		r.fail(ErrCorrupt, "a snapshot of level %d has no nodes", s.level)
	}
	if version == stateVersionCreatedOps || version == stateVersionSections && r.off < len(r.b) {
		s.decodeCreatedOps(r)
	}
	return r.end()
}

// ascending checks that the ids of a list increase. id is at index i, and before is the previous
// id.
func (r *reader) ascending(what string, i, id, before uint32) {
	if i > 0 && id <= before {
		r.fail(ErrCorrupt, "ids are out of order: %s %d follows %d", what, id, before)
	}
}

func (s *state) decodeUsers(r *reader) {
	n := r.count(UsersMax, userSizeMin)
	if n > 0 && !s.rooted {
		r.fail(ErrCorrupt, "%d users exist before bootstrap", n)
	}
	var before uint32
	for i := range n {
		u := r.user()
		r.ascending("user", i, u.ID, before)
		switch {
		case u.ID >= UsersMax:
			r.fail(ErrCorrupt, "user id %d, at most %d", u.ID, UsersMax-1)
		case !usernameFits(s.level, u.Name):
			r.fail(ErrCorrupt, "user %d has the name %q, which level %d does not allow", u.ID, u.Name, s.level)
		case u.Born < 1 || u.Born > u.PasswordOp || u.PasswordOp > s.applied:
			r.fail(ErrCorrupt, "user %d has inconsistent ops: created at op %d, password set at op %d, last applied op %d", u.ID, u.Born, u.PasswordOp, s.applied)
		}
		if u.SessionsFrom > s.applied || u.Kept > u.SessionsFrom {
			r.fail(ErrCorrupt, "user %d has inconsistent ops: sessions valid from op %d, kept session %d, last applied op %d", u.ID, u.SessionsFrom, u.Kept, s.applied)
		}
		if u.ID == RootUser && !u.Active {
			r.fail(ErrCorrupt, "root is not active")
		}
		if !cow.Insert(&s.users.names, u.Name, u.ID) {
			r.fail(ErrCorrupt, "user name %q occurs twice", u.Name)
		}
		if r.err != nil {
			return
		}
		s.users.put(u)
		s.users.decodeTokens(r, u, s.applied)
		before = u.ID
	}
	if r.err == nil && s.rooted != cow.Has(s.users.records, RootUser) {
		r.fail(ErrCorrupt, "bootstrapped is %t, which does not match whether the root user exists", s.rooted)
	}
}

func (r *reader) user() *User {
	u := &User{ID: r.u32()}
	u.Name = r.name(1, NameMax)
	u.CreatedAt = r.u64()
	u.Born = r.u64()
	u.PasswordHash = r.passwordHash()
	u.PasswordOp = r.u64()
	u.Active = r.bool()
	u.SessionsFrom = r.u64()
	u.Kept = r.u64()
	u.Permissions = r.permissions()
	return u
}

func (s *state) decodeStreams(r *reader) {
	n := r.count(StreamsMax, streamSizeMin)
	var before uint32
	for i := range n {
		stream := &Stream{ID: r.u32()}
		r.ascending("stream", i, stream.ID, before)
		if stream.ID >= StreamsMax {
			r.fail(ErrCorrupt, "stream id %d, at most %d", stream.ID, StreamsMax-1)
		}
		stream.Name = r.name(1, NameMax)
		stream.CreatedAt = r.u64()
		if !cow.Insert(&s.catalog.streamNames, stream.Name, stream.ID) {
			r.fail(ErrCorrupt, "stream name %q occurs twice", stream.Name)
		}
		stream.Topics = r.count(uint64(s.limits().topics), topicSizeMin)
		s.decodeTopics(r, stream)
		if r.err != nil {
			return
		}
		s.catalog.putStream(stream)
		before = stream.ID
	}
}

func (s *state) decodeTopics(r *reader, stream *Stream) {
	var before uint32
	for i := range stream.Topics {
		t := r.topic(stream.ID, s.limits().topics, s.level)
		r.ascending("topic", i, t.ID, before)
		if !cow.Insert(&s.catalog.topicNames, topicName(stream.ID, t.Name), t.ID) {
			r.fail(ErrCorrupt, "topic name %q occurs twice in stream %d", t.Name, stream.ID)
		}
		t.OffsetEpoch = r.epoch(s.level)
		t.Partitions = r.count(PartitionsMax, partitionSize)
		s.decodePartitions(r, t)
		t.NextConsumerGroup = r.u64()
		if t.NextConsumerGroup > ConsumerGroupsMax {
			r.fail(ErrCorrupt, "the next consumer group id is %d, at most %d", t.NextConsumerGroup, uint64(ConsumerGroupsMax))
		}
		s.decodeConsumerGroups(r, t)
		if r.err != nil {
			return
		}
		s.catalog.putTopic(t)
		before = t.ID
	}
}

func (r *reader) topic(stream, topicsMax uint32, level schema.Level) *Topic {
	t := &Topic{Stream: stream, ID: r.u32()}
	if t.ID >= topicsMax {
		r.fail(ErrCorrupt, "topic id %d, at most %d", t.ID, topicsMax-1)
	}
	t.Name = r.name(1, NameMax)
	t.CreatedAt = r.u64()
	if level >= schema.Level5 {
		flags := r.u8()
		t.CreatedAtLevel5, t.LostEpochs = flags&topicCreatedAtLevel5 != 0, flags&topicLostEpochs != 0
		if flags != t.flags() {
			r.fail(ErrCorrupt, "topic %q has the unknown flags %#x", t.Name, flags)
		}
	}
	t.Options = r.topicOptions()
	return t
}

func (s *state) decodePartitions(r *reader, t *Topic) {
	for id := range t.Partitions {
		p := &Partition{Stream: t.Stream, Topic: t.ID, ID: id}
		p.Group = r.u64()
		p.CreatedAt = r.u64()
		p.CreatedRevision = r.u64()
		p.PurgeGeneration = r.u64()
		p.DeletedBelow = r.u64()
		p.DeletedUntil = r.u64()
		p.OffsetEpoch = r.epoch(s.level)
		if p.Group < 1 || p.Group >= s.catalog.nextGroup {
			r.fail(ErrCorrupt, "a partition has consensus group id %d, want 1..%d", p.Group, s.catalog.nextGroup-1)
		}
		if p.CreatedRevision > s.revision {
			r.fail(ErrCorrupt, "consensus group %d was created at revision %d, after the current revision %d", p.Group, p.CreatedRevision, s.revision)
		}
		if !cow.Insert(&s.catalog.byGroup, p.Group, p.key()) {
			r.fail(ErrCorrupt, "consensus group %d has two partitions", p.Group)
		}
		if r.err != nil {
			return
		}
		cow.Set(&s.catalog.partitions, p.key(), p)
	}
}

func (s *state) decodeConsumerGroups(r *reader, t *Topic) {
	most := uint64(ConsumerGroupsAtOnceMax)
	if s.level >= schema.Level3 {
		most += CoordinatedGroupsMax
	}
	t.ConsumerGroups = r.count(most, groupSizeMin)
	var before uint32
	for i := range t.ConsumerGroups {
		g := &ConsumerGroup{Stream: t.Stream, Topic: t.ID, ID: r.u32()}
		r.ascending("consumer group", i, g.ID, before)
		if uint64(g.ID) >= t.NextConsumerGroup {
			r.fail(ErrCorrupt, "consumer group id %d is not below the next id to assign, %d", g.ID, t.NextConsumerGroup)
		}
		g.Name = r.name(1, NameMax)
		g.Generation = r.u64()
		g.Members = r.members(t)
		if !cow.Insert(&s.groups.names, groupName(t.key(), g.Name), g.ID) {
			r.fail(ErrCorrupt, "consumer group name %q occurs twice", g.Name)
		}
		if r.err != nil {
			return
		}
		s.groups.put(g)
		before = g.ID
	}
}

func (s *state) decodeClients(b []byte) error {
	r := &reader{part: "clients", b: b}
	version := r.versionUpTo(clientsVersionShared)
	n := r.count(uint64(s.settings.ClientsMax), clientSizeMin)
	var before uint32
	for i := range n {
		c := r.client()
		if i > 0 && c.Slot == before {
			r.fail(ErrDuplicateSlot, "%d", c.Slot)
		}
		r.ascending("slot", i, c.Slot, before)
		if cow.Has(s.clients.slots, string(c.ID[:])) {
			r.fail(ErrDuplicateClient, "%s", c.ID)
		}
		if c.LatestCommit > s.applied {
			r.fail(ErrCorrupt, "client %s committed op %d, after the last applied op %d", c.ID, c.LatestCommit, s.applied)
		}
		if u, ok := cow.Get(s.users.records, c.User); !ok || u.Born >= c.Born || !u.holds(c.Epoch) {
			r.fail(ErrCorrupt, "client %s has a session of user %d, op %d, who does not exist or no longer has that session", c.ID, c.User, c.Epoch)
		}
		if r.err != nil {
			return r.err
		}
		s.clients.put(c)
		before = c.Slot
	}
	if version == clientsVersionShared {
		s.decodeShared(r)
	}
	s.checkMembers(r)
	return r.end()
}

func (r *reader) client() *Client {
	c := &Client{Slot: r.u32()}
	if c.Slot >= ClientsMax {
		r.fail(ErrSlotRange, "%d, at most %d", c.Slot, ClientsMax-1)
	}
	c.ID = r.array16()
	c.Epoch = r.u64()
	c.User = r.u32()
	c.Watermark = r.u64()
	c.WatermarkSum = r.array16()
	c.LatestCommit = r.u64()
	c.Born = r.u64()
	c.Detached = r.bool()
	c.Home = r.home()
	if c.ID.IsZero() || c.Born < 1 || c.Born > c.Epoch || c.Epoch > c.LatestCommit {
		r.fail(ErrCorrupt, "client %s has a zero id or inconsistent ops: created at %d, session %d, last commit %d", c.ID, c.Born, c.Epoch, c.LatestCommit)
	}
	n := r.u8()
	if n > RepliesMax {
		r.fail(ErrReply, "client %s has %d cached replies, at most %d", c.ID, n, RepliesMax)
		return c
	}
	for range n {
		c.Replies = append(c.Replies, r.reply())
	}
	if err := c.checkReplies(); r.err == nil && err != nil {
		r.fail(ErrReply, "client %s: %v", c.ID, err)
	}
	return c
}

func (r *reader) reply() Reply {
	p := Reply{Request: r.u64()}
	p.RequestSum = r.array16()
	p.Op = r.u64()
	p.Timestamp = r.u64()
	p.Operation = schema.Operation(r.u8())
	p.partitions = r.u32()
	n := r.u32()
	if n > ReplyMax {
		r.fail(ErrReply, "body of %d bytes, limit %d", n, ReplyMax)
	}
	p.body = append([]byte(nil), r.bytes(uint64(n))...)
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

// permissions reads the output of appendPermissions. It rejects unsorted lists and flags other than
// 0 and 1, so that equal permissions always have equal bytes.
func (r *reader) permissions() *galgo.Permissions {
	if !r.bool() {
		return nil
	}
	n := r.u32()
	if n > PermissionsMax {
		r.fail(ErrCorrupt, "permissions of %d bytes, limit %d", n, PermissionsMax)
	}
	b := r.bytes(uint64(n))
	if r.err != nil {
		return nil
	}
	p, err := codec.DecodePermissions(b)
	if err != nil {
		r.fail(ErrCorrupt, "%v", err)
		return nil
	}
	p.Sort()
	if !bytes.Equal(codec.AppendPermissions(nil, p), b) {
		r.fail(ErrCorrupt, "permissions are not sorted, or have flags other than 0 and 1")
	}
	return &p
}

func (r *reader) topicOptions() schema.TopicOptions {
	if r.err != nil {
		return schema.TopicOptions{}
	}
	o, rest, err := schema.DecodeTopicOptionsState(r.b[r.off:])
	if err != nil {
		r.fail(ErrCorrupt, "%v", err)
		return schema.TopicOptions{}
	}
	r.off = len(r.b) - len(rest)
	return o
}
