package classic

import (
	"strconv"
	"strings"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
)

// pingAge is how old a connection may be, in µs, for its first ping to tell something. Clients with
// the Rust core ping as soon as they are connected, and every 5 s, also if they have connected anew
// in between. The Go client pings 5 s after it has connected.
const pingAge = 4_800_000

// Detector finds out which generation a connection speaks. No client says so. What the login
// tells of the client decides in most cases, and the lengths of later requests correct it. The
// zero value is for a new connection.
//
// The login of G6 with the Rust core and that of the Go client of G7 are the same. A client that
// signs in so is in doubt until its first ping, which gives the former away if it comes early, or
// until it sends messages. It is taken for one of Others.
type Detector struct {
	// Transport is how the client is connected, if that is known. Only clients with the Rust
	// core use QUIC and WebSocket.
	Transport wire.Transport
	// Others is the generation of another client that was in doubt and that this one is probably
	// like; 0 is G7. It may be set at any time.
	Others Generation

	guess   Generation // by the login; 0 is G7
	shown   span       // by the layouts of requests
	begun   bool       // there was a request
	pinged  bool       // the first one was an early ping
	twofold bool       // the login fits G6 and G7
	doubt   bool       // and nothing has told which it is
}

// InDoubt reports whether the client may be of G6 as well as of G7.
func (d *Detector) InDoubt() bool { return d.doubt }

// Resolved returns the generation of a client whose login has left a doubt, if there is none any
// more.
func (d *Detector) Resolved() (g Generation, ok bool) { return d.generation(), d.twofold && !d.doubt }

// span is a range of generations; the zero value says nothing.
type span struct{ oldest, newest Generation }

// Observe takes the next request, before it is decoded, and returns the generation in which it
// is to be decoded and answered. age is how long ago the connection was opened, in µs. An error
// has CodeInvalidVersion: the client is older than G5, and a login is the right moment to tell
// it, since it would misread messages.
func (d *Detector) Observe(command wire.Command, body []byte, age uint64) (Generation, error) {
	ping := command == wire.CommandPing && age < pingAge
	if !d.begun {
		d.begun, d.pinged = true, ping
	}
	switch command {
	case CommandLogin:
		if err := d.login(body); err != nil {
			return 0, err
		}
	case wire.CommandPing:
		if d.doubt && ping {
			d.guess = G6
		} else if d.doubt {
			d.guess = G7
		}
		d.doubt = false
	}
	d.narrow(shownBy(command, body))
	return d.generation(), nil
}

// login guesses by the version and the context that a client gives.
func (d *Detector) login(body []byte) error {
	d.guess, d.twofold, d.doubt = G7, false, false
	r, err := DecodeLoginRequest(G7, body)
	if err != nil {
		return nil // whoever decodes it for its own sake will tell the client
	}
	if r.Context == "java-sdk" {
		d.guess = G6
	}
	minor, ok := coreRelease(r.Version)
	if r.Context != "" || !ok {
		return nil
	}
	switch {
	case minor < 7:
		return galgo.Errorf(galgo.CodeInvalidVersion, "client of release %q, want 0.7 or later", r.Version)
	case minor == 7:
		d.guess = G5
	case minor == 8 && (d.pinged || d.Transport == wire.TransportQUIC || d.Transport == wire.TransportWebSocket):
		d.guess, d.twofold = G6, true
	case minor == 8:
		d.twofold, d.doubt = true, true
	}
	return nil
}

// coreRelease returns the middle number of a version such as 0.10.1-edge.2. From 1.0.0 on it is
// higher than any before.
func coreRelease(version string) (minor int, ok bool) {
	first, rest, _ := strings.Cut(version, ".")
	second, _, _ := strings.Cut(rest, ".")
	major, err := strconv.ParseUint(first, 10, 16)
	if err != nil {
		return 0, false
	}
	n, err := strconv.ParseUint(second, 10, 16)
	return int(major)<<16 + int(n), err == nil
}

