package iggy

import (
	"errors"

	"galgo"
	"galgo/internal/backend"
	"galgo/internal/broker"
)

type noFields struct{}

func getBackups(a *reader, body []byte) galgo.Code {
	return serveExplained(a, body, func(noFields) (any, error) { return broker.BackupsOf(a.Query).Status() })
}

func requestBackup(a *reader, body []byte) galgo.Code {
	return serveExplained(a, body, func(noFields) (any, error) { return broker.BackupsOf(a.Query).Request() })
}

func initStore(a *reader, body []byte) galgo.Code {
	return serveExplained(a, body, func(noFields) (any, error) { return broker.BackupsOf(a.Query).InitStore() })
}

func pinBackup(a *reader, body []byte) galgo.Code {
	type request struct {
		Backup string `json:"backup"`
		Pinned bool   `json:"pinned"`
	}
	return serveExplained(a, body, func(r request) (any, error) { return nil, broker.BackupsOf(a.Query).Pin(r.Backup, r.Pinned) })
}

func getRestore(a *reader, body []byte) galgo.Code {
	return serveExplained(a, body, func(noFields) (any, error) { return broker.RestoresOf(a.Query).Status() })
}

func startRestore(a *reader, body []byte) galgo.Code {
	return serveExplained(a, body, func(r backend.RestoreRequest) (any, error) { return broker.RestoresOf(a.Query).Start(r) })
}

func cancelRestore(a *reader, body []byte) galgo.Code {
	return serveExplained(a, body, func(noFields) (any, error) { return nil, broker.RestoresOf(a.Query).Cancel() })
}

func resumeRetention(a *reader, body []byte) galgo.Code {
	return serveExplained(a, body, func(r broker.ResumeRequest) (any, error) { return broker.RestoresOf(a.Query).ResumeRetention(r) })
}

// explained is the response to a command whose refusals may need a text, for which the status of a reply has no room.
type explained struct {
	Result any        `json:"result,omitempty"`
	Code   galgo.Code `json:"code,omitempty"`
	Reason string     `json:"reason,omitempty"`
}

// serveExplained is serveJSON for such a command. A refusal without a text is the status of the reply, as usual.
func serveExplained[Request any](a *reader, body []byte, serve func(Request) (any, error)) galgo.Code {
	return serveJSON(a, body, func(r Request) (explained, galgo.Code) { return explain(serve(r)) })
}

func explain(result any, err error) (explained, galgo.Code) {
	switch refusal, coded := errors.AsType[*galgo.Error](err); {
	case err == nil:
		return explained{Result: result}, galgo.CodeOK
	case !coded:
		return explained{Code: galgo.CodeError, Reason: err.Error()}, galgo.CodeOK
	case refusal.Detail == "":
		return explained{}, refusal.Code
	default:
		return explained{Code: refusal.Code, Reason: refusal.Detail}, galgo.CodeOK
	}
}
