package client

import (
	"context"

	"galgo/internal/api/adminapi"
)

// ACLs lists the ACLs of a principal together with those of "User:*", or all if principal is empty. It needs the permission
// read_users.
func (a Admin) ACLs(ctx context.Context, principal string) ([]ACL, error) {
	r := adminapi.ACLsRequest{Principal: principal}
	all, err := pages(ctx, a.c, "list ACLs", adminapi.ListACLs, &r, &r.PageRequest)
	return all.ACLs, err
}

// AddACLs adds up to 1000 ACLs, and returns them as they are stored. One that exists is no error. It needs manage_users.
func (a Admin) AddACLs(ctx context.Context, acls ...ACL) ([]ACL, error) {
	added, err := ask[listPage](ctx, a.c, "add ACLs", adminapi.AddACLs, aclListOf(acls))
	return added.ACLs, err
}

// RemoveACLs removes up to 1000 ACLs, and returns them as they were stored. If one does not exist, it removes none, and the
// error has CodeResourceNotFound. It needs manage_users.
func (a Admin) RemoveACLs(ctx context.Context, acls ...ACL) ([]ACL, error) {
	removed, err := ask[listPage](ctx, a.c, "remove ACLs", adminapi.RemoveACLs, aclListOf(acls))
	return removed.ACLs, err
}

func aclListOf(acls []ACL) adminapi.ACLList {
	return adminapi.ACLList{ACLs: each(acls, func(a ACL) adminapi.ACL { return adminapi.ACL(a) })}
}

// CheckAccess says whether a user may do something, and why. Asking about another user needs read_users.
func (a Admin) CheckAccess(ctx context.Context, check AccessCheck) (AccessDecision, error) {
	return ask[AccessDecision](ctx, a.c, "check access", adminapi.CheckAccess, adminapi.AccessCheck(check))
}

// ACLReport lists what an upgraded cluster has allowed, since its nodes started, only because ACLs are not enforced. It needs
// read_users.
func (a Admin) ACLReport(ctx context.Context) (ACLReport, error) {
	return ask[ACLReport](ctx, a.c, "get ACL report", adminapi.GetACLReport, adminapi.None{})
}

// EnforceACLs sets whether ACLs allow only what they allow in Kafka. It needs manage_users.
// After [Admin.UpgradeCluster], and in a new cluster, they always do, and false is refused.
func (a Admin) EnforceACLs(ctx context.Context, on bool) error {
	return tell(ctx, a.c, "set the enforcement of ACLs", adminapi.EnforceACLs, adminapi.Enforcement{Enforced: &on})
}
