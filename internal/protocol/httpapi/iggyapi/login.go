package iggyapi

import (
	"net/http"

	"galgo/internal/broker/authn"
	"galgo/internal/protocol/httpapi"
)

type identity struct {
	UserID      uint32      `json:"user_id"`
	AccessToken accessToken `json:"access_token"`
}

type accessToken struct {
	Token  string `json:"token"`
	Expiry int64  `json:"expiry"` // Unix seconds, unlike all other times
}

type tokenBody struct {
	Token string `json:"token"`
}

func login(r *httpapi.Request) error {
	var in struct {
		Username string `json:"username"`
		Password string `json:"password"`
		httpapi.Client
	}
	return respondToLogin(r, &in, func() (httpapi.Login, error) {
		return r.SignIn(authn.Credentials{Password: &authn.Password{Name: in.Username, Password: in.Password}}, in.Client)
	})
}

func loginWithToken(r *httpapi.Request) error {
	var in tokenBody
	return respondToLogin(r, &in, func() (httpapi.Login, error) { return r.SignIn(authn.Credentials{Token: &in.Token}, httpapi.Client{}) })
}

func refreshToken(r *httpapi.Request) error {
	var in tokenBody
	return respondToLogin(r, &in, func() (httpapi.Login, error) { return r.Renew(in.Token) })
}

func respondToLogin(r *httpapi.Request, body any, signIn func() (httpapi.Login, error)) error {
	if err := r.Decode(body); err != nil {
		return err
	}
	l, err := signIn()
	if err != nil {
		return err
	}
	return r.JSON(http.StatusOK, identity{l.User, accessToken{l.Token, l.Expires.Unix()}})
}

func logout(r *httpapi.Request) error {
	if err := r.SignOut(); err != nil {
		return err
	}
	return r.NoContent()
}
