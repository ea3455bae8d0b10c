package v1

import (
	"errors"
	"net/http"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/permission"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi"
)

type user struct {
	ID        uint32           `json:"id"`
	Name      string           `json:"name"`
	CreatedAt timestamp        `json:"created_at"`
	Active    bool             `json:"active"`
	Root      bool             `json:"root,omitempty"`
	Tokens    uint32           `json:"token_count"`
	Grants    []adminapi.Grant `json:"grants"`
	adminapi.Principal
	Can rights `json:"can"`
}

type userPage struct {
	Users []user          `json:"users"`
	Next  adminapi.Cursor `json:"cursor,omitempty"`
}

func userOf(a broker.Account) user {
	return user{
		Principal: a.Principal,
		ID:        a.ID, Name: a.Name, CreatedAt: timestamp(a.CreatedAt), Active: a.Active, Root: a.ID == metadata.RootUser, Tokens: a.Tokens, Grants: a.Grants,
		Can: rights{"manage": a.MayManage, "reset_password": a.MayResetPassword, "tokens": a.MayManageTokens, "create_token": a.MayCreateToken},
	}
}

// user returns the user in the path.
func (r *request) user() (galgo.Identifier, error) {
	name := r.name("user")
	return galgo.NamedID(name), r.paramErr
}

func listUsers(r *request) error {
	p := r.pageRequest(pageMax)
	if r.paramErr != nil {
		return r.paramErr
	}
	q, err := r.Query()
	if err != nil {
		return err
	}
	accounts, next, code := q.Accounts(p)
	if code != galgo.CodeOK {
		return r.Refusal(code)
	}
	page := userPage{[]user{}, next}
	for _, a := range accounts {
		page.Users = append(page.Users, userOf(a))
	}
	return r.JSON(http.StatusOK, page)
}

func getUser(r *request) error {
	id, err := r.user()
	if err != nil {
		return err
	}
	q, err := r.Query()
	if err != nil {
		return err
	}
	a, code := q.Account(id)
	if code != galgo.CodeOK {
		return r.Refusal(code)
	}
	return r.JSON(http.StatusOK, userOf(a))
}

func createUser(r *request) error {
	in := struct {
		Name     string      `json:"name"`
		Password *string     `json:"password"`
		Active   bool        `json:"active"`
		Grants   []sentGrant `json:"grants"`
	}{Active: true}
	if err := r.decode(&in); err != nil {
		return err
	}
	r.check("name", schema.ValidateUsername(in.Name))
	u := broker.NewUser{Name: in.Name, NoPassword: in.Password == nil, Active: in.Active}
	if !u.NoPassword {
		u.Password = *in.Password
		r.check("password", schema.ValidatePassword(u.Password))
	}
	if r.paramErr != nil {
		return r.paramErr
	}
	r.SetPathValue("user", in.Name) // for error responses
	var err error
	if u.Permissions, err = r.permissionsOf(schema.OperationCreateUser, in.Grants); err != nil {
		return err
	}
	_, err = r.ChangeBy(func(s *broker.Session, once broker.RequestID) metadata.Response {
		return r.Conn.CreateUser(r.Context(), s, once, u)
	})
	if err != nil {
		return explainUserRefusal(err)
	}
	return r.JSON(http.StatusCreated, named{in.Name})
}

// check refuses a member for which a validation has returned an error.
func (r *request) check(field string, err error) {
	if e, ok := errors.AsType[*galgo.Error](err); ok {
		r.refuse(field, "%s", e.Detail)
	}
}

func updateUser(r *request) error {
	var in struct {
		Name   *string `json:"name"`
		Active *bool   `json:"active"`
	}
	if err := r.decode(&in); err != nil {
		return err
	}
	update := schema.UpdateUserRequest{Username: in.Name}
	switch {
	case in.Name != nil:
		r.check("name", schema.ValidateUsername(*in.Name))
	case in.Active == nil:
		r.refuse("", "want name, active or both")
	}
	if in.Active != nil {
		update.Status = new(map[bool]galgo.UserStatus{true: galgo.UserActive, false: galgo.UserInactive}[*in.Active])
	}
	var err error
	if update.User, err = r.user(); err != nil {
		return err
	}
	return r.userChanged(r.Change(schema.OperationUpdateUser, update))
}

func deleteUser(r *request) error {
	id, err := r.userWithoutBody()
	if err != nil {
		return err
	}
	return r.userChanged(r.Change(schema.OperationDeleteUser, schema.UserRequest{User: id}))
}

// userWithoutBody is user for a deletion. It rejects a body such as {"dry_run": true}, whose sender does not expect one.
func (r *request) userWithoutBody() (galgo.Identifier, error) {
	if r.ContentLength != 0 {
		if err := r.decode(new(struct{})); err != nil {
			return galgo.Identifier{}, err
		}
	}
	return r.user()
}

func setPassword(r *request) error {
	var in struct {
		Password string  `json:"password"`
		Current  *string `json:"current_password"`
	}
	if err := r.decode(&in); err != nil {
		return err
	}
	r.check("password", schema.ValidatePassword(in.Password))
	id, err := r.user()
	switch {
	case err != nil:
		return err
	case in.Current != nil:
		return r.userChanged(nil, r.ChangePassword(id, *in.Current, in.Password))
	}
	_, err = r.ChangeBy(func(s *broker.Session, once broker.RequestID) metadata.Response {
		return r.Conn.ResetPassword(r.Context(), s, once, id, in.Password)
	})
	if e, ok := errors.AsType[*httpapi.Error](err); ok && e.Code == galgo.CodeInvalidCredentials {
		return httpapi.Invalid("current_password", "nobody may reset their own password").Advise("give current_password")
	}
	return r.userChanged(nil, r.explainCredentialRefusal(id, err))
}

// explainCredentialRefusal names the permission of a user that keeps the caller from making a password or token for it.
func (r *request) explainCredentialRefusal(user galgo.Identifier, err error) error {
	e, ok := errors.AsType[*httpapi.Error](err)
	if !ok || e.Code != galgo.CodeUnauthorized {
		return err
	}
	q := r.Conn.QueryNode(r.Context(), r.Session)
	defer q.Done()
	a, _ := q.Account(user) // A caller who may not see the user lacks manage_users, as the error says.
	for _, g := range a.Grants {
		if len(g.CallerLacks) > 0 {
			e.Reason = permission.LackingOf(a.Name, g.CallerLacks[0], g.Stream, g.Topic)
			break
		}
	}
	return e
}

// userChanged responds to a change that returns nothing.
func (r *request) userChanged(_ []byte, err error) error {
	if err != nil {
		return explainUserRefusal(err)
	}
	return r.NoContent()
}

// explainUserRefusal gives the codes that are particular to users and tokens their status and text.
func explainUserRefusal(err error) error {
	e, ok := errors.AsType[*httpapi.Error](err)
	if !ok {
		return err
	}
	switch e.Code {
	case galgo.CodeUserAlreadyExists:
		e.Status, e.Field = http.StatusConflict, "name"
	case galgo.CodePersonalAccessTokenAlreadyExists:
		e.Status, e.Next = http.StatusConflict, "choose another name; if this is a retry whose first response was lost, delete the token and create it again"
	case galgo.CodeCannotModifyRootUser:
		e.Status, e.Reason, e.Next = http.StatusForbidden, "only root may manage the password and the tokens of root", "sign in as root"
	case galgo.CodeInvalidUserStatus:
		e.Field, e.Reason = "active", "root cannot be deactivated"
	}
	return e
}
