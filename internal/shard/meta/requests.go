package meta

import (
	"errors"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/mirrors"
	"galgo/internal/metadata/schema"
	"galgo/internal/metadata/topology"
	"galgo/internal/metadata/txn"
	"galgo/internal/vsr"
)

// Submit proposes a request. It calls done exactly once, on the event loop.
func (m *Shard) Submit(req metadata.Request, done func(metadata.Response)) {
	if m.machine.View().Level() < m.cfg.LevelServed && req.Operation != schema.OperationRaiseLevel {
		done(resultOf(req.Operation, galgo.CodeTransientNotAccepted))
		return
	}
	m.submitAtAnyLevel(req, done)
}

func (m *Shard) submitAtAnyLevel(req metadata.Request, done func(metadata.Response)) {
	if m.pauses.Overdue() || !m.group.Core().Serving() {
		done(resultOf(req.Operation, galgo.CodeTransientNotAccepted))
		return
	}
	req, refusal, refused := m.preflight(req)
	busy := m.queue.isBusy(req.Client)
	if refused && !(busy && refusal.Outcome == metadata.OutcomeReply) {
		done(m.refusal(req, refusal))
		return
	}
	if busy {
		done(resultOf(req.Operation, galgo.CodeTransientNotCommitted))
		return
	}
	if m.queue.full(len(req.Body)) || m.writer.Full() {
		done(resultOf(req.Operation, galgo.CodeTransientNotAccepted))
		return
	}
	m.queue.push(queuedRequest{req, done})
}

// refusal returns r, or a retriable error if the client may have seen a later state than this
// replica. That is the case if other replicas have applied more ops, or if the op of the client's
// login or credential is not applied here. A deposed primary that has not noticed yet thus gives no
// final refusal.
func (m *Shard) refusal(req metadata.Request, r metadata.Response) metadata.Response {
	if r.Outcome == metadata.OutcomeReply {
		return m.held.repeat(req.Operation, r)
	}
	behind := m.group.Lagging() || seenOp(&req) > uint64(m.group.Core().CommitMin()) && !m.group.Alone()
	if behind {
		return resultOf(req.Operation, galgo.CodeTransientNotAccepted)
	}
	return r
}

// seenOp returns the latest op whose result the client is known to have seen.
func seenOp(req *metadata.Request) uint64 {
	if req.Operation == schema.OperationRegister {
		if by, err := metadata.DecodeCredential(req.Body); err == nil {
			return by.Op
		}
	}
	return req.Session
}

