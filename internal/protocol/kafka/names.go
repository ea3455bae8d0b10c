package kafka

import (
	"encoding/binary"
	"encoding/hex"
	"net/url"
	"strings"
	"unicode/utf8"

	"galgo/internal/broker"
	"galgo/internal/metadata"
)

// A Kafka name depends only on the topic, never on which other topics exist; see
// docs/decisions/0030-kafka-names-and-logins.md.
const (
	homeStream  = metadata.UnprefixedStream
	escapedMark = "_x." // prefix of the names that need escaping
	nameMax     = 249
)

// topicName returns the Kafka name of a topic.
func topicName(e broker.Entry) string {
	if name := nameOf(broker.Path{Stream: e.Stream.Name, Topic: e.Topic.Name}); len(name) <= nameMax {
		return name
	}
	id := topicID(e.Topic)
	return escapedMark + hex.EncodeToString(id[:])
}

// nameOf may return a name that is too long.
func nameOf(p broker.Path) string {
	name := p.Topic
	if p.Stream != homeStream {
		name = p.Stream + "." + p.Topic
	}
	if isLegal(name) && !strings.HasPrefix(name, escapedMark) && splitName(name) == p {
		return name
	}
	return escapedMark + escape(p.Stream) + "." + escape(p.Topic)
}

// pathOf is the inverse of nameOf. It reports false for a name that nameOf never returns.
func pathOf(name string) (p broker.Path, ok bool) {
	if !isLegal(name) {
		return p, false
	}
	rest, escaped := strings.CutPrefix(name, escapedMark)
	if !escaped {
		return splitName(name), true
	}
	stream, topic, _ := strings.Cut(rest, ".")
	p = broker.Path{Stream: unescape(stream), Topic: unescape(topic)}
	return p, p.Stream != "" && p.Topic != "" && nameOf(p) == name
}

func splitName(name string) broker.Path {
	stream, topic, _ := strings.Cut(name, ".")
	if stream == "" || topic == "" || stream == homeStream {
		return broker.Path{Stream: homeStream, Topic: name}
	}
	return broker.Path{Stream: stream, Topic: topic}
}

// isLegal is Kafka's rule for names.
func isLegal(name string) bool {
	return name != "" && name != "." && name != ".." && len(name) <= nameMax &&
		!strings.ContainsFunc(name, func(c rune) bool { return !isPlain(c) && c != '.' && c != '_' })
}

func isPlain(c rune) bool {
	return 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || c == '-'
}

func escape(name string) string {
	var b []byte
	for _, c := range []byte(name) {
		if isPlain(rune(c)) {
			b = append(b, c)
		} else {
			b = hex.AppendEncode(append(b, '_'), []byte{c})
		}
	}
	return string(b)
}

// unescape returns "" for invalid input.
func unescape(part string) string {
	name, err := url.PathUnescape(strings.ReplaceAll(part, "_", "%"))
	if err != nil || !utf8.ValidString(name) {
		return ""
	}
	return name
}

// topicID returns Kafka's topic id. It includes the creation time, so it differs from that of a
// later topic with the same name or numeric ids.
func topicID(t *metadata.Topic) (id [16]byte) {
	binary.BigEndian.PutUint64(id[:], t.CreatedAt)
	binary.BigEndian.PutUint32(id[8:], t.Stream)
	binary.BigEndian.PutUint32(id[12:], t.ID)
	return id
}

func numbersOf(id [16]byte) (stream, topic uint32) {
	return binary.BigEndian.Uint32(id[8:]), binary.BigEndian.Uint32(id[12:])
}

// idIn extracts the topic id from the name of a topic whose path is too long for a Kafka name.
func idIn(name string) (id [16]byte, ok bool) {
	digits, marked := strings.CutPrefix(name, escapedMark)
	if !marked || len(digits) != hex.EncodedLen(len(id)) {
		return id, false
	}
	_, err := hex.Decode(id[:], []byte(digits))
	return id, err == nil
}
