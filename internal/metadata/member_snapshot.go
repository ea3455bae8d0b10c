package metadata

import (
	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/stored"
)

// appendMember appends
//
//	size  field
//	   4  id
//	  16  client
//	   4  partitions  count; each u32, in the order in which it got them
//	   4  revoked     count; each, in the order of their marks:
//	   4    partition
//	   4    to        id of the member that is to have it
//	   8    since     µs
func appendMember(b []byte, m *Member) []byte {
	b = append(le.AppendUint32(b, m.ID), m.Client[:]...)
	b = le.AppendUint32(b, uint32(len(m.Partitions)))
	for _, p := range m.Partitions {
		b = le.AppendUint32(b, p)
	}
	b = le.AppendUint32(b, uint32(len(m.Revoked)))
	for _, r := range m.Revoked {
		b = le.AppendUint32(le.AppendUint32(b, r.Partition), r.To)
		b = le.AppendUint64(b, r.Since)
	}
	return b
}

const (
	memberSizeMin  = 4 + 16 + 4 + 4
	revocationSize = 4 + 4 + 8
)

// readMembers reads the members of a consumer group, as appendMember wrote them. It refuses a client that
// is a member twice, a partition without an owner or with two, and a revocation that is not from the
// owner to another member.
func readMembers(r *stored.Reader, t *Topic) (members []Member) {
	n := r.Count(ClientsMax, memberSizeMin)
	clients := map[galgo.ClientID]bool{}
	owned := map[uint32]bool{}
	var before uint32
	for i := range n {
		m := Member{ID: r.Uint32()}
		checkAscending(r, "member", i, m.ID, before)
		m.Client = r.Array16()
		if clients[m.Client] {
			r.Fail(ErrDuplicateClient, "%s is a member twice", m.Client)
		}
		m.Partitions = readNumbers(r, uint64(t.Partitions))
		for _, p := range m.Partitions {
			if p >= t.Partitions || owned[p] {
				r.Fail(stored.ErrCorrupt, "member %d has partition %d of %d, which is out of range or has two owners", m.ID, p, t.Partitions)
			}
			owned[p] = true
		}
		m.Revoked = readRevocations(r, t, &m)
		if r.Err() != nil {
			return nil
		}
		clients[m.Client], before = true, m.ID
		members = append(members, m)
	}
	if n > 0 && len(owned) != int(t.Partitions) {
		r.Fail(stored.ErrCorrupt, "the %d members own only %d of %d partitions", n, len(owned), t.Partitions)
	}
	checkTargets(r, members)
	return members
}

// readRevocations reads the revocations of a member, and checks that they are for distinct partitions
// that it owns.
func readRevocations(r *stored.Reader, t *Topic, m *Member) (list []Revocation) {
	n := r.Count(uint64(t.Partitions), revocationSize)
	if n == 0 {
		return nil
	}
	left := make(map[uint32]bool, len(m.Partitions))
	for _, p := range m.Partitions {
		left[p] = true
	}
	for range n {
		v := Revocation{Partition: r.Uint32(), To: r.Uint32(), Since: r.Uint64()}
		if !left[v.Partition] || v.To == m.ID {
			r.Fail(stored.ErrCorrupt, "partition %d has an invalid revocation from member %d to %d", v.Partition, m.ID, v.To)
		}
		delete(left, v.Partition)
		list = append(list, v)
	}
	return list
}

// checkTargets checks that the new owner of every revoked partition is a member of the group.
func checkTargets(r *stored.Reader, members []Member) {
	ids := map[uint32]bool{}
	for i := range members {
		ids[members[i].ID] = true
	}
	for i := range members {
		for _, v := range members[i].Revoked {
			if !ids[v.To] {
				r.Fail(stored.ErrCorrupt, "partition %d is revoked for member %d, which does not exist", v.Partition, v.To)
			}
		}
	}
}

// checkMembers checks that every member has a connected or shared session, because no event would ever remove
// any other member. It also builds the index of memberships.
func (s *state) checkMembers(r *stored.Reader) {
	cow.Each(s.groups.records, func(k groupKey, g *ConsumerGroup) bool {
		for i := range g.Members {
			id := g.Members[i].Client
			if c, ok := s.clients.Client(id); !ok || c.isDisconnected() {
				r.Fail(stored.ErrCorrupt, "client %s is a member of consumer group %q without a session", id, g.Name)
				return false
			}
			cow.Set(&s.groups.memberships, membershipKey(id, k), k)
		}
		return true
	})
	cow.Each(s.clients.records, func(_ uint32, c *Client) bool {
		n := s.groups.membershipCount(c.ID)
		if n > MembershipsMax && !s.level.Has(schema.BundledMembers) {
			r.Fail(stored.ErrCorrupt, "client %s is a member of %d consumer groups, at most %d", c.ID, n, MembershipsMax)
		}
		return r.Err() == nil
	})
}