// preflight validates a request before it is queued, and then looks it up in the client table,
// which recognizes retries. It returns the request to propose, or a response and true.
func (m *Shard) preflight(req metadata.Request) (metadata.Request, metadata.Response, bool) {
	view := m.machine.View()
	if view.Level().CheckOperation(req.Operation) != nil {
		return req, statusOf(req.Operation, galgo.CodeFeatureUnavailable), true
	}
	switch req.Operation {
	case schema.OperationRegister:
		by, err := metadata.DecodeCredential(req.Body)
		if err != nil {
			return req, statusOf(req.Operation, galgo.CodeInvalidCommand), true
		}
		reply, refused := responseOfLogin(view.CheckRegister(req.Client, req.User, by))
		return req, reply, refused
	case schema.OperationLogout, schema.OperationDetach:
		req.Body = nil
		return req, metadata.Response{}, false
	case schema.OperationGroupWrite, schema.OperationMemberCommit, schema.OperationGroupBatch:
		refusal := statusOf(req.Operation, galgo.CodeInvalidCommand)
		return req, refusal, !req.Decodes && !metadata.AdmitGroupOperation(req.Operation, req.Body)
	case schema.OperationReportSessions:
		_, err := metadata.DecodeSessionReport(req.Body)
		return req, statusOf(req.Operation, galgo.CodeInvalidCommand), err != nil
	case schema.OperationBackup:
		_, err := metadata.DecodeBackupOp(req.Body)
		return req, statusOf(req.Operation, galgo.CodeFeatureUnavailable), err != nil
	case schema.OperationRestore:
		_, err := metadata.DecodeRestoreOp(req.Body)
		return req, statusOf(req.Operation, galgo.CodeFeatureUnavailable), err != nil
	case schema.OperationMirror:
		_, err := mirrors.DecodeOp(req.Body)
		return req, statusOf(req.Operation, galgo.CodeInvalidCommand), err != nil
	case schema.OperationTransaction:
		_, err := txn.DecodeTransactionOp(req.Body)
		return req, statusOf(req.Operation, galgo.CodeFeatureUnavailable), err != nil
	case schema.OperationBalance:
		_, err := metadata.DecodeBalanceOp(req.Body)
		return req, statusOf(req.Operation, galgo.CodeFeatureUnavailable), err != nil
	case schema.OperationAudit: // A change inside it would bypass Admit, so that has its records in Request.Audit.
		o, err := metadata.DecodeAuditOp(req.Body)
		return req, statusOf(req.Operation, galgo.CodeFeatureUnavailable), err != nil || o.Operation != 0
	case schema.OperationNode:
		_, err := topology.DecodeNodeOp(req.Body)
		return req, statusOf(req.Operation, galgo.CodeFeatureUnavailable), err != nil
	case schema.OperationReassign:
		_, err := topology.DecodeReassignOp(req.Body)
		return req, statusOf(req.Operation, galgo.CodeFeatureUnavailable), err != nil
	case schema.OperationClaimConsumer:
		_, err := metadata.DecodeConsumerClaim(req.Body)
		return req, statusOf(req.Operation, galgo.CodeFeatureUnavailable), err != nil
	case schema.OperationSettleKeys:
		_, err := metadata.DecodeKeySettlement(req.Body)
		return req, statusOf(req.Operation, galgo.CodeFeatureUnavailable), err != nil || view.Level().CheckOperation(req.Operation) != nil
	case schema.OperationStepKeyMove:
		_, err := metadata.DecodeKeyMoveStep(req.Body)
		return req, statusOf(req.Operation, galgo.CodeFeatureUnavailable), err != nil || view.Level().CheckOperation(req.Operation) != nil
	case schema.OperationLogin:
		_, err := metadata.DecodeLoginOp(req.Body)
		return req, statusOf(req.Operation, galgo.CodeFeatureUnavailable), err != nil
	case schema.OperationMoveGroupStart:
		_, err := metadata.DecodeStartChange(req.Body)
		return req, statusOf(req.Operation, galgo.CodeFeatureUnavailable), err != nil || view.Level().CheckOperation(req.Operation) != nil
	case schema.OperationRaiseLevel:
		// A node of a newer release may forward a feature level that this release cannot apply.
		_, err := metadata.DecodeRaiseLevel(req.Body)
		if err == nil && m.cfg.DeletesUnread {
			req.Body = metadata.WithoutKeepingUnread(req.Operation, req.Body)
		}
		return req, statusOf(req.Operation, galgo.CodeInvalidCommand), err != nil
	case schema.OperationBootstrap, schema.OperationConfigure, schema.OperationSweepTokens, schema.OperationDepart, schema.OperationCompleteGroupRevocation:
		return req, metadata.Response{}, false
	}
	op, body, err := metadata.Admit(view, req.Operation, req.Body)
	if err != nil {
		return req, statusOf(req.Operation, codeOf(err)), true
	}
	body, ok := metadata.AdmitReplication(op, body, view.ReplicaRules(m.cfg.CountNodes(), m.cfg.MinReplicas))
	if !ok {
		return req, statusOf(req.Operation, galgo.CodeInvalidReplicationFactor), true
	}
	if m.cfg.DeletesUnread {
		body = metadata.WithoutKeepingUnread(op, body)
	}
	reply, final := responseOf(view.CheckRequest(req.Client, req.Session, req.Request, req.RequestSum), req.Operation)
	if op == schema.OperationJoinConsumerGroup && !final && m.cfg.Busy != nil {
		body = view.JoinWithBusy(req.Client, body, m.cfg.Busy)
	}
	if !final && m.cfg.FirstOffset != nil {
		body = m.withGroupStarts(view, op, body)
	}
	req.Operation, req.Body = op, body
	return req, m.refused.recall(view, &req, reply), final
}

