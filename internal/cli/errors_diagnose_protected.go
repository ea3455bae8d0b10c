package cli

import "galgo"

// withProtectionHint adds the next step, which the protocol has no place for.
func withProtectionHint(err error) error {
	if code, _ := galgo.CodeOf(err); code != galgo.CodeTopicProtected {
		return err
	}
	return withHint(err, "galgo topic list -o json shows which topics have the option protected. If the deletion is meant, first run galgo topic update TOPIC --set protected=false.")
}
