package httpapi

import (
	"net/http"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/metadata"
)

// restoringRefusal returns nil unless a restore is the cause of a code. things names the resources in the path.
func (r *Request) restoringRefusal(code galgo.Code, things string) *Error {
	switch {
	case code == metadata.CodeRestoring:
		reason := broker.RestoringReason
		if r.PathValue("topic") == "" {
			reason = "one of its topics is being restored from a backup"
		}
		e := Coded(code, "%s%s", things, reason).Advise(broker.RestoringAdvice)
		e.Status = http.StatusConflict
		return e
	case code == galgo.CodeTransientNotAccepted && r.namesRestoringTopic():
		return Coded(code, "%s%s", things, broker.RestoringReason).Advise(broker.RestoringAdvice)
	}
	return nil
}

// namesRestoringTopic takes digits in the path for a name, as /v1 does, and failing that for an id, as Iggy's API does.
func (r *Request) namesRestoringTopic() bool {
	stream, badStream := r.Identifier("stream")
	topic, badTopic := r.Identifier("topic")
	if r.Session == nil || badStream != nil || badTopic != nil {
		return false
	}
	view := r.Conn.View()
	e, code := broker.FindTopic(view, r.Session, galgo.NamedID(r.PathValue("stream")), galgo.NamedID(r.PathValue("topic")))
	if code != galgo.CodeOK {
		e, code = broker.FindTopic(view, r.Session, stream, topic)
	}
	return code == galgo.CodeOK && view.IsRestoring(e.Topic)
}
