package httpapi

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/broker/auth"
)

// Error is an error response and its JSON body. Clients of Apache Iggy read the first four members.
type Error struct {
	ID       uint32 `json:"id"`     // Code, or Status if there is none
	CodeName string `json:"code"`   // the name of ID, in snake_case
	Reason   string `json:"reason"` // what is wrong, and with which resource
	Field    string `json:"field"`  // the request field at fault, if any
	Next     string `json:"next"`   // what to do

	Status int        `json:"-"`
	Code   galgo.Code `json:"-"` // 0 for an error of HTTP itself
}

func (e *Error) Error() string { return e.Reason + "; " + e.Next }

// Advise sets the advice on what the client should do next, and returns e.
func (e *Error) Advise(next string) *Error {
	e.Next = next
	return e
}

// reasonMax limits a reason, which may quote the request.
const reasonMax = 1000

// Refuse returns an error that has no broker code.
func Refuse(status int, format string, args ...any) *Error {
	word := strings.ReplaceAll(strings.ToLower(http.StatusText(status)), " ", "_")
	reason := fmt.Sprintf("%.*s", reasonMax, fmt.Sprintf(format, args...))
	return &Error{ID: uint32(status), CodeName: word, Reason: reason, Next: "correct the request", Status: status}
}

// Invalid returns the 400 error for a field or a parameter.
func Invalid(field, format string, args ...any) *Error {
	e := Refuse(http.StatusBadRequest, format, args...)
	e.Field = field
	return e
}

var wordStart = regexp.MustCompile(`([a-z0-9])([A-Z])`)

// Coded returns the error for a broker code.
func Coded(code galgo.Code, format string, args ...any) *Error {
	e, m := Refuse(statusOf(code), format, args...), meanings[code]
	e.Code, e.ID, e.CodeName = code, uint32(code), strings.ToLower(wordStart.ReplaceAllString(code.String(), "${1}_$2"))
	e.Field, e.Next = m.field, cmp.Or(m.next, e.Next)
	return e
}

// meaning describes a broker code in HTTP. Codes without a status are 400.
type meaning struct {
	status  int
	field   string
	missing string // the path wildcard that names the missing resource
	reason  string // in place of the code's own text
	next    string
}

func missing(wildcard, field string) meaning {
	return meaning{status: http.StatusNotFound, field: field, missing: wildcard, next: "check the name or id, or create it first"}
}

var (
	signIn    = meaning{status: http.StatusUnauthorized, next: "sign in with POST /users/login, and send Authorization: Bearer with its token or with an access token"}
	nameTaken = meaning{field: "name", next: "choose another name, or use the existing resource"}
)

