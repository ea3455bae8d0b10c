package v1

import (
	"bytes"
	"cmp"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/go-faster/jx"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/message/batch"
	"galgo/internal/message/messageline"
	"galgo/internal/message/record"
	"galgo/internal/protocol/httpapi"
)

// messageCost is about what a message takes in memory besides its bytes: an outgoing, a galgo.Message and the header of its frame.
const messageCost = 352

// sending is the messages of a request. Their bytes are in the body or in the buffer of lines.
type sending struct {
	messages []outgoing
	to       galgo.Partitioning // for all messages; the kind is 0 if each message has its own
	lines    messageline.Reader
	parser   jx.Decoder
	schemas  *sendSchemas // nil if the bytes are stored as they are
	copies   []copied
	without  []string
	note     string // for the response
}

type outgoing struct {
	galgo.Message
	timed bool               // otherwise it gets the time of the request
	to    galgo.Partitioning // the kind is 0 for any partition
}

func randomID() galgo.MessageID {
	return record.OwnID(rand.Uint64(), rand.Uint64())
}

func (s *sending) add(m outgoing) error {
	if len(s.messages) == messagesMax {
		return httpapi.Refuse(http.StatusRequestEntityTooLarge, "the body has more than %d messages; none was stored", messagesMax).Advise("send it in parts, as split -l makes them")
	}
	s.messages = append(s.messages, m)
	return nil
}

func checkKey(key []byte) error {
	if len(key) == 0 || len(key) > galgo.KeyMax {
		return fmt.Errorf("has %d bytes, want 1 to %d", len(key), galgo.KeyMax)
	}
	return nil
}

// sendInput is a request before its messages are decoded, which a retry may need in several encodings.
type sendInput struct {
	r        *request
	headers  []byte // of each message
	decode   func(s *sending, body []byte) error
	to       galgo.Partitioning
	body     []byte
	reserved int // bytes
}

// send reads the remaining parameters and the body, and stores the messages.
func (in *sendInput) send() error {
	r := in.r
	key, keyed := r.value("key")
	switch p := r.partition(); {
	case keyed && p.Present:
		r.refuse("key", "want only one of key and partition")
	case keyed:
		in.to = galgo.ByKey([]byte(key))
		if err := checkKey(in.to.Key); err != nil {
			r.refuse("key", "key %v", err)
		}
	case p.Present:
		in.to = galgo.ToPartition(p.ID)
	}
	if r.Header.Get(galgo.HeaderDeliverAt) != "" && deliverAtIn(in.headers) == nil {
		r.refuse("headers", "only /payloads takes %s as a header of the request; here, put it into the headers of each message", galgo.HeaderDeliverAt)
	}
	schemas, err := newSendSchemas(r) // It also reports the errors of parameters.
	if err != nil {
		return err
	}
	if in.body, err = r.ReadBody(); err != nil {
		return err
	}
	var s *sending
	if schemas == nil {
		s, err = in.read(nil)
	} else {
		s, err = readEncoded(in, schemas)
	}
	if err == nil {
		err = r.checkMeanings(s)
	}
	if err != nil {
		return err
	}
	return r.store(s)
}

// read reserves memory for the messages, and decodes them. The caller must have dropped those of an earlier call.
func (in *sendInput) read(schemas *sendSchemas) (_ *sending, err error) {
	s := &sending{to: in.to, schemas: schemas}
	if s.to.Key, err = schemas.Encode(s.to.Key, in.headers, true, false); err != nil {
		return nil, err
	}
	if s.to.Kind == galgo.PartitioningKey && checkKey(s.to.Key) != nil {
		return nil, httpapi.Invalid("key", "the encoded key %v", checkKey(s.to.Key)).Advise("give it in each message of /messages")
	}
	count := min(mostMessages(in.body, in.r.MediaType()), messagesMax)
	size := count*(messageCost+2*len(s.to.Key)) + min(count*len(in.headers), int(in.r.Server.Config.HTTP.MaxRequestSize))
	if schemas != nil {
		size += schemas.limit(len(in.body), count)
	}
	if err := in.r.ReserveGrowth(size - in.reserved); err != nil {
		return nil, err
	}
	in.reserved = max(in.reserved, size)
	if err = in.decode(s, in.body); err == nil && len(s.messages) == 0 {
		err = httpapi.Invalid("", "the body has no message")
	}
	in.r.HashesKeys = slices.ContainsFunc(s.messages, func(m outgoing) bool { return s.isHashed(&m) })
	return s, err
}

