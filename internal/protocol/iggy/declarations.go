package iggy

import (
	"galgo"
	"galgo/internal/broker"
)

// declarationMax has room for all configs and options of a topic.
const declarationMax = 64 << 10

// serveDelegated is serveExplained for a request that Options.TopicAdmin serves.
func serveDelegated[Request any](a *reader, body []byte, serve func(broker.TopicAdmin, broker.Delegation, Request) (any, error)) galgo.Code {
	admin := a.conn.server.options.TopicAdmin
	switch {
	case admin == nil:
		return galgo.CodeInvalidCommand
	case len(body) > declarationMax:
		return a.json(explain(nil, galgo.Errorf(galgo.CodeInvalidSizeBytes, "the request has %d bytes, want at most %d", len(body), declarationMax)))
	}
	return serveExplained(a, body, func(r Request) (any, error) {
		by, err := broker.Delegate(a.Query)
		if err != nil {
			return nil, err
		}
		return serve(admin, by, r)
	})
}

func declareTopic(a *reader, body []byte) galgo.Code {
	return serveDelegated(a, body, func(admin broker.TopicAdmin, by broker.Delegation, r broker.TopicDeclaration) (any, error) {
		return nil, admin.Declare(by, r)
	})
}

func alterConfigs(a *reader, body []byte) galgo.Code {
	return serveDelegated(a, body, func(admin broker.TopicAdmin, by broker.Delegation, r broker.ConfigsAlteration) (any, error) {
		return nil, admin.AlterConfigs(by, r)
	})
}

func trimPartition(a *reader, body []byte) galgo.Code {
	return serveDelegated(a, body, func(admin broker.TopicAdmin, by broker.Delegation, r broker.Trim) (any, error) {
		return admin.Trim(by, r)
	})
}

func commitStart(a *reader, body []byte) galgo.Code {
	return serveExplained(a, body, func(r broker.GroupStart) (any, error) { return nil, broker.CommitStart(a.Query, r) })
}
