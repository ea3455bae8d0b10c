package metadata

import (
	"encoding/hex"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
)

func TestUserNamesOfLevel5(t *testing.T) {
	r, long := newRig(t).raise(), strings.Repeat("x", NameMax)
	r.wantCode(galgo.CodeInvalidUsername, schema.OperationCreateUser, newUserBody(long, nil))
	r.raiseToLevel5()
	r.createUser(long, nil)
	r.createUser("a", nil)
	r.wantCode(galgo.CodeInvalidUsername, schema.OperationCreateUser, newUserBody(Wildcard, nil))
	r.wantCode(galgo.CodeInvalidUsername, schema.OperationUpdateUser, updateUserBody(name("a"), Wildcard, 0))
	r.reopen()
	r.must(schema.OperationUpdateUser, updateUserBody(name(long), "b", 0))
}

func TestAFirstLoginNeedsACLsWhenItIsApplied(t *testing.T) {
	r := newRig(t).raise()
	login := NewUser{Username: "app", PasswordHash: "h", Active: true, FirstLogin: true}.Append(nil)
	if got, want := hex.EncodeToString(login), "0300000000036170700100680100"; got != want {
		t.Errorf("the body is %s, want %s", got, want)
	}
	read := ACL{Resource: ACLOnTopic, Name: "t", Operation: ACLRead}
	for _, principal := range []string{"app", Wildcard} {
		r.must(schema.OperationAlterPrincipal, PrincipalChange{Name: principal, Add: []ACL{read}}.Append(nil))
	}
	if r.m.View().AwaitsFirstLogin("app") {
		t.Error("a login creates a user below level 5")
	}
	r.raiseToLevel5()
	r.must(schema.OperationAlterPrincipal, EnforceACLs(true).Append(nil))
	r.must(schema.OperationCreateUser, login)
	r.must(schema.OperationDeleteUser, schema.UserRequest{User: name("app")}.Append(nil))
	r.wantCode(galgo.CodeResourceNotFound, schema.OperationCreateUser, login)
	read.Deny = true
	r.must(schema.OperationAlterPrincipal, PrincipalChange{Name: "app", Add: []ACL{read}}.Append(nil))
	r.wantCode(galgo.CodeResourceNotFound, schema.OperationCreateUser, login)
}
