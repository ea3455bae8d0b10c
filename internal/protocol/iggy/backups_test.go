package iggy

import (
	"errors"
	"testing"

	"galgo"
)

func TestNoErrorIsExplainedAsSuccess(t *testing.T) {
	for _, c := range []struct {
		err    error
		want   explained
		status galgo.Code
	}{
		{nil, explained{Result: 1}, galgo.CodeOK},
		{errors.New("why"), explained{Code: galgo.CodeError, Reason: "why"}, galgo.CodeOK},
		{galgo.Errorf(galgo.CodeUnauthorized, "why"), explained{Code: galgo.CodeUnauthorized, Reason: "why"}, galgo.CodeOK},
		{&galgo.Error{Code: galgo.CodeUnauthorized}, explained{}, galgo.CodeUnauthorized},
	} {
		if got, status := explain(1, c.err); got != c.want || status != c.status {
			t.Errorf("%v: got %+v with the status %v", c.err, got, status)
		}
	}
}
