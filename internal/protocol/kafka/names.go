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

// A name follows from the topic alone, and never from what else exists: see decision 30.
const (
	homeStream  = "kafka" // has the topics whose names tell no stream
	escapedMark = "_x."   // begins the names of topics that have no plain one
	nameMax     = 249
)

// topicName is what Kafka's clients call a topic.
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

// pathOf is the reverse of nameOf. It reports false for a name that no path has.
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

// unescape returns "" for what is not escaped text.
func unescape(part string) string {
	name, err := url.PathUnescape(strings.ReplaceAll(part, "_", "%"))
	if err != nil || !utf8.ValidString(name) {
		return ""
	}
	return name
}

// topicID tells a topic from one that is made later under its name or its numbers.
func topicID(t *metadata.Topic) (id [16]byte) {
	binary.BigEndian.PutUint64(id[:], t.CreatedAt)
	binary.BigEndian.PutUint32(id[8:], t.Stream)
	binary.BigEndian.PutUint32(id[12:], t.ID)
	return id
}

func numbersOf(id [16]byte) (stream, topic uint32) {
	return binary.BigEndian.Uint32(id[8:]), binary.BigEndian.Uint32(id[12:])
}

// idIn finds the id in the name of a topic whose path is too long for one.
func idIn(name string) (id [16]byte, ok bool) {
	digits, marked := strings.CutPrefix(name, escapedMark)
	if !marked || len(digits) != hex.EncodedLen(len(id)) {
		return id, false
	}
	_, err := hex.Decode(id[:], []byte(digits))
	return id, err == nil
}
