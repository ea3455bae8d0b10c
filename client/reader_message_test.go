package client

import (
	"bytes"
	"testing"

	"galgo"
	"galgo/client/clienttest"
	"galgo/internal/protocol/iggy/wire"
)

// scriptFetches makes a server offer a topic of one partition, whose batches are those of a poll with one message.
func scriptFetches(s *clienttest.Server, polled []byte) {
	batches := polled[wire.PollPrefixSize:]
	s.Script(wire.CommandFindTopic, clienttest.OK([]byte(`{"name":"orders.events","stream":"orders","topic":"events","partitions":1}`)))
	s.Script(wire.CommandLocate, clienttest.OK(wire.AppendLocations(nil, []wire.Location{{Incarnation: 1, End: 1, Commit: wire.NoCommit}})))
	sections := wire.AppendFetchSections(nil, []wire.FetchSection{{Count: 1, NextOffset: 1, Bytes: uint32(len(batches))}})
	s.Script(wire.CommandFetch, clienttest.OK(append(sections, batches...)))
}

func TestAReaderGivesTheStoredMessageAndVerifiesIt(t *testing.T) {
	for _, received := range []string{"hello", "jello"} {
		bubble(t, func(t *testing.T, s *clienttest.Server, c *Client) {
			scriptFetches(s, bytes.Replace(poll(0, "hello"), []byte("hello"), []byte(received), 1))
			r, err := NewReader(c, ReaderConfig{Topics: []string{"orders.events"}, End: End(), VerifyChecksums: true})
			if err != nil {
				t.Fatal(err)
			}
			defer r.Close(t.Context())
			_, err = r.Next(t.Context())
			if (err == nil) != (received == "hello") {
				t.Fatalf("%s was sent as hello, and the error is %v", received, err)
			}
			m := r.Message()
			if err == nil && (m.ID != galgo.MessageID{1} || m.Timestamp != 1 || string(m.Payload) != "hello") {
				t.Errorf("the stored message is %+v", m)
			}
		})
	}
}
