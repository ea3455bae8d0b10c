package v1

import (
	"fmt"
	"hash/fnv"

	"galgo/internal/broker"
	"galgo/internal/metadata"
	"galgo/internal/protocol/httpapi"
)

// changeFeed streams an event when something has changed, with the kind of change. It needs no
// quorum, and its stream and topic need not exist.
type changeFeed struct {
	eventFeed
	api *api
	in  broker.Path
	was state
}

func followChanges(r *request) error {
	f := &changeFeed{api: r.api, in: r.path}
	return f.serve(r, &r.anything, f)
}

func (f *changeFeed) Step(r *httpapi.Request) error {
	if err := r.Reauthenticate(); err != nil {
		return err
	}
	q := r.Conn.QueryNode(r.Context(), r.Session)
	defer q.Done()
	is := state{metadata: r.Server.Broker.AppliedOp(), messages: q.Activity(f.in)}
	if q.May(metadata.RuleServerInfo, broker.Entry{}) {
		is.cluster = f.api.clusterState(r.Conn)
	}
	var kinds []string
	note := func(kind string, changed bool) {
		if changed || f.beat == 0 {
			kinds = append(kinds, kind)
		}
	}
	note("metadata", is.metadata != f.was.metadata)
	note("messages", is.messages != f.was.messages)
	note("cluster", is.cluster != f.was.cluster)
	f.was = is
	if kinds == nil {
		return f.send(r, nil)
	}
	return f.send(r, event("change", map[string]any{"kinds": kinds}))
}

func (a *api) clusterState(c *broker.Conn) uint64 {
	h := fnv.New64()
	fmt.Fprint(h, c.Cluster(), a.warnings.Total())
	return h.Sum64()
}
