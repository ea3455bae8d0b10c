package metadata

import (
	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// The format versions of the two parts of a snapshot. The decoder checks the version before
// anything else.
const (
	stateVersion = 1
	// stateVersionLevel is the snapshot version from feature level schema.Level3 on.
	stateVersionLevel      = 3
	stateVersionCreatedOps = 4
	stateVersionSections   = 5
	clientsVersion         = 1
	clientsVersionShared   = 2
)

// EncodeState returns the state without the client table. It is sorted by id and
// holds nothing that differs between nodes, so replicas that applied the same ops
// encode equal bytes. The snapshot file around it has the checksum.
//
//	size  field
//	   1  version        1; 2 with coordinated groups; 3 from level 3 on; 4 with created ops; 5 with sections
//	   1  level          from version 3
//	  16  cluster_id     from version 3
//	   8  applied        op of the last input
//	   8  timestamp      µs, of the last input
//	   8  revision
//	   8  next_group     id of the next partition's group
//	   1  rooted         1 once there is a root user
//	   4  clients_max    0 before Bootstrap
//	   4  tokens_max     0 before Bootstrap
//	   4  users          count; each, ascending by id:
//	   4    id
//	 1+n    name
//	   8    created_at   µs
//	   8    born         op that made the user
//	 2+n    password     encoded hash
//	   8    password_op  op that set the password
//	   1    active       0 or 1
//	   8    sessions     op from which on its sessions hold; 0: all
//	   8    kept         session before that which holds too; 0: none
//	   1    permitted    1 if permissions follow
//	 4+n    permissions  as on the wire, streams and topics ascending by id
//	   4    tokens       count; each, ascending by name:
//	 1+n      name
//	  32      hash       SHA-256 of the token
//	   8      op         op that made it
//	   8      expires_at µs; 0: never
//	   4  streams        count; each, ascending by id:
//	   4    id
//	 1+n    name
//	   8    created_at   µs
//	   4    topics       count; each, ascending by id, as appendTopic says
//	   n  coordinated    from version 2: the groups of Kafka clients
//	   n  sections       from version 5, see section
//	      created ops    from version 4, to the end: of streams and topics created from level 3 on, ascending:
//	   4    stream
//	   4    topic        all ones for the stream itself
//	   8    op
func (v *View) EncodeState() []byte {
	s := &v.s
	b := []byte{s.version()}
	if s.level >= schema.Level3 {
		b = append(append(b, uint8(s.level)), s.id[:]...)
	}
	b = le.AppendUint64(b, s.applied)
	b = le.AppendUint64(b, s.timestamp)
	b = le.AppendUint64(b, s.revision)
	b = le.AppendUint64(b, s.catalog.nextGroup)
	b = stored.AppendBool(b, s.rooted)
	b = s.settings.append(b)
	b = le.AppendUint32(b, uint32(cow.Len(s.users.records)))
	cow.Each(s.users.records, func(_ uint32, u *User) bool { b = s.users.appendTokens(appendUser(b, u), u); return true })
	b = le.AppendUint32(b, uint32(cow.Len(s.catalog.streams)))
	cow.Each(s.catalog.streams, func(_ uint32, stream *Stream) bool { b = s.appendStream(b, stream); return true })
	if s.version() != stateVersion {
		b = s.appendCoordinatedGroups(b)
	}
	sections, ops := s.encodeSections(), s.encodeCreatedOps()
	switch {
	case len(sections) > 0:
		b[0] = stateVersionSections
	case len(ops) > 0:
		b[0] = stateVersionCreatedOps
	}
	return append(append(b, sections...), ops...)
}

// version returns the lowest format version that can hold the state apart from its sections and created ops, so that
// earlier releases can read it where possible.
func (s *state) version() uint8 {
	switch {
	case s.level >= schema.Level3:
		return stateVersionLevel
	case cow.Count(&s.coordinated.records) > 0:
		return stateVersionCoordinated
	}
	return stateVersion
}

func appendUser(b []byte, u *User) []byte {
	b = le.AppendUint32(b, u.ID)
	b = stored.AppendName(b, u.Name)
	b = le.AppendUint64(b, u.CreatedAt)
	b = le.AppendUint64(b, u.Born)
	b = appendHash(b, u.PasswordHash)
	b = le.AppendUint64(b, u.PasswordOp)
	b = stored.AppendBool(b, u.Active)
	b = le.AppendUint64(b, u.SessionsFrom)
	b = le.AppendUint64(b, u.Kept)
	return appendPermissions(b, u.Permissions)
}

// appendPermissions appends 0 for nil, else 1, the length of the encoding and the encoding.
func appendPermissions(b []byte, p *galgo.Permissions) []byte {
	b = stored.AppendBool(b, p != nil)
	if p == nil {
		return b
	}
	at := len(b)
	b = codec.AppendPermissions(le.AppendUint32(b, 0), *p)
	le.PutUint32(b[at:], uint32(len(b)-at-4))
	return b
}

func (s *state) appendStream(b []byte, stream *Stream) []byte {
	b = le.AppendUint32(b, stream.ID)
	b = stored.AppendName(b, stream.Name)
	b = le.AppendUint64(b, stream.CreatedAt)
	b = le.AppendUint32(b, stream.Topics)
	for t := range s.catalog.Topics(stream) {
		b = s.appendTopic(b, t)
	}
	return b
}

// appendTopic appends
//
//	size  field
//	   4  id
//	 1+n  name
//	   8  created_at
//	   1  flags           from level 5: 1 groups expire, only below level 7; 2 lost epochs
//	44+n  options         schema.TopicOptions.AppendState
//	   4  offset_epoch    from version 3
//	   4  partitions      count; each, ids from 0 up:
//	   8    group
//	   8    created_at    µs
//	   8    created_revision
//	   8    purge_generation
//	   8    deleted_below
//	   8    deleted_until  µs
//	   4    offset_epoch  from version 3
//	   8  next_consumer_group
//	   4  groups          count; each, ascending by id:
//	   4    id
//	 1+n    name
//	   8    generation
//	   4    members       count; each, ascending by id, as appendMember says
func (s *state) appendTopic(b []byte, t *Topic) []byte {
	b = le.AppendUint32(b, t.ID)
	b = stored.AppendName(b, t.Name)
	b = le.AppendUint64(b, t.CreatedAt)
	if s.level >= schema.Level5 {
		b = append(b, t.flags(s.level))
	}
	b = appendEpoch(s.level, t.Options.AppendState(b), t.OffsetEpoch)
	b = le.AppendUint32(b, t.Partitions)
	for p := range s.catalog.Partitions(t) {
		b = le.AppendUint64(b, p.Group)
		b = le.AppendUint64(b, p.CreatedAt)
		b = le.AppendUint64(b, p.CreatedRevision)
		b = le.AppendUint64(b, p.PurgeGeneration)
		b = le.AppendUint64(b, p.DeletedBelow)
		b = le.AppendUint64(b, p.DeletedUntil)
		b = appendEpoch(s.level, b, p.OffsetEpoch)
	}
	b = le.AppendUint64(b, t.NextConsumerGroup)
	b = le.AppendUint32(b, t.ConsumerGroups)
	for g := range s.groups.ConsumerGroups(t) {
		b = le.AppendUint32(b, g.ID)
		b = stored.AppendName(b, g.Name)
		b = le.AppendUint64(b, g.Generation)
		b = le.AppendUint32(b, uint32(len(g.Members)))
		for i := range g.Members {
			b = appendMember(b, &g.Members[i])
		}
	}
	return b
}

// EncodeClients returns the client table, by slot, under the same rules as EncodeState. It includes
// all cached replies, so that a retry after a restart still gets the original reply.
//
//	size  field
//	   1  version        1; 2 if any session is shared
//	   4  clients        count; each, ascending by slot:
//	   4    slot
//	  16    client
//	   8    epoch
//	   4    user
//	   8    watermark
//	  16    watermark_sum
//	   8    latest_commit
//	   8    born         op of the Register that made the entry
//	   1    detached     0 or 1
//	   1    replica      where its connection is, or was
//	   8    boot         boot number of that replica; 0 without a cluster
//	   1    replies      count, at most 5; each, oldest first:
//	   8      request    0 for a Register
//	  16      request_sum
//	   8      op
//	   8      timestamp  µs
//	   1      operation
//	   4      partitions  how many partition records follow the body when it is sent
//	 4+n      body
//	   4  shared         only in version 2: count, at least 1; each, ascending by epoch:
//	   4    slot         from level 5, plus 2^31 if the next field is there
//	   8    expires_at   µs, of the credential of the login
//	  32    secret       see SecretHash
//	   8    token        op that made the access token of the login; 0 after a password
//	   8    detached_at  op that detached the session; 0 while it is attached
//	   8  owner_epoch    only in version 2: one for each partition of each member with a shared session,
//	                     in the order in which the state lists groups, members and their partitions
func (v *View) EncodeClients() []byte {
	b := []byte{clientsVersion}
	if cow.Len(v.s.clients.shared) > 0 {
		b[0] = clientsVersionShared
	}
	b = le.AppendUint32(b, uint32(cow.Len(v.s.clients.records)))
	cow.Each(v.s.clients.records, func(_ uint32, c *Client) bool { b = c.append(b); return true })
	return v.s.appendShared(b)
}

func (c *Client) append(b []byte) []byte {
	b = le.AppendUint32(b, c.Slot)
	b = append(b, c.ID[:]...)
	b = le.AppendUint64(b, c.Epoch)
	b = le.AppendUint32(b, c.User)
	b = le.AppendUint64(b, c.Watermark)
	b = append(b, c.WatermarkSum[:]...)
	b = le.AppendUint64(b, c.LatestCommit)
	b = le.AppendUint64(b, c.Born)
	b = stored.AppendBool(b, c.Detached)
	b = c.Home.append(b)
	b = append(b, uint8(len(c.Replies)))
	for i := range c.Replies {
		b = c.Replies[i].append(b)
	}
	return b
}

func (r *Reply) append(b []byte) []byte {
	b = le.AppendUint64(b, r.Request)
	b = append(b, r.RequestSum[:]...)
	b = le.AppendUint64(b, r.Op)
	b = le.AppendUint64(b, r.Timestamp)
	b = append(b, uint8(r.Operation))
	b = le.AppendUint32(b, r.partitions)
	b = le.AppendUint32(b, uint32(len(r.body)))
	return append(b, r.body...)
}

const (
	topicCreatedAtLevel5 = 1 << iota
	topicLostEpochs
)

func (t *Topic) flags(level schema.Level) (flags uint8) {
	if !t.hasOldRules && !level.Has(schema.ExplicitRules) {
		flags |= topicCreatedAtLevel5
	}
	if t.LostEpochs {
		flags |= topicLostEpochs
	}
	return flags
}
