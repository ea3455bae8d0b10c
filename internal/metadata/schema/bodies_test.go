package schema

import (
	"encoding/hex"
	"errors"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/message/codec/codectest"
)

var (
	unhex, diff, must = codectest.Unhex, codectest.Diff, codectest.Must
	option, block     = codectest.Option, codectest.Options
)

// TestUndecodableRequests goes through the rules of identifiers and names, each in a
// body that is right but for one thing.
func TestUndecodableRequests(t *testing.T) {
	const stream = "010401000000"
	for _, c := range []struct {
		name   string
		decode func([]byte) (any, error)
		body   string
		ok     bool
	}{
		{"numeric identifier", codectest.Any(DecodeStreamRequest), stream, true},
		{"named identifier", codectest.Any(DecodeStreamRequest), "020161", true},
		{"name of 255 bytes", codectest.Any(DecodeStreamRequest), "02ff" + strings.Repeat("61", 255), true},
		{"bytes behind the last field", codectest.Any(DecodeStreamRequest), stream + "ffffffff", true},
		{"empty body", codectest.Any(DecodeStreamRequest), "", false},
		{"identifier of kind 0", codectest.Any(DecodeStreamRequest), "000401000000", false},
		{"identifier of kind 3", codectest.Any(DecodeStreamRequest), "030401000000", false},
		{"numeric identifier of 3 bytes", codectest.Any(DecodeStreamRequest), "0103010000", false},
		{"numeric identifier of 8 bytes", codectest.Any(DecodeStreamRequest), "01080100000000000000", false},
		{"named identifier of 0 bytes", codectest.Any(DecodeStreamRequest), "0200", false},
		{"named identifier cut", codectest.Any(DecodeStreamRequest), "020261", false},
		{"named identifier, not UTF-8", codectest.Any(DecodeStreamRequest), "0201ff", false},
		{"empty name", codectest.Any(DecodeCreateStreamRequest), "00", false},
	} {
		got, err := c.decode(unhex(t, c.body))
		if c.ok != (err == nil) || err != nil && !errors.Is(err, codec.ErrUndecodable) {
			t.Errorf("%s: %+v, %v", c.name, got, err)
		}
	}
}

// TestRequestsRefuseOptions: what ends in options ends in a block that is well formed. The codec's own
// tests go through what that means.
func TestRequestsRefuseOptions(t *testing.T) {
	one := block(t, option("k", galgo.StringValue("v")))
	id, name := galgo.NumericID(1), "u"
	for _, c := range []struct {
		body   Body
		decode func([]byte) (any, error)
	}{
		{CreateStreamRequest{Name: "s"}, codectest.Any(DecodeCreateStreamRequest)},
		{UpdateStreamRequest{Stream: id, Name: "s"}, codectest.Any(DecodeUpdateStreamRequest)},
		{CreateTopicRequest{Stream: id, Name: "t"}, codectest.Any(DecodeCreateTopicRequest)},
		{UpdateTopicRequest{Stream: id, Topic: id, Name: "t"}, codectest.Any(DecodeUpdateTopicRequest)},
		{UpdateUserRequest{User: id, Username: &name}, codectest.Any(DecodeUpdateUserRequest)},
	} {
		for what, options := range map[string]struct {
			block codec.Options
			ok    bool
		}{
			"no options": {nil, true}, "one option": {one, true}, "an option twice": {slices.Concat(one, one), false},
			"a cut option": {one[:len(one)-1], false}, "a byte behind": {slices.Concat(one, codec.Options{2}), false},
		} {
			_, err := c.decode(append(c.body.Append(nil), options.block...))
			if options.ok != (err == nil) || err != nil && !errors.Is(err, codec.ErrUndecodable) {
				t.Errorf("%T with %s: %v", c.body, what, err)
			}
		}
	}
}

