package audit

import (
	"log/slog"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// linkedTokens names the token with which a new one will end, or those that end with a deleted one.
func (c *Change) linkedTokens(fields schema.Body) []slog.Attr {
	switch f := fields.(type) {
	case metadata.NewToken:
		return c.parentToken(f.Origin)
	case metadata.NewUserToken:
		return c.parentToken(f.Token.Origin)
	case metadata.TokenDeletion:
		return c.endingTokens(galgo.NumericID(c.who.User), f)
	case schema.DeleteUserTokenRequest:
		return c.endingTokens(f.User, metadata.TokenDeletion{Name: f.Name})
	}
	return nil
}

func (c *Change) parentToken(o metadata.TokenOrigin) []slog.Attr {
	parent, exists := c.view.TokenWithHash(o.Parent)
	if !exists || o.Maker != metadata.MadeByToken {
		return nil
	}
	return []slog.Attr{slog.String("ends_with", parent.Name)}
}

func (c *Change) endingTokens(user galgo.Identifier, d metadata.TokenDeletion) []slog.Attr {
	u, code := c.view.TokenHolder(c.who, user)
	if code != galgo.CodeOK { // The deletion will be refused.
		return nil
	}
	var list []string
	for _, t := range c.view.TokensEndingWith(u, d) {
		list = append(list, quoteIfNeeded(t.Name))
	}
	if list == nil {
		return nil
	}
	return []slog.Attr{listOf("also_ends", list)}
}
