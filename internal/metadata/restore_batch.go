package metadata

import (
	"cmp"
	"maps"
	"slices"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/subjects"
)

// RestoreBatchMax limits each list of a RestoreBatch, and its partitions.
const RestoreBatchMax = 1000

// RestoreBatch is a part of what a restore adds to the metadata, in the order of its fields. Objects refer to each
// other by name, because only a whole restore keeps all ids. What belongs to an object that has been deleted since an
// earlier batch is skipped, but a restore into one stream fails without that stream.
type RestoreBatch struct {
	Streams []RestoredStream
	Topics  []RestoredTopic
	// The op that creates a user or a token identifies it. So Users has at most one user, and Tokens has no token of that
	// user and at most one of each other.
	Users  []RestoredUser
	Tokens []RestoredToken
	Groups []RestoredGroup
	// Principals has at most one. Only its denials count if the cluster had a user or a principal of that name before.
	Principals []policy.PrincipalChange
	// Configs count only for groups and nodes that have none, apart from defaults of the nodes. They change no topic.
	Configs []ConfigSet
	Queues  []RestoredQueue
	Schemas *subjects.Batch // may be nil
}

// RestoredStream is a new stream. The restore of a single topic uses an existing one of that name.
type RestoredStream struct {
	ID   uint32
	Name string
}

// RestoredTopic is a new topic, or more partitions of it unless First is 0.
type RestoredTopic struct {
	Stream, Name      string
	ID                uint32 // ignored by the restore of a single topic
	OffsetEpoch       uint32
	NextConsumerGroup uint64
	Options           schema.TopicOptions
	// Epochs are the offset epochs of the partitions from First on.
	First  uint32
	Epochs []uint32
	// RulesInOptions says that Options has all rules of the topic, and needs Level7. Otherwise the topic gets those from below Level5.
	RulesInOptions bool
}

// RestoredUser is a new user. It is skipped if its name exists, and gets the first free id from SpareID on if its own is taken.
type RestoredUser struct {
	ID, SpareID  uint32
	Name         string
	CreatedAt    uint64
	PasswordHash string
	Active       bool
	Permissions  *galgo.Permissions
}

// RestoredToken is a token of a user that the restore has created.
type RestoredToken struct {
	User, Name string
	Hash       TokenHash
	ExpiresAt  uint64
	Origin     TokenOrigin // zero below Level5
}

// RestoredGroup is a new consumer group without members, or more offsets of it.
type RestoredGroup struct {
	Stream, Topic, Name string
	ID                  uint32
	Unused              bool // see View.IsUnusedCopy
	// Unless Origin is OriginExisting, the group is part of a coordinated group, and the other fields apply.
	// From Level7 on, the Owner of a group that no coordinator has made is ConsumerGroup.Creator.
	Origin                Origin
	Owner, Creator, Payer string // names of users, or empty
	Offsets               []schema.CommittedOffset
}

// Accountable returns the users who have created a coordinated group and who are charged for it, by User.Born.
func (k *CoordinatedGroup) Accountable() (creator, payer uint64) {
	return k.account.creator, k.account.payer
}

func (b *RestoreBatch) partitions() (n int) {
	for i := range b.Topics {
		n += len(b.Topics[i].Epochs)
	}
	return n
}

func (s *state) addBatch(b *RestoreBatch, placed placement) (changes []Change, err error) {
	for i := 0; err == nil && i < len(b.Streams); i++ {
		err = s.addRestoredStream(b.Streams[i])
	}
	for i := 0; err == nil && i < len(b.Topics); i++ {
		changes, err = s.addRestoredTopic(&b.Topics[i], placed.of(i), changes)
	}
	for i := 0; err == nil && i < len(b.Users); i++ {
		err = s.addRestoredUser(&b.Users[i])
	}
	for i := 0; err == nil && i < len(b.Tokens); i++ {
		err = s.addRestoredToken(&b.Tokens[i])
	}
	if err == nil && len(b.Groups) > 0 {
		err = s.addRestoredGroups(b.Groups)
	}
	for i := 0; err == nil && i < len(b.Principals); i++ {
		err = s.addRestoredPrincipal(&b.Principals[i])
	}
	for i := 0; err == nil && i < len(b.Configs); i++ {
		err = s.addRestoredConfigs(b.Configs[i])
	}
	for i := 0; err == nil && i < len(b.Queues); i++ {
		err = s.addRestoredQueue(&b.Queues[i])
	}
	if err == nil && b.Schemas != nil {
		err = s.addRestoredSchemas(b.Schemas)
	}
	if err == nil && s.size() > StateMax {
		err = exceeds(galgo.CodeInvalidOptionValue, LimitStateBytes, StateMax)
	}
	return changes, err
}