// withGroupStarts adds to an operation that creates consumer groups where their partitions begin.
func (m *Shard) withGroupStarts(view *metadata.View, op schema.Operation, body []byte) []byte {
	first := func(p *metadata.Partition) uint64 { return m.cfg.FirstOffset(p, m.cfg.Clock.Now()) }
	switch op {
	case schema.OperationCreateConsumerGroup:
		return view.CreateGroupWithStarts(body, first)
	case schema.OperationBundle:
		return view.BundleWithStarts(body, first)
	}
	return body
}

// responseOfLogin returns the response for a refused login, or false if the login was accepted.
func responseOfLogin(l metadata.Login) (metadata.Response, bool) {
	switch l {
	case metadata.LoginAccepted:
		return metadata.Response{}, false
	case metadata.LoginOtherUser:
		return metadata.Response{Outcome: metadata.OutcomeEvict, Reason: schema.EndOtherUser}, true
	case metadata.LoginNoToken:
		return metadata.Response{Outcome: metadata.OutcomeEvict, Reason: schema.EndInvalidToken}, true
	case metadata.LoginInactive:
		return metadata.Response{Outcome: metadata.OutcomeEvict, Reason: schema.EndUserInactive}, true
	default:
		return metadata.Response{Outcome: metadata.OutcomeEvict, Reason: schema.EndInvalidCredentials}, true
	}
}

func codeOf(err error) galgo.Code {
	if e, ok := errors.AsType[*galgo.Error](err); ok {
		return e.Code
	}
	return galgo.CodeInvalidCommand
}

// responseOf turns a verdict of the client table into a response. It returns false if the request
// is new and must run.
func responseOf(v metadata.Verdict, op schema.Operation) (metadata.Response, bool) {
	switch v.Kind {
	case metadata.VerdictNew:
		return metadata.Response{}, false
	case metadata.VerdictNoSession:
		return metadata.Response{Outcome: metadata.OutcomeEvict, Reason: schema.EndUnknown}, true
	case metadata.VerdictFenced:
		return metadata.Response{Outcome: metadata.OutcomeEvict, Reason: schema.EndReplaced}, true
	case metadata.VerdictDuplicate:
		return metadata.Response{Outcome: metadata.OutcomeReply, Body: v.Reply.Body(), Operation: v.Reply.Operation, Op: v.Reply.Op, Timestamp: v.Reply.Timestamp}, true
	case metadata.VerdictAlreadyApplied:
		return resultOf(op, galgo.CodeRequestAlreadyApplied), true
	default: // EpochAhead and ChecksumMismatch, which a correct client never causes
		return metadata.Response{Outcome: metadata.OutcomeDrop}, true
	}
}

