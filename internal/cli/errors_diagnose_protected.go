package cli

import (
	"strings"

	"galgo"
	"galgo/internal/broker"
)

// withProtectionHint adds the next step, which the protocol has no place for.
func withProtectionHint(err error) error {
	if code, _ := galgo.CodeOf(err); code != galgo.CodeTopicProtected || strings.Contains(err.Error(), galgo.OptionProtected+"=false") {
		return err
	}
	return withHint(err, "galgo topic list marks the protected topics; "+broker.ProtectedAdvice+".")
}
