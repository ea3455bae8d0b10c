package restore

import (
	"cmp"
	"slices"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
)

// addUsers adds the users of the backup. For a point in time they are those of the later backup, with its names and
// passwords, less what the earlier one did not have yet. No backup says when a right was granted or revoked in between.
func (p *planner) addUsers() {
	for u := range p.from.Users() {
		then, existed := p.earlierUser(u)
		if u.ID == metadata.RootUser || !existed {
			continue
		}
		granted := p.permissions(p.from, u.Permissions)
		if p.earlier != nil {
			granted = restrict(granted, p.permissions(p.earlier, then.Permissions))
		}
		p.users = append(p.users, metadata.RestoredUser{
			ID: u.ID, Name: u.Name, CreatedAt: u.CreatedAt, PasswordHash: u.PasswordHash, Active: u.Active && then.Active, Permissions: granted,
		})
		p.tokens = append(p.tokens, p.tokensOf(u))
	}
	for i := range p.users {
		p.users[i].SpareID = p.users[len(p.users)-1].ID + 1
	}
}

// addPrincipals adds quotas and ACLs. For a point in time, an ACL that allows must be in both backups, and one that denies in either.
func (p *planner) addPrincipals() {
	for then := range cmp.Or(p.earlier, p.from).Principals() {
		denials := slices.DeleteFunc(slices.Clone(then.ACLs), func(a policy.ACL) bool { return !a.Deny })
		for part := range slices.Chunk(denials, policy.ACLsPerChangeMax) {
			p.principals = append(p.principals, policy.PrincipalChange{Name: p.laterName(then.Name), Add: part})
		}
	}
	for now := range p.from.Principals() {
		then := cmp.Or(p.earlier, p.from).Principal(now.Name)
		acls := slices.DeleteFunc(slices.Clone(now.ACLs), func(a policy.ACL) bool {
			_, existed := slices.BinarySearchFunc(then.ACLs, a, policy.CompareACLs)
			if a.Deny {
				return existed && p.laterName(now.Name) == now.Name // It was added above.
			}
			return !existed && !a.IsTombstone() || p.wouldRevive(now.Name) // Without its tombstone, an owner would get its name back.
		})
		if len(acls) == 0 && now.Name != policy.AnyUser {
			p.principals = append(p.principals, now.Change(now.Name, nil))
		}
		for part := range slices.Chunk(acls, policy.ACLsPerChangeMax) {
			p.principals = append(p.principals, now.Change(now.Name, part))
		}
		for part := range slices.Chunk(now.Quotas, policy.QuotasPerChangeMax) {
			p.principals = append(p.principals, policy.PrincipalChange{Name: now.Name, Quotas: part})
		}
	}
}

// laterName returns the name that a principal of the earlier backup has in the later one, because ACLs follow a renamed user.
func (p *planner) laterName(name string) string {
	if then, ok := cmp.Or(p.earlier, p.from).User(galgo.NamedID(name)); ok {
		if now, ok := p.from.User(galgo.NumericID(then.ID)); ok && now.Born == then.Born {
			return now.Name
		}
	}
	return name
}

// wouldRevive reports whether an inactive user is left out, so that its ACLs would let its first login create it again.
func (p *planner) wouldRevive(name string) bool {
	u, known := p.from.User(galgo.NamedID(name))
	if !known || u.Active {
		return false
	}
	_, existed := p.earlierUser(u)
	return !existed
}

// earlierUser returns a user as the earlier backup has it, or as it is if there is no such backup.
func (p *planner) earlierUser(u *metadata.User) (_ *metadata.User, existed bool) {
	if p.earlier == nil {
		return u, p.until == 0 || u.CreatedAt <= p.until
	}
	then, ok := p.earlier.User(galgo.NumericID(u.ID))
	return then, ok && then.Born == u.Born
}

func (p *planner) tokensOf(u *metadata.User) (tokens []metadata.RestoredToken) {
	for _, t := range p.from.TokensByAge(u) {
		restored := metadata.RestoredToken{User: u.Name, Name: t.Name, Hash: t.Hash, ExpiresAt: t.ExpiresAt, Origin: t.Origin}
		if _, existed := cmp.Or(p.earlier, p.from).TokenAt(u.ID, t.Op); existed {
			tokens = append(tokens, restored)
		}
	}
	return tokens
}

// permissions leaves out those on the streams and topics of a backup that are not restored. Others have their ids, or
// will get them.
func (p *planner) permissions(backup *Contents, granted *galgo.Permissions) *galgo.Permissions {
	if granted == nil {
		return nil
	}
	kept := &galgo.Permissions{Global: granted.Global}
	for _, in := range granted.Streams {
		id := galgo.NumericID(in.StreamID)
		if s, ok := backup.Stream(id); ok && !p.restoredStreams[s] {
			continue
		}
		in.Topics = slices.DeleteFunc(slices.Clone(in.Topics), func(on galgo.TopicPermissions) bool {
			t, err := backup.Topic(id, galgo.NumericID(on.TopicID))
			return err == nil && !p.restoredTopics[t]
		})
		kept.Streams = append(kept.Streams, in)
	}
	return kept
}

// restrict returns those of the granted permissions that allow nothing beyond limit.
func restrict(granted, limit *galgo.Permissions) *galgo.Permissions {
	if granted == nil {
		return nil
	}
	kept := new(galgo.Permissions)
	for _, g := range permission.Grants(granted) {
		for name := range slices.Chunk(g.Names, 1) {
			var one galgo.Permissions
			_ = permission.Set(&one, g.Target, name, true) // Grants returns only valid names.
			if metadata.Covers(limit, &one) {
				_ = permission.Set(kept, g.Target, name, true)
			}
		}
	}
	return kept
}

// userName returns the name in this cluster of the user whom an op of the backups has created, or "" if there is none. An
// owner may delete a group without any permission on its topic, so another user of the same name does not count. The time
// of creation tells them apart, because a restore keeps it.
func (p *planner) userName(born uint64) string {
	if p.usersByBirth == nil {
		p.usersByBirth = make(map[uint64]string)
		for u := range p.from.Users() {
			if here, taken := p.target.User(galgo.NamedID(u.Name)); u.ID == metadata.RootUser {
				root, _ := p.target.User(galgo.NumericID(metadata.RootUser))
				p.usersByBirth[u.Born] = root.Name
			} else if !taken || here.CreatedAt == u.CreatedAt {
				p.usersByBirth[u.Born] = u.Name
			}
		}
	}
	return p.usersByBirth[born]
}
