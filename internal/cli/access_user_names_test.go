package cli

import (
	"testing"
)

func TestAServiceAccountWithoutAPassword(t *testing.T) {
	const account = "system:serviceaccount:payments-production:order-events-consumer"
	environ := newBenchNode(t).environ
	wantOutput(t, environ, "user create --no-password "+account, account)
	must(t, environ, "user name "+account+" ci")
	must(t, environ, "user reset-password ci secret")
	wantOutput(t, environ, "-u ci -p secret user get ci", "Username ci")
}
