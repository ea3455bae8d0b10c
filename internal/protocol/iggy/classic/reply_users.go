package classic

import (
	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/protocol/iggy/wire"
)

// UserInfo is a user in lists: [u32 id][u64 created at][u8 status][name].
type UserInfo struct {
	ID        uint32
	CreatedAt uint64 // µs
	Status    galgo.UserStatus
	Username  string
}

func (u *UserInfo) append(b []byte, g Generation) []byte {
	b = le.AppendUint64(le.AppendUint32(b, g.idOut(u.ID)), u.CreatedAt)
	return codec.AppendBytes8(append(b, byte(u.Status)), u.Username)
}

// Users is the response to user.list.
type Users []UserInfo

func (u Users) Append(b []byte, g Generation) []byte {
	for i := range u {
		b = u[i].append(b, g)
	}
	return b
}

// UserDetails is the response to user.get and user.create: the user, then [u8 1][u32 length, permissions], or four zero
// bytes for a user without permissions.
type UserDetails struct {
	UserInfo
	Permissions *galgo.Permissions
}

func (d UserDetails) Append(b []byte, g Generation) []byte {
	b = d.UserInfo.append(b, g)
	if d.Permissions == nil {
		return append(b, 0, 0, 0, 0)
	}
	p := g.permissionsOut(*d.Permissions)
	return codec.AppendFlaggedPermissions(b, &p)
}

// Tokens is the response to personal_access_token.list, in the order of names.
type Tokens []TokenInfo

func (t Tokens) Append(b []byte, _ Generation) []byte { return wire.AppendTokens(b, t) }

// CreatedToken is the response to personal_access_token.create: [u8 length, token]. The Java client can
// read 127 bytes at most.
type CreatedToken wire.CreatedToken

func (t CreatedToken) Append(b []byte, _ Generation) []byte { return wire.CreatedToken(t).Append(b) }
