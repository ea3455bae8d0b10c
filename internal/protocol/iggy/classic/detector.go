package classic

import (
	"strconv"
	"strings"

	"galgo"
	"galgo/internal/protocol/iggy/wire"
)

// pingAge is the connection age, in µs, below which a ping counts as early. Clients built on the
// Rust SDK ping right after they connect and then every 5 s, on a timer that reconnects do not
// reset. The Go client first pings 5 s after it connects.
const pingAge = 4_800_000

// Detector infers which Generation of the wire format a client uses, because no client states it. The version and
// context in the login decide most cases, and the lengths of later requests correct the guess. The zero value is ready
// for a new connection.
//
// A G6 client built on the Rust SDK and the G7 Go client send identical logins. Such a connection
// is ambiguous until its first ping, where an early ping means G6, or until it sends messages.
// Meanwhile it is assumed to be of the generation Others.
type Detector struct {
	// Transport is the client's transport, if known. Only clients built on the Rust SDK use QUIC
	// and WebSocket.
	Transport wire.Transport
	// Others is the generation to assume while the connection is ambiguous, learned from similar
	// clients; 0 is G7. It may be set at any time.
	Others Generation

	guess          Generation // from the login; 0 is G7
	shown          span       // generations that fit the layouts of the requests so far
	begun          bool       // a request has arrived
	pinged         bool       // the first request was an early ping
	loginAmbiguous bool       // the login fits G6 and G7
	ambiguous      bool       // no later request has decided between G6 and G7
}

// Ambiguous reports whether the client could be either G6 or G7.
func (d *Detector) Ambiguous() bool { return d.ambiguous }

// Resolved returns the generation of a client whose login was ambiguous. ok is true once it has
// been determined.
func (d *Detector) Resolved() (g Generation, ok bool) {
	return d.generation(), d.loginAmbiguous && !d.ambiguous
}

// span is a range of generations. The zero value means unknown.
type span struct{ oldest, newest Generation }

// Observe inspects the next request before it is decoded, and returns the generation for decoding
// it and encoding its response. age is the age of the connection in µs. The error has
// CodeInvalidVersion: the client is older than G5 and would misread messages, so its login is
// rejected.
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
		if d.ambiguous && ping {
			d.guess = G6
		} else if d.ambiguous {
			d.guess = G7
		}
		d.ambiguous = false
	}
	d.narrow(shownBy(command, body))
	return d.generation(), nil
}

// login guesses the generation from the version and context in a login.
func (d *Detector) login(body []byte) error {
	d.guess, d.loginAmbiguous, d.ambiguous = G7, false, false
	r, err := DecodeLoginRequest(G7, body)
	if err != nil {
		return nil // the login handler reports the error to the client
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
		d.guess, d.loginAmbiguous = G6, true
	case minor == 8:
		d.loginAmbiguous, d.ambiguous = true, true
	}
	return nil
}

// coreRelease returns the middle number of a version such as 0.10.1-edge.2. From 1.0.0 on the result is higher than for
// any 0.x version.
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

// narrow intersects the possible generations with those that fit a request. On a contradiction the
// newest request wins.
func (d *Detector) narrow(s span) {
	if s == (span{}) {
		return
	}
	both := span{max(d.shown.oldest, s.oldest), min(d.shown.newest, s.newest)}
	if both.oldest > both.newest { // also true for the first evidence
		both = s
	}
	d.shown = both
	if both.newest <= G6 || both.oldest >= G7 {
		d.ambiguous = false
	}
}

// generation returns the guess, clamped to the generations that fit the requests.
func (d *Detector) generation() Generation {
	g := d.guess
	if d.ambiguous {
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

// shownBy returns the generations that fit the lengths in a request.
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

// shownBySend derives the header size of the first message: its end offset minus its payload and
// user headers.
func shownBySend(body []byte) span {
	if len(body) < 4 {
		return span{}
	}
	metadata := uint64(le.Uint32(body))
	body = body[4:]
	if metadata < 4 || metadata > uint64(len(body)) {
		return span{}
	}
	count := uint64(le.Uint32(body[metadata-4:])) // the last field of the metadata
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

// shownByPartition derives the size of the partition field, which follows consumer, stream and
// topic and precedes fixed further bytes.
func shownByPartition(body []byte, fixed int) span {
	if len(body) == 0 {
		return span{}
	}
	rest, ok := skipIdentifiers(body[1:], 3) // skips the consumer kind
	switch {
	case ok && len(rest) == 4+fixed:
		return span{G5, G5}
	case ok && len(rest) == 5+fixed:
		return span{G6, G7}
	}
	return span{}
}

// shownByWantedID detects the requested id that only G5 sends. It follows the identifiers, and
// precedes fixed further bytes and a final name.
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

// endsInName reports whether the name at b[at] ends exactly where b does.
func endsInName(b []byte, at int) bool { return at < len(b) && at+1+int(b[at]) == len(b) }

// skipIdentifiers returns the bytes after n identifiers.
func skipIdentifiers(b []byte, n int) (rest []byte, ok bool) {
	for range n {
		if len(b) < 2 || len(b) < 2+int(b[1]) {
			return nil, false
		}
		b = b[2+int(b[1]):]
	}
	return b, true
}
