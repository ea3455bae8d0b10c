package adminapi

import "galgo/internal/api/permission"

// The calls about roles. [Principal] has those of a user.
var (
	GrantRole = define[RoleChange, RoleResult](Call{
		Command: 9097, Name: "role.grant", Needs: permission.ManageUsers, Body: BodyRights,
		Routes: []string{"POST /v1/users/{user}/roles"}, Advice: seeRoles,
	})
	RevokeRole = define[RoleChange, RoleResult](Call{
		Command: 9098, Name: "role.revoke", Needs: permission.ManageUsers, Body: BodyRights,
		Routes: []string{"POST /v1/users/{user}/roles/revoke"}, Advice: seeRoles,
	})
)

const seeRoles = "GET /v1/roles lists the roles"

// RoleGrant is a role on some names. A name may end with a star to be a prefix, as in "shop.*", or be "*" for all. It need
// not exist. A role is stored as ACLs, so each group and transactional id of a user may be used with each of its topics.
//
//client:copy
type RoleGrant struct {
	Role             string   `json:"role"`                        // "producer", "consumer", "worker", "viewer", "monitor" or "admin"
	Topics           []string `json:"topics,omitempty"`            // if nothing is named, the last three roles are for all topics
	Groups           []string `json:"groups,omitempty"`            // for a worker, its queues
	TransactionalIDs []string `json:"transactional_ids,omitempty"` // of a producer or an admin
}

// RoleChange grants a role to a user, or revokes it.
type RoleChange struct {
	User string `json:"user"`
	RoleGrant
}

// RoleResult is the result of [Admin.GrantRole] and [Admin.RevokeRole].
//
//client:copy
type RoleResult struct {
	Changed bool        `json:"changed"`
	Roles   []RoleGrant `json:"roles"` // all that the user has afterwards
	// Notes says in sentences what the role does not allow after a grant, or what stays allowed after a revocation.
	Notes []string `json:"notes,omitempty"`
}
