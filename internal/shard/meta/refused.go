package meta

import (
	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/vsr"
)

// refusedMax bounds the refusals of one generation of refusedRequests.
const refusedMax = 4096

// refusedRequests are the latest requests that the log has refused. The client table keeps few answers
// and then says code 59, which stock clients read as a success. This is no replicated state: each replica
// notes what it applies, and code 59 stays for what it does not know.
type refusedRequests struct {
	recent, old map[requestKey]refusedRequest
}

// requestKey has the op that made the client's entry, as numbers begin anew with each entry.
type requestKey struct{ entry, number uint64 }

type refusedRequest struct {
	sum           [16]byte
	op, timestamp uint64
	code          galgo.Code
	operation     schema.Operation
}

// note notes an op that was applied, if it is a request that was refused for good.
func (rs *refusedRequests) note(view *metadata.View, p *vsr.Prepare, out *metadata.Output) {
	operation := schema.Operation(p.Operation)
	if p.Request == 0 || out.Verdict.Kind != metadata.VerdictNew {
		return
	}
	code, _, err := schema.SplitResult(out.Body)
	if err != nil || code == galgo.CodeOK {
		return
	}
	c, ok := view.Client(p.Client)
	if !ok || c.LatestCommit != uint64(p.Op) { // the table has not recorded it, so it may run again
		return
	}
	if rs.recent == nil || len(rs.recent) >= refusedMax {
		rs.recent, rs.old = map[requestKey]refusedRequest{}, rs.recent
	}
	rs.recent[requestKey{c.Born, p.Request}] = refusedRequest{p.RequestSum, uint64(p.Op), p.Timestamp, code, operation}
}

// recall replaces the answer to a request that the client table has forgotten by its refusal.
func (rs *refusedRequests) recall(view *metadata.View, req *metadata.Request, response metadata.Response) metadata.Response {
	if response.Code != galgo.CodeRequestAlreadyApplied {
		return response
	}
	c, _ := view.Client(req.Client) // without an entry the answer is an eviction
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
