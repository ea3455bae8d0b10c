package v1

import (
	"encoding/json"
	"errors"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"galgo"
	"galgo/internal/api/topicname"
	"galgo/internal/backend"
	"galgo/internal/broker"
	"galgo/internal/protocol/httpapi"
)

const (
	seeBackups = "GET /v1/backups shows the store and the backups"
	seeRestore = "GET /v1/restore shows the running or the last restore"
)

func getBackups(r *request) error {
	return r.administer(http.StatusOK, seeBackups, func(q *broker.Query) (any, error) { return broker.BackupsOf(q).Status() })
}

func requestBackup(r *request) error {
	return r.administer(http.StatusAccepted, seeBackups, func(q *broker.Query) (any, error) { return broker.BackupsOf(q).Request() })
}

func initStore(r *request) error {
	return r.administer(http.StatusAccepted, seeBackups, func(q *broker.Query) (any, error) { return broker.BackupsOf(q).InitStore() })
}

func pinBackup(r *request) error {
	number := strconv.FormatUint(r.number("number", 0, 1, math.MaxInt64), 10)
	if r.paramErr != nil {
		return r.paramErr
	}
	return r.administer(http.StatusNoContent, seeBackups, func(q *broker.Query) (any, error) {
		return nil, broker.BackupsOf(q).Pin(number, r.Method == http.MethodPut)
	})
}

func getRestore(r *request) error {
	return r.administer(http.StatusOK, seeRestore, func(q *broker.Query) (any, error) { return broker.RestoresOf(q).Status() })
}

func startRestore(r *request) error {
	var in struct {
		backend.RestoreRequest
		At     *string  `json:"at"` // in any form that times have in this API
		Backup backupID `json:"backup"`
	}
	if err := r.decode(&in); err != nil {
		return err
	}
	in.RestoreRequest.Backup = string(in.Backup)
	in.Stream, in.Topic = streamAndTopic(in.Stream, in.Topic)
	if in.At != nil {
		in.RestoreRequest.At = time.UnixMicro(int64(min(r.time("at", *in.At), timeMax)))
	}
	if r.paramErr != nil {
		return r.paramErr
	}
	return r.administer(http.StatusAccepted, seeRestore, func(q *broker.Query) (any, error) { return broker.RestoresOf(q).Start(in.RestoreRequest) })
}

// backupID is the id of a backup, or its number as POST /v1/backups returns it.
type backupID string

func (id *backupID) UnmarshalJSON(text []byte) error {
	if _, err := strconv.ParseUint(string(text), 10, 64); err == nil {
		*id = backupID(text)
	} else if json.Unmarshal(text, (*string)(id)) != nil {
		return httpapi.Invalid("backup", "backup is %s, want the id or the number of a backup", brief(text))
	}
	return nil
}

// streamAndTopic reads a topic that comes without a stream as STREAM.TOPIC, if it has a dot.
func streamAndTopic(stream, topic string) (string, string) {
	if s, t, ok := topicname.Split(topic); ok && stream == "" && strings.Contains(topic, ".") {
		return s, t
	}
	return stream, topic
}

func cancelRestore(r *request) error {
	return r.administer(http.StatusNoContent, seeRestore, func(q *broker.Query) (any, error) { return nil, broker.RestoresOf(q).Cancel() })
}

func resumeRetention(r *request) error {
	var in broker.ResumeRequest
	if err := r.decode(&in); err != nil {
		return err
	}
	in.Stream, in.Topic = streamAndTopic(in.Stream, in.Topic)
	return r.administer(http.StatusOK, seeRestore, func(q *broker.Query) (any, error) { return broker.RestoresOf(q).ResumeRetention(in) })
}

// administer serves a request about backups, restores or nodes. next is the advice for a refusal that has no better one.
func (r *request) administer(status int, next string, serve func(*broker.Query) (any, error)) error {
	run := func() ([]byte, error) {
		q, err := r.Query()
		if err != nil {
			return nil, err
		}
		result, err := serve(q)
		if err != nil {
			return nil, r.explain(err, next)
		}
		return json.Marshal(result)
	}
	var response []byte
	var err error
	if r.Method == http.MethodGet || r.Method == http.MethodHead {
		response, err = run()
	} else {
		response, err = r.RunOnce(run)
	}
	switch {
	case err != nil:
		return err
	case status == http.StatusNoContent:
		return r.NoContent()
	}
	return r.JSON(status, json.RawMessage(response))
}

func (r *request) explain(err error, next string) error {
	refusal, ok := errors.AsType[*galgo.Error](err)
	switch {
	case !ok || refusal.Code == galgo.CodeUnauthorized || refusal.Code == galgo.CodeTransientNotAccepted:
		return err
	case refusal.Detail == "":
		return httpapi.Coded(refusal.Code, "%s", refusal.Code.Text()).Advise(next)
	}
	e := httpapi.Coded(refusal.Code, "%s", refusal.Detail).Advise(next)
	e.Field = "" // The fields of the codes are those of other routes.
	return e
}