// addRestoredConfigs leaves the throttles and the defaults of the nodes as this cluster has them.
func (s *state) addRestoredConfigs(c ConfigSet) error {
	err := s.level.Require(schema.Configs)
	if err != nil {
		return err
	}
	present := s.configs.Of(c.Scope, c.Name)
	for name := range present.All {
		if !IsNodeDefault(name) {
			return nil
		}
	}
	c.Values = joinConfigs(present, portableConfigs(c.Values))
	s.configs.put(c)
	return nil
}

func exceeds(code galgo.Code, limit string, most int) error {
	return galgo.Errorf(code, "the restore would exceed the limit %s, which is %d; delete what is not needed, or restore less", limit, most)
}

func (s *state) addRestoredStream(e RestoredStream) error {
	source := &s.restore.last.RestoreSource
	switch exists := cow.Has(s.catalog.streamNames, e.Name); {
	case exists && source.Topic != "":
		return nil
	case exists:
		return galgo.Errorf(galgo.CodeStreamNameAlreadyExists, "stream %q exists, and a restore overwrites nothing; choose another name with --as, or restore a topic with --topic", e.Name)
	case cow.Len(s.catalog.streams) >= StreamsMax:
		return exceeds(galgo.CodeTooManyStreams, LimitStreams, StreamsMax)
	case !source.Whole():
		e.ID = cow.LowestFree(s.catalog.streams)
	case cow.Has(s.catalog.streams, e.ID):
		return galgo.Errorf(galgo.CodeStreamNameAlreadyExists, "a client has created a stream with the id %d, which stream %q needs; stop the client and delete that stream", e.ID, e.Name)
	}
	s.catalog.putStream(&Stream{ID: e.ID, Name: e.Name, CreatedAt: s.timestamp, CreatedOp: s.applied})
	cow.Set(&s.restore.streams, e.ID, struct{}{})
	return nil
}

func (s *state) addRestoredTopic(e *RestoredTopic, placed topicPlacement, changes []Change) ([]Change, error) {
	switch stream, ok := s.catalog.Stream(galgo.NamedID(e.Stream)); {
	case e.First > 0:
	case ok:
		if err := s.createRestoredTopic(*stream, e); err != nil {
			return nil, err
		}
	case !s.restore.last.Whole():
		return nil, galgo.Errorf(galgo.CodeStreamNameNotFound, "stream %q was deleted or renamed before topic %q could be added to it; start the restore again", e.Stream, e.Name)
	}
	t, ok := s.restoringTopic(e.Stream, e.Name)
	if !ok {
		return changes, nil
	}
	if t.Partitions != e.First || len(e.Epochs) > int(PartitionsMax-t.Partitions) {
		return nil, galgo.Errorf(galgo.CodeInvalidCommand, "%d partitions from %d on do not continue the %d of topic %q", len(e.Epochs), e.First, t.Partitions, t.Name)
	}
	if !placed.fits(s, len(e.Epochs)) {
		return nil, errUnplaced
	}
	s.revision++
	for _, t.OffsetEpoch = range e.Epochs { // A new partition gets the epoch of its topic.
		changes = append(changes, s.catalog.addPartitions(&t, 1, s.timestamp, s.revision)...)
	}
	s.addPlaced(changes[len(changes)-len(e.Epochs):], placed)
	t.OffsetEpoch = e.OffsetEpoch
	t.passLostEpochs(s, s.restore.last.Time, s.restore.last.Started)
	s.catalog.putTopic(&t)
	return changes, nil
}

