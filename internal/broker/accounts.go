package broker

import (
	"slices"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/permission"
	"galgo/internal/broker/role"
	"galgo/internal/metadata"
	"galgo/internal/metadata/policy"
)

// Account is a user with what the caller may do to it.
type Account struct {
	*metadata.User
	Grants []adminapi.Grant
	adminapi.Principal

	MayManage, MayResetPassword, MayManageTokens, MayCreateToken bool
}

// rightsSize estimates how many bytes of a response the permissions and ACLs of a user become.
func rightsSize(view *metadata.View, u *metadata.User) int {
	const permissionByteSize, aclSize = 80, 800
	return u.PermissionsSize()*permissionByteSize + (len(view.Principal(u.Name).ACLs)+len(view.Principal(policy.Wildcard).ACLs))*aclSize
}

// Account is User with the names of the streams and topics in the permissions.
func (q *Query) Account(id galgo.Identifier) (Account, galgo.Code) {
	if _, code := q.User(id); code != galgo.CodeOK {
		return Account{}, code
	}
	u, _ := q.view.User(id)
	if !q.Reserve(rightsSize(q.view, u)) {
		return Account{}, galgo.CodeTransientNotAccepted
	}
	return q.accountOf(u), galgo.CodeOK
}

// Accounts returns a page of the users that the session may see, by name. The page ends early if their permissions are long.
func (q *Query) Accounts(r adminapi.PageRequest) (page []Account, next adminapi.Cursor, _ galgo.Code) {
	all := q.allows(metadata.RuleReadUsers, 0, 0)
	var users []*metadata.User
	matches := r.Matcher()
	for u := range q.view.Users() {
		if (all || u.Actor() == q.by.Actor) && matches(u.Name) {
			users = append(users, u)
		}
	}
	users, next = adminapi.PageOf(users, func(u *metadata.User) adminapi.Cursor { return adminapi.Cursor(u.Name) }, r)
	size := 0
	for i, u := range users {
		if size > accountsSizeMax {
			users, next = users[:i], adminapi.Cursor(users[i-1].Name)
			break
		}
		size += userSize + rightsSize(q.view, u)
	}
	if !q.Reserve(size) {
		return nil, "", galgo.CodeTransientNotAccepted
	}
	for _, u := range users {
		page = append(page, q.accountOf(u))
	}
	return page, next, galgo.CodeOK
}

// GrantTarget returns the ids of a stream, or of a topic unless that is nil, to a caller who manages users. Such a caller
// needs no permission on them, because it could grant itself one.
func (q *Query) GrantTarget(stream galgo.Identifier, topic *galgo.Identifier) (permission.Target, galgo.Code) {
	if !q.allows(metadata.RuleManageUsers, 0, 0) {
		return nil, galgo.CodeUnauthorized
	}
	s, ok := q.view.Stream(stream)
	switch {
	case !ok:
		return nil, galgo.CodeStreamIDNotFound
	case topic == nil:
		return permission.Target{s.ID}, galgo.CodeOK
	}
	t, err := q.view.Topic(stream, *topic)
	if err != nil {
		return nil, galgo.CodeTopicIDNotFound
	}
	return permission.Target{s.ID, t.ID}, galgo.CodeOK
}

// accountsSizeMax is the estimated size in bytes at which a page of accounts ends.
const accountsSizeMax = 8 << 20

func (q *Query) accountOf(u *metadata.User) Account {
	id := galgo.NumericID(u.ID)
	_, holder := q.view.TokenHolder(q.by.Actor, id)
	a := Account{
		User: u, Grants: []adminapi.Grant{}, MayManage: q.allows(metadata.RuleManageUsers, 0, 0) && u.ID != metadata.RootUser,
		MayResetPassword: q.view.MayResetPassword(q.by.Actor, id), MayManageTokens: holder == galgo.CodeOK,
	}
	for _, acl := range slices.Concat(q.view.Principal(u.Name).ListedACLs(), q.view.Principal(policy.Wildcard).ListedACLs()) {
		a.ACLs = append(a.ACLs, acl.String())
	}
	var others []policy.ACL
	a.Roles, others = role.Held(q.view.Principal(u.Name).ListedACLs())
	for _, acl := range append(others, q.view.Principal(policy.Wildcard).ListedACLs()...) {
		a.OtherACLs = append(a.OtherACLs, acl.String())
	}
	a.ProducerByteRate, a.ConsumerByteRate = uint64(q.view.Quota(u.ID, "", policy.Produce).Value), uint64(q.view.Quota(u.ID, "", policy.Consume).Value)
	a.MayCreateToken = a.MayManageTokens && q.view.Covers(q.by.Actor, u.Permissions)
	// A user who manages users can give itself the permission to see any name.
	seesAll := u.Actor() == q.by.Actor || q.allows(metadata.RuleManageUsers, 0, 0)
	for _, g := range permission.Grants(u.Permissions) {
		if len(g.Names) == 0 {
			continue
		}
		named := q.namedGrant(g, seesAll)
		if a.MayManageTokens && !a.MayCreateToken {
			named.CallerLacks = q.lackedByCaller(g)
		}
		a.Grants = append(a.Grants, named)
	}
	return a
}

func (q *Query) lackedByCaller(g permission.Grant) []string {
	return slices.DeleteFunc(slices.Clone(g.Names), func(name string) bool {
		var one galgo.Permissions
		return permission.Set(&one, g.Target, []string{name}, true) == nil && q.view.Covers(q.by.Actor, &one)
	})
}

func (q *Query) namedGrant(g permission.Grant, seesAll bool) adminapi.Grant {
	named := adminapi.Grant{Rights: g.Names}
	if len(g.Target) == 0 {
		return named
	}
	named.StreamID = &g.Target[0]
	s, exists := q.view.Stream(galgo.NumericID(g.Target[0]))
	if exists && (seesAll || q.view.MayDescribeStream(q.by.Actor, s)) {
		named.Stream = s.Name
	}
	if len(g.Target) == 1 {
		return named
	}
	named.TopicID = &g.Target[1]
	t, err := q.view.Topic(galgo.NumericID(g.Target[0]), galgo.NumericID(g.Target[1]))
	if err == nil && (seesAll || mayAccess(q.view, q.by, t)) {
		named.Stream, named.Topic = s.Name, t.Name
	}
	return named
}
