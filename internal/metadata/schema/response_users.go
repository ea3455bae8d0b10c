package schema

import (
	"galgo"
	"galgo/internal/message/codec"
)

// UserInfo is a user in lists: [u32 id][u64 created at][u8 status][name]
// [options32].
type UserInfo struct {
	ID        uint32
	CreatedAt uint64 // µs
	Status    galgo.UserStatus
	Username  string
	Options   codec.Options // aliases the body
}

func (u UserInfo) append(b []byte) []byte {
	b = append(le.AppendUint64(le.AppendUint32(b, u.ID), u.CreatedAt), byte(u.Status))
	return codec.AppendBytes32(codec.AppendBytes8(b, u.Username), []byte(u.Options))
}

func readUserInfo(c *codec.Reader) UserInfo {
	return UserInfo{
		ID: c.Uint32("user id"), CreatedAt: c.Uint64("created at"), Status: galgo.UserStatus(c.Uint8("status")),
		Username: c.Name("username"), Options: c.Options32("user options"),
	}
}

// AppendUsers appends the users back to back.
func AppendUsers(b []byte, users []UserInfo) []byte {
	for _, u := range users {
		b = u.append(b)
	}
	return b
}

// DecodeUsers reads users to the end of the body.
func DecodeUsers(body []byte) ([]UserInfo, error) {
	return codec.All("users", body, readUserInfo)
}

// UserDetails is the response to user.get and user.create: the user, then [u8 1][u32 length,
// permissions], or four zero bytes for a user without permissions.
type UserDetails struct {
	UserInfo
	Permissions *galgo.Permissions
}

func (d UserDetails) Append(b []byte) []byte {
	return d.AppendPermissions(d.UserInfo.append(b))
}

// AppendPermissions appends what follows the user.
func (d UserDetails) AppendPermissions(b []byte) []byte {
	if d.Permissions == nil {
		return append(b, 0, 0, 0, 0)
	}
	return codec.AppendFlaggedPermissions(b, d.Permissions)
}

// DecodeUserDetails reads the body. An empty body means that there is no such user, which callers
// must check first.
func DecodeUserDetails(body []byte) (UserDetails, error) {
	c := codec.NewReader("user", body)
	d := UserDetails{UserInfo: readUserInfo(&c)}
	if c.Uint8("permissions flag") != 0 {
		d.Permissions = c.SizedPermissions()
	} else {
		c.Zeros("no permissions", 3)
	}
	if err := c.End(); err != nil {
		return UserDetails{}, err
	}
	return d, nil
}
