// Package admin serves the calls that package adminapi defines, for every protocol. A handler is a method of [Caller]: it
// checks the permission, does the work, and audits a change.
package admin

import (
	"slices"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
)

var handlers = []Handler{
	withResult(adminapi.ListNodes, Caller.listNodes),
	withResult(adminapi.ListMoves, Caller.listMoves),
	withoutResult(adminapi.UpgradeCluster, Caller.upgradeCluster),
	withoutResult(adminapi.RemoveNode, Caller.removeNode),
	withoutResult(adminapi.KeepNode, Caller.keepNode),
	withResult(adminapi.CheckStop, Caller.checkStop),
	withResult(adminapi.SetBalance, Caller.setBalance),
	withoutResult(adminapi.MovePartition, Caller.movePartition),
	withCode(adminapi.ListProblems, Caller.listProblems),

	withResult(adminapi.GetBackups, Caller.getBackups),
	withResult(adminapi.RequestBackup, Caller.requestBackup),
	withoutResult(adminapi.PinBackup, Caller.pinBackup),
	withResult(adminapi.InitStore, Caller.initStore),
	withResult(adminapi.GetRestore, Caller.getRestore),
	withResult(adminapi.StartRestore, Caller.startRestore),
	withoutResult(adminapi.CancelRestore, Caller.cancelRestore),
	withResult(adminapi.ResumeRetention, Caller.resumeRetention),

	withResult(adminapi.CreateMirror, Caller.createMirror),
	withResult(adminapi.UpdateMirror, Caller.updateMirror),
	withResult(adminapi.ListMirrors, Caller.listMirrors),
	withResult(adminapi.GetMirror, Caller.getMirror),
	withoutResult(adminapi.DeleteMirror, Caller.deleteMirror),
	withResult(adminapi.AcceptMirrorLoss, Caller.acceptMirrorLoss),
	withResult(adminapi.PromoteMirror, Caller.promoteMirror),
	withResult(adminapi.VerifyMirror, Caller.verifyMirror),

	withCode(adminapi.ListTokenLinks, Caller.listTokenLinks),

	withCode(adminapi.ListACLs, Caller.listACLs),
	withResult(adminapi.AddACLs, Caller.addACLs),
	withResult(adminapi.RemoveACLs, Caller.removeACLs),
	withResult(adminapi.CheckAccess, Caller.checkAccess),
	withResult(adminapi.GetACLReport, Caller.getACLReport),
	withoutResult(adminapi.EnforceACLs, Caller.enforceACLs),
	withoutResult(adminapi.AlterPermissions, Caller.alterGrants),
	withResult(adminapi.GrantRole, Caller.grantRole),
	withResult(adminapi.RevokeRole, Caller.revokeRole),

	withoutResult(adminapi.DeclareTopic, Caller.declareTopic),
	withoutResult(adminapi.ChangeTopic, Caller.changeTopic),
	withResult(adminapi.PreviewTopicChange, Caller.previewTopicChange),
	withoutResult(adminapi.AlterConfigs, Caller.alterConfigs),
	withResult(adminapi.TrimPartition, Caller.trimPartition),
	withResult(adminapi.SkipLost, Caller.skipLost),
	withoutResult(adminapi.DeleteGroupIn, Caller.deleteGroupIn),
	withoutResult(adminapi.CommitStart, Caller.commitStart),
	withCode(adminapi.ListKeepingUnread, Caller.listKeepingUnread),
	withCode(adminapi.SurveyTopics, Caller.Survey),
	withCode(adminapi.HasReadDenials, Caller.hasReadDenials),
	withResult(adminapi.GetHiddenKeys, Caller.getHiddenKeys),

	withCode(adminapi.ListTransactions, Caller.ListTransactions),
	withoutResult(adminapi.AbortTransaction, Caller.abortTransaction),
	withResult(adminapi.Transform, Caller.Transform),

	withResult(adminapi.ListSubjects, ofRegistry(Caller.listSubjects)),
	withResult(adminapi.ListVersions, ofRegistry(Caller.listVersions)),
	withResult(adminapi.GetSchema, ofRegistry(Caller.getSchema)),
	withResult(adminapi.RegisterSchema, ofRegistry(Caller.registerSchema)),
	withResult(adminapi.CheckSchema, ofRegistry(Caller.checkSchema)),
	withResult(adminapi.DeleteSchemas, ofRegistry(Caller.deleteSchemas)),
	withResult(adminapi.GetSubjectConfig, ofRegistry(Caller.getSubjectConfig)),
	withResult(adminapi.GetTopicSchemas, ofRegistry(Caller.getTopicSchemas)),
	withResult(adminapi.FindRecordSchema, ofRegistry(Caller.findRecordSchema)),
	withoutResult(adminapi.ConfigureSubject, Caller.configureSubject),

	withResult(adminapi.CreateQueue, createQueue),
	withResult(adminapi.UpdateQueue, updateQueue),
	withResult(adminapi.ListQueues, listQueues),
	withResult(adminapi.GetQueue, getQueue),
	withResult(adminapi.SeekQueue, seekQueue),
	withoutResult(adminapi.DeleteQueue, deleteQueue),
	withResult(adminapi.ListDeadLetters, ListDeadLetters),
	withResult(adminapi.RetryDeadLetters, retryDeadLetters),
	withResult(adminapi.DiscardDeadLetters, discardDeadLetters),
	withResult(adminapi.RedriveDeadLetters, redriveDeadLetters),
	withResult(adminapi.ListJobs, ListJobs),
	withResult(adminapi.CancelJobs, cancelJobs),
	withResult(adminapi.RunJobs, runJobs),

	withCode(adminapi.ListConnections, Caller.Connections),
	withCode(adminapi.ListAudit, Caller.AuditRecords),
	withCode(adminapi.ListWholeGroups, Caller.listWholeGroups),
	withCode(adminapi.GetWholeGroup, Caller.getWholeGroup),
	withResult(adminapi.CheckSeek, Caller.checkSeek),
}

// Handler serves one call.
type Handler struct {
	*adminapi.Call
	HasResult bool
	// NewRequest returns a pointer to an empty request, which a protocol fills and passes to Serve.
	NewRequest func() any
	Serve      func(c Caller, request any) (result any, _ error)
}

// HandlerOf panics if the call has no handler.
func HandlerOf(call *adminapi.Call) *Handler {
	i := slices.IndexFunc(handlers, func(h Handler) bool { return h.Call == call })
	if i < 0 {
		panic("admin: the call " + call.Name + " has no line in handlers.go")
	}
	return &handlers[i]
}

func withResult[Request, Response any](row adminapi.Typed[Request, Response], serve func(Caller, Request) (Response, error)) Handler {
	return Handler{
		Call: row.Call, HasResult: true,
		NewRequest: func() any { return new(Request) },
		Serve:      func(c Caller, request any) (any, error) { return serve(c, *request.(*Request)) },
	}
}

func withoutResult[Request any](row adminapi.Typed[Request, adminapi.None], serve func(Caller, Request) error) Handler {
	return Handler{
		Call:       row.Call,
		NewRequest: func() any { return new(Request) },
		Serve:      func(c Caller, request any) (any, error) { return nil, serve(c, *request.(*Request)) },
	}
}

// withCode is withResult for a handler whose refusals have no text.
func withCode[Request, Response any](row adminapi.Typed[Request, Response], serve func(Caller, Request) (Response, galgo.Code)) Handler {
	return withResult(row, func(c Caller, r Request) (Response, error) {
		result, code := serve(c, r)
		return result, broker.ErrorOf(code)
	})
}
