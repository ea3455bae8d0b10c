package audit

import (
	"log/slog"

	"galgo"
	"galgo/internal/api/adminapi"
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
	parent, exists := c.view.ParentOf(o)
	if !exists {
		return nil
	}
	return []slog.Attr{slog.String("ends_with", parent.Name)}
}

func (c *Change) endingTokens(user galgo.Identifier, d metadata.TokenDeletion) []slog.Attr {
	u, code := c.view.TokenHolder(c.who, user)
	if code != galgo.CodeOK { // The deletion will be refused.
		return nil
	}
	links := map[string]adminapi.TokenLink{}
	for t := range c.view.Tokens(u) {
		parent, exists := c.view.ParentOf(t.Origin)
		if exists {
			links[t.Name] = adminapi.TokenLink{EndsWith: parent.Name, Succeeds: parent.Name == d.Name && t.Op == d.By}
		}
	}
	var list []string
	for _, name := range adminapi.TokensEndingWith(links, d.Name) {
		list = append(list, quoteIfNeeded(name))
	}
	if list == nil {
		return nil
	}
	return []slog.Attr{listOf("also_ends", list)}
}
