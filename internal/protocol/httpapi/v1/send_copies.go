package v1

import (
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strings"

	"galgo"
	"galgo/internal/broker/admin"
	"galgo/internal/message/messageline"
	"galgo/internal/message/payload"
	"galgo/internal/message/record"
	"galgo/internal/metadata/subjects"
	"galgo/internal/protocol/httpapi"
)

// Messages that were read elsewhere must mean the same in the topic that they are sent to, because each cluster gives out its own schema ids.

const (
	withoutName    = "without"
	withoutSchemas = "schemas"
)

// without reads what the topic may lack of the one that the messages come from.
func (r *request) without() []string {
	text, given := r.value(withoutName)
	if !given {
		return nil
	}
	names := strings.Split(text, ",")
	if slices.ContainsFunc(names, func(name string) bool {
		return name != withoutSchemas && name != "denials" && name != "protected" && name != "order"
	}) {
		r.refuse(withoutName, "%s is %.60q, want schemas, denials, protected or order, separated by commas", withoutName, text)
	}
	return names
}

// copied is a message that may come from a topic.
type copied struct {
	index      int
	key, value messageline.Origin
}

// checkMarker refuses an export that depends on more than its messages. A request may have only a part of it, and so cannot check that.
func (s *sending) checkMarker(l *messageline.Line) error {
	var begin messageline.Protection
	if l.MarkerName == messageline.MarkerPrefix && json.Unmarshal(l.Marker, &begin) != nil {
		return httpapi.Invalid(l.MarkerName, "the first line of the export is corrupt")
	}
	var schema messageline.Schema
	isSchema := l.MarkerName == messageline.MarkerPrefix+"_schema"
	if isSchema && json.Unmarshal(l.Marker, &schema) != nil {
		return httpapi.Invalid(l.MarkerName, "a line of the export that names a schema is corrupt")
	}
	var needs string
	switch {
	case isSchema && !schema.IsIgnored() && !slices.Contains(s.without, withoutSchemas):
		needs = withoutSchemas
	case (begin.DeniedHidden || len(begin.Denied) > 0) && !slices.Contains(s.without, "denials"):
		needs = "denials"
	case begin.Protected && !slices.Contains(s.without, "protected"):
		needs = "protected"
	case begin.HiddenKeys && !slices.Contains(s.without, "order"):
		needs = "order"
	default:
		return nil
	}
	return refuseCopy("the export names what this topic may lack: " + needs).Advise("galgo topic import checks that; " + withoutName + "=" + needs + " stores the messages anyway")
}

func refuseCopy(reason string) *httpapi.Error {
	return httpapi.Refuse(http.StatusConflict, "%s", reason)
}

// checkMeanings decodes the copies as the readers of the topic would.
func (r *request) checkMeanings(s *sending) error {
	if len(s.copies) == 0 || slices.Contains(s.without, withoutSchemas) {
		return nil
	}
	schemas := *r.schemas
	schemas.RequireSchema = true
	v := view{schemas: &payload.Decoder{Schemas: &schemas}, topic: topicNameOf(r)}
	v.lookUpAs(r.Request)
	var decoder record.Decoder
	var message galgo.Record
	check := func(o messageline.Origin, isKey bool) error {
		return o.CheckMeaning(r.Context(), v.schemas, v.topic, &message, isKey)
	}
	for _, c := range s.copies {
		decoder.Decode(s.messages[c.index].Message, &message)
		err := check(c.key, true)
		if err == nil {
			err = check(c.value, false)
		}
		if err != nil {
			return within(r.explainCopy(err), "messages[%d]", c.index)
		}
	}
	return nil
}

func (r *request) copyRemedy(e *messageline.MeaningError) string {
	const asJSON = "read with decode=true, and send only decoded.json as json and any decoded_key.json as key, which are encoded again"
	switch e.Change {
	case messageline.Unexplained:
		return "read the messages from /v1 with decode=true, or add without=schemas if the bytes were encoded for this cluster"
	case messageline.Unreadable:
		return "leave that message out, or add without=schemas; if its reader lacked the right to the schema, read it as another user"
	case messageline.Undecoded:
		return e.LackRemedy(payload.SubjectOf(topicNameOf(r), e.Ref.IsKey)) + "; in any case you can " + asJSON + ", or add without=schemas"
	}
	return "that id is taken here, so " + asJSON + ", or add without=schemas"
}

func (r *request) explainCopy(err error) error {
	if e, ok := errors.AsType[*messageline.MeaningError](err); ok {
		return refuseCopy(e.Error()).Advise(r.copyRemedy(e) + "; " + checkEarlierTry)
	}
	if subjects.CodeOf(err) != 0 {
		return r.explain(admin.RegistryError(err), "without=schemas stores a copy unchecked")
	}
	return httpapi.Refuse(http.StatusServiceUnavailable, "cannot tell what the copy would mean here, so this try has stored nothing: %v", err).Advise("try again")
}
