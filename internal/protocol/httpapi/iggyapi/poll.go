package iggyapi

import (
	"net/http"

	"galgo"
	"galgo/internal/broker/groups"
	"galgo/internal/protocol/httpapi"
)

func poll(r *httpapi.Request) error {
	p := paramsOf(r)
	c := p.cursorInURL()
	request := groups.Poll{
		Consumer: c.consumer, Stream: c.stream, Topic: c.topic, Partition: c.partition, Strategy: p.strategy(),
		Count: p.queryNumber("count", "10"), Bytes: int(r.Server.Config.MessageBus.MaxMessageSize),
		// The route also serves HEAD, which returns no messages and so must not commit.
		Commit: p.oneOf("auto_commit", p.get("auto_commit", "false"), "true", "false") == "true" && r.Method == http.MethodGet,
	}
	if p.err != nil {
		return p.err
	}
	messages, err := r.Poll(request)
	if err != nil {
		return namePartition(err, c.partition.ID)
	}
	return respondInLargePieces(r, func(w *pieces) { w.polled(messages, formsOf(r.Client)) })
}

// strategy also accepts the parameter names of the Java SDK up to 0.7.
func (p *params) strategy() galgo.PollingStrategy {
	value := p.number("value", p.get("value", p.get("strategy_value", "0")), 64)
	switch p.oneOf("kind", p.get("kind", p.get("strategy_kind", "offset")), "offset", "timestamp", "first", "last", "next") {
	case "timestamp":
		return galgo.FromTimestamp(value)
	case "first":
		return galgo.FromFirst()
	case "last":
		return galgo.FromLast()
	case "next":
		return galgo.FromNext()
	}
	return galgo.FromOffset(value)
}
