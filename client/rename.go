package client

import (
	"errors"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/topicname"
)

// explainRename adds the cause that the server's code cannot carry. The name has passed checkName.
func explainRename(err error, name string) error {
	const reserved = "__consumer_offsets"
	e, ok := errors.AsType[*Error](err)
	code, _ := galgo.CodeOf(err)
	if !ok || code != galgo.CodeInvalidTopicName && code != galgo.CodeInvalidStreamName {
		return err
	}
	cause := "schemas are in the way"
	if name == reserved || name == topicname.DefaultStream {
		cause = "the full name " + reserved + " is reserved, or " + cause
	}
	return &Error{Call: e.Call, Outcome: e.Outcome, Err: galgo.Errorf(code, "cannot rename to %q, because %s: %s", name, cause, adminapi.RenameAdvice)}
}
