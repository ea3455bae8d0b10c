package iggyapi

import (
	"net/http"
	"strconv"

	"galgo"
	"galgo/internal/broker/groups"
	"galgo/internal/message/codec"
	"galgo/internal/protocol/httpapi"
)

func poll(r *httpapi.Request) error {
	p := paramsOf(r)
	f := p.fetch()
	f.Bytes = int(r.Server.Config.MessageBus.MaxMessageSize)
	f.Commit = p.autoCommit(false) && r.Method == http.MethodGet // The route also serves HEAD, which returns no messages.
	if f.Targets[0].Expect.Incarnation != 0 {
		return respondPolled(p, f, r.Fetch)
	}
	// Clients before Iggy 0.10 rely on the size limit and the errors of Poll, which differ from those of Fetch.
	return respondPolled(p, f, func(f groups.Fetch) (httpapi.Polled, error) {
		t := f.Targets[0]
		return r.Poll(groups.Poll{
			Consumer: f.Consumer, Stream: f.Stream, Topic: f.Topic, Partition: codec.Partition(t.Partition), Strategy: t.Strategy,
			Count: f.Count, Bytes: f.Bytes, Commit: f.Commit,
		})
	})
}

// fetch reads the parameters that all polls have.
func (p *params) fetch() groups.Fetch {
	c := p.cursorInURL(galgo.ConsumerSingle)
	target := groups.Target{Partition: c.partition.ID, Strategy: p.strategy(), Expect: groups.Position{Incarnation: p.incarnation(p.contextInQuery())}}
	return groups.Fetch{Consumer: c.consumer, Stream: c.stream, Topic: c.topic, Targets: []groups.Target{target}, Count: p.queryNumber("count", "10")}
}

func (p *params) autoCommit(otherwise bool) bool {
	return p.oneOf("auto_commit", p.get("auto_commit", strconv.FormatBool(otherwise)), "true", "false") == "true"
}

func respondPolled(p *params, f groups.Fetch, read func(groups.Fetch) (httpapi.Polled, error)) error {
	if p.err != nil {
		return p.err
	}
	section, err := read(f)
	if section.Code == galgo.CodeInvalidOffset {
		return httpapi.Coded(section.Code, "partition %d: messages after the stored offset of %v were deleted before they were read", f.Targets[0].Partition, f.Consumer.ID).
			Advise("poll again for those that remain; to keep such messages, give the topic keep.unread=true")
	}
	if err != nil {
		return namePartition(err, f.Targets[0].Partition)
	}
	return respondInLargePieces(p.r, func(w *pieces) { w.polled(section, formsOf(p.r.Client)) })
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