// TestUserDetailsWithoutPermissions: absence is four zero bytes, presence one byte
// and a length.
func TestUserDetailsWithoutPermissions(t *testing.T) {
	user := UserDetails{UserInfo: UserInfo{ID: 1, Status: galgo.UserActive, Username: "user"}}
	b := user.Append(nil)
	if !codec.AllZero(b[len(b)-4:]) {
		t.Errorf("user without permissions: %x", b)
	}
	b[len(b)-1] = 1
	if _, err := DecodeUserDetails(b); !errors.Is(err, codec.ErrUndecodable) {
		t.Errorf("absence that is not zero: %v", err)
	}
	user.Permissions = &galgo.Permissions{}
	with := user.Append(nil)
	diff(t, "permissions", with[len(b)-4:], append([]byte{1, 11, 0, 0, 0}, make([]byte, 11)...))
}

// TestErrorsName: an error tells body, field and place, without the source.
func TestErrorsName(t *testing.T) {
	_, err := DecodePartitionsRequest(unhex(t, "010401000000 010402000000 0100"))
	if got, want := err.Error(), "partitions: count at byte 12: needs 4 bytes, 2 are left"; got != want {
		t.Errorf("error %q, want %q", got, want)
	}
	_, err = DecodeTopicDetails(nil)
	if got, want := err.Error(), "topic: topic id at byte 0: needs 4 bytes, 0 are left"; got != want {
		t.Errorf("error %q, want %q", got, want)
	}
}

// TestResponseDecodersRefuse what a count promises and the bytes do not hold, and
// bytes behind the end.
func TestResponseDecodersRefuse(t *testing.T) {
	for name, c := range map[string]struct {
		body   []byte
		decode func([]byte) (any, error)
	}{
		"topics of a stream":    {StreamInfo{Name: "s", TopicsCount: 1}.Append(nil), codectest.Any(DecodeStreamDetails)},
		"partitions of a topic": {TopicInfo{Name: "t", PartitionsCount: 1 << 31}.Append(nil), codectest.Any(DecodeTopicDetails)},
		"members of a group":    {GroupInfo{Name: "g", MembersCount: 1}.append(nil), codectest.Any(DecodeConsumerGroupDetails)},
	} {
		if _, err := c.decode(c.body); !errors.Is(err, codec.ErrUndecodable) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, c := range answerCoders {
		taken := 0
		for _, body := range answers(t) {
			if _, err := c.Decode(body); err != nil {
				continue
			}
			taken++
			if _, err := c.Decode(slices.Concat(body, []byte{0xff})); err == nil {
				t.Errorf("%s: a byte behind the end of %x is taken", c.Name, body)
			}
		}
		if taken == 0 {
			t.Errorf("%s: no answer decodes", c.Name)
		}
	}
}

func TestGroupAssignmentBytes(t *testing.T) {
	diff(t, "sync", GroupAssignment{2, []uint32{0, 2}}.Append(nil), unhex(t, "0200000000000000 02000000 00000000 02000000"))
}

func TestSplitResult(t *testing.T) {
	for _, c := range []struct {
		name, body string
		code       galgo.Code
		payload    string
		bad        bool
	}{
		{name: "success", body: "00000000"},
		{name: "success with payload", body: "00000000 0102", payload: "0102"},
		{name: "rejection", body: "01000000 00000000 f4030000", code: galgo.CodeStreamNameAlreadyExists},
		{name: "the first of two counts", body: "02000000 00000000 f4030000 01000000 da070000", code: galgo.CodeStreamNameAlreadyExists},
		{name: "empty", body: "", bad: true},
		{name: "cut in the count", body: "000000", bad: true},
		{name: "cut in the entry", body: "01000000 00000000", bad: true},
		{name: "count without entries", body: "ffffffff 00000000 f4030000", bad: true},
		{name: "rejection with success", body: "01000000 00000000 00000000", bad: true},
	} {
		code, payload, err := SplitResult(unhex(t, c.body))
		if c.bad {
			if !errors.Is(err, codec.ErrUndecodable) {
				t.Errorf("%s: %v, want ErrUndecodable", c.name, err)
			}
			continue
		}
		if err != nil || code != c.code || hex.EncodeToString(payload) != c.payload {
			t.Errorf("%s: %s, %x, %v, want %s, %s", c.name, code, payload, err, c.code, c.payload)
		}
	}
}
