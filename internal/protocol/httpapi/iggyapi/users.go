package iggyapi

import (
	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi"
)

type user struct {
	ID        uint32   `json:"id"`
	CreatedAt uint64   `json:"created_at"`
	Status    string   `json:"status"`
	Username  string   `json:"username"`
	Options   struct{} `json:"options"`
}

type userDetails struct {
	user
	Permissions *permissions `json:"permissions"`
}

func userOf(u schema.UserInfo) user {
	return user{ID: u.ID, CreatedAt: u.CreatedAt, Status: u.Status.String(), Username: u.Username}
}

func userDetailsOf(u schema.UserDetails) userDetails {
	return userDetails{userOf(u.UserInfo), permissionsOf(u.Permissions)}
}

// user returns the user in the path. "me" is the caller; it is too short to be a user name.
func (p *params) user() galgo.Identifier {
	if p.r.PathValue("user") == "me" {
		return galgo.NumericID(p.r.Who.Actor.User)
	}
	return p.id("user")
}

func (p *params) status(word string) galgo.UserStatus {
	if p.oneOf("status", word, "active", "inactive") == "active" {
		return galgo.UserActive
	}
	return galgo.UserInactive
}

func listUsers(r *httpapi.Request) error {
	return respondList(paramsOf(r), userOf, (*broker.Query).Users)
}

func getUser(r *httpapi.Request) error {
	p := paramsOf(r)
	id := p.user()
	return respondOne(p, userDetailsOf, func(q *broker.Query) (schema.UserDetails, galgo.Code) { return q.User(id) })
}

func userInPath(p *params) schema.Body { return schema.UserRequest{User: p.user()} }

func createUser(r *httpapi.Request) error {
	in := struct {
		Username    string       `json:"username"`
		Password    string       `json:"password"`
		Status      string       `json:"status"`
		Permissions *permissions `json:"permissions"`
		Options     sentOptions  `json:"options"`
	}{Status: "active"}
	p := paramsOf(r)
	p.body(&in)
	p.fail(schema.ValidateIggyUsername(in.Username))
	p.fail(schema.ValidatePassword(in.Password))
	p.noOptions(galgo.ScopeUser, in.Options)
	u := broker.NewUser{Name: in.Username, Password: in.Password, Active: p.status(in.Status) == galgo.UserActive, Permissions: p.permissions(in.Permissions)}
	payload, err := p.changeBy(func(s *broker.Session, once broker.RequestID) metadata.Response {
		return r.Conn.CreateUser(r.Context(), s, once, u)
	})
	if err != nil {
		return err
	}
	return respondCreated(r, payload, schema.DecodeUserDetails, userDetailsOf)
}

func userUpdate(p *params) schema.Body {
	var in struct {
		Username *string     `json:"username"`
		Status   *string     `json:"status"`
		Options  sentOptions `json:"options"`
	}
	p.body(&in)
	p.noOptions(galgo.ScopeUser, in.Options)
	update := schema.UpdateUserRequest{User: p.user(), Username: in.Username}
	if in.Username != nil {
		p.fail(schema.ValidateIggyUsername(*in.Username))
	}
	if in.Status != nil {
		update.Status = new(p.status(*in.Status))
	}
	return update
}

func changePassword(r *httpapi.Request) error {
	var in struct {
		Current string `json:"current_password"`
		New     string `json:"new_password"`
	}
	p := paramsOf(r)
	p.body(&in)
	p.fail(schema.ValidatePassword(in.New))
	id := p.user()
	if p.err != nil {
		return p.err
	}
	if err := r.ChangePassword(id, in.Current, in.New); err != nil {
		return err
	}
	return r.NoContent()
}

func setPermissions(r *httpapi.Request) error {
	var in struct {
		Permissions *permissions `json:"permissions"`
	}
	p := paramsOf(r)
	p.body(&in)
	id, to := p.user(), p.permissions(in.Permissions)
	if _, err := p.changeBy(func(s *broker.Session, once broker.RequestID) metadata.Response {
		return r.Conn.SetPermissions(r.Context(), s, once, broker.Grant{User: id, Permissions: to})
	}); err != nil {
		return err
	}
	return r.NoContent()
}
