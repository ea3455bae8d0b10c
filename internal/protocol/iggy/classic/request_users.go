package classic

import (
	"strconv"

	"galgo"
)

// UserRequest names a user: get user and delete user. [ident user]
type UserRequest struct{ User galgo.Identifier }

func DecodeUserRequest(g Generation, body []byte) (UserRequest, error) {
	r := read(g, "user", body)
	return result(&r, UserRequest{User: r.identifier("user")})
}

// status reads whether a user may sign in.
func (r *reader) status() galgo.UserStatus {
	s := galgo.UserStatus(r.Uint8("status"))
	if s != galgo.UserActive && s != galgo.UserInactive {
		r.Fail("status", "unknown status "+strconv.Itoa(int(s)))
	}
	return s
}

// CreateUserRequest creates a user: [name][u8 length, password][u8 status][u8 has permissions,
// u32 length, permissions].
type CreateUserRequest struct {
	Username    string
	Password    string // 0..255 bytes on the wire; never logged
	Status      galgo.UserStatus
	Permissions *galgo.Permissions
}

func DecodeCreateUserRequest(g Generation, body []byte) (CreateUserRequest, error) {
	r := read(g, "create user", body)
	return result(&r, CreateUserRequest{
		Username:    r.Name("username"),
		Password:    r.String8("password"),
		Status:      r.status(),
		Permissions: r.permissions(),
	})
}

// UpdateUserRequest changes a user: [ident user][u8 has name, name][u8 has status, u8 status]. A nil field stays
// unchanged.
type UpdateUserRequest struct {
	User     galgo.Identifier
	Username *string
	Status   *galgo.UserStatus
}

// DecodeUpdateUserRequest reads the body. A presence flag other than 1 means that the field is absent.
func DecodeUpdateUserRequest(g Generation, body []byte) (UpdateUserRequest, error) {
	r := read(g, "update user", body)
	u := UpdateUserRequest{User: r.identifier("user")}
	if r.Uint8("name flag") == 1 {
		name := r.Name("username")
		u.Username = &name
	}
	if r.Uint8("status flag") == 1 {
		status := r.status()
		u.Status = &status
	}
	return result(&r, u)
}

// UpdatePermissionsRequest replaces a user's permissions: [ident user][u8 has permissions, u32
// length, permissions]. Nil revokes all.
type UpdatePermissionsRequest struct {
	User        galgo.Identifier
	Permissions *galgo.Permissions
}

func DecodeUpdatePermissionsRequest(g Generation, body []byte) (UpdatePermissionsRequest, error) {
	r := read(g, "update permissions", body)
	return result(&r, UpdatePermissionsRequest{User: r.identifier("user"), Permissions: r.permissions()})
}

// ChangePasswordRequest replaces a password: [ident user][u8 length, current][u8 length, new]. Neither password is
// logged.
type ChangePasswordRequest struct {
	User    galgo.Identifier
	Current string
	New     string
}

func DecodeChangePasswordRequest(g Generation, body []byte) (ChangePasswordRequest, error) {
	r := read(g, "change password", body)
	return result(&r, ChangePasswordRequest{
		User:    r.identifier("user"),
		Current: r.String8("current password"),
		New:     r.String8("new password"),
	})
}

// CreateTokenRequest creates a personal access token of the caller: [name][u64 expiry], in µs
// from now; 0 and galgo.Never mean that it does not expire.
type CreateTokenRequest struct {
	Name   string
	Expiry uint64
}

func DecodeCreateTokenRequest(g Generation, body []byte) (CreateTokenRequest, error) {
	r := read(g, "create token", body)
	return result(&r, CreateTokenRequest{Name: r.Name("name"), Expiry: r.Uint64("expiry")})
}

// DeleteTokenRequest removes a token of the caller: [name].
type DeleteTokenRequest struct{ Name string }

func DecodeDeleteTokenRequest(g Generation, body []byte) (DeleteTokenRequest, error) {
	r := read(g, "delete token", body)
	return result(&r, DeleteTokenRequest{Name: r.Name("name")})
}
