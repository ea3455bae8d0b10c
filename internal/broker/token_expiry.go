package broker

import (
	"time"

	"galgo/internal/broker/authn"
	"galgo/internal/observe/problem"
)

const (
	// tokenSurveyInterval is how often a node looks for new tokens and for the open connections that use one.
	tokenSurveyInterval = time.Minute
	// dueTokensMax limits a node's problems about tokens.
	dueTokensMax = 10
)

// usedTokens counts an open connection as a use, because a program may sign in once and then run for months.
func (b *Broker) usedTokens() []authn.UsedToken {
	for _, c := range b.registry.active() {
		s := c.bound.Load()
		if s != nil && s.credential != nil && s.credential.token != nil {
			b.authn.NoteUse(s.credential.token)
		}
	}
	return b.authn.UsedTokens()
}

// NextTokenExpiry returns when the first token that is in use at this node expires, without the short-lived ones.
func (b *Broker) NextTokenExpiry() (_ time.Time, exists bool) {
	for _, t := range b.usedTokens() {
		if !t.ShortLived {
			return t.End, true
		}
	}
	return time.Time{}, false
}

// CheckTokens reports the tokens that are in use at this node and about to expire. The reasons name none of them.
func (b *Broker) CheckTokens(l *problem.List) {
	reported := 0
	for _, t := range b.usedTokens() {
		if t.Due && reported < dueTokensMax {
			end := t.End.UTC().Format(time.RFC3339)
			l.Add(problem.TokenExpires, "", "an access token that is in use expires at %s", end).Token = problem.Token{User: t.User, Op: t.Op}
			reported++
		}
	}
}
