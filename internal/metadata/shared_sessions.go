package metadata

import (
	"iter"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// A shared session may be on several connections and nodes at once, and outlives them. A client that knows its
// secret binds further connections to it, which the log does not record.
//
// One node that has a connection is the session's home. When that node no longer uses the session, or fails, the
// session is detached, but keeps its memberships. Another node that uses it then becomes its home. A session that stays
// detached for the session timeout ends. So a session in use writes nothing to the log, and no replica needs a clock.

// SecretHash is the SHA-256 of a client id and the secret that the client has chosen for its session.
type SecretHash [32]byte

// Sharing is the part of a client table entry that only a shared session has.
type Sharing struct {
	Secret SecretHash
	// Token is the op that made the access token of the login, or 0. Deleting that token ends the session.
	Token uint64
	// DetachedAt is the op that detached the session, or 0 while it is attached.
	DetachedAt uint64
	// ExpiresAt is when the credential of the login expires, in µs. It is 0 for never, and below Level5.
	ExpiresAt uint64
}

// IsCertified reports whether the login had a certificate, which is the only credential besides a token that expires.
func (s Sharing) IsCertified() bool { return s.Token == 0 && s.ExpiresAt != 0 }

const sharingSize, sharingExpirySize = 4 + 32 + 8 + 8, 8

// slotExpires marks the slot of a shared session whose expiry follows.
const slotExpires = 1 << 31

func (c Credential) sharing() Sharing {
	s := Sharing{Secret: c.Secret, ExpiresAt: c.ExpiresAt}
	if c.Secret != (SecretHash{}) && c.Kind == CredentialToken {
		s.Token = c.Op
	}
	return s
}

// IsShared reports whether the session is shared.
func (c *Client) IsShared() bool { return c.Sharing.Secret != SecretHash{} }

// isDisconnected reports whether the session has lost the only connection that it can have.
func (c *Client) isDisconnected() bool { return c.Detached && !c.IsShared() }

// SharedSessions yields the shared sessions, oldest first.
func (ct *clientTable) SharedSessions() iter.Seq[*Client] {
	return func(yield func(*Client) bool) {
		cow.Each(ct.shared, func(_ uint64, slot uint32) bool {
			c, _ := cow.Get(ct.records, slot)
			return yield(c)
		})
	}
}

// HasSharedSessions reports whether any session is shared.
func (ct *clientTable) HasSharedSessions() bool { return cow.Len(ct.shared) > 0 }

// SharedSessionEnded reports whether a shared session has ended. It is false for one that is newer than the view.
func (v *View) SharedSessionEnded(session uint64) bool {
	return session <= v.s.applied && !cow.Has(v.s.clients.shared, session)
}

// endSharedSessions removes the shared sessions that match, and returns their clients.
func (s *state) endSharedSessions(matches func(*Client) bool) (ended []galgo.ClientID) {
	var gone []*Client
	for c := range s.clients.SharedSessions() {
		if matches(c) {
			gone, ended = append(gone, c), append(ended, c.ID)
		}
	}
	for _, c := range gone {
		s.clients.remove(c)
	}
	s.leaveAll(ended...)
	return ended
}

// SessionReport is the body of schema.OperationReportSessions. A report that is late or repeated does no harm,
// because the next one corrects it long before a session can end.
//
//	off  size  field
//	  0     1  version  1
//	  1     1  replica  of the reporting node
//	  2     8  boot     its boot number; 0 without a cluster
//	 10     8  expired  op up to which detached sessions end; 0 for none
//	 18     4  used     count, at most 1024; then a session number of 8 bytes each
//	        4  unused   the same
type SessionReport struct {
	Home Home
	// Expired ends up to SessionsPerDeparture sessions that were detached by this op or an earlier one.
	Expired uint64
	// Used are sessions that are in use at the node. It becomes the home of those that are detached.
	Used []uint64
	// Unused are sessions that are not. Those whose home it is are detached.
	Unused []uint64
}

func (o SessionReport) Encode() []byte {
	b := le.AppendUint64(o.Home.append([]byte{stored.BodyVersion}), o.Expired)
	for _, sessions := range [...][]uint64{o.Used, o.Unused} {
		b = le.AppendUint32(b, uint32(len(sessions)))
		for _, session := range sessions {
			b = le.AppendUint64(b, session)
		}
	}
	return b
}

// DecodeSessionReport reads the body of schema.OperationReportSessions.
func DecodeSessionReport(body []byte) (SessionReport, error) {
	r := stored.NewReader("session report body", body)
	r.Version(stored.BodyVersion)
	o := SessionReport{Home: readHome(r), Expired: r.Uint64()}
	for _, sessions := range [...]*[]uint64{&o.Used, &o.Unused} {
		for range r.Count(SessionsPerDeparture, 8) {
			*sessions = append(*sessions, r.Uint64())
		}
	}
	return o, r.End()
}

func (m *Machine) onReportSessions(in *Input) Output {
	o, ct := decoded(in, DecodeSessionReport), &m.s.clients
	for _, session := range o.Used {
		if c, ok := ct.sharedSession(session); ok && c.Detached {
			attached := *c
			attached.Detached, attached.Home, attached.Sharing.DetachedAt = false, o.Home, 0
			ct.put(&attached)
		}
	}
	for _, session := range o.Unused {
		if c, ok := ct.sharedSession(session); ok && c.Home == o.Home {
			ct.detach(c, in.Op)
		}
	}
	left := SessionsPerDeparture
	ended := m.s.endSharedSessions(func(c *Client) bool {
		if !c.Detached || c.Sharing.DetachedAt > o.Expired || left <= 0 {
			return false
		}
		left -= max(m.s.groups.membershipCount(c.ID), 1)
		return true
	})
	return Output{Body: schema.AppendResultOK(nil), Ended: ended}
}

func (ct *clientTable) sharedSession(session uint64) (*Client, bool) {
	slot, ok := cow.Get(ct.shared, session)
	if !ok {
		return nil, false
	}
	return cow.Get(ct.records, slot)
}

// appendShared appends the section that version 2 of the client table adds.
func (s *state) appendShared(b []byte) []byte {
	ct := &s.clients
	if cow.Len(ct.shared) == 0 {
		return b
	}
	b = le.AppendUint32(b, uint32(cow.Len(ct.shared)))
	for c := range ct.SharedSessions() {
		if c.Sharing.ExpiresAt == 0 {
			b = le.AppendUint32(b, c.Slot)
		} else {
			b = le.AppendUint64(le.AppendUint32(b, c.Slot|slotExpires), c.Sharing.ExpiresAt)
		}
		b = append(b, c.Sharing.Secret[:]...)
		b = le.AppendUint64(le.AppendUint64(b, c.Sharing.Token), c.Sharing.DetachedAt)
	}
	for g, partition := range s.sharedOwnerships() {
		b = le.AppendUint64(b, g.ownerEpochs[partition])
	}
	return b
}

// sharedOwnerships yields the partitions that shared sessions own in consumer groups. Such a member uses its owner epochs
// at every node, so they must not depend on when a replica has loaded a snapshot.
func (s *state) sharedOwnerships() iter.Seq2[*ConsumerGroup, uint32] {
	return func(yield func(*ConsumerGroup, uint32) bool) {
		cow.Each(s.groups.records, func(_ groupKey, g *ConsumerGroup) bool {
			for i := range g.Members {
				if c, ok := s.clients.Client(g.Members[i].Client); !ok || !c.IsShared() {
					continue
				}
				for _, partition := range g.Members[i].Partitions {
					if !yield(g, partition) {
						return false
					}
				}
			}
			return true
		})
	}
}

// decodeShared reads the output of appendShared.
func (s *state) decodeShared(r *stored.Reader) {
	n, before := r.Count(uint64(cow.Len(s.clients.records)), sharingSize), uint64(0)
	if r.Err() == nil && (n == 0 || !s.level.Has(schema.SharedSessions)) {
		r.Fail(stored.ErrCorrupt, "version 2 with %d shared sessions at level %d; it needs one at least, and level 3", n, s.level)
	}
	for range n {
		slot, expiresAt := r.Uint32(), uint64(0)
		if slot&slotExpires != 0 && s.level.Has(schema.BoundCredentials) {
			if slot, expiresAt = slot&^slotExpires, r.Uint64(); expiresAt == 0 {
				r.Fail(stored.ErrCorrupt, "the shared session in slot %d lacks its expiry", slot)
			}
		}
		sharing := Sharing{Secret: readSecret(r), Token: r.Uint64(), DetachedAt: r.Uint64(), ExpiresAt: expiresAt}
		old, ok := cow.Get(s.clients.records, slot)
		if r.Err() != nil {
			return
		}
		if !ok || old.Epoch <= before || old.Epoch != old.Born || sharing.Token >= old.Epoch ||
			old.Detached != (sharing.DetachedAt != 0) || sharing.DetachedAt > s.applied {
			r.Fail(stored.ErrCorrupt, "the shared session in slot %d does not exist, is out of order, or has inconsistent ops", slot)
			return
		}
		c := *old
		c.Sharing, before = sharing, c.Epoch
		s.clients.put(&c)
	}
	for g, partition := range s.sharedOwnerships() {
		epoch := r.Uint64()
		if r.Err() == nil && epoch > g.Generation {
			r.Fail(stored.ErrCorrupt, "partition %d of consumer group %q has owner epoch %d in generation %d", partition, g.Name, epoch, g.Generation)
		}
		g.ownerEpochs[partition] = epoch
	}
}

func readSecret(r *stored.Reader) (h SecretHash) {
	copy(h[:], r.Bytes(uint64(len(h))))
	if r.Err() == nil && h == (SecretHash{}) {
		r.Fail(stored.ErrCorrupt, "the hash of a session's secret is zero")
	}
	return h
}
