package wire

import (
	"bytes"
	"testing"

	"galgo"
)

func dirty(n int) []byte { return bytes.Repeat([]byte{0xee}, n) }

// TestEncodersOverwriteOldBytes: buffers are used again, and what they held before
// must not reach the wire.
func TestEncodersOverwriteOldBytes(t *testing.T) {
	request := RequestHeader{Size: HeaderSize, Operation: OperationCreateStream, Request: 1}
	reply := ReplyHeader{Size: HeaderSize, Operation: OperationCreateStream}
	eviction := Eviction(galgo.ClientID{1}, EvictionStaleClient)
	for name, c := range map[string]struct {
		put   func([]byte)
		clean []byte
	}{
		"request":  {request.Put, request.Append(nil)},
		"reply":    {reply.Put, reply.Append(nil)},
		"eviction": {eviction.Put, eviction.Append(nil)},
	} {
		b := dirty(HeaderSize)
		c.put(b)
		diff(t, name, b, c.clean)
	}
	diff(t, "appended", request.Append(dirty(HeaderSize)[:0]), request.Append(nil))
}

func TestNames(t *testing.T) {
	for got, want := range map[string]string{
		CommandPing.String(): "ping", Command(7).String(): "command 7", OperationRegister.String(): "register",
		OperationNonReplicated.String(): "non_replicated", OperationLogout.String(): "logout",
		OperationCreateTopic.String(): "topic.create", Operation(99).String(): "operation 99",
		OperationSendMessages.String(): "message.send", EvictionNoSession.String(): "no session",
		EvictionReason(99).String(): "eviction reason 99", TransportWebSocket.String(): "websocket",
		VersionCurrent.String(): "0.11.0",
	} {
		if got != want {
			t.Errorf("shown as %q, want %q", got, want)
		}
	}
	if Semver(0, 9, 0) != 9000 || Semver(1, 2, 3) != 1002003 {
		t.Errorf("semver %d, %d", Semver(0, 9, 0), Semver(1, 2, 3))
	}
}
