package admin

import (
	"fmt"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/observe/problem"
)

func (c Caller) listTokenLinks(r adminapi.TokenHolder) (map[string]adminapi.TokenLink, galgo.Code) {
	user := galgo.NumericID(c.Session().Actor.User)
	switch {
	case r.ID != nil:
		user = galgo.NumericID(*r.ID)
	case r.Name != "":
		user = galgo.NamedID(r.Name)
	}
	return c.TokenLinks(user, c.Who)
}

// nameToken adds the names of a problem's token and its user, if the session may list that user's tokens.
func (c Caller) nameToken(p *problem.Problem) {
	about := p.Token
	if about == (problem.Token{}) {
		return
	}
	p.Token = problem.Token{}
	view := c.View()
	u, code := view.TokenHolder(c.Session().Actor, galgo.NumericID(about.User))
	t, exists := view.TokenAt(about.User, about.Op)
	switch {
	case code != galgo.CodeOK:
		p.Reason += "; root and those who may list it see its name here"
	case exists:
		p.Reason += fmt.Sprintf(": %q of user %q", t.Name, u.Name)
	}
}
