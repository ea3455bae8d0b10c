package meta

import (
	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr"
)

// refusedMax is the size of one generation of refusedRequests.
const refusedMax = 4096

// refusedRequests remembers the errors of recently committed requests. The client table keeps only
// a few responses per client. It responds to an older retry with code 59 (already applied), which
// Iggy's clients take for success.
//
// This is a cache, and not replicated state. Each replica records the ops that it applies, and
// still returns code 59 for a request that it does not find.
type refusedRequests struct {
	recent, old map[requestKey]refusedRequest
}

// requestKey identifies a request. It includes the op that created the client's table entry,
// because request numbers restart with each entry.
type requestKey struct{ entry, number uint64 }

type refusedRequest struct {
	sum           [16]byte
	op, timestamp uint64
	code          galgo.Code
	operation     schema.Operation
}

// note records an applied op if it was a client's request and failed with a final error. Only then does it take a view of
// the machine, because the next op must copy whatever it changes in a view.
func (rs *refusedRequests) note(machine *metadata.Machine, p *vsr.Prepare, out *metadata.Output) {
	operation := metadata.OperationOf(schema.Operation(p.Operation), p.Body)
	if p.Request == 0 || out.Verdict.Kind != metadata.VerdictNew {
		return
	}
	code, _, err := schema.SplitResult(out.Body)
	if err != nil || code == galgo.CodeOK {
		return
	}
	c, ok := machine.View().Client(p.Client)
	if !ok || c.LatestCommit != uint64(p.Op) { // the client table has not recorded the request, so it may run again
		return
	}
	if rs.recent == nil || len(rs.recent) >= refusedMax {
		rs.recent, rs.old = map[requestKey]refusedRequest{}, rs.recent
	}
	rs.recent[requestKey{c.Born, p.Request}] = refusedRequest{p.RequestSum, uint64(p.Op), p.Timestamp, code, operation}
}

// recall replaces the response "already applied" by the request's original error, if that is known.
func (rs *refusedRequests) recall(view *metadata.View, req *metadata.Request, response metadata.Response) metadata.Response {
	if response.Code != galgo.CodeRequestAlreadyApplied {
		return response
	}
	c, _ := view.Client(req.Client) // the entry exists, or the response would be an eviction
	name := requestKey{c.Born, req.Request}
	r, ok := rs.recent[name]
	if !ok {
		r, ok = rs.old[name]
	}
	if !ok || r.sum != req.RequestSum || r.operation != req.Operation {
		return response
	}
	return metadata.Response{Outcome: metadata.OutcomeReply, Body: schema.AppendResultError(nil, r.code), Operation: r.operation, Op: r.op, Timestamp: r.timestamp}
}
