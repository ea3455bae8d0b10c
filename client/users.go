package client

import (
	"context"

	"galgo"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// User describes a user account, without its permissions; see [UserDetails].
type User struct {
	ID        uint32
	Name      string
	CreatedAt uint64 // µs
	Status    galgo.UserStatus
}

// UserDetails is a user with its permissions. A user without permissions can only log in.
type UserDetails struct {
	User
	Permissions *galgo.Permissions
}

// UserSpec describes a new user.
type UserSpec struct {
	Name     string // 1..255 bytes
	Password string // 3..100 bytes
	Inactive bool   // the user cannot log in
	// Permissions are what the user may do. With nil the user can only log in.
	Permissions *galgo.Permissions
	// NoPassword creates a user that logs in only with tokens or certificates. Password must be empty.
	NoPassword bool
}

// UserUpdate has the new values of a user. Fields that are zero do not change.
type UserUpdate struct {
	Name   string
	Status galgo.UserStatus
}

func userOf(u schema.UserInfo) User {
	return User{ID: u.ID, Name: u.Username, CreatedAt: u.CreatedAt, Status: u.Status}
}

func decodeUser(payload []byte) (UserDetails, error) {
	d, err := schema.DecodeUserDetails(payload)
	if err != nil {
		return UserDetails{}, err
	}
	return UserDetails{User: userOf(d.UserInfo), Permissions: d.Permissions}, nil
}

// Users lists all users by id.
func (c *Client) Users(ctx context.Context) ([]User, error) {
	return query(ctx, c, "list users", wire.CommandGetUsers, nil, func(payload []byte) ([]User, error) {
		infos, err := schema.DecodeUsers(payload)
		users := make([]User, len(infos))
		for i := range infos {
			users[i] = userOf(infos[i])
		}
		return users, err
	})
}

// User reads a user. Every user may read itself. If there is no such user the error has
// CodeResourceNotFound.
func (c *Client) User(ctx context.Context, user galgo.Identifier) (UserDetails, error) {
	call := describe("get user", user)
	if err := checkTarget(call, user); err != nil {
		return UserDetails{}, err
	}
	return get(ctx, c, call, wire.CommandGetUser, schema.UserRequest{User: user}, galgo.CodeResourceNotFound, decodeUser)
}

// CreateUser creates a user. If the name is taken the error has CodeUserAlreadyExists.
func (c *Client) CreateUser(ctx context.Context, spec UserSpec) (UserDetails, error) {
	call := describe("create user", spec.Name)
	if err := spec.validate(); err != nil {
		return UserDetails{}, &Error{Call: call, Err: err}
	}
	status := galgo.UserActive
	if spec.Inactive {
		status = galgo.UserInactive
	}
	request := wire.CreateUserRequest{Username: spec.Name, Password: spec.Password, Status: status, Permissions: spec.Permissions}
	if spec.NoPassword || schema.ValidateIggyUsername(spec.Name) != nil {
		request.Options = []byte(wire.ExtendedUser)
	}
	user, err := query(ctx, c, call, wire.CommandCreateUser, request, decodeUser)
	return user, explainExtendedUser(call, err)
}

// UpdateUser renames, activates or deactivates a user. A deactivated user keeps its open sessions.
func (c *Client) UpdateUser(ctx context.Context, user galgo.Identifier, update UserUpdate) error {
	call := describe("update user", user)
	if err := checkTarget(call, user); err != nil {
		return err
	}
	request := schema.UpdateUserRequest{User: user}
	if update.Name != "" {
		if err := schema.ValidateUsername(update.Name); err != nil {
			return &Error{Call: call, Err: err}
		}
		request.Username = &update.Name
		if schema.ValidateIggyUsername(update.Name) != nil {
			request.Options = []byte(wire.ExtendedUser)
		}
	}
	if update.Status != 0 {
		request.Status = &update.Status
	}
	return explainExtendedUser(call, c.change(ctx, call, wire.CommandUpdateUser, request))
}

// DeleteUser removes a user with its access tokens, and ends its sessions.
func (c *Client) DeleteUser(ctx context.Context, user galgo.Identifier) error {
	call := describe("delete user", user)
	if err := checkTarget(call, user); err != nil {
		return err
	}
	return c.change(ctx, call, wire.CommandDeleteUser, schema.UserRequest{User: user})
}

// ChangePassword replaces the password of a user. It needs the current password, unlike
// [Admin.ResetPassword]. If the current password is wrong, the error has CodeInvalidCredentials.
func (c *Client) ChangePassword(ctx context.Context, user galgo.Identifier, current, replacement string) error {
	call := describe("change password of user", user)
	if err := checkTarget(call, user); err != nil {
		return err
	}
	for _, password := range []string{current, replacement} {
		if err := schema.ValidatePassword(password); err != nil {
			return &Error{Call: call, Err: err}
		}
	}
	return c.change(ctx, call, wire.CommandChangePassword, wire.ChangePasswordRequest{User: user, Current: current, New: replacement})
}

// UpdatePermissions replaces the permissions of a user; nil removes all. Open sessions of the user
// get the new permissions from their next request on. To change single ones, use [Admin.GrantPermissions].
func (c *Client) UpdatePermissions(ctx context.Context, user galgo.Identifier, permissions *galgo.Permissions) error {
	call := describe("update permissions of user", user)
	if err := checkTarget(call, user); err != nil {
		return err
	}
	return c.change(ctx, call, wire.CommandUpdatePermissions, wire.UpdatePermissionsRequest{User: user, Permissions: permissions})
}

func (s *UserSpec) validate() error {
	switch err := schema.ValidateUsername(s.Name); {
	case err != nil:
		return err
	case !s.NoPassword:
		return schema.ValidatePassword(s.Password)
	case s.Password != "":
		return galgo.Errorf(galgo.CodeInvalidPassword, "a password is given for a user without a password")
	}
	return nil
}

// explainExtendedUser says why Apache Iggy has refused a request with wire.ExtendedUser.
func explainExtendedUser(call string, err error) error {
	if !refused(err, galgo.CodeUnsupportedOptionKey) {
		return err
	}
	return &Error{Call: call, Err: galgo.Errorf(galgo.CodeFeatureUnavailable, "the server wants a password, and a name of %d to %d bytes", galgo.UsernameMin, galgo.UsernameMax)}
}
