package wire

import (
	"galgo"
	"galgo/internal/message/codec"
)

// CreateUserRequest creates a user: [name][u8 length, password][u8 status]
// [u8 has permissions, u32 length, permissions][options].
type CreateUserRequest struct {
	Username    string
	Password    string           // 0..255 bytes on the wire; never logged
	Status      galgo.UserStatus // any byte is accepted; an unknown value means active
	Permissions *galgo.Permissions
	Options     codec.Options
}

func (r CreateUserRequest) Append(b []byte) []byte {
	b = codec.AppendBytes8(b, r.Username)
	b = codec.AppendBytes8(b, r.Password)
	b = append(b, byte(r.Status))
	b = codec.AppendFlaggedPermissions(b, r.Permissions)
	return append(b, r.Options...)
}

func DecodeCreateUserRequest(body []byte) (CreateUserRequest, error) {
	c := codec.NewReader("create user", body)
	r := CreateUserRequest{
		Username:    c.Name("username"),
		Password:    c.String8("password"),
		Status:      galgo.UserStatus(c.Uint8("status")),
		Permissions: c.Permissions(),
		Options:     c.Options(),
	}
	if c.Err() != nil {
		return CreateUserRequest{}, c.Err()
	}
	return r, nil
}

// UpdatePermissionsRequest replaces a user's permissions: [ident user][u8 has permissions, u32
// length, permissions]. Nil revokes all.
type UpdatePermissionsRequest struct {
	User        galgo.Identifier
	Permissions *galgo.Permissions
}

func (r UpdatePermissionsRequest) Append(b []byte) []byte {
	return codec.AppendFlaggedPermissions(codec.AppendIdentifier(b, r.User), r.Permissions)
}

func DecodeUpdatePermissionsRequest(body []byte) (UpdatePermissionsRequest, error) {
	c := codec.NewReader("update permissions", body)
	r := UpdatePermissionsRequest{User: c.Identifier("user"), Permissions: c.Permissions()}
	if c.Err() != nil {
		return UpdatePermissionsRequest{}, c.Err()
	}
	return r, nil
}

// ChangePasswordRequest replaces a password: [ident user][u8 length, current] [u8 length, new]. Neither password is
// logged.
type ChangePasswordRequest struct {
	User    galgo.Identifier
	Current string
	New     string
}

func (r ChangePasswordRequest) Append(b []byte) []byte {
	b = codec.AppendIdentifier(b, r.User)
	b = codec.AppendBytes8(b, r.Current)
	return codec.AppendBytes8(b, r.New)
}

func DecodeChangePasswordRequest(body []byte) (ChangePasswordRequest, error) {
	c := codec.NewReader("change password", body)
	r := ChangePasswordRequest{
		User:    c.Identifier("user"),
		Current: c.String8("current password"),
		New:     c.String8("new password"),
	}
	if c.Err() != nil {
		return ChangePasswordRequest{}, c.Err()
	}
	return r, nil
}

// CreateTokenRequest creates a personal access token of the caller: [name]
// [u64 expiry], in µs from now; 0 and galgo.Never mean that it does not expire.
type CreateTokenRequest struct {
	Name   string
	Expiry uint64
}

func (r CreateTokenRequest) Append(b []byte) []byte {
	return le.AppendUint64(codec.AppendBytes8(b, r.Name), r.Expiry)
}

func DecodeCreateTokenRequest(body []byte) (CreateTokenRequest, error) {
	c := codec.NewReader("create token", body)
	r := CreateTokenRequest{Name: c.Name("name"), Expiry: c.Uint64("expiry")}
	if c.Err() != nil {
		return CreateTokenRequest{}, c.Err()
	}
	return r, nil
}

// ResetPasswordRequest sets the password of another user: [ident user][u8 length, password]. The password is not logged.
type ResetPasswordRequest struct {
	User     galgo.Identifier
	Password string
}

func (r ResetPasswordRequest) Append(b []byte) []byte {
	return codec.AppendBytes8(codec.AppendIdentifier(b, r.User), r.Password)
}

func DecodeResetPasswordRequest(body []byte) (ResetPasswordRequest, error) {
	c := codec.NewReader("reset password", body)
	r := ResetPasswordRequest{User: c.Identifier("user"), Password: c.String8("password")}
	if c.Err() != nil {
		return ResetPasswordRequest{}, c.Err()
	}
	return r, nil
}

// CreateUserTokenRequest creates a personal access token of any user: [ident user][CreateTokenRequest].
type CreateUserTokenRequest struct {
	User  galgo.Identifier
	Token CreateTokenRequest
}

func (r CreateUserTokenRequest) Append(b []byte) []byte {
	return r.Token.Append(codec.AppendIdentifier(b, r.User))
}

func DecodeCreateUserTokenRequest(body []byte) (CreateUserTokenRequest, error) {
	c := codec.NewReader("create token of user", body)
	r := CreateUserTokenRequest{c.Identifier("user"), CreateTokenRequest{Name: c.Name("name"), Expiry: c.Uint64("expiry")}}
	if c.Err() != nil {
		return CreateUserTokenRequest{}, c.Err()
	}
	return r, nil
}
