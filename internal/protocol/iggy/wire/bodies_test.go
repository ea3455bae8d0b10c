package wire

import (
	"errors"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/schema"
)

// TestUndecodableBodies goes through the rules of the values that requests are made of, each
// in a body that is right but for one thing.
func TestUndecodableBodies(t *testing.T) {
	const stream, topic = "010401000000", "010402000000"
	const consumer = "01" + "010403000000"
	const partition = "0100000000"
	poll := func(consumer, partition, strategy string) string {
		return consumer + stream + topic + partition + strategy + "0a000000" + "01"
	}
	send := func(partitioning string, count string) string {
		target := stream + topic + partitioning + count
		return hexU32(len(target)/2) + target
	}
	for _, c := range []struct {
		name   string
		decode func([]byte) (schema.Body, error)
		body   string
		ok     bool
	}{
		{"poll", as(DecodePollMessagesRequest), poll(consumer, partition, "050000000000000000"), true},
		{"partition flag 0", as(DecodePollMessagesRequest), poll(consumer, "0007000000", "050000000000000000"), true},
		{"partition flag 2", as(DecodePollMessagesRequest), poll(consumer, "0207000000", "050000000000000000"), true},
		{"consumer of kind 0", as(DecodePollMessagesRequest), poll("00010403000000", partition, "050000000000000000"), false},
		{"consumer of kind 4", as(DecodePollMessagesRequest), poll("04010403000000", partition, "050000000000000000"), false},
		{"strategy of kind 0", as(DecodePollMessagesRequest), poll(consumer, partition, "000000000000000000"), false},
		{"strategy of kind 6", as(DecodePollMessagesRequest), poll(consumer, partition, "060000000000000000"), false},
		{"poll cut by a byte", as(DecodePollMessagesRequest), strings.TrimSuffix(poll(consumer, partition, "050000000000000000"), "01"), false},

		{"ack 0", as(DecodeDeleteOffsetRequest), consumer + stream + topic + partition + "00", true},
		{"ack 1", as(DecodeDeleteOffsetRequest), consumer + stream + topic + partition + "01", true},
		{"ack 2", as(DecodeDeleteOffsetRequest), consumer + stream + topic + partition + "02", false},
		{"ack 2 in a store", as(DecodeStoreOffsetRequest), consumer + stream + topic + partition + "0000000000000000" + "02", false},

		{"balanced", as(DecodeSendMessagesRequest), send("0100", "01000000"), true},
		{"partition", as(DecodeSendMessagesRequest), send("020401000000", "01000000"), true},
		{"key", as(DecodeSendMessagesRequest), send("0301ff", "01000000"), true},
		{"partitioning of kind 0", as(DecodeSendMessagesRequest), send("0000", "01000000"), false},
		{"partitioning of kind 4", as(DecodeSendMessagesRequest), send("0401ff", "01000000"), false},
		{"balanced with a value", as(DecodeSendMessagesRequest), send("0101ff", "01000000"), false},
		{"partition of 3 bytes", as(DecodeSendMessagesRequest), send("0203010000", "01000000"), false},
		{"partition of 5 bytes", as(DecodeSendMessagesRequest), send("02050100000000", "01000000"), false},
		{"empty key", as(DecodeSendMessagesRequest), send("0300", "01000000"), false},
		{"metadata one byte longer", as(DecodeSendMessagesRequest), send("0100", "01000000ff"), false},
		{"metadata one byte shorter", as(DecodeSendMessagesRequest), send("0100", "010000"), false},
		{"metadata past the end", as(DecodeSendMessagesRequest), "ffffffff" + stream, false},

		{"snapshot of nothing", as(DecodeGetSnapshotRequest), "0100", true},
		{"snapshot of all", as(DecodeGetSnapshotRequest), "060164", true},
		{"snapshot of all and more", as(DecodeGetSnapshotRequest), "06026401", false},
		{"snapshot of type 7", as(DecodeGetSnapshotRequest), "010107", false},
		{"snapshot of type 0", as(DecodeGetSnapshotRequest), "010100", false},
		{"compression 0", as(DecodeGetSnapshotRequest), "0000", false},
		{"compression 7", as(DecodeGetSnapshotRequest), "0700", false},
		{"scope 0", as(DecodeDescribeOptionsRequest), "00", false},
		{"scope 4", as(DecodeDescribeOptionsRequest), "04", false},

		{"user without permissions", as(DecodeCreateUserRequest), "0161" + "00" + "01" + "00", true},
		{"status 9", as(DecodeCreateUserRequest), "0161" + "00" + "09" + "00", true},
		{"permissions shorter than they say", as(DecodeUpdatePermissionsRequest), stream + "01" + "0c000000" + strings.Repeat("00", 12), false},
		{"permissions longer than they say", as(DecodeUpdatePermissionsRequest), stream + "01" + "0a000000" + strings.Repeat("00", 11), false},
		{"permissions flag 2", as(DecodeUpdatePermissionsRequest), stream + "02", true},
	} {
		got, err := c.decode(unhex(t, c.body))
		if c.ok != (err == nil) || err != nil && !errors.Is(err, codec.ErrUndecodable) {
			t.Errorf("%s: %+v, %v", c.name, got, err)
		}
	}
}

