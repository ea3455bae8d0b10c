package iggy

import (
	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

func measure(a *reader, body []byte) galgo.Code {
	m, err := wire.DecodeMeasureRequest(body)
	if err != nil {
		return galgo.CodeInvalidCommand
	}
	questions := make([]broker.Question, len(m.Targets))
	for i, t := range m.Targets {
		questions[i] = broker.Question(t)
	}
	return a.json(a.Measure(m.Stream, m.Topic, questions))
}

func checkKeys(a *reader, body []byte) galgo.Code {
	m, err := schema.DecodeTopicRequest(body)
	if err != nil {
		return galgo.CodeInvalidCommand
	}
	return a.json(a.CheckKeys(m.Stream, m.Topic))
}

func findSuspects(a *reader, body []byte) galgo.Code {
	m, err := wire.DecodeSuspectsRequest(body)
	if err != nil {
		return galgo.CodeInvalidCommand
	}
	return a.json(a.FindSuspects(m.Stream, m.Topic, fetch.KeySearch{Ends: m.Ends}))
}
