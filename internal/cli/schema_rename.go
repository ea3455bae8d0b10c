package cli

import (
	"galgo"
	"galgo/internal/metadata/subjects"
)

// explainRename adds the reason that the server's code cannot carry.
func explainRename(err error) error {
	if code, _ := galgo.CodeOf(err); code == galgo.CodeInvalidTopicName || code == galgo.CodeInvalidStreamName {
		return withHint(err, "The name is reserved, or schemas are in the way: "+subjects.RenameAdvice+".")
	}
	return err
}