// mostMessages returns an upper bound of the messages in a body, without parsing it.
func mostMessages(body []byte, mediaType string) int {
	switch {
	case mediaType == jsonType:
		return 1 + bytes.Count(body, []byte("{"))
	case mediaType == csvType:
		return 1 + max(bytes.Count(body, []byte("\n")), bytes.Count(body, []byte("\r")))
	case isLines(mediaType):
		return 1 + bytes.Count(body, []byte("\n"))
	}
	return 1
}

// isLines recognises the common media types of JSON Lines. Under any other type, /payloads stores
// the whole body as one message.
func isLines(mediaType string) bool {
	_, subtype, _ := strings.Cut(mediaType, "/")
	return slices.Contains([]string{"ndjson", "jsonl", "jsonlines", "json-lines"}, strings.TrimPrefix(subtype, "x-"))
}

func sendPayloads(r *request) error {
	w := r.headers()
	in := sendInput{r: r, headers: w.Bytes, decode: func(s *sending, body []byte) error { return s.decodePayloads(r, body, w) }}
	return in.send()
}

// decodePayloads gives each message the headers of w.
func (s *sending) decodePayloads(r *request, body []byte, w record.Writer) (err error) {
	headers := len(w.Bytes)
	w.Key(s.to.Key)
	addEncoded := func(payload []byte) error {
		return s.add(outgoing{Message: galgo.Message{ID: randomID(), Payload: payload, UserHeaders: w.Bytes}})
	}
	add := func(text []byte) error {
		payload, err := s.schemas.Encode(text, w.Bytes[:headers], false, false)
		if err != nil {
			return err
		}
		return addEncoded(payload)
	}
	switch kind := r.MediaType(); {
	case len(body) == 0:
	case s.schemas.takesRows(kind):
		s.note, err = s.schemas.eachRow(body, addEncoded)
	case kind == jsonType || isLines(kind):
		err = s.eachValue(body, isLines(kind), add)
	case strings.HasPrefix(kind, "multipart/"):
		err = httpapi.Refuse(http.StatusUnsupportedMediaType, "the body is a form").Advise("send the payload itself, as curl --data-binary @FILE does")
	default:
		err = add(body)
	}
	if err != nil {
		return err
	}
	if limit := r.Server.Config.HTTP.MaxRequestSize; headers*len(s.messages) > int(limit) {
		return httpapi.Refuse(http.StatusRequestEntityTooLarge, "the headers of all messages are longer than http.max_request_size, %v", limit).Advise("send less at a time")
	}
	return nil
}

// headers returns the user headers given in the query, in the stored encoding.
func (r *request) headers() (w record.Writer) {
	for _, text := range r.query["header"] {
		h, err := messageline.ParseHeader(text)
		if err == nil {
			err = h.Store(&w)
		}
		if err != nil {
			r.refuse("header", "header %.100q: %v", text, err)
		}
	}
	return w
}

func sendMessages(r *request) error {
	kind := r.MediaType()
	if kind != jsonType && !isLines(kind) {
		return httpapi.Refuse(http.StatusUnsupportedMediaType, "the body has the type %q, want %s or %s", kind, jsonType, ndjsonType).Advise(toPayloads)
	}
	without := r.without()
	in := sendInput{r: r, decode: func(s *sending, body []byte) error {
		s.without = without
		return s.decodeMessages(body, kind)
	}}
	return in.send()
}

func (s *sending) decodeMessages(body []byte, kind string) error {
	s.lines = messageline.Reader{Buf: make([]byte, 0, len(body)), Key: s.to.Key}
	if s.schemas != nil {
		s.lines.Encoder = s.schemas
	}
	return s.eachValue(body, isLines(kind), func(value []byte) error {
		s.parser.ResetBytes(value)
		if kind == jsonType {
			return s.decodeAll()
		}
		return s.decodeMessage()
	})
}

type sentPart struct {
	Partition uint32 `json:"partition"`
	Offset    uint64 `json:"offset"`
	Count     int    `json:"count"`
}

