package wire

import (
	"bufio"
	"bytes"
	"encoding/hex"
	"encoding/json"
	"errors"
	"io"
	"math"
	"os"
	"slices"
	"testing"

	"galgo"
	"galgo/internal/message/batch"
	"galgo/internal/message/codec"
	"galgo/internal/message/codec/codectest"
)

var requestCoders = []codectest.Coder{
	// A sign-in may also read as a token with the help of bytes behind its end.
	bytesOnly(codectest.Body("register", DecodeRegisterRequest, codectest.Prefix)),
	codectest.Body("snapshot", DecodeGetSnapshotRequest, codectest.Prefix),
	codectest.Body("transfer rate", DecodeTransferRate, codectest.Exact),
	codectest.Body("step down", DecodeStepDownRequest, codectest.Exact),
	codectest.Body("describe", DecodeDescribeOptionsRequest, codectest.Prefix),
	codectest.Body("attach session", DecodeSessionRef, codectest.Prefix),
	codectest.Body("client", DecodeGetClientRequest, codectest.Prefix),
	codectest.Body("create user", DecodeCreateUserRequest, codectest.Lenient),
	codectest.Body("permissions", DecodeUpdatePermissionsRequest, codectest.Lenient),
	codectest.Body("password", DecodeChangePasswordRequest, codectest.Prefix),
	codectest.Body("create token", DecodeCreateTokenRequest, codectest.Prefix),
	codectest.Body("create token of user", DecodeCreateUserTokenRequest, codectest.Prefix),
	codectest.Body("reset password", DecodeResetPasswordRequest, codectest.Prefix),
	codectest.Body("send", DecodeSendMessagesRequest, codectest.Exact),
	codectest.Body("poll", DecodePollMessagesRequest, codectest.Lenient),
	codectest.Body("bind", DecodeBindRequest, codectest.Prefix),
	codectest.Body("route", DecodeRouteRequest, codectest.Prefix),
	codectest.Body("deferred poll", DecodeDeferredPollRequest, codectest.Lenient),
	codectest.Body("fetch", DecodeFetchRequest, codectest.Lenient),
	codectest.Body("fetch of topics", DecodeFetchTopicsRequest, codectest.Lenient),
	codectest.Body("flush", DecodeFlushRequest, codectest.Lenient),
	codectest.Body("get offset", DecodeGetOffsetRequest, codectest.Lenient),
	codectest.Body("store offset", DecodeStoreOffsetRequest, codectest.Lenient),
	codectest.Body("delete offset", DecodeDeleteOffsetRequest, codectest.Lenient),
	codectest.Body("locate", DecodeLocateRequest, codectest.Lenient),
	codectest.Body("find suspects", DecodeSuspectsRequest, codectest.Lenient),
	codectest.Body("measure", DecodeMeasureRequest, codectest.Lenient),
	codectest.Body("open side", DecodeOpenSideRequest, codectest.Lenient),
	codectest.Body("barrier", DecodeBarrierRequest, codectest.Lenient),
}

var replyCoders = []codectest.Coder{
	codectest.Body("abilities", DecodeAbilities, codectest.Prefix),
	codectest.Body("register", DecodeRegisterReply, codectest.Exact),
	bytesOnly(codectest.Body("stats", DecodeStats, codectest.Exact)), // not every float equals itself
	codectest.Body("cluster", DecodeClusterMetadata, codectest.Exact),
	codectest.Body("all nodes", DecodeAllNodes, codectest.Exact),
	codectest.Body("routing", DecodeRouting, codectest.Exact),
	codectest.Body("route", DecodeRoute, codectest.Exact),
	codectest.Body("groups", DecodeNodeGroups, codectest.Exact),
	codectest.Body("stepped down", DecodeStepDownReply, codectest.Exact),
	codectest.Body("client", DecodeClientDetails, codectest.Exact),
	codectest.Body("token", DecodeCreatedToken, codectest.Exact),
	codectest.Body("offset", DecodeConsumerOffset, codectest.Exact),
	codectest.List("options", DecodeOptionDescriptions, AppendOptionDescriptions),
	codectest.List("clients", DecodeClients, AppendClients),
	codectest.List("tokens", DecodeTokens, AppendTokens),
	codectest.List("locations", DecodeLocations, AppendLocations),
	codectest.List("confirmations", DecodeSendConfirmations, func(b []byte, c []SendConfirmation) []byte { return AppendSendConfirmations(b, c...) }),
}

func bytesOnly(c codectest.Coder) codectest.Coder {
	c.BytesOnly = true
	return c
}

// addBodies seeds a fuzz target with the bodies of all vectors, for every coder.
func addBodies(f *testing.F, file string, coders []codectest.Coder) {
	data, err := os.ReadFile("testdata/" + file)
	if err != nil {
		f.Fatal(err)
	}
	lines := bufio.NewScanner(bytes.NewReader(data))
	lines.Buffer(nil, 1<<20)
	for lines.Scan() {
		var v vector
		if err := json.Unmarshal(lines.Bytes(), &v); err != nil {
			f.Fatal(err)
		}
		frame, err := hex.DecodeString(v.Hex)
		if err != nil {
			f.Fatal(err)
		}
		body := frame[HeaderSize:]
		codectest.Seed(f, coders, body)
		if len(body) > 4 {
			codectest.Seed(f, coders, body[4:]) // without a result section
		}
	}
}

func FuzzRequests(f *testing.F) {
	addBodies(f, "requests.jsonl", requestCoders)
	addBodies(f, "requests-0.12.jsonl", requestCoders)
	f.Fuzz(func(t *testing.T, index uint8, data []byte) {
		requestCoders[int(index)%len(requestCoders)].Check(t, data)
	})
}

