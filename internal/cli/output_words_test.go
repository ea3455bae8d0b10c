package cli

import (
	"errors"
	"fmt"
	"testing"

	"galgo"
)

func TestErrorsArePlainSentences(t *testing.T) {
	exists, bare := galgo.Errorf(galgo.CodeConsumerGroupNameAlreadyExists, "the queue exists"), &galgo.Error{Code: galgo.CodeTransientNotAccepted}
	for want, err := range map[string]error{
		"create: the queue exists":                        fmt.Errorf("create: %w", exists),
		"the queue exists\n" + bare.Code.Text() + " (58)": errors.Join(exists, bare),
		"the file Orders (58): is missing":                errors.New("the file Orders (58): is missing"),
	} {
		got := withoutCodeNames(err.Error())
		if got != want {
			t.Errorf("%q is printed as %q, want %q", err, got, want)
		}
	}
}
