package client

import (
	"context"
	"time"

	"galgo/internal/protocol/iggy/wire"
)

// ACL allows or denies an operation, with the meaning that it has in Kafka. It applies in every protocol.
type ACL struct {
	Principal string `json:"principal"`          // such as "User:ann", or "User:*" for all users
	Operation string `json:"operation"`          // such as "Read", "Write" or "All"
	Resource  string `json:"resource"`           // "topic", "group", "transactional_id" or "cluster"
	Name      string `json:"name"`               // such as "shop.orders", or "*" for all; may be empty for the cluster
	Prefixed  bool   `json:"prefixed,omitempty"` // it applies to all names that begin with Name
	Deny      bool   `json:"deny,omitempty"`     // it overrides permissions and other ACLs; needs feature level 5
	Host      string `json:"host,omitempty"`     // an IP address or a network, from feature level 5; empty for all
	Warning   string `json:"warning,omitempty"`  // from the server: why the ACL may have no effect
}

type aclList struct {
	ACLs []ACL `json:"acls"`
}

// ACLs lists the ACLs of a principal together with those of "User:*", or all if principal is empty. It needs the permission
// read_users.
func (a Admin) ACLs(ctx context.Context, principal string) ([]ACL, error) {
	all, err := a.pages(ctx, "list ACLs", wire.CommandListACLs, pageRequest{Principal: principal})
	return all.ACLs, err
}

// AddACLs adds up to 1000 ACLs, and returns them as they are stored. One that exists is no error. It needs manage_users.
func (a Admin) AddACLs(ctx context.Context, acls ...ACL) ([]ACL, error) {
	added, err := explained[aclList](ctx, a.c, "add ACLs", wire.CommandAddACLs, aclList{acls}, retryAlways)
	return added.ACLs, err
}

// RemoveACLs removes up to 1000 ACLs, and returns them as they were stored. If one does not exist, it removes none, and the
// error has CodeResourceNotFound. It needs manage_users.
func (a Admin) RemoveACLs(ctx context.Context, acls ...ACL) ([]ACL, error) {
	removed, err := explained[aclList](ctx, a.c, "remove ACLs", wire.CommandRemoveACLs, aclList{acls}, retryNever)
	return removed.ACLs, err
}

// AccessCheck asks whether a user may do something.
type AccessCheck struct {
	User      string `json:"user"`
	Operation string `json:"operation"` // as in an ACL, or a permission such as "poll_messages"
	Resource  string `json:"resource"`  // as in an ACL; for a permission "cluster", "stream" or "topic"
	Name      string `json:"name"`      // it need not exist
	Host      string `json:"host"`      // the client's IP address; without it, every denial for a host applies
}

// AccessDecision is the result of [Admin.CheckAccess].
type AccessDecision struct {
	Allowed   bool   `json:"allowed"`
	Tolerated bool   `json:"tolerated"` // it is allowed only until ACLs are enforced
	Reason    string `json:"reason"`
	ACLs      []ACL  `json:"acls"` // that allow or deny it or a part of it, from any host
}

// CheckAccess says whether a user may do something, and why. Asking about another user needs read_users.
func (a Admin) CheckAccess(ctx context.Context, check AccessCheck) (AccessDecision, error) {
	return explained[AccessDecision](ctx, a.c, "check access", wire.CommandCheckAccess, check, retryAlways)
}

// ACLReport is the result of [Admin.ACLReport].
type ACLReport struct {
	Enforced bool            `json:"enforced"`
	Missing  []MissingACL    `json:"missing"`
	Nodes    []ReportingNode `json:"nodes"`
}

// MissingACL is an ACL that requests will need once ACLs are enforced. The name "*" stands for more names than a node keeps.
type MissingACL struct {
	ACL      ACL       `json:"acl"`
	LastHost string    `json:"last_host"`
	LastTime time.Time `json:"last_time"`
}

// ACLReport lists what an upgraded cluster has allowed, since its nodes started, only because ACLs are not enforced. It needs
// read_users.
func (a Admin) ACLReport(ctx context.Context) (ACLReport, error) {
	return explained[ACLReport](ctx, a.c, "get ACL report", wire.CommandGetACLReport, struct{}{}, retryAlways)
}

// EnforceACLs sets whether ACLs allow only what they allow in Kafka. It needs manage_users and feature level 5.
func (a Admin) EnforceACLs(ctx context.Context, on bool) error {
	_, err := explained[struct{}](ctx, a.c, "set the enforcement of ACLs", wire.CommandEnforceACLs, map[string]bool{"enforced": on}, retryAlways)
	return err
}
