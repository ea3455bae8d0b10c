package iggy

import (
	"galgo"
	"galgo/internal/metadata/schema"
)

func (a *reader) userTokens(body []byte) galgo.Code {
	m, err := schema.DecodeUserRequest(body)
	if err != nil {
		return galgo.CodeInvalidCommand
	}
	return a.tokenList(a.TokensOf(m.User))
}

func findSuccessor(a *reader, body []byte) galgo.Code {
	m, err := schema.DecodeDeleteTokenRequest(body)
	if err != nil {
		return galgo.CodeInvalidCommand
	}
	return a.json(a.TokenSuccessor(m.Name), galgo.CodeOK)
}

func (a *reader) grants(body []byte) galgo.Code {
	m, err := schema.DecodeUserRequest(body)
	if err != nil {
		return galgo.CodeInvalidCommand
	}
	account, code := a.Account(m.User)
	return a.json(account.Grants, code)
}

func (a *reader) principal(body []byte) galgo.Code {
	m, err := schema.DecodeUserRequest(body)
	if err != nil {
		return galgo.CodeInvalidCommand
	}
	account, code := a.Account(m.User)
	return a.json(account.Principal, code)
}

// grantTarget serves a request with the identifier of a stream, which that of a topic may follow.
func (a *reader) grantTarget(body []byte) galgo.Code {
	if m, err := schema.DecodeTopicRequest(body); err == nil {
		return a.json(a.GrantTarget(m.Stream, &m.Topic))
	}
	m, err := schema.DecodeStreamRequest(body)
	if err != nil || len(m.Append(nil)) != len(body) { // A malformed topic must not widen a grant to its stream.
		return galgo.CodeInvalidCommand
	}
	return a.json(a.GrantTarget(m.Stream, nil))
}