func FuzzReplies(f *testing.F) {
	addBodies(f, "responses.jsonl", replyCoders)
	f.Fuzz(func(t *testing.T, index uint8, data []byte) {
		replyCoders[int(index)%len(replyCoders)].Check(t, data)
	})
}

// FuzzHeaders feeds one header to all decoders of frames. What decodes says the
// same after it was encoded.
func FuzzHeaders(f *testing.F) {
	for _, h := range [][]byte{
		(&RequestHeader{Size: HeaderSize, Operation: OperationNonReplicated, Command: 1}).Append(nil),
		(&ReplyHeader{Size: HeaderSize, Operation: OperationRegister}).Append(nil),
		(&EvictionHeader{Reason: EvictionIncompatibleProtocol}).Append(nil),
	} {
		f.Add(h)
		f.Add(append(h, 0, 0, 0, 0))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		if h, err := DecodeRequestHeader(b); err == nil {
			if h2, err := DecodeRequestHeader(h.Append(nil)); err != nil || h2 != h {
				t.Fatalf("request %+v becomes %+v, %v", h, h2, err)
			}
		}
		if h, err := DecodeReplyHeader(b); err == nil {
			if h2, err := DecodeReplyHeader(h.Append(nil)); err != nil || h2 != h {
				t.Fatalf("reply %+v becomes %+v, %v", h, h2, err)
			}
		}
		if h, err := DecodeEvictionHeader(b); err == nil {
			if h2, err := DecodeEvictionHeader(h.Append(nil)); err != nil || h2 != h {
				t.Fatalf("eviction %+v becomes %+v, %v", h, h2, err)
			}
		}
		if _, _, err := ParseReply(b); err != nil {
			if _, ok := galgo.CodeOf(err); !ok {
				t.Fatalf("error without a code: %v", err)
			}
		}
		limits := FrameLimits{SizeMax: 1 << 12, Allocate: func(n int) []byte {
			if n > 1<<12 {
				t.Fatalf("allocates %d bytes", n)
			}
			return make([]byte, n)
		}}
		frame, err := ReadFrame(bytes.NewReader(b), make([]byte, HeaderSize), limits)
		if err == nil && !bytes.HasPrefix(b, frame) || err != nil && !errors.Is(err, ErrHeader) && !errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
			t.Fatalf("frame %x, %v", frame, err)
		}
	})
}

// FuzzPoll reads any bytes as a poll.
func FuzzPoll(f *testing.F) {
	sent := sampleBatch(f)
	f.Add([]byte(sent))
	f.Add(PollPrefix{1, 2, 0}.Append(nil))
	f.Add(append(PollPrefix{1, 2, 2}.Append(nil), sent...))
	f.Add(append(PollPrefix{1, 2, 4}.Append(nil), slices.Concat(sent, sent)...))
	f.Fuzz(func(t *testing.T, data []byte) {
		if _, err := DecodePolledMessages(data); err != nil && !errors.Is(err, batch.ErrCorrupt) && !errors.Is(err, codec.ErrUndecodable) {
			t.Fatalf("poll: error of the wrong kind: %v", err)
		}
		if sections, batches, err := DecodeFetchSections(data); err == nil && !bytes.Equal(append(AppendFetchSections(nil, sections), batches...), data) {
			t.Fatalf("fetch: %+v encodes to other bytes", sections)
		}
		if _, _, err := DecodePollPrefix(data); err != nil && !errors.Is(err, codec.ErrUndecodable) {
			t.Fatalf("prefix: error of the wrong kind: %v", err)
		}
	})
}

// FuzzLogin reads any bytes as credentials.
func FuzzLogin(f *testing.F) {
	f.Add(unhex(f, "002c0000 0161 0162 0469676779 0469676779 00000000"))
	f.Fuzz(func(t *testing.T, data []byte) {
		version, rest, err := DecodeClientVersion(data)
		if err != nil {
			return
		}
		if version.Is012() {
			_, rest, _ = CutSecret(rest)
		}
		password, token := DecodeLogin(rest)
		_, err = DecodeRegisterRequest(data)
		if (err == nil) != (password != nil || token != nil) {
			t.Fatalf("password %v, token %v, %v", password, token, err)
		}
	})
}

func FuzzReceive(f *testing.F) {
	f.Add(goldenReceive)
	f.Add(goldenReceived)
	f.Fuzz(func(t *testing.T, body []byte) {
		if r, err := DecodeReceiveRequest(body); err == nil && !bytes.Equal(r.Append(nil), body) {
			t.Errorf("%+v has other bytes", r)
		}
		if r, batches, err := DecodeReceiveReply(body); err == nil && !bytes.Equal(append(r.Append(nil), batches...), body) {
			t.Errorf("%+v has other bytes", r)
		}
	})
}

func TestFuzzTargetsReachEveryDecoder(t *testing.T) { codectest.FuzzedDecoders(t, 40) }

func TestDecodersRefuseHugeCounts(t *testing.T) {
	codectest.RefuseHugeCounts(t, requestCoders)
	codectest.RefuseHugeCounts(t, replyCoders)
	body := le.AppendUint32(nil, math.MaxUint32)
	for _, decode := range []func([]byte) error{
		func(b []byte) error { _, err := DecodeSendConfirmations(b); return err },
		func(b []byte) error { _, err := DecodeOptionDescriptions(b); return err },
	} {
		if err := decode(body); !errors.Is(err, codec.ErrUndecodable) {
			t.Errorf("a count of 2^32-1: %v", err)
		}
	}
}
