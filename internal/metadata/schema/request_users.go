package schema

import (
	"galgo"
	"galgo/internal/message/codec"
)

// UserRequest names a user: get user and delete user. [ident user]
type UserRequest struct{ User galgo.Identifier }

func (r UserRequest) Append(b []byte) []byte { return codec.AppendIdentifier(b, r.User) }

func DecodeUserRequest(body []byte) (UserRequest, error) {
	c := codec.NewReader("user", body)
	r := UserRequest{User: c.Identifier("user")}
	if c.Err() != nil {
		return UserRequest{}, c.Err()
	}
	return r, nil
}

// UpdateUserRequest changes a user: [ident user][u8 has name, name][u8 has status, u8
// status][options]. A nil field is left unchanged.
type UpdateUserRequest struct {
	User     galgo.Identifier
	Username *string
	Status   *galgo.UserStatus
	Options  codec.Options
}

func (r UpdateUserRequest) Append(b []byte) []byte {
	b = codec.AppendIdentifier(b, r.User)
	b = codec.AppendBool(b, r.Username != nil)
	if r.Username != nil {
		b = codec.AppendBytes8(b, *r.Username)
	}
	b = codec.AppendBool(b, r.Status != nil)
	if r.Status != nil {
		b = append(b, byte(*r.Status))
	}
	return append(b, r.Options...)
}

// DecodeUpdateUserRequest reads the body. Any flag but 1 means that the field is absent.
func DecodeUpdateUserRequest(body []byte) (UpdateUserRequest, error) {
	c := codec.NewReader("update user", body)
	r := UpdateUserRequest{User: c.Identifier("user")}
	if c.Uint8("name flag") == 1 {
		name := c.Name("username")
		r.Username = &name
	}
	if c.Uint8("status flag") == 1 {
		status := galgo.UserStatus(c.Uint8("status"))
		r.Status = &status
	}
	r.Options = c.Options()
	if c.Err() != nil {
		return UpdateUserRequest{}, c.Err()
	}
	return r, nil
}

// DeleteTokenRequest removes a token of the caller: [name].
type DeleteTokenRequest struct{ Name string }

func (r DeleteTokenRequest) Append(b []byte) []byte { return codec.AppendBytes8(b, r.Name) }

func DecodeDeleteTokenRequest(body []byte) (DeleteTokenRequest, error) {
	c := codec.NewReader("delete token", body)
	r := DeleteTokenRequest{Name: c.Name("name")}
	return r, c.Err()
}

// DeleteUserTokenRequest removes a token of any user: [ident user][name].
type DeleteUserTokenRequest struct {
	User galgo.Identifier
	Name string
}

func (r DeleteUserTokenRequest) Append(b []byte) []byte {
	return codec.AppendBytes8(codec.AppendIdentifier(b, r.User), r.Name)
}

func DecodeDeleteUserTokenRequest(body []byte) (DeleteUserTokenRequest, error) {
	c := codec.NewReader("delete token of user", body)
	r := DeleteUserTokenRequest{User: c.Identifier("user"), Name: c.Name("name")}
	if c.Err() != nil {
		return DeleteUserTokenRequest{}, c.Err()
	}
	return r, nil
}