func (s *state) createRestoredTopic(stream Stream, e *RestoredTopic) error {
	source := &s.restore.last.RestoreSource
	t := &Topic{Stream: stream.ID, ID: e.ID, Name: e.Name, CreatedAt: s.timestamp, CreatedOp: s.applied, NextConsumerGroup: e.NextConsumerGroup, Options: e.Options}
	switch {
	case cow.Has(s.catalog.topicNames, topicName(stream.ID, e.Name)):
		return galgo.Errorf(galgo.CodeTopicNameAlreadyExists, "topic %q exists in stream %q, and a restore overwrites nothing; choose another name with --as", e.Name, stream.Name)
	case !source.Whole() && s.isReserved(stream.Name, e.Name):
		return galgo.Errorf(galgo.CodeInvalidTopicName, "the name %q is reserved in stream %q; choose another with --as", e.Name, stream.Name)
	case stream.Topics >= TopicsMax:
		return exceeds(galgo.CodeTooManyTopics, LimitTopicsPerStream, TopicsMax)
	case source.Topic != "":
		t.ID = s.catalog.lowestFreeTopic(&stream)
	case cow.Has(s.catalog.topics, t.key()):
		return galgo.Errorf(galgo.CodeTopicNameAlreadyExists, "a client has created a topic with the id %d in stream %q, which topic %q needs; stop the client and delete that stream", e.ID, stream.Name, e.Name)
	}
	t.Options.Configs = t.Options.Configs.CopiedUntil(s.timestamp)
	switch {
	case !s.level.Has(schema.ExplicitRules):
		t.hasOldRules = true
	case !e.RulesInOptions: // The backup is old, or the batch was planned before the raise.
		t.storeOldRules()
	}
	stream.Topics++
	s.catalog.putStream(&stream)
	s.catalog.putTopic(t)
	cow.Set(&s.restore.topics, t.key(), struct{}{})
	return s.carryDenials(topicname.Join(source.Stream, cmp.Or(source.Topic, e.Name)), topicname.Join(stream.Name, e.Name))
}

// restoringTopic returns a copy of a topic that is being restored.
func (s *state) restoringTopic(stream, name string) (Topic, bool) {
	t, code := s.catalog.topic(galgo.NamedID(stream), galgo.NamedID(name))
	if code != galgo.CodeOK || !s.restore.has(t) {
		return Topic{}, false
	}
	return *t, true
}

func (s *state) addRestoredUser(e *RestoredUser) error {
	if cow.Has(s.users.names, e.Name) {
		s.restore.last.UsersSkipped++
		return nil
	}
	id := e.ID
	for spare := e.SpareID; cow.Has(s.users.records, id); spare++ {
		id = spare
	}
	if id >= UsersMax {
		return exceeds(galgo.CodeUsersLimitReached, LimitUsers, UsersMax)
	}
	s.users.put(&User{
		ID: id, Name: e.Name, CreatedAt: e.CreatedAt, Born: s.applied,
		PasswordHash: e.PasswordHash, PasswordOp: s.applied, Active: e.Active, Permissions: e.Permissions,
	})
	cow.Set(&s.restore.users, id, struct{}{})
	return nil
}

func (s *state) addRestoredPrincipal(c *policy.PrincipalChange) error {
	id, isUser := cow.Get(s.users.names, c.Name)
	kept := isUser && !cow.Has(s.restore.users, id) || s.principals.IsOlderThanRestore(c.Name, s.restore.last.Number)
	if kept { // Without the denials, the restored ACLs would allow more than they did.
		c = s.restore.noteDenials(c, s.principals.Principal(c.Name))
	}
	if code := s.principals.Apply(c); code != galgo.CodeOK {
		return exceeds(code, LimitACLsPerUser, policy.ACLsMax)
	}
	if !kept {
		s.principals.MarkRestored(c.Name, s.restore.last.Number)
	}
	return nil
}

