package iggyapi

import (
	"net/http"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/httpapi"
)

type token struct {
	Name     string  `json:"name"`
	ExpiryAt *uint64 `json:"expiry_at"`
}

func tokenOf(t broker.Token) token {
	if t.ExpiresAt == 0 {
		return token{Name: t.Name}
	}
	return token{t.Name, &t.ExpiresAt}
}

func listTokens(r *httpapi.Request) error {
	return respondList(paramsOf(r), tokenOf, (*broker.Query).Tokens)
}

func deleteToken(r *httpapi.Request) error {
	p := paramsOf(r)
	req := schema.DeleteTokenRequest{Name: p.name(r.PathValue("token"), galgo.CodeInvalidPersonalAccessTokenName)}
	if p.err != nil {
		return p.err
	}
	if err := r.DeleteToken(req); err != nil {
		return err
	}
	return r.NoContent()
}

func createToken(r *httpapi.Request) error {
	var in struct {
		Name   string `json:"name"`
		Expiry uint64 `json:"expiry"`
	}
	p := paramsOf(r)
	p.body(&in)
	p.name(in.Name, galgo.CodeInvalidPersonalAccessTokenName)
	var made tokenBody
	_, err := p.changeBy(func(s *broker.Session, once broker.RequestID) (a metadata.Response) {
		a, made.Token = r.Conn.CreateToken(r.Context(), s, once, broker.NewToken{Name: in.Name, Expiry: in.Expiry})
		return a
	})
	if err != nil {
		return err // also for a retry: the secret is not stored, so the retry fails because the name exists
	}
	return r.JSON(http.StatusOK, made)
}