// propose moves queued requests into the pipeline while it has capacity.
func (m *Shard) propose() {
	for len(m.queue.calls) > 0 && (m.group.Core().Capacity() > 0 || !m.group.Core().IsPrimary()) && !m.writer.Full() && !m.Cutter.holding {
		call := m.queue.pop()
		if !m.group.Verdict().Sound() {
			m.queue.finish(call, resultOf(call.req.Operation, galgo.CodeTransientNotAccepted))
			continue
		}
		// Check again, because an earlier request in the queue may have changed the state.
		if reply, final := m.recheck(call.req); final {
			m.queue.finish(call, m.refusal(call.req, reply))
			continue
		}
		if !m.admitPartitions(&call.req) {
			m.queue.finish(call, m.refusal(call.req, statusOf(call.req.Operation, galgo.CodeTooManyPartitions)))
			continue
		}
		body, ok := m.machine.View().Place(call.req.Operation, call.req.Body, m.cfg.ChooseNodes)
		if !ok {
			m.queue.finish(call, resultOf(call.req.Operation, galgo.CodeTransientNotAccepted))
			continue
		}
		logged := metadata.Request{Operation: call.req.Operation, Body: body, Audit: call.req.Audit, Host: call.req.Host}.WithAudit()
		err := m.group.Propose(vsr.Request{
			Client: call.req.Client, RequestSum: call.req.RequestSum, Session: call.req.Session, Request: call.req.Request,
			User: call.req.User, Operation: uint8(logged.Operation), Body: logged.Body,
			Timestamp: m.group.Core().NextTimestamp(m.cfg.Clock.Now()),
		}, func(p *vsr.Prepare, out metadata.Output) {
			reply := committedReply(p, out)
			if out.Verdict.Kind == metadata.VerdictDuplicate { // after a view change, the log may have both attempts
				reply = m.held.repeat(call.req.Operation, reply)
			}
			m.queue.finish(call, reply)
		}, func(code galgo.Code) {
			m.queue.finish(call, resultOf(call.req.Operation, code))
		})
		if err != nil {
			m.queue.finish(call, resultOf(call.req.Operation, galgo.CodeTransientNotAccepted))
		}
	}
}

// admitPartitions enforces Config.PartitionsMax. It runs after the lookup in the client table, so
// that a retry gets its original response.
func (m *Shard) admitPartitions(req *metadata.Request) (ok bool) {
	if m.cfg.PartitionsMax == 0 {
		return true
	}
	req.Body, ok = m.machine.View().AdmitPartitions(req.Operation, req.Body, m.cfg.PartitionsMax)
	return ok
}

func (m *Shard) recheck(req metadata.Request) (metadata.Response, bool) {
	if !req.Operation.InSession() || req.Client.IsZero() {
		return metadata.Response{}, false
	}
	return responseOf(m.machine.View().CheckRequest(req.Client, req.Session, req.Request, req.RequestSum), req.Operation)
}

func committedReply(p *vsr.Prepare, out metadata.Output) metadata.Response {
	op := metadata.OperationOf(schema.Operation(p.Operation), p.Body)
	if out.Unplaced {
		return resultOf(op, galgo.CodeTransientNotAccepted)
	}
	reply := metadata.Response{Outcome: metadata.OutcomeReply, Body: out.Body, Operation: op, Op: uint64(p.Op), Born: out.Born, Timestamp: p.Timestamp}
	var refusal metadata.Response
	var refused bool
	switch op {
	case schema.OperationRegister:
		refusal, refused = responseOfLogin(out.Login)
	case schema.OperationLogout, schema.OperationDetach, schema.OperationBootstrap, schema.OperationConfigure, schema.OperationSweepTokens, schema.OperationDepart,
		schema.OperationRaiseLevel, schema.OperationReportSessions, schema.OperationBackup, schema.OperationRestore, schema.OperationNode, schema.OperationReassign,
		schema.OperationBalance, schema.OperationAudit, schema.OperationTransaction, schema.OperationLogin, schema.OperationClaimConsumer, schema.OperationMirror,
		schema.OperationSettleKeys, schema.OperationStepKeyMove, schema.OperationMoveGroupStart:
	default:
		refusal, refused = responseOf(out.Verdict, op)
	}
	if refused {
		return refusal
	}
	return reply
}

func resultOf(op schema.Operation, code galgo.Code) metadata.Response {
	return metadata.Response{Outcome: metadata.OutcomeResult, Operation: op, Code: code}
}

func statusOf(op schema.Operation, code galgo.Code) metadata.Response {
	return metadata.Response{Outcome: metadata.OutcomeStatus, Operation: op, Code: code}
}
