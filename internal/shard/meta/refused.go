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
	young, old map[requestName]refusedRequest
}

// requestName has the op that made the client's entry, as numbers begin anew with each entry.
type requestName struct{ entry, number uint64 }

type refusedRequest struct {
	sum           [16]byte
	op, timestamp uint64
	code          galgo.Code
	operation     schema.Operation
}

// noteRefused notes an op that was applied, if it is a request that was refused for good.
func (m *Shard) noteRefused(p *vsr.Prepare, out *metadata.Output) {
	operation := schema.Operation(p.Operation)
	if p.Request == 0 || out.Verdict.Kind != metadata.VerdictNew {
		return
	}
	code, _, err := schema.SplitResult(out.Body)
	if err != nil || code == galgo.CodeOK {
		return
	}
	c, ok := m.machine.View().Client(p.Client)
	if !ok || c.LatestCommit != uint64(p.Op) { // the table has not recorded it, so it may run again
		return
	}
	r := &m.refused
	if r.young == nil || len(r.young) >= refusedMax {
		r.young, r.old = map[requestName]refusedRequest{}, r.young
	}
	r.young[requestName{c.Born, p.Request}] = refusedRequest{p.RequestSum, uint64(p.Op), p.Timestamp, code, operation}
}

// recall replaces the answer to a request that the client table has forgotten by its refusal.
func (m *Shard) recall(req *metadata.Request, answer metadata.Response) metadata.Response {
	if answer.Code != galgo.CodeRequestAlreadyApplied {
		return answer
	}
	c, _ := m.machine.View().Client(req.Client) // without an entry the answer is an eviction
	name := requestName{c.Born, req.Request}
	r, ok := m.refused.young[name]
	if !ok {
		r, ok = m.refused.old[name]
	}
	if !ok || r.sum != req.RequestSum || r.operation != req.Operation {
		return answer
	}
	return metadata.Response{Outcome: metadata.OutcomeReply, Body: schema.AppendResultError(nil, r.code), Operation: r.operation, Op: r.op, Timestamp: r.timestamp}
}
