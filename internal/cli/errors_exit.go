package cli

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"

	"galgo"
	"galgo/client"
	"galgo/internal/cli/escape"
)

// Exit is the exit status of the galgo process.
type Exit int

// The exit statuses. Scripts use them, so a number keeps its meaning.
const (
	ExitOK          Exit = 0
	ExitError       Exit = 1 // any other failure; for inspect: corruption
	ExitUsage       Exit = 2 // the command line or the configuration is wrong
	ExitNotFound    Exit = 3 // a stream, topic, partition, offset or client does not exist
	ExitDenied      Exit = 4 // not logged in, or not permitted
	ExitUnreachable Exit = 5 // no connection to a server
	ExitUnknown     Exit = 6 // the outcome of the change is unknown: check before you retry
	ExitExists      Exit = 7 // the name is taken
	ExitRefused     Exit = 9 // acl check: the user may not do it; schema check and register: the schema conflicts
	ExitInterrupted Exit = 130
)

// errRefused is the negative result of acl check.
var errRefused = errors.New("the user may not do that")

// errUsage marks errors in the command-line arguments.
var errUsage = errors.New("usage")

type usageError struct{ text string }

func (e *usageError) Error() string        { return e.text }
func (e *usageError) Is(target error) bool { return target == errUsage }

func usagef(format string, args ...any) error { return &usageError{fmt.Sprintf(format, args...)} }

// exitCodes maps error codes to exit statuses. Other codes give ExitError.
var exitCodes = map[galgo.Code]Exit{
	galgo.CodeResourceNotFound:               ExitNotFound,
	galgo.CodeClientNotFound:                 ExitNotFound,
	galgo.CodeStreamIDNotFound:               ExitNotFound,
	galgo.CodeTopicIDNotFound:                ExitNotFound,
	galgo.CodePartitionNotFound:              ExitNotFound,
	galgo.CodeConsumerOffsetNotFound:         ExitNotFound,
	galgo.CodeConsumerGroupIDNotFound:        ExitNotFound,
	galgo.CodeConsumerGroupNameNotFound:      ExitNotFound,
	galgo.CodeUnauthenticated:                ExitDenied,
	galgo.CodeUnauthorized:                   ExitDenied,
	galgo.CodeInvalidCredentials:             ExitDenied,
	galgo.CodeInvalidPersonalAccessToken:     ExitDenied,
	galgo.CodeStreamNameAlreadyExists:        ExitExists,
	galgo.CodeTopicNameAlreadyExists:         ExitExists,
	galgo.CodeConsumerGroupNameAlreadyExists: ExitExists,
	galgo.CodeInvalidConfiguration:           ExitUsage,
	galgo.CodeInvalidIdentifier:              ExitUsage,

	galgo.CodeCannotModifyRootUser:             ExitDenied,
	galgo.CodeUserInactive:                     ExitDenied,
	galgo.CodeUserAlreadyExists:                ExitExists,
	galgo.CodePersonalAccessTokenAlreadyExists: ExitExists,
	galgo.CodeInvalidUsername:                  ExitUsage,
	galgo.CodeInvalidPassword:                  ExitUsage,
}

func exitOf(err error) Exit {
	if err == nil {
		return ExitOK
	}
	code, coded := galgo.CodeOf(err)
	status, special := exitCodes[code]
	switch {
	case errors.Is(err, errUsage):
		return ExitUsage
	case errors.Is(err, errRefused), errors.Is(err, errIncompatible):
		return ExitRefused
	case isNodeFailure(err):
		return ExitFailed
	case errors.Is(err, context.Canceled):
		return ExitInterrupted
	case isCall(err) && client.OutcomeOf(err) == client.Unknown:
		return ExitUnknown
	case coded && special:
		return status
	case errors.Is(err, client.ErrDisconnected):
		return ExitUnreachable
	}
	return ExitError
}

func isCall(err error) bool {
	_, ok := errors.AsType[*client.Error](err)
	return ok
}

// isDial reports whether err is a failure to establish a connection.
func isDial(err error) bool {
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "dial"
}

// isClientCertificate compares texts, because crypto/tls does not export the alerts that it receives over TCP.
func isClientCertificate(err error) bool {
	return strings.Contains(err.Error(), "tls: certificate required") || strings.Contains(err.Error(), "tls: bad certificate")
}

func isCertificate(err error) bool {
	_, ok := errors.AsType[*tls.CertificateVerificationError](err)
	return ok
}

// reportError prints the error, and what to do next if that is known.
func (e *env) reportError(err error) {
	fmt.Fprintf(e.program.Stderr, "galgo: %s\n", escape.Lines(withoutCodeNames(err.Error())))
	for _, hint := range hintsFor(err) {
		fmt.Fprintln(e.program.Stderr, escape.Lines(hint))
	}
}

// hinted is an error with a hint on what to do next.
type hinted struct {
	error
	hint string
}

func (h *hinted) Unwrap() error { return h.error }

func withHint(err error, hint string) error { return &hinted{err, hint} }

// hintsFor returns the hint that err carries, or else the general hint for its kind. The hint for
// an unknown outcome is always included.
func hintsFor(err error) (hints []string) {
	h, transport := errors.AsType[*hinted](err)
	if transport {
		hints = append(hints, h.hint)
	}
	if hint := hintFor(err); hint != "" && (!transport || exitOf(err) == ExitUnknown) {
		hints = append(hints, hint)
	}
	return hints
}

func hintFor(err error) string {
	code, _ := galgo.CodeOf(err)
	switch {
	case errors.Is(err, errUsage):
		return "Try the command with --help."
	case code == galgo.CodeInvalidCredentials:
		return "Give --username and --password, or set GALGO_USERNAME and GALGO_PASSWORD."
	case isCall(err) && client.OutcomeOf(err) == client.Unknown:
		return "The outcome is unknown: check whether the change was applied before you retry."
	case code == galgo.CodeCannotReadMessage:
		return "The message is corrupt on disk or lost in the store. galgo cluster status names the segment and the way to repair it. " +
			"To read on behind it, use galgo consume --partition and --from, or galgo group seek."
	case code == galgo.CodeUnauthorized:
		return "galgo user get USER shows the roles of a user, and galgo user grant adds one. galgo acl check names the permission or the ACL that decides."
	case isTransient(err):
		return "The server cannot accept this request now. " + hintStalled
	case isClientCertificate(err):
		return "The server wants a client certificate of its own CA: give one with --tls-cert-file and --tls-key-file. Its log has the reason."
	case isCertificate(err):
		return "The server's certificate is not trusted: give its CA with --tls-ca-file, or its name with --tls-domain. For a local development server, --tls-insecure skips verification."
	case errors.Is(err, client.ErrDisconnected) && errors.Is(err, context.DeadlineExceeded):
		return "The request timed out. If the server is part of a cluster, galgo cluster status shows which nodes respond."
	case errors.Is(err, client.ErrDisconnected) && !isDial(err):
		return "The server closed the connection. Is this its client port, and do --transport and --tls match that port? Its log has the reason."
	case errors.Is(err, client.ErrDisconnected):
		return "Is a server running there? Start one with: galgo server"
	}
	return ""
}
