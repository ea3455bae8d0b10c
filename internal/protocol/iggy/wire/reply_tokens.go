package wire

import "galgo/internal/message/codec"

// TokenInfo is a personal access token in the list of its owner: [name]
// [u64 expires at].
type TokenInfo struct {
	Name      string
	ExpiresAt uint64 // µs since the epoch, 0 is never
}

// AppendTokens appends the tokens back to back, in the order of names.
func AppendTokens(b []byte, tokens []TokenInfo) []byte {
	for _, t := range tokens {
		b = le.AppendUint64(codec.AppendBytes8(b, t.Name), t.ExpiresAt)
	}
	return b
}

// DecodeTokens reads tokens to the end of the body.
func DecodeTokens(body []byte) ([]TokenInfo, error) {
	return codec.All("tokens", body, func(c *codec.Reader) TokenInfo {
		return TokenInfo{Name: c.Name("name"), ExpiresAt: c.Uint64("expires at")}
	})
}

// CreatedToken is the response to personal_access_token.create: [u8 length, token]. It is the
// only time that the token is shown.
type CreatedToken struct{ Token string }

// Append appends the payload of the reply.
func (t CreatedToken) Append(b []byte) []byte { return codec.AppendBytes8(b, t.Token) }

// DecodeCreatedToken reads the payload.
func DecodeCreatedToken(body []byte) (CreatedToken, error) {
	c := codec.NewReader("created token", body)
	t := CreatedToken{Token: c.Name("token")}
	if err := c.End(); err != nil {
		return CreatedToken{}, err
	}
	return t, nil
}
