package broker

import (
	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker/authn"
)

// TokenLinks returns, by name, the tokens of a user that end with another. It needs the same right as TokensOf.
// who is the caller of a sessionless request, whose session does not know how it has signed in.
func (q *Query) TokenLinks(user galgo.Identifier, who *authn.Identity) (map[string]adminapi.TokenLink, galgo.Code) {
	u, code := q.view.TokenHolder(q.by.Actor, user)
	switch {
	case code != galgo.CodeOK:
		return nil, code
	case !q.Reserve(2 * int(u.Tokens) * tokenSize):
		return nil, galgo.CodeTransientNotAccepted
	}
	login := q.by
	if login.credential == nil && who != nil {
		login = &Session{credential: credentialOf(q.view, who)}
	}
	links := map[string]adminapi.TokenLink{}
	for t := range q.view.Tokens(u) {
		parent, exists := q.view.ParentOf(t.Origin)
		if exists {
			succeeds := u.ID == q.by.Actor.User && q.conn.broker.heldToken(q.view, login, parent.Name) == t.Op
			links[t.Name] = adminapi.TokenLink{EndsWith: parent.Name, Succeeds: succeeds}
		}
	}
	return links, galgo.CodeOK
}
