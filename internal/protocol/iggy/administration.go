package iggy

import (
	"encoding/json"

	"galgo"
	"galgo/internal/broker"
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
	return a.json(broker.TokenSuccessor(a.Query, m.Name), galgo.CodeOK)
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
		return a.json(broker.GrantTarget(a.Query, m.Stream, &m.Topic))
	}
	m, err := schema.DecodeStreamRequest(body)
	if err != nil || len(m.Append(nil)) != len(body) { // A malformed topic must not widen a grant to its stream.
		return galgo.CodeInvalidCommand
	}
	return a.json(broker.GrantTarget(a.Query, m.Stream, nil))
}

func (a *reader) connections(body []byte) galgo.Code  { return serveJSON(a, body, a.Connections) }
func (a *reader) auditRecords(body []byte) galgo.Code { return serveJSON(a, body, a.AuditRecords) }

func (a *reader) wholeGroups(body []byte) galgo.Code {
	return serveJSON(a, body, func(r broker.GroupsRequest) (broker.GroupPage, galgo.Code) {
		return a.WholeGroups(&a.conn.server.lags, r)
	})
}

func (a *reader) wholeGroup(body []byte) galgo.Code {
	return serveJSON(a, body, func(name string) (broker.WholeGroup, galgo.Code) { return a.WholeGroup(&a.conn.server.lags, name) })
}

// serveJSON serves a command whose request and response are JSON.
func serveJSON[Request, Response any](a *reader, body []byte, read func(Request) (Response, galgo.Code)) galgo.Code {
	var r Request
	if json.Unmarshal(body, &r) != nil {
		return galgo.CodeInvalidCommand
	}
	return a.json(read(r))
}