// narrow takes in what a request has shown. If that contradicts what others have, the newest
// counts.
func (d *Detector) narrow(s span) {
	if s == (span{}) {
		return
	}
	both := span{max(d.shown.oldest, s.oldest), min(d.shown.newest, s.newest)}
	if both.oldest > both.newest { // also if nothing was shown before
		both = s
	}
	d.shown = both
	if both.newest <= G6 || both.oldest >= G7 {
		d.doubt = false
	}
}

// generation is the one that was guessed, or the nearest that was shown.
func (d *Detector) generation() Generation {
	g := d.guess
	if d.doubt {
		g = d.Others
	}
	if g == 0 {
		g = G7
	}
	if d.shown == (span{}) {
		return g
	}
	return min(max(g, d.shown.oldest), d.shown.newest)
}

// shownBy tells which generations the lengths in a request fit.
func shownBy(command wire.Command, body []byte) span {
	switch command {
	case wire.CommandSendMessages:
		return shownBySend(body)
	case wire.CommandPollMessages:
		return shownByPartition(body, 9+4+1)
	case wire.CommandGetConsumerOffset, wire.CommandDeleteConsumerOffset:
		return shownByPartition(body, 0)
	case wire.CommandStoreConsumerOffset:
		return shownByPartition(body, 8)
	case wire.CommandCreateStream:
		return shownByWantedID(body, 0, 0)
	case wire.CommandCreateTopic:
		return shownByWantedID(body, 1, 4+1+8+8+1)
	case wire.CommandCreateConsumerGroup:
		return shownByWantedID(body, 2, 0)
	}
	return span{}
}

// shownBySend takes the length of the header of the first message: where the message ends, less
// what is behind the header.
func shownBySend(body []byte) span {
	if len(body) < 4 {
		return span{}
	}
	metadata := uint64(le.Uint32(body))
	if body = body[4:]; metadata < 4 || metadata > uint64(len(body)) {
		return span{}
	}
	count := uint64(le.Uint32(body[metadata-4:])) // the last of the metadata
	index := body[metadata:]
	if count == 0 || count*indexSize+uint64(G6.messageHeaderSize()) > uint64(len(index)) {
		return span{}
	}
	message := index[count*indexSize:]
	switch int64(le.Uint32(index[4:])) - int64(le.Uint32(message[48:])) - int64(le.Uint32(message[52:])) {
	case int64(G7.messageHeaderSize()):
		return span{G7, G7}
	case int64(G6.messageHeaderSize()):
		return span{G5, G6}
	}
	return span{}
}

// shownByPartition takes the length of the partition, which is behind a consumer and a topic
// and before fixed other bytes.
func shownByPartition(body []byte, fixed int) span {
	if len(body) == 0 {
		return span{}
	}
	rest, ok := skipIdentifiers(body[1:], 3) // behind the kind of the consumer
	switch {
	case ok && len(rest) == 4+fixed:
		return span{G5, G5}
	case ok && len(rest) == 5+fixed:
		return span{G6, G7}
	}
	return span{}
}

// shownByWantedID looks for a wanted id: behind some identifiers, and before fixed other bytes
// and a name that ends the body.
func shownByWantedID(body []byte, identifiers, fixed int) span {
	rest, ok := skipIdentifiers(body, identifiers)
	if !ok {
		return span{}
	}
	without, with := endsInName(rest, fixed), endsInName(rest, fixed+4)
	switch {
	case with && !without:
		return span{G5, G5}
	case without && !with:
		return span{G6, G7}
	}
	return span{}
}

// endsInName reports whether a name that begins at a byte of b ends b.
func endsInName(b []byte, at int) bool { return at < len(b) && at+1+int(b[at]) == len(b) }

// skipIdentifiers returns what is behind n identifiers.
func skipIdentifiers(b []byte, n int) (rest []byte, ok bool) {
	for range n {
		if len(b) < 2 || len(b) < 2+int(b[1]) {
			return nil, false
		}
		b = b[2+int(b[1]):]
	}
	return b, true
}
