package iggyapi

import (
	"bytes"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/go-faster/jx"
	"github.com/segmentio/asm/base64"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/protocol/httpapi"
)

// sendDecoder turns the JSON of a produce request into a batch in one pass. Members may come in any order.
type sendDecoder struct {
	to      galgo.Partitioning
	context partitionContext
	batch   batch.Batch

	json   jx.Decoder
	count  uint32
	lastID galgo.MessageID // the last id that the server generated
	// Buffers reused for each message.
	text, headers, key, value []byte
}

const pooledDecoderMax = 8 << 20

var sendDecoders = sync.Pool{New: func() any { return new(sendDecoder) }}

func (s *sendDecoder) recycle() {
	s.json.ResetBytes(nil)
	if cap(s.batch)+cap(s.text)+cap(s.headers)+cap(s.key)+cap(s.value) <= pooledDecoderMax {
		sendDecoders.Put(s)
	}
}

// decode fills the fields to, context and batch. The error is an *httpapi.Error.
func (s *sendDecoder) decode(body []byte) error {
	s.json.ResetBytes(body)
	s.to, s.context, s.count = galgo.Balanced(), partitionContext{}, 0
	s.batch = slices.Grow(s.batch[:0], batch.HeaderSize+len(body))[:batch.HeaderSize]
	rand.Read(s.lastID[:]) // never fails: the runtime ends the process instead
	switch err := s.json.ObjBytes(s.readMember); {
	case err != nil:
		return badSend("", "the body", err)
	case s.json.Skip() != io.EOF:
		return httpapi.Invalid("", "the body has data after its JSON object")
	case s.count == 0:
		return refuseField("messages", galgo.CodeInvalidMessagesCount, "the body has no messages")
	case s.context.Incarnation != 0 && s.to.Kind != galgo.PartitioningPartition:
		return httpapi.Invalid("context", "a context belongs to one partition, but the partitioning names none")
	}
	s.batch.WriteHeader(uint64(time.Now().UnixMicro()), s.count)
	return nil
}

// badSend returns the error for a part of the body. An error that already names a nested part is
// kept.
func badSend(field, part string, err error) error {
	if e, ok := errors.AsType[*httpapi.Error](err); ok {
		return e
	}
	if e, ok := errors.AsType[*galgo.Error](err); ok {
		return refuseField(field, e.Code, "%s: %s", part, e.Detail)
	}
	return httpapi.Invalid(field, "%s: %s", part, strings.ReplaceAll(err.Error(), "callback: ", "")) // jx adds that for each level
}

var errTwice = errors.New("given twice")

func (s *sendDecoder) readMember(d *jx.Decoder, key []byte) (err error) {
	switch string(key) {
	case "partitioning":
		s.to, err = s.readPartitioning(d)
	case "context":
		var raw jx.Raw
		if raw, err = d.Raw(); err == nil {
			err = json.Unmarshal(raw, &s.context)
		}
	case "messages":
		if err = errTwice; s.count == 0 {
			err = d.Arr(s.readMessage)
		}
	default:
		return d.Skip()
	}
	if err != nil {
		return badSend(string(key), string(key), err)
	}
	return nil
}

func (s *sendDecoder) readPartitioning(d *jx.Decoder) (galgo.Partitioning, error) {
	kind, err := s.readTyped(d, &s.value)
	switch n := len(s.value); {
	case err != nil:
		return galgo.Partitioning{}, err
	case string(kind) == "balanced" && n == 0:
		return galgo.Balanced(), nil
	case string(kind) == "partition_id" && n == 4:
		return galgo.ToPartition(le.Uint32(s.value)), nil
	case string(kind) == "messages_key" && n > 0 && n <= galgo.KeyMax:
		return galgo.ByKey(bytes.Clone(s.value)), nil
	}
	return galgo.Partitioning{}, fmt.Errorf("kind %q with a value of %d bytes, want balanced with none, partition_id with 4 (little-endian) or messages_key with 1 to %d",
		kind, len(s.value), galgo.KeyMax)
}

// readTyped reads {"kind": word, "value": base64}.
func (s *sendDecoder) readTyped(d *jx.Decoder, value *[]byte) (kind []byte, err error) {
	*value = (*value)[:0]
	err = d.ObjBytes(func(d *jx.Decoder, key []byte) (err error) {
		switch {
		case string(key) == "kind":
			kind, err = d.StrBytes()
		case string(key) == "value" && d.Next() != jx.Null:
			*value, err = s.appendBase64((*value)[:0], d)
		default:
			err = d.Skip()
		}
		return err
	})
	return kind, err
}

// sentMessage is the decoding state of the current message.
type sentMessage struct {
	id         galgo.MessageID
	headerID   galgo.MessageID // the Java SDK sends the id inside "header"
	hasPayload bool
}

func (s *sendDecoder) readMessage(d *jx.Decoder) error {
	start := len(s.batch)
	s.batch = slices.Grow(s.batch, batch.FrameHeaderSize)[:start+batch.FrameHeaderSize]
	s.headers = s.headers[:0]
	var m sentMessage
	switch err := d.ObjBytes(func(d *jx.Decoder, key []byte) error { return s.readMessageMember(d, key, &m) }); {
	case err != nil:
		return badSend("messages", fmt.Sprintf("messages[%d]", s.count), err)
	case !m.hasPayload:
		return refuseField("payload", galgo.CodeEmptyMessagePayload, "messages[%d] has no payload", s.count)
	}
	s.batch = append(s.batch, s.headers...)
	batch.Frame(s.batch[start:]).WriteHeader(s.idOf(&m), s.count, 0, uint32(len(s.headers)))
	s.count++
	return nil
}

func (s *sendDecoder) readMessageMember(d *jx.Decoder, key []byte, m *sentMessage) (err error) {
	switch {
	case d.Next() == jx.Null:
		return d.Null()
	case string(key) == "payload" && m.hasPayload:
		err = errTwice
	case string(key) == "payload":
		m.hasPayload = true
		s.batch, err = s.appendBase64(s.batch, d)
	case string(key) == "id":
		m.id, err = readID(d)
	case string(key) == "header":
		m.headerID, err = readIDInObject(d)
	case string(key) == "user_headers", string(key) == "headers":
		err = s.readHeaders(d)
	default:
		return d.Skip()
	}
	if err != nil {
		return badSend(string(key), fmt.Sprintf("messages[%d].%s", s.count, key), err)
	}
	return nil
}

// idOf returns the sender's message id, or generates one by counting up from a random start.
func (s *sendDecoder) idOf(m *sentMessage) galgo.MessageID {
	switch {
	case m.id != galgo.MessageID{}:
		return m.id
	case m.headerID != galgo.MessageID{}:
		return m.headerID
	}
	le.PutUint64(s.lastID[:], le.Uint64(s.lastID[:])+1)
	return s.lastID
}

// appendBase64 avoids the base64 decoder of jx, which allocates for each string with an escape.
// Some encoders escape + or /.
func (s *sendDecoder) appendBase64(b []byte, d *jx.Decoder) (_ []byte, err error) {
	if d.Next() != jx.String {
		return b, errors.New("want a string of base64")
	}
	s.text, err = d.StrAppend(s.text[:0])
	if err != nil {
		return b, err
	}
	b = slices.Grow(b, base64.StdEncoding.DecodedLen(len(s.text)))
	n, err := base64.StdEncoding.Decode(b[len(b):cap(b)], s.text)
	if err != nil {
		return b, errors.New("not base64 of the standard alphabet with padding")
	}
	return b[:len(b)+n], nil
}