func hexU32(n int) string {
	const digits = "0123456789abcdef"
	return string([]byte{digits[n>>4&15], digits[n&15]}) + "000000"
}

// TestLoginForms: an empty password reads as a token too, and what is in neither
// form is refused.
func TestLoginForms(t *testing.T) {
	const version = "002c0000 0161 0162"
	for _, c := range []struct {
		name, rest      string
		password, token bool
	}{
		{"password", "0469676779 0469676779 00000000", true, false},
		{"empty password", "0469676779 00 00000000", true, true},
		{"token", "03746f6b 00000000", false, true},
		{"empty token", "00 00000000", false, true},
		{"context", "03746f6b 02000000 6869", false, true},
		{"context cut", "03746f6b 03000000 6869", false, false},
		{"nothing", "", false, false},
		{"bytes behind", "0469676779 0469676779 00000000 ffff", true, false},
		{"not UTF-8", "02ffff 02ffff 00000000", false, false},
	} {
		r, err := DecodeRegisterRequest(unhex(t, version+c.rest))
		if (err == nil) != (c.password || c.token) || (r.Password != nil) != c.password || (r.Token != nil) != c.token {
			t.Errorf("%s: %+v, %v", c.name, r, err)
		}
	}
	for name, body := range map[string]string{"empty": "", "version alone": "002c0000", "empty SDK name": "002c0000 00 0162 0469676779"} {
		if _, _, err := DecodeClientVersion(unhex(t, body)); !errors.Is(err, codec.ErrUndecodable) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// TestReplyDecodersRefuse checks counts that exceed the body, and trailing bytes.
func TestReplyDecodersRefuse(t *testing.T) {
	counts := map[string][]byte{
		"memberships of a client": ClientInfo{GroupsCount: 1<<32 - 1}.append(nil),
		"session of 0":            RegisterReply{ServerVersion: "v"}.Append(nil),
		"role 2":                  ClusterMetadata{Nodes: []ClusterNode{{Role: 2}}}.Append(nil),
		"status 5":                ClusterMetadata{Nodes: []ClusterNode{{Status: 5}}}.Append(nil),
		"65 nodes":                ClusterMetadata{Nodes: make([]ClusterNode, 65)}.Append(nil),
	}
	decoders := map[string]func([]byte) error{
		"memberships of a client": func(b []byte) error { _, err := DecodeClientDetails(b); return err },
		"session of 0":            func(b []byte) error { _, err := DecodeRegisterReply(b); return err },
		"role 2":                  func(b []byte) error { _, err := DecodeClusterMetadata(b); return err },
		"status 5":                func(b []byte) error { _, err := DecodeClusterMetadata(b); return err },
		"65 nodes":                func(b []byte) error { _, err := DecodeClusterMetadata(b); return err },
	}
	for name, body := range counts {
		if err := decoders[name](body); !errors.Is(err, codec.ErrUndecodable) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for _, c := range replyCoders {
		v, err := c.Decode(unhex(t, "00000000"))
		if err == nil {
			if _, err := c.Decode(append(c.Encode(v), 0xff)); err == nil {
				t.Errorf("%s: a byte behind the end is taken", c.Name)
			}
		}
	}
}

func TestDescribeOptions(t *testing.T) {
	got, all := DescribeOptions(galgo.ScopeTopic), galgo.TopicOptionCatalogue()
	if len(got) != len(all) || got[0].Key != galgo.OptionCompressionAlgorithm || got[1].Key != galgo.OptionMessageExpiry {
		t.Errorf("described: %v", got)
	}
	if got := DescribeOptions(galgo.ScopeStream); len(got) != 0 {
		t.Errorf("streams have options: %v", got)
	}
}
