package v1

import (
	"errors"
	"net/http"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/config"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi"
)

type token struct {
	Name      string    `json:"name"`
	ExpiresAt timestamp `json:"expires_at,omitzero"`
	adminapi.TokenLink
}

// isCaller reports whether a user is the caller.
func (r *request) isCaller(id galgo.Identifier) bool {
	u, ok := r.Conn.View().User(id)
	return ok && u.Actor() == r.Who.Actor
}

func getTokens(r *request) error {
	id, err := r.user()
	if err != nil {
		return err
	}
	q, err := r.Query()
	if err != nil {
		return err
	}
	all, code := q.TokensOf(id)
	if code != galgo.CodeOK {
		return explainUserRefusal(r.Refusal(code))
	}
	links, code := q.TokenLinks(id, &r.Who)
	if code != galgo.CodeOK {
		return r.Refusal(code)
	}
	tokens := []token{}
	for t := range all {
		tokens = append(tokens, token{t.Name, timestamp(t.ExpiresAt), links[t.Name]})
	}
	return r.JSON(http.StatusOK, map[string]any{"tokens": tokens})
}

func createToken(r *request) error {
	in := struct {
		Name      string `json:"name"`
		ExpiresIn string `json:"expires_in"`
	}{ExpiresIn: "never"}
	if err := r.decode(&in); err != nil {
		return err
	}
	t := broker.NewToken{Name: r.checkName("name", in.Name)}
	var err error
	if in.ExpiresIn != "never" {
		if t.Expiry, err = config.ParseExpiry(in.ExpiresIn); err != nil || t.Expiry == 0 {
			r.refuse("expires_in", `expires_in is %.60q, want a duration such as "30d" or "12h", or "never"`, in.ExpiresIn)
		}
	}
	id, err := r.user()
	if err != nil {
		return err
	}
	if !r.isCaller(id) {
		t.User = id
	}
	r.SetPathValue("token", in.Name) // for error responses
	var secret string
	_, err = r.ChangeBy(func(s *broker.Session, once broker.RequestID) (a metadata.Response) {
		a, secret = r.Conn.CreateToken(r.Context(), s, once, t)
		return a
	})
	if err != nil {
		return explainUserRefusal(r.explainCredentialRefusal(id, err))
	}
	return r.JSON(http.StatusCreated, map[string]string{"name": in.Name, "token": secret})
}

func deleteToken(r *request) error {
	name := r.name("token")
	id, err := r.userWithoutBody()
	switch {
	case err != nil:
		return err
	case r.isCaller(id):
		err = r.DeleteToken(schema.DeleteTokenRequest{Name: name})
	default:
		_, err = r.Change(schema.OperationDeleteUserToken, schema.DeleteUserTokenRequest{User: id, Name: name})
	}
	if e, ok := errors.AsType[*httpapi.Error](err); ok && e.Code == galgo.CodeResourceNotFound {
		if _, exists := r.Conn.View().User(id); exists { // A missing user has the same code.
			return httpapi.Coded(e.Code, "user %q has no token %q", id.Name, name)
		}
	}
	return r.userChanged(nil, err)
}
