// Package policy is the metadata's table of ACLs and quotas, by principal. It knows users and resources only by their names.
// What a user may do also depends on permissions and on owners, so the authorizer of package metadata decides that.
package policy
