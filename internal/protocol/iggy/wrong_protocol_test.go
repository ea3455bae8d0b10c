package iggy

import (
	"bytes"
	"log/slog"
	"strings"
	"sync"
	"testing"

	"galgo"
	"galgo/internal/protocol/iggy/classic"
	"galgo/internal/protocol/iggy/wire"
)

// logged is a log that tests read while others write it.
type logged struct {
	mu   sync.Mutex
	text bytes.Buffer
}

func (l *logged) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(b)
}

// take returns the lines since the last call.
func (l *logged) take() []string {
	l.mu.Lock()
	defer l.mu.Unlock()
	lines := strings.Split(strings.TrimSpace(l.text.String()), "\n")
	l.text.Reset()
	return lines
}

func logTo(l *logged) func(*rigOptions) {
	return func(o *rigOptions) { o.Logger = slog.New(slog.NewTextHandler(l, nil)) }
}

// A peer that uses another protocol is disconnected at once, over each transport. One log line
// names its protocol and what would work, and never contains its raw bytes.
func TestOtherProtocolsAreNamed(t *testing.T) {
	eachCarrier(t, func(t *testing.T, c carrier) {
		if c.raw == nil {
			t.Skip("as the plain one: what is beneath differs, and nothing else")
		}
		log := new(logged)
		r := overCarrier(t, c, logTo(log))
		other := r.signedIn()
		for said, want := range map[string]string{
			"GET /secret HTTP/1.1\r\n\r\n":         "an HTTP request",
			"\x16\x03\x01\x00\xf8\x01\x00\x00\xf4": "a TLS handshake",
			"secret, and much more of that":        "73656372",
			"\x03\x00\x00\x00\x01\x00\x00\x00":     "03000000",
			"\xff\xff\xff\xff\x01\x00\x00\x00":     "ffffffff",
		} {
			log.take()
			raw := c.raw(t, r.addr, r.client)
			raw.whole(t, []byte(said))
			raw.gone(t)
			raw.close()
			lines := log.take()
			if len(lines) != 1 || !strings.Contains(lines[0], want) || !strings.Contains(lines[0], "works=") || strings.Contains(lines[0], "secret") {
				t.Errorf("%q is logged as %q, want one line with %q and what works", said, lines, want)
			}
		}
		other.alive()
	})
}

// The log names an unsupported client release, and the supported ones.
func TestRefusedReleasesAreNamed(t *testing.T) {
	log := new(logged)
	r := newRig(t, logTo(log))
	early := r.classic()
	early.wantStatus(classic.CommandLogin, classicLogin("iggy", "iggy", "0.6.203"), galgo.CodeInvalidVersion)
	early.alive()
	next := r.connect()
	body := wire.RegisterRequest{
		Client:   wire.ClientVersion{Protocol: wire.PackVersion(0, 12, 3), SDKName: "rust-sdk", SDKVersion: "0.12.0"},
		Password: &wire.PasswordLogin{Username: "iggy", Password: "iggy"},
	}.Append(nil)
	next.wantEviction(next.ask(registerHeader(next.client), body), wire.EvictionIncompatibleProtocol)
	odd := r.classic()
	odd.wantStatus(classic.CommandLogin, classicLogin("iggy", "iggy", "0.6.\nlevel=ERROR"), galgo.CodeInvalidVersion)
	lines := strings.Join(log.take(), "\n")
	for _, want := range []string{"version=0.6.203", "client=rust-sdk", "version=0.12.0", "protocol=0.12.3", `version="not readable"`, "Rust 0.7 to 0.12"} {
		if !strings.Contains(lines, want) {
			t.Errorf("%q is not in the log:\n%s", want, lines)
		}
	}
	if strings.Contains(lines, "level=ERROR") {
		t.Errorf("a client has written into the log:\n%s", lines)
	}
}
