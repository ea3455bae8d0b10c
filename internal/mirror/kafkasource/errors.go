package kafkasource

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"galgo/internal/sys/buffer"
)

var (
	errUnreachable = errors.New("cannot be reached")
	errSilent      = &diagnosis{fmt.Errorf("%w (no response for %v)", errUnreachable, silenceMax)}
	errOmitted     = errors.New("the source's response has left it out; if that lasts, see the source's log")
)

// diagnosis continues a sentence that begins with the name of a broker.
type diagnosis struct{ error }

func diagnose(format string, args ...any) error { return &diagnosis{fmt.Errorf(format, args...)} }

// explain says why a request has got no response, and what to do.
func (p *pool) explain(ctx context.Context, b broker, err error) error {
	d, isDiagnosed := errors.AsType[*diagnosis](err)
	switch {
	case ctx.Err() != nil:
		return fmt.Errorf("%v has not answered in time: %w", b, ctx.Err())
	case isDiagnosed && !errors.Is(d.error, errUnreachable):
		return fmt.Errorf("%v %w", b, d.error)
	case isDiagnosed && b.id == seedID:
		return fmt.Errorf("%v %w: check the address, that the broker runs, and that every galgo node may connect to it", b, d.error)
	case isDiagnosed:
		return fmt.Errorf("%v %w: check that it runs, and that every galgo node can reach this address, which is from its advertised.listeners", b, d.error)
	case errors.Is(err, buffer.ErrNoMemory):
		return fmt.Errorf("cannot read a response of %v: %w", b, err)
	case errors.Is(err, kerr.SaslAuthenticationFailed): // The broker's text may repeat what it was sent.
		return fmt.Errorf("%v refuses the login with %s: check the user, the password and --source-mechanism", b, strings.Join(p.mechanisms(), ", "))
	case errors.Is(err, kerr.UnsupportedSaslMechanism):
		return fmt.Errorf("%v has not enabled %s, and offers %.40q: choose one with --source-mechanism, or another port",
			b, strings.Join(p.mechanisms(), ", "), p.offered(ctx, b))
	case errors.Is(err, kerr.IllegalSaslState):
		return fmt.Errorf("%v takes no login on this port: leave out the user, or give the port of a SASL listener", b)
	case strings.Contains(err.Error(), "remote error: tls"): // TLS 1.3 refuses a client only after the handshake.
		return fmt.Errorf("%v %w", b, explainTLS(err))
	case strings.Contains(err.Error(), "tls alert"):
		return fmt.Errorf("%v expects TLS: add --source-tls", b)
	case strings.Contains(err.Error(), "response size") && p.accepted.Load() == nil:
		return fmt.Errorf("%v does not speak Kafka's protocol: check the port", b)
	case isHangUp(err):
		return fmt.Errorf("%v has closed the connection: %s", b, p.hangUpAdvice(ctx, b))
	}
	return fmt.Errorf("%v has failed a request (%w); if that lasts, see its log", b, err)
}

func isHangUp(err error) bool {
	_, atOnce := errors.AsType[*kgo.ErrFirstReadEOF](err)
	return atOnce || errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE)
}

func (p *pool) hangUpAdvice(ctx context.Context, b broker) string {
	const other = "it may be restarting; if that lasts, see its log"
	if p.accepted.Load() != nil {
		return other
	}
	switch offered := p.offered(ctx, b); {
	case len(offered) > 0 && p.security.mechanisms[0] == noLogin:
		return fmt.Sprintf("it offers a login with %.40q, so give --source-user and --source-password-file", offered)
	case len(offered) > 0:
		return "check the user and the password, and see its log"
	case p.security.tls == nil:
		return "if it expects TLS, add --source-tls; otherwise check that this is the port of Kafka's protocol"
	}
	return "if it expects a client certificate, check --source-cert and --source-key; otherwise " + other
}

func explainTLS(err error) error {
	if unknown, ok := errors.AsType[x509.UnknownAuthorityError](err); ok && unknown.Cert != nil {
		return diagnose("has a certificate from the unknown CA %q: give that CA's certificate with --source-ca", unknown.Cert.Issuer)
	}
	if name, ok := errors.AsType[x509.HostnameError](err); ok {
		return diagnose("has a certificate for another host (%v): use a name that it has, or an empty ssl.endpoint.identification.algorithm in --client-config", name)
	}
	_, isPlain := errors.AsType[tls.RecordHeaderError](err)
	switch {
	case isPlain || isHangUp(err) || errors.Is(err, context.DeadlineExceeded):
		return diagnose("does not answer with TLS: check that it is up; if this is a plaintext port, give that of a TLS listener, or leave out --source-tls")
	case strings.Contains(err.Error(), "remote error: tls"):
		return diagnose("refuses the TLS connection (%v): if it expects a client certificate, give one that it trusts with --source-cert and --source-key", err)
	}
	return diagnose("has failed the TLS handshake (%v): check its certificate, and the clock of this node", err)
}

// refusal explains an error code, or returns nil for 0. The request needs the ACL for this operation on that resource.
func refusal(code int16, operation, kind, name string) error {
	if code == 0 {
		return nil
	}
	resource := "the " + kind
	if name != "" {
		resource = fmt.Sprintf("%s %q", kind, name)
	}
	err := kerr.TypedErrorForCode(code)
	if strings.HasSuffix(err.Message, "_AUTHORIZATION_FAILED") {
		return &codeError{err, fmt.Sprintf("the source denies access: give the mirror's login an ACL there that allows %s on %s", operation, resource)}
	}
	return &codeError{err, fmt.Sprintf("the source answers %s for %s; if that lasts, check the health of its brokers", err.Message, resource)}
}

type codeError struct {
	code *kerr.Error
	text string
}

func (e *codeError) Error() string { return e.text }
func (e *codeError) Unwrap() error { return e.code }
