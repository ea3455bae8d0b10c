package metadata

import (
	"encoding/hex"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/policy"
	"galgo/internal/metadata/schema"
)

func TestUserNamesOfLevel5(t *testing.T) {
	r, long := newRig(t).raise(), strings.Repeat("x", NameMax)
	r.wantCode(galgo.CodeInvalidUsername, schema.OperationCreateUser, newUserBody(long, nil))
	r.raiseToLevel5()
	r.createUser(long, nil)
	r.createUser("a", nil)
	r.wantCode(galgo.CodeInvalidUsername, schema.OperationCreateUser, newUserBody(policy.Wildcard, nil))
	r.wantCode(galgo.CodeInvalidUsername, schema.OperationUpdateUser, updateUserBody(name("a"), policy.Wildcard, 0))
	r.reopen()
	r.must(schema.OperationUpdateUser, updateUserBody(name(long), "b", 0))
}

func TestAFirstLoginNeedsACLsWhenItIsApplied(t *testing.T) {
	r := newRig(t).raise()
	login := NewUser{Username: "app", PasswordHash: "h", Active: true, FirstLogin: true}.Append(nil)
	if got, want := hex.EncodeToString(login), "0300000000036170700100680100"; got != want {
		t.Errorf("the body is %s, want %s", got, want)
	}
	read := policy.ACL{Resource: policy.ACLOnTopic, Name: "t", Operation: policy.ACLRead}
	for _, principal := range []string{"app", policy.Wildcard} {
		r.must(schema.OperationAlterPrincipal, policy.PrincipalChange{Name: principal, Add: []policy.ACL{read}}.Append(nil))
	}
	if r.m.View().AwaitsFirstLogin("app") {
		t.Error("a login creates a user below level 5")
	}
	r.raiseToLevel5()
	r.must(schema.OperationAlterPrincipal, policy.EnforceACLs(true).Append(nil))
	r.must(schema.OperationCreateUser, login)
	r.must(schema.OperationDeleteUser, schema.UserRequest{User: name("app")}.Append(nil))
	r.wantCode(galgo.CodeResourceNotFound, schema.OperationCreateUser, login)
	read.Deny = true
	r.must(schema.OperationAlterPrincipal, policy.PrincipalChange{Name: "app", Add: []policy.ACL{read}}.Append(nil))
	r.wantCode(galgo.CodeResourceNotFound, schema.OperationCreateUser, login)
}
