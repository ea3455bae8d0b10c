package feed

import (
	"slices"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/partition"
)

// deriver turns the diff of an op into records. Watchers keep ordinals in their cursors and move between nodes, so a
// release must not change the number or order of the records of an existing operation.
type deriver struct {
	metadata.Diff
	in   *metadata.Input
	emit func(Kind, subject)
}

// derive emits objects before what they contain, except that sessions close before their user is deleted.
func (d *deriver) derive() {
	each(d.Streams, d.stream)
	each(d.Topics, d.topic)
	each(d.Groups, d.consumerGroup)
	each(d.Clients, d.closedSession)
	each(d.Users, d.user)
	each(d.Tokens, d.token)
	each(d.Clients, d.newSession)
}

func each[T any](edits []metadata.Edit[T], f func(old, now *T)) {
	for _, e := range edits {
		f(e.Before, e.After)
	}
}

// actor returns the user whose request the op is. A request that has run has changed the entry of its session.
func (d *deriver) actor() (user uint32, ok bool) {
	if d.in.Operation == schema.OperationRegister {
		return d.in.User, true
	}
	if d.in.Request == 0 && d.in.Operation != schema.OperationLogout {
		return 0, false
	}
	for _, e := range d.Clients {
		if e.Before != nil && e.Before.ID == d.in.Client {
			return e.Before.User, true
		}
	}
	return 0, false
}

// isNew reports whether this op has created an object. If so, an earlier value with its id was another object.
func (d *deriver) isNew(createdAt uint64) bool { return createdAt == d.in.Timestamp }

func (d *deriver) stream(old, now *metadata.Stream) {
	if old != nil && (now == nil || d.isNew(now.CreatedAt)) {
		d.emit(StreamDeleted, subject{stream: old})
	}
	switch {
	case now == nil:
	case d.isNew(now.CreatedAt):
		d.emit(StreamCreated, subject{stream: now})
	case now.Name != old.Name:
		d.emit(StreamUpdated, subject{stream: now})
	}
}

func (d *deriver) topic(old, now *metadata.Topic) {
	if old != nil && (now == nil || d.isNew(now.CreatedAt)) {
		if s := topicSubject(d.State, old); s.stream != nil && !d.isNew(s.stream.CreatedAt) {
			d.emit(TopicDeleted, s)
		}
	}
	if now == nil {
		return
	}
	s := topicSubject(d.State, now)
	if d.isNew(now.CreatedAt) {
		d.emit(TopicCreated, s)
		return
	}
	if now.Name != old.Name || now.Options != old.Options {
		d.emit(TopicUpdated, s)
	}
	if now.Partitions != old.Partitions {
		for id := now.Partitions; id < old.Partitions; id++ {
			s.partitions = append(s.partitions, id)
		}
		d.emit(PartitionsChanged, s)
	}
}

func (d *deriver) consumerGroup(old, now *metadata.ConsumerGroup) {
	if old != nil {
		if t := d.State.TopicOfGroup(old); t == nil || d.isNew(t.CreatedAt) {
			old = nil // It was deleted with its topic.
		}
	}
	switch {
	case old == nil && now != nil:
		d.emit(ConsumerGroupCreated, groupSubject(d.State, now))
	case old != nil && now == nil:
		d.emit(ConsumerGroupDeleted, groupSubject(d.State, old))
	case old != nil && old.Generation != now.Generation: // Otherwise only its offsets or subscribers have changed.
		d.members(old, now)
	}
}

func (d *deriver) members(old, now *metadata.ConsumerGroup) {
	s, why := groupSubject(d.State, now), memberSessionEnded
	if d.in.Operation == schema.OperationLeaveConsumerGroup || d.in.Operation == schema.OperationBundle {
		why = memberLeft
	}
	for i := range old.Members {
		if m := &old.Members[i]; !hasMember(now, m) {
			d.emit(MemberLeft, s.withMember(m).because(why))
		}
	}
	for i := range now.Members {
		if m := &now.Members[i]; !hasMember(old, m) {
			d.emit(MemberJoined, s.withMember(m))
		}
	}
	for i := range now.Members {
		m := &now.Members[i]
		for _, p := range m.Partitions {
			if !old.Owns(m.Client, p) {
				s.partition, s.member, s.owned = p, m.ID, true
				d.emit(PartitionHandedOver, s)
			}
		}
	}
	if len(now.Members) == 0 && len(old.Members) > 0 {
		for s.partition = range s.topic.Partitions {
			d.emit(PartitionHandedOver, s)
		}
	}
}

func hasMember(g *metadata.ConsumerGroup, m *metadata.Member) bool {
	i, ok := slices.BinarySearchFunc(g.Members, m.ID, func(m metadata.Member, id uint32) int { return int(m.ID) - int(id) })
	return ok && g.Members[i].Client == m.Client
}

func (d *deriver) user(old, now *metadata.User) {
	switch {
	case old == nil:
		d.emit(UserCreated, userSubject(now))
		return
	case now == nil:
		d.emit(UserDeleted, userSubject(old))
		return
	}
	s := userSubject(now)
	if now.Name != old.Name || now.Active != old.Active {
		d.emit(UserUpdated, s)
	}
	if now.PasswordOp != old.PasswordOp {
		d.emit(PasswordChanged, s)
	}
	if now.Permissions != old.Permissions { // Stored permissions are replaced, never modified.
		why := permissionsPruned
		if d.in.Operation == schema.OperationUpdatePermissions {
			why = permissionsSet
		}
		d.emit(PermissionsUpdated, s.because(why))
	}
}

func (d *deriver) token(old, now *metadata.Token) {
	if old != nil && now != nil && old.Op == now.Op { // Only its origin has changed.
		return
	}
	if old != nil {
		why := tokenDeleted
		if d.in.Operation == schema.OperationSweepTokens {
			why = tokenExpired
		}
		if u := userAt(d.State, old.User); u != nil {
			d.emit(TokenDeleted, tokenSubject(u, old).because(why))
		}
	}
	if now != nil {
		d.emit(TokenCreated, tokenSubject(userAt(d.State, now.User), now))
	}
}

func (d *deriver) closedSession(old, now *metadata.Client) {
	if !isShown(old) || now != nil && now.Epoch == old.Epoch {
		return
	}
	u, why := userAt(d.State, old.User), sessionExpired
	switch {
	case u == nil:
		at := slices.IndexFunc(d.Users, func(e metadata.Edit[metadata.User]) bool { return e.After == nil && e.Before.ID == old.User })
		u, why = d.Users[at].Before, sessionRevoked
	case u.SessionsFrom == d.in.Op || d.in.Operation == schema.OperationDeleteToken || d.in.Operation == schema.OperationDeleteUserToken:
		why = sessionRevoked
	case d.in.Operation == schema.OperationLogout:
		why = sessionLogout
	}
	d.emit(SessionClosed, sessionSubject(u, old).because(why))
}

func (d *deriver) newSession(_, now *metadata.Client) {
	if isShown(now) && now.Epoch == d.in.Op {
		d.emit(SessionRegistered, sessionSubject(userAt(d.State, now.User), now))
	}
}

// isShown reports whether an entry of the client table is the result of a login. The temporary sessions of HTTP and Kafka
// clients would add two records to each change, and their ids may be hashes of what a client has sent.
func isShown(c *metadata.Client) bool { return c != nil && !partition.ProducerOf(c.ID).Sessionless() }

// userAt returns a user, or nil.
func userAt(v *metadata.View, id uint32) *metadata.User {
	u, _ := v.User(galgo.NumericID(id))
	return u
}
