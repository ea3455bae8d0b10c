package classic

import (
	"errors"
	"math"
	"testing"

	"galgo"
	"galgo/internal/message/codec/codectest"
	"galgo/internal/protocol/iggy/wire"
)

func TestRequestHeader(t *testing.T) {
	const lengthMax = 32 << 20
	for _, tt := range []struct {
		name    string
		length  uint32
		command wire.Command
		first   bool // four bytes are enough to see that it is a request
		ok      bool
	}{
		{"frame of the other dialect", 0, 0, false, false},
		{"no room for the command", 3, wire.CommandPing, false, false},
		{"no body", 4, wire.CommandPing, true, true},
		{"largest body", 4 + BodyMax, wire.CommandGetStream, true, true},
		{"body too big", 5 + BodyMax, wire.CommandGetStream, true, false},
		{"unknown command with too much", 5 + BodyMax, 4711, true, false},
		{"send of more", 5 + BodyMax, wire.CommandSendMessages, true, true},
		{"largest send", lengthMax, wire.CommandSendMessages, true, true},
		{"send too big", lengthMax + 1, wire.CommandSendMessages, false, false},
		{"length of 2^32-1", math.MaxUint32, wire.CommandSendMessages, false, false},
	} {
		b := le.AppendUint32(le.AppendUint32(nil, tt.length), uint32(tt.command))
		if got := IsRequest([4]byte(b), lengthMax); got != tt.first {
			t.Errorf("%s: taken for a request: %t", tt.name, got)
		}
		h, err := DecodeRequestHeader([RequestHeaderSize]byte(b), lengthMax)
		if want := (RequestHeader{tt.command, int(tt.length) - 4}); tt.ok && (err != nil || h != want) {
			t.Errorf("%s: got %+v, %v, want %+v", tt.name, h, err, want)
		}
		if !tt.ok && !errors.Is(err, &galgo.Error{Code: galgo.CodeInvalidCommand}) {
			t.Errorf("%s: got %+v, %v, want an error", tt.name, h, err)
		}
	}
}

// TestRepliesFollowEachOther: a buffer may hold several.
func TestRepliesFollowEachOther(t *testing.T) {
	b := AppendReply(nil, G7, nil)
	b = AppendError(b, StatusOf(galgo.CodeStreamIDNotFound))
	b = AppendReply(b, G7, LoggedIn{5})
	b, _, _ = AppendPoll(b, G7, &Polled{}, 0)
	codectest.Diff(t, "replies", b, codectest.Unhex(t, `00000000 00000000  f1030000 00000000  00000000 04000000 05000000
		00000000 10000000 00000000 0000000000000000 00000000`))
}

// TestNoReplyOfOneByte: clients would leave the byte unread and lose the next response.
func TestNoReplyOfOneByte(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("a body of one byte was written")
		}
	}()
	AppendReply(nil, G7, Archive{1})
}

func TestStatusOf(t *testing.T) {
	for code, want := range map[galgo.Code]Status{
		galgo.CodeOK:                             0,
		galgo.CodeError:                          StatusError,
		galgo.CodeInvalidCommand:                 3,
		galgo.CodeResourceNotFound:               20,
		galgo.CodeUnauthenticated:                StatusUnauthenticated,
		galgo.CodeStaleClient:                    StatusStaleClient,
		galgo.CodePersonalAccessTokenExpired:     54,
		galgo.CodeTopicIDNotFound:                2010,
		galgo.CodeInvalidOffset:                  4100,
		galgo.CodeConsumerGroupMemberNotFound:    5006,
		galgo.CodeSnapshotFileCompletionFailed:   9000,
		galgo.CodeTransientNotAccepted:           StatusDisconnected,
		galgo.CodeTransientNotCommitted:          StatusError,
		galgo.CodeRequestAlreadyApplied:          StatusError,
		galgo.CodeTooManyStreams:                 StatusError,
		galgo.CodeTooManyTopics:                  StatusError,
		galgo.CodePartitionIDSpaceExhausted:      StatusError,
		galgo.CodeTooManyConsumerOffsets:         StatusError,
		galgo.CodeInvalidOptionValue:             StatusError,
		galgo.CodeConsumerGroupPartitionNotOwned: StatusError,
		galgo.CodeIncompatibleProtocolVersion:    StatusError,
		math.MaxUint32:                           StatusError,
	} {
		if got := StatusOf(code); got != want {
			t.Errorf("%s travels as %d, want %d", code, got, want)
		}
	}
}

// TestNothingIsSentAgain: clients retry after these statuses, so only codes that mean "no effect"
// may map to them.
func TestNothingIsSentAgain(t *testing.T) {
	repeated := map[Status]bool{8: true, 9: true, 30: true, 31: true, 40: true, 61: true, 304: true}
	harmless := map[galgo.Code]bool{galgo.CodeTransientNotAccepted: true, galgo.CodeStaleClient: true, galgo.CodeUnauthenticated: true}
	for code := range galgo.Code(20_000) {
		if s := StatusOf(code); repeated[s] && !harmless[code] {
			t.Errorf("%s travels as %d, after which clients repeat the request", code, s)
		}
	}
}