func (s *state) addRestoredToken(e *RestoredToken) error {
	old, ok := s.users.User(galgo.NamedID(e.User))
	if !ok || !cow.Has(s.restore.users, old.ID) || cow.Has(s.users.tokens, keyOfToken(old.ID, e.Name)) || cow.Has(s.users.tokenHashes, string(e.Hash[:])) ||
		s.users.isOrphaned(old.ID, e.Origin) {
		return nil
	}
	if _, taken := s.users.TokenAt(old.ID, s.applied); taken || old.Born == s.applied {
		return galgo.Errorf(galgo.CodeInvalidCommand, "token %q of user %q needs an op of its own", e.Name, e.User)
	}
	if old.Tokens >= s.settings.TokensMax {
		return galgo.Errorf(galgo.CodePersonalAccessTokensLimitReached, "user %q has more tokens than max_tokens_per_user, which is %d; raise that setting", e.User, s.settings.TokensMax)
	}
	u := *old
	u.Tokens++
	s.users.put(&u)
	s.users.putToken(&Token{User: u.ID, Name: e.Name, Hash: e.Hash, Op: s.applied, ExpiresAt: e.ExpiresAt, Origin: e.Origin})
	return nil
}

// addRestoredGroups updates the account of each coordinated group once, since that examines all its topics.
func (s *state) addRestoredGroups(groups []RestoredGroup) error {
	subscribed := map[string]*RestoredGroup{}
	for i := range groups {
		e := &groups[i]
		t, ok := s.restoringTopic(e.Stream, e.Topic)
		if !ok {
			continue
		}
		if err := s.addRestoredGroup(&t, e); err != nil {
			return err
		}
		if e.Origin != OriginExisting {
			subscribed[e.Name] = e
		}
	}
	for _, name := range slices.Sorted(maps.Keys(subscribed)) {
		e := subscribed[name]
		k := CoordinatedGroup{Name: name, Version: s.applied, account: account{creator: s.actorNamed(e.Creator).Born, payer: s.actorNamed(e.Payer).Born}}
		if old, ok := cow.Find(&s.coordinated.records, name); ok { // It keeps its version, so that its coordinator is not fenced.
			k = *old
		}
		k.Used = s.timestamp
		s.putCoordinated(&k)
	}
	if len(subscribed) > 0 && s.coordinated.quota.total > quotaBytes {
		return exceeds(GroupStateFull, "on the bytes of all Kafka groups", quotaBytes)
	}
	return nil
}

func (s *state) addRestoredGroup(t *Topic, e *RestoredGroup) error {
	g, exists := cow.Get(s.groups.records, t.key().group(e.ID))
	if exists && (g.Name != e.Name || !g.KeepsOffsets() || g.Subscription.Origin != e.Origin) ||
		!exists && (uint64(e.ID) >= t.NextConsumerGroup || cow.Has(s.groups.names, groupName(t.key(), e.Name))) {
		return galgo.Errorf(galgo.CodeInvalidCommand, "consumer group %q with the id %d does not fit into topic %q", e.Name, e.ID, t.Name)
	}
	if !exists {
		g = &ConsumerGroup{Name: e.Name}
		if e.Origin != OriginCoordinator {
			g = s.createdGroup(e.Name, s.actorNamed(e.Owner))
		}
		g.Stream, g.Topic, g.ID = t.Stream, t.ID, e.ID
		t.ConsumerGroups++
		s.catalog.putTopic(t)
		s.groups.add(g)
		if e.Unused {
			cow.Set(&s.groups.unused, g.key(), struct{}{})
		}
	}
	if e.Origin != OriginExisting {
		k := &Subscription{Origin: e.Origin, Used: s.timestamp}
		if exists {
			k = g.Subscription.copied()
		} else if e.Origin == OriginCoordinator {
			k.Owner = s.actorNamed(e.Owner)
		}
		for _, o := range e.Offsets {
			k.store(o)
		}
		s.groups.setSubscription(g, k)
	}
	if s.groups.limitedCount(t, s.level) > ConsumerGroupsAtOnceMax {
		return exceeds(galgo.CodeInvalidOptionValue, LimitGroupsPerTopic, ConsumerGroupsAtOnceMax)
	}
	return nil
}

// actorNamed returns the zero Actor if there is no such user.
func (s *state) actorNamed(name string) schema.Actor {
	if id, ok := cow.Get(s.users.names, name); ok {
		return s.users.actorOf(id)
	}
	return schema.Actor{}
}
