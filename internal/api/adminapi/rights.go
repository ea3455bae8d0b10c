package adminapi

import "galgo/internal/api/permission"

// The calls about ACLs and permissions.
var (
	ListACLs = define[ACLsRequest, ACLPage](Call{
		Command: 9090, Name: "acl.list", Needs: permission.ReadUsers, Bare: true,
		Routes: []string{"GET /v1/acls"},
	})
	AddACLs = define[ACLList, ACLList](Call{
		Command: 9091, Name: "acl.add", Needs: permission.ManageUsers, Body: BodyRights,
		Routes: []string{"POST /v1/acls"}, Advice: seeACLs,
	})
	RemoveACLs = define[ACLList, ACLList](Call{
		Command: 9092, Name: "acl.remove", Needs: permission.ManageUsers, NoRetry: true, Body: BodyRights,
		Routes: []string{"POST /v1/acls/remove"}, Advice: seeACLs,
	})
	CheckAccess = define[AccessCheck, AccessDecision](Call{
		Command: 9093, Name: "acl.check", Needs: permission.ReadUsers,
		Routes: []string{"GET /v1/users/{user}/access"}, Advice: "GET /v1/openapi.json describes the parameters",
	})
	GetACLReport = define[None, ACLReport](Call{
		Command: 9094, Name: "acl.report", Needs: permission.ReadUsers,
		Routes: []string{"GET /v1/acls/enforcement"}, Advice: seeACLs,
	})
	EnforceACLs = define[Enforcement, None](Call{
		Command: 9095, Name: "acl.enforce", Needs: permission.ManageUsers,
		Routes: []string{"PUT /v1/acls/enforcement"}, Advice: "GET /v1/acls/enforcement shows the state",
	})
	// AlterPermissions has a counterpart in /v1 that takes the names of streams and topics.
	AlterPermissions = define[GrantsChange, None](Call{Command: 9096, Name: "user.alter_permissions", Needs: permission.ManageUsers, Body: BodyRights})
)

const seeACLs = "GET /v1/acls lists the ACLs"

// ACL allows or denies an operation, with the meaning that it has in Kafka. It applies in every protocol.
//
//client:copy
type ACL struct {
	Principal string `json:"principal"`          // such as "User:ann", or "User:*" for all users
	Operation string `json:"operation"`          // such as "Read", "Write" or "All"
	Resource  string `json:"resource"`           // "topic", "group", "transactional_id", "subject" or "cluster"
	Name      string `json:"name"`               // such as "shop.orders", or "*" for all; may be empty for the cluster
	Prefixed  bool   `json:"prefixed,omitempty"` // it applies to all names that begin with Name
	Deny      bool   `json:"deny,omitempty"`     // it overrides permissions and other ACLs
	Host      string `json:"host,omitempty"`     // an IP address or a network; empty for all
	Warning   string `json:"warning,omitempty"`  // from the server: why the ACL may have no effect
}

// ACLsRequest asks for a page of the ACLs.
type ACLsRequest struct {
	PageRequest
	Principal string `json:"principal,omitempty"` // only its ACLs and those of all users, unless it is empty
}

// ACLPage is the response to an ACLsRequest.
type ACLPage struct {
	ACLs     []ACL  `json:"acls"`
	Enforced bool   `json:"enforced"`
	Next     Cursor `json:"cursor,omitempty"`
}

// ACLList is a request to add or remove ACLs, and its response.
type ACLList struct {
	ACLs []ACL `json:"acls"`
}

// AccessCheck asks whether a user may do something.
//
//client:copy
type AccessCheck struct {
	User      string `json:"user"`
	Operation string `json:"operation"` // as in an ACL, or a permission such as "poll_messages"
	Resource  string `json:"resource"`  // as in an ACL; for a permission "cluster", "stream" or "topic"
	Name      string `json:"name"`      // it need not exist
	Host      string `json:"host"`      // the client's IP address; without it, every denial for a host applies
}

// AccessDecision is the result of [Admin.CheckAccess].
//
//client:copy
type AccessDecision struct {
	Allowed   bool   `json:"allowed"`
	Tolerated bool   `json:"tolerated"` // it is allowed only until ACLs are enforced
	Reason    string `json:"reason"`
	ACLs      []ACL  `json:"acls"` // that allow or deny it or a part of it, from any host
}

// ACLReport is the result of [Admin.ACLReport].
//
//client:copy
type ACLReport struct {
	Enforced bool            `json:"enforced"`
	Missing  []MissingACL    `json:"missing"`
	Nodes    []ReportingNode `json:"nodes"`
	// Lost follows from the stored users, ACLs and owners, whether or not a request has needed it. It has at most 1,000 users.
	Lost []LostAccess `json:"lost_access,omitempty"`
}

// LostAccess is what a user may do only while ACLs are not enforced.
//
//client:copy
type LostAccess struct {
	User   string   `json:"user"`
	Access []string `json:"access"` // in words
}

// MissingACL is an ACL that requests will need once ACLs are enforced. The name "*" stands for more names than a node keeps.
//
//client:copy
type MissingACL struct {
	ACL      ACL    `json:"acl"`
	LastHost string `json:"last_host"`
	LastTime Time   `json:"last_time"`
}

// Enforcement turns the enforcement of ACLs on or off.
type Enforcement struct {
	Enforced *bool `json:"enforced"` // nil is refused
}

// GrantsChange grants and revokes permissions of a user.
type GrantsChange struct {
	Grant  []permission.Grant `json:"grant"`
	Key    string             `json:"key"` // the same in each retry
	Revoke []permission.Grant `json:"revoke"`
	User   string             `json:"user"`
	UserID uint32             `json:"user_id"` // without a name
}
