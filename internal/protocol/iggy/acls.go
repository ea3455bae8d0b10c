package iggy

import (
	"cmp"

	"galgo"
	"galgo/internal/api/permission"
	"galgo/internal/broker"
	"galgo/internal/metadata"
)

// listBodyMax has room for the most ACLs of a request, and for the most permissions of a user.
const listBodyMax = 1 << 20

// serveList is serveExplained for a request with lists, which take many times their size once they are decoded.
func serveList[Request any](a *reader, body []byte, serve func(Request) (any, error)) galgo.Code {
	if len(body) > listBodyMax {
		return a.json(explain(nil, galgo.Errorf(galgo.CodeInvalidSizeBytes, "the request has %d bytes, want at most %d; split it", len(body), listBodyMax)))
	}
	if len(body) > localBodyMax && !a.May(metadata.RuleManageUsers, broker.Entry{}) {
		body = []byte("{}") // The broker refuses it and records that.
	}
	return serveExplained(a, body, serve)
}

func listACLs(a *reader, body []byte) galgo.Code {
	return serveJSON(a, body, broker.ACLsOf(a.Query).Page)
}

func addACLs(a *reader, body []byte) galgo.Code {
	return serveList(a, body, func(r broker.ACLList) (any, error) { return broker.RightsOf(a.Query, nil).AlterACLs(r, false) })
}

func removeACLs(a *reader, body []byte) galgo.Code {
	return serveList(a, body, func(r broker.ACLList) (any, error) { return broker.RightsOf(a.Query, nil).AlterACLs(r, true) })
}

func checkAccess(a *reader, body []byte) galgo.Code {
	return serveExplained(a, body, func(r broker.AccessCheck) (any, error) { return broker.ACLsOf(a.Query).Decide(r) })
}

func getACLReport(a *reader, body []byte) galgo.Code {
	return serveExplained(a, body, func(noFields) (any, error) { return broker.ACLsOf(a.Query).Report() })
}

func enforceACLs(a *reader, body []byte) galgo.Code {
	type request struct {
		Enforced *bool `json:"enforced"`
	}
	return serveExplained(a, body, func(r request) (any, error) {
		if r.Enforced == nil {
			return nil, galgo.Errorf(galgo.CodeInvalidFormat, "enforced is missing; want true or false")
		}
		return nil, broker.RightsOf(a.Query, nil).EnforceACLs(*r.Enforced)
	})
}

func alterPermissions(a *reader, body []byte) galgo.Code {
	type request struct {
		User   string             `json:"user"`
		UserID uint32             `json:"user_id"` // without a name
		Key    string             `json:"key"`
		Grant  []permission.Grant `json:"grant"`
		Revoke []permission.Grant `json:"revoke"`
	}
	return serveList(a, body, func(r request) (any, error) {
		c := broker.PermissionsChange{User: galgo.NumericID(r.UserID), Key: r.Key, ExistingOnly: true}
		if r.User != "" {
			c.User = galgo.NamedID(r.User)
		}
		var grantErr, revokeErr error
		c.Grant, grantErr = permission.FromGrants(r.Grant)
		c.Revoke, revokeErr = permission.FromGrants(r.Revoke)
		if err := cmp.Or(c.User.Validate(), grantErr, revokeErr); err != nil {
			return nil, galgo.Errorf(galgo.CodeInvalidFormat, "%v", err)
		}
		return nil, broker.RightsOf(a.Query, nil).AlterPermissions(c)
	})
}