var meanings = map[galgo.Code]meaning{
	galgo.CodeUnauthenticated:                  signIn,
	galgo.CodeAccessTokenMissing:               signIn,
	galgo.CodeInvalidAccessToken:               signIn,
	galgo.CodeInvalidPersonalAccessToken:       signIn,
	galgo.CodePersonalAccessTokenExpired:       {status: http.StatusUnauthorized, next: "create a new access token: galgo token create"},
	galgo.CodeInvalidPersonalAccessTokenExpiry: {reason: "the expiry is too late: " + auth.OutlivingReason, next: auth.OutlivingAdvice},
	galgo.CodeInvalidCredentials:               {next: "check the name and the password"},
	galgo.CodeUnauthorized:                     {status: http.StatusForbidden, reason: "the user lacks the permission for this operation", next: "ask an administrator for the role: galgo user grant; if the user has it, galgo acl check shows whether an ACL denies it"},

	galgo.CodeTopicMirrored:  {status: http.StatusConflict, reason: "a mirrored topic is read-only until galgo mirror promote", next: "galgo mirror list shows the mirrors and their sources"},
	galgo.CodeTopicProtected: {status: http.StatusConflict, next: broker.ProtectedAdvice},
	galgo.CodeJobsUnfinished: {status: http.StatusConflict, next: broker.JobsUnfinishedAdvice},
	galgo.CodeKeyMisplaced:   {reason: "the topic has key_hash=custom, so only its own producers know the partition of a key", next: "name the partition"},

	galgo.CodeStreamIDNotFound:            missing("stream", "stream_id"),
	galgo.CodeStreamNameNotFound:          missing("stream", "stream_id"),
	galgo.CodeTopicIDNotFound:             missing("topic", "topic_id"),
	galgo.CodeTopicNameNotFound:           missing("topic", "topic_id"),
	galgo.CodePartitionNotFound:           missing("partition", "partition_id"),
	galgo.CodeConsumerGroupIDNotFound:     missing("group", "consumer_group_id"),
	galgo.CodeConsumerGroupNameNotFound:   missing("group", "consumer_group_id"),
	galgo.CodeResourceNotFound:            missing("user", ""),
	galgo.CodeSegmentNotFound:             missing("", "segment_id"),
	galgo.CodeClientNotFound:              missing("client", "client_id"),
	galgo.CodeConsumerGroupMemberNotFound: missing("", ""),
	galgo.CodeConsumerOffsetNotFound:      missing("", "offset"),

	galgo.CodeStreamNameAlreadyExists:          nameTaken,
	galgo.CodeTopicNameAlreadyExists:           nameTaken,
	galgo.CodeConsumerGroupNameAlreadyExists:   nameTaken,
	galgo.CodePersonalAccessTokenAlreadyExists: nameTaken,
	galgo.CodeUserAlreadyExists:                {field: "username", next: nameTaken.next},
	galgo.CodeInvalidStreamName:                {field: "name"},
	galgo.CodeInvalidTopicName:                 {field: "name"},
	galgo.CodeInvalidConsumerGroupName:         {field: "name"},
	galgo.CodeInvalidUsername:                  {field: "username"},
	galgo.CodeInvalidOffset:                    {field: "offset"},

	galgo.CodeHistoryUnavailable: {status: http.StatusConflict, field: "context",
		reason: "the partition was purged, or deleted and created again, so its offsets have begun anew" + nothingDone, next: "read the topic for its current context"},
	galgo.CodeDeferredPollCapacityExceeded: {status: http.StatusServiceUnavailable,
		reason: "too many polls of this user, or of all users, are waiting at this node", next: "try again, or poll without a wait"},

	galgo.CodeRequestAlreadyApplied: {status: http.StatusConflict,
		reason: "the request is a retry and is not run again; the first response is no longer available, so its outcome is unknown", next: "check the resource that it was meant to change"},

	galgo.CodeError:             {status: http.StatusInternalServerError, next: "see the server's log"},
	galgo.CodeCannotReadMessage: {status: http.StatusInternalServerError, next: "read from another node; this node's log names the corrupt file"},
	galgo.CodeCannotFetchJWKS:   {status: http.StatusServiceUnavailable, next: "try again; the log of the server says why"},
	galgo.CodeTransientNotAccepted: {status: http.StatusServiceUnavailable,
		reason: "nothing was done: the node has no quorum, no disk space or no free memory, or it is stopping",
		next:   "try again, here or at another node; galgo cluster status shows the nodes"},
	galgo.CodeTransientNotCommitted: {status: http.StatusGatewayTimeout, reason: "the request may or may not have taken effect",
		next: "send the same request to this node within a minute, or to any node at once if it has an Idempotency-Key: a recognised retry does not run twice"},
}

func statusOf(code galgo.Code) int { return cmp.Or(meanings[code].status, http.StatusBadRequest) }

func busy() *Error {
	return Coded(galgo.CodeTransientNotAccepted, "%s", meanings[galgo.CodeTransientNotAccepted].reason)
}

