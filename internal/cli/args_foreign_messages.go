package cli

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"time"
	"unicode/utf8"

	"galgo/internal/message/jsonscan"
)

// foreignMessage has the members that rpk topic consume and kcat -J print.
type foreignMessage struct {
	Topic     string
	Partition *uint32
	Offset    uint64
	Key       *string
	Headers   json.RawMessage

	// rpk
	Value     *string
	Timestamp *int64

	// kcat
	Payload *string
	TS      *int64
	TSType  string
	Broker  int32
}

type foreignHeader struct {
	Key   *string `json:"key"`
	Value *string `json:"value"`
}

// translateMessage returns a message of rpk or kcat as a message line, and nil for any other text.
func translateMessage(text []byte) ([]byte, error) {
	var has map[string]json.RawMessage
	if json.Unmarshal(text, &has) != nil || has["topic"] == nil || has["partition"] == nil || has["offset"] == nil {
		return nil, nil
	}
	isRpk := has["timestamp"] != nil && has["timestamp"][0] != '"' && has["payload"] == nil
	if !isRpk && (has["payload"] == nil || has["key"] == nil) {
		return nil, nil
	}
	// rpk writes this escape for a byte that is not UTF-8, and the character itself as it is.
	lossy := isRpk && bytes.Contains(bytes.ReplaceAll(text, []byte(`\\`), nil), []byte(`\ufffd`))
	if lossy || !utf8.Valid(text) || jsonscan.HasHalfPair(text) {
		return nil, errors.New("the message has binary data, which the JSON of rpk and kcat does not preserve; copy the topic with a Kafka client")
	}
	var m foreignMessage
	d := json.NewDecoder(bytes.NewReader(text))
	d.DisallowUnknownFields()
	if err := d.Decode(&m); err != nil {
		return nil, fmt.Errorf("want a whole message as rpk or kcat -J prints it, without --meta-only and without decoding: %w", err)
	}
	headers, err := m.headers()
	if err != nil {
		return nil, err
	}
	value := cmp.Or(m.Value, m.Payload)
	line := map[string]any{"partition": m.Partition, "offset": m.Offset, "text": value, "tombstone": value == nil, "headers": headers, "key": nil}
	if m.Key != nil {
		line["key_base64"] = []byte(*m.Key)
	}
	if ms := cmp.Or(m.Timestamp, m.TS); ms != nil && *ms > 0 {
		line["sent_at"] = time.UnixMilli(*ms).UTC()
	}
	return json.Marshal(line)
}

// headers reads rpk's list of objects, or kcat's list in which names and values alternate.
func (m *foreignMessage) headers() (all []foreignHeader, _ error) {
	var flat []*string
	if json.Unmarshal(m.Headers, &flat) == nil && len(flat)%2 == 0 {
		for ; len(flat) > 0; flat = flat[2:] {
			all = append(all, foreignHeader{flat[0], flat[1]})
		}
	} else if m.Headers != nil && json.Unmarshal(m.Headers, &all) != nil {
		return nil, errors.New(`"headers": want a list such as ["a", "1"] or [{"key": "a", "value": "1"}]`)
	}
	return all, nil
}
