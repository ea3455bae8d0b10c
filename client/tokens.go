package client

import (
	"context"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// Token describes a personal access token. It does not contain the secret,
// which only CreateToken returns.
type Token struct {
	Name      string
	ExpiresAt uint64 // µs; 0: never
}

// Tokens lists the logged-in user's access tokens, sorted by name. Expired tokens are listed until
// the server removes them.
func (c *Client) Tokens(ctx context.Context) ([]Token, error) {
	return query(ctx, c, "list tokens", wire.CommandGetTokens, nil, decodeTokens)
}

func decodeTokens(payload []byte) ([]Token, error) {
	infos, err := wire.DecodeTokens(payload)
	tokens := make([]Token, len(infos))
	for i, t := range infos {
		tokens[i] = Token{Name: t.Name, ExpiresAt: t.ExpiresAt}
	}
	return tokens, err
}

// CreateToken creates an access token and returns it. Save it: it cannot be read again. The token
// expires after life, or never if life is 0.
//
// If the name is taken the error has CodePersonalAccessTokenAlreadyExists. If the outcome of that
// error is [Unknown], this call may have created the token and lost the response: delete the token
// and create another.
func (c *Client) CreateToken(ctx context.Context, name string, life time.Duration) (token string, err error) {
	return createToken(ctx, c, describe("create token", name), nil, name, life)
}

// createToken creates a token of a user, or of the caller if that is nil.
func createToken(ctx context.Context, c *Client, call string, user *galgo.Identifier, name string, life time.Duration) (string, error) {
	if err := checkName(call, name); err != nil {
		return "", err
	}
	if life < 0 {
		return "", &Error{Call: call, Err: galgo.Errorf(galgo.CodeInvalidPersonalAccessTokenExpiry, "the lifetime of a token cannot be negative: %v", life)}
	}
	token := wire.CreateTokenRequest{Name: name, Expiry: ceilMicros(life)}
	command, request := wire.CommandCreateToken, schema.Body(token)
	if user != nil {
		command, request = wire.CommandCreateUserToken, wire.CreateUserTokenRequest{User: *user, Token: token}
	}
	k := c.calls.newCall(call, command, request)
	a, err := c.do(ctx, k)
	if refused(err, galgo.CodePersonalAccessTokenAlreadyExists) && k.maybeApplied {
		return "", &Error{Call: call, Outcome: Unknown, Err: err}
	}
	if err != nil {
		return "", err
	}
	created, err := wire.DecodeCreatedToken(a.payload)
	if err != nil {
		return "", undecodable(call, command, err)
	}
	return created.Token, nil
}

// ceilMicros returns a duration in µs. It rounds up, because 0 means no expiry.
func ceilMicros(d time.Duration) uint64 {
	return uint64((d + time.Microsecond - 1) / time.Microsecond)
}

// DeleteToken removes one of the logged-in user's access tokens. If no token has that name, the
// error has CodeResourceNotFound. The tokens that it has made end too, so to replace a token,
// delete it with a client that has logged in with the new one.
func (c *Client) DeleteToken(ctx context.Context, name string) error {
	call := describe("delete token", name)
	if err := checkName(call, name); err != nil {
		return err
	}
	return c.change(ctx, call, wire.CommandDeleteToken, schema.DeleteTokenRequest{Name: name})
}

// TokenSuccessor names the token that would take the place of another if [Client.DeleteToken] deleted that now, or
// returns "". The other tokens that the deleted one has made end with it.
func (a Admin) TokenSuccessor(ctx context.Context, name string) (string, error) {
	call := describe("find the successor of token", name)
	if err := checkName(call, name); err != nil {
		return "", err
	}
	return query(ctx, a.c, call, wire.CommandFindSuccessor, schema.DeleteTokenRequest{Name: name}, decodeJSON[string])
}

// TokenLinks returns, by name, the tokens of a user that end with another. The zero identifier stands for the logged-in
// user. Any other needs manage_users.
func (a Admin) TokenLinks(ctx context.Context, user galgo.Identifier) (map[string]TokenLink, error) {
	holder := adminapi.TokenHolder{Name: user.Name}
	if user.Kind == galgo.IdentifierNumeric {
		holder.ID = &user.ID
	}
	return ask[map[string]TokenLink](ctx, a.c, "list the links of tokens", adminapi.ListTokenLinks, holder)
}