func (r *request) store(s *sending) error {
	var out []sentPart
	var spread tombstoneSpread
	stored, err := r.Send(galgo.NamedID(r.path.Stream), galgo.NamedID(r.path.Topic), func(partitioner broker.Partitioner) (parts []httpapi.Part) {
		out = nil
		split := s.split(partitioner, nil)
		ids := slices.Sorted(maps.Keys(split))
		if spread = r.planTombstones(s, partitioner); spread.copies != nil {
			withCopies := s.split(partitioner, spread.copies)
			for _, id := range slices.Sorted(maps.Keys(withCopies)) { // They come last, so that the others keep their request numbers.
				if split[id] == nil {
					ids = append(ids, id)
				}
			}
			split = withCopies
		}
		if unplaced := partitioner.KeyHash.CheckPlaces(partitioner.Partitions); unplaced != nil && s.hashesValues() {
			spread.refusal = r.Refusal(galgo.CodeKeyMisplaced)
		}
		for _, id := range ids {
			messages, to := split[id], partitioningOf(r, id, partitioner)
			out = append(out, sentPart{Count: len(messages)})
			parts = append(parts, httpapi.Part{Partitioning: to, Position: func(i int) int { return s.positionOf(&messages[i]) }, Build: func() (batch.Batch, error) {
				if spread.refusal != nil {
					return nil, spread.refusal
				}
				if err := record.FitTimes(messages); err != nil {
					return nil, httpapi.Invalid("sent_at", "%v", err).Advise("send them in separate requests")
				}
				return batch.Append(make([]byte, 0, batch.Size(messages)), messages)
			}})
		}
		return parts
	})
	if err != nil {
		return err
	}
	for i, at := range stored {
		out[i].Partition, out[i].Offset = at.Partition, at.Base
	}
	response := map[string]any{"count": len(s.messages), "partitions": out}
	if note := cmp.Or(spread.note, s.note); note != "" {
		response["note"] = note
	}
	return r.JSON(http.StatusOK, response)
}

// isHashed reports whether the key of a message chooses its partition.
func (s *sending) isHashed(m *outgoing) bool {
	return cmp.Or(s.to.Kind, m.to.Kind) == galgo.PartitioningKey
}

// hashesValues leaves out tombstones, which find their keys under any partitioner.
func (s *sending) hashesValues() bool {
	return slices.ContainsFunc(s.messages, func(m outgoing) bool { return s.isHashed(&m) && !s.isHashedTombstone(&m) })
}

// positionOf returns the index of the first message of the request that has the same content.
func (s *sending) positionOf(m *galgo.Message) int {
	return slices.IndexFunc(s.messages, func(o outgoing) bool {
		return slices.Equal(o.Payload, m.Payload) && slices.Equal(o.UserHeaders, m.UserHeaders)
	})
}

const anyPartition = math.MaxUint32

// partitioningOf takes a key of the map that split returns.
func partitioningOf(r *request, id uint32, partitioner broker.Partitioner) galgo.Partitioning {
	if id == anyPartition {
		return galgo.Balanced()
	}
	if id >= partitioner.Partitions {
		r.SetPathValue("partition", fmt.Sprint(id)) // for the error response
	}
	return galgo.ToPartition(id)
}

// split groups the messages by partition. Messages without a partition join the first message that
// has one, so that no partition gets two batches.
func (s *sending) split(partitioner broker.Partitioner, copies map[*outgoing][]uint32) map[uint32][]galgo.Message {
	choose := func(to galgo.Partitioning, otherwise uint32) uint32 {
		if s.to.Kind != 0 {
			to = s.to
		}
		switch to.Kind {
		case galgo.PartitioningKey:
			return partitioner.Of(to.Key)
		case galgo.PartitioningPartition:
			return to.PartitionID
		}
		return otherwise
	}
	first := max(0, slices.IndexFunc(s.messages, func(m outgoing) bool { return m.to.Kind != 0 }))
	rest, now := choose(s.messages[first].to, anyPartition), uint64(time.Now().UnixMicro())
	split := map[uint32][]galgo.Message{rest: make([]galgo.Message, 0, len(s.messages))}
	for i := range s.messages {
		m := &s.messages[i]
		id := choose(m.to, rest)
		if !m.timed {
			m.Timestamp = now
		}
		split[id] = append(split[id], m.Message)
		for _, other := range copies[m] {
			if other != id {
				split[other] = append(split[other], m.Message)
			}
		}
	}
	return split
}
