package iggy

import (
	"context"

	"galgo"
	"galgo/internal/broker/groups"
	"galgo/internal/protocol/iggy/wire"
)

// serveReader serves the commands that galgo adds to protocol 0.11 for its own client. They run on workers, so their
// responses can follow those of later requests.
func (c *conn) serveReader(ctx context.Context, r *request) {
	if c.workers == nil {
		c.workers = newWorkers(c)
	}
	switch r.Command {
	case wire.CommandFetch, wire.CommandAwait:
		c.workers.runPoll(ctx, r, c.fetch)
	case wire.CommandFetchTopics:
		c.workers.runPoll(ctx, r, c.fetchTopics)
	case wire.CommandReceive:
		serveReceive(ctx, c, r)
	default:
		c.workers.runRead(ctx, r, c.locateOrRelease)
	}
}

func (c *conn) locateOrRelease(ctx context.Context, r *request) {
	m, err := wire.DecodeLocateRequest(r.body)
	if err != nil || !r.whole {
		c.refuse(r, galgo.CodeInvalidCommand)
		return
	}
	f := &groups.Fetch{Consumer: m.Consumer, Stream: m.Stream, Topic: m.Topic}
	for _, t := range m.Targets {
		f.Targets = append(f.Targets, groups.Target{Partition: t.Partition, Strategy: t.Strategy, Expect: groups.Position{Incarnation: t.Incarnation}})
	}
	var found []groups.Location
	var code galgo.Code
	if consumer, who := r.worker.Consumer(), r.session.Caller(r.Request); r.Command == wire.CommandLocate {
		found, code = consumer.Locate(ctx, who, f)
	} else {
		code = consumer.Release(who, f)
	}
	if code != galgo.CodeOK {
		c.refuse(r, code)
		return
	}
	locations := make([]wire.Location, len(found))
	for i, l := range found {
		locations[i] = wire.Location(l)
	}
	c.respond(r, wire.AppendLocations(nil, locations))
}