// Refusal returns the *Error for a code, naming the resources in the request's path. It returns nil
// for CodeOK.
func (r *Request) Refusal(code galgo.Code) error {
	if code == galgo.CodeOK {
		return nil
	}
	if code == galgo.CodeTransientNotAccepted && r.Conn.Fetcher().OverQuota() != nil {
		return overQuota(r, r.Conn.Fetcher().OverQuota())
	}
	return r.refusal(code, "")
}

func (r *Request) refusal(code galgo.Code, detail string) *Error {
	m := meanings[code]
	if code == galgo.CodeUnauthorized && r.needs != "" {
		m.reason = whyDenied(r)
	}
	things := ""
	for _, wildcard := range []string{"stream", "topic", "partition", "group", "user", "token", "client"} {
		value := r.PathValue(wildcard)
		if value == "" {
			continue
		}
		things += wildcard + " " + strconv.Quote(value)
		if wildcard == m.missing && detail == "" {
			return Coded(code, "%s does not exist", things)
		}
		things += ": "
	}
	if code == galgo.CodeTopicMirrored && detail == "" {
		m.reason = cmp.Or(whyMirrored(r), m.reason)
	}
	if e := r.restoringRefusal(code, things); e != nil && detail == "" {
		return e
	}
	if (code == galgo.CodeInvalidTopicName || code == galgo.CodeInvalidStreamName) && detail == "" && r.Method != http.MethodPost && r.Conn.View().Registry().ChangedOp() > 0 {
		return Coded(code, "%s%s", things, code.Text()).Advise(adminapi.RenameAdvice)
	}
	if code == galgo.CodeTransientNotAccepted && r.Conn.Fetcher().LacksCold {
		return Coded(code, "%sthe next messages are cold, and their store is away or slow", things).
			Advise("try again, which skips nothing; galgo cluster status and galgo store check show what is wrong with the store")
	}
	if code == galgo.CodeTransientNotAccepted && r.whyFull != "" {
		return Coded(code, "%s%s", things, r.whyFull).Advise(broker.FullDiskAdvice)
	}
	if code == galgo.CodeTransientNotCommitted && r.whyFull != "" {
		return Coded(code, "%s%s; %s", things, m.reason, r.whyFull).Advise(broker.FullDiskAdvice + "; " + m.next)
	}
	return Coded(code, "%s%s", things, cmp.Or(detail, m.reason, code.Text()))
}

// asError converts what a route returned to an error response. It returns nil for nil.
func (r *Request) asError(err error) *Error {
	if e, ok := errors.AsType[*Error](err); ok || err == nil {
		return e
	}
	if e, ok := errors.AsType[*galgo.Error](err); ok {
		return r.refusal(e.Code, e.Detail)
	}
	if r.responding || r.Context().Err() != nil {
		return r.refusal(galgo.CodeDisconnected, "")
	}
	r.Server.Log.Error("an HTTP handler failed unexpectedly; the client gets status 500, and the node keeps serving", "route", r.Pattern, "err", err)
	return r.refusal(galgo.CodeError, "internal server error")
}

// counted returns the code under which metrics count the response. e may be nil.
func (e *Error) counted() galgo.Code {
	if e == nil {
		return galgo.CodeOK
	}
	return cmp.Or(e.Code, galgo.CodeInvalidCommand)
}

func (d *Dialect) writeError(w http.ResponseWriter, e *Error) {
	var body any = e
	if d.ErrorBody != nil {
		body = d.ErrorBody(e)
	}
	text, _ := json.Marshal(body) // strings and numbers always encode
	h := w.Header()
	h.Set("Content-Type", "application/json")
	h.Set("Content-Length", strconv.Itoa(len(text)+1))
	switch e.Status {
	case http.StatusUnauthorized:
		h.Set("WWW-Authenticate", "Bearer") // not Basic: browsers would keep the password, and send it for any page
	case http.StatusServiceUnavailable, http.StatusTooManyRequests:
		h.Set("Retry-After", "1")
	}
	w.WriteHeader(e.Status)
	_, _ = w.Write(append(text, '\n')) // the client may be gone
}
