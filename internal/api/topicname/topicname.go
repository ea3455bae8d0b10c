// Package topicname maps a stream and a topic to the full name of the topic, such as "shop.orders", and back. Kafka's
// clients know only that name. It depends only on the topic, never on which other topics exist; see
// docs/internals/decisions/0030-kafka-names-and-logins.md.
package topicname

import (
	"encoding/binary"
	"encoding/hex"
	"net/url"
	"strings"
	"unicode/utf8"
)

const (
	// DefaultStream holds the topics whose full names have no stream in them.
	DefaultStream = "kafka"
	// EscapedMark begins the names that need escaping.
	EscapedMark = "_x."
	// Max is the length of the longest name that Kafka allows.
	Max = 249
)

// Of returns the full name of a topic. If the names of its stream and its own are too long for that, it is made of the id.
func Of(stream, topic string, id ID) string {
	if name := Join(stream, topic); len(name) <= Max {
		return name
	}
	return EscapedMark + hex.EncodeToString(id[:])
}

// Join returns a name for which Split returns stream and topic. It is the full name unless it is longer than Max.
func Join(stream, topic string) string {
	name := Unescaped(stream, topic)
	if s, t := cut(name); IsLegal(name) && !strings.HasPrefix(name, EscapedMark) && s == stream && t == topic {
		return name
	}
	return EscapedPrefix(stream) + escape(topic)
}

// Unescaped returns the name of a topic as people type it.
func Unescaped(stream, topic string) string {
	if stream == DefaultStream {
		return topic
	}
	return stream + "." + topic
}

// EscapedPrefix returns the start of those names in a stream that need escaping.
func EscapedPrefix(stream string) string { return EscapedMark + escape(stream) + "." }

// Prefix returns how the names of a stream's topics begin if their own names begin with start, and need no escapes after it.
func Prefix(stream, start string) string {
	return strings.TrimSuffix(Join(stream, start+anyEnd), anyEnd)
}

// SplitPrefix is Split for the beginning of a name.
func SplitPrefix(prefix string) (stream, start string, ok bool) {
	stream, topic, ok := Split(prefix + anyEnd)
	return stream, strings.TrimSuffix(topic, anyEnd), ok
}

// anyEnd completes a prefix to a name. It is never escaped.
const anyEnd = "x"

// Split is the inverse of Join. It also takes a name as people type it, without escapes, such as "my shop.orders".
// It returns false for an empty name, for one with wrong escapes, and for one that is made of an id.
func Split(name string) (stream, topic string, ok bool) {
	rest, escaped := strings.CutPrefix(name, EscapedMark)
	if !escaped {
		stream, topic = cut(name)
		return stream, topic, name != ""
	}
	stream, topic, _ = strings.Cut(rest, ".")
	stream, topic = unescape(stream), unescape(topic)
	return stream, topic, stream != "" && topic != "" && Join(stream, topic) == name
}

func cut(name string) (stream, topic string) {
	stream, topic, _ = strings.Cut(name, ".")
	if stream == "" || topic == "" || stream == DefaultStream {
		return DefaultStream, name
	}
	return stream, topic
}

// IsLegal is Kafka's rule for names.
func IsLegal(name string) bool {
	return name != "" && name != "." && name != ".." && len(name) <= Max &&
		!strings.ContainsFunc(name, func(c rune) bool { return !IsLegalRune(c) })
}

// IsLegalRune reports whether Kafka allows a character in names.
func IsLegalRune(c rune) bool { return isPlain(c) || c == '.' || c == '_' }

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

// ID is the id of a topic for Kafka's clients. It includes the creation time, so it differs from that of a later topic
// with the same name or numeric ids.
type ID = [16]byte

// NewID returns the id of a topic that was created at a time in µs.
func NewID(createdAt uint64, stream, topic uint32) (id ID) {
	binary.BigEndian.PutUint64(id[:], createdAt)
	binary.BigEndian.PutUint32(id[8:], stream)
	binary.BigEndian.PutUint32(id[12:], topic)
	return id
}

// Numbers returns the numeric ids that an id has.
func Numbers(id ID) (stream, topic uint32) {
	return binary.BigEndian.Uint32(id[8:]), binary.BigEndian.Uint32(id[12:])
}

// IDIn returns the id of which a name is made, if it is.
func IDIn(name string) (id ID, ok bool) {
	digits, marked := strings.CutPrefix(name, EscapedMark)
	if !marked || len(digits) != hex.EncodedLen(len(id)) {
		return id, false
	}
	_, err := hex.Decode(id[:], []byte(digits))
	return id, err == nil
}
