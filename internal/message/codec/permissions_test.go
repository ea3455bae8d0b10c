package codec_test

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/message/codec/codectest"
)

func TestPermissionsEncoding(t *testing.T) {
	codectest.Diff(t, "no rights", codec.AppendPermissions(nil, galgo.Permissions{}), make([]byte, 11))
	codectest.Diff(t, "all rights", codec.AppendPermissions(nil, galgo.AllPermissions()), codectest.Unhex(t, strings.Repeat("01", 10)+"00"))
	p := galgo.Permissions{Streams: []galgo.StreamPermissions{
		{StreamID: 9, SendMessages: true},
		{StreamID: 7, Topics: []galgo.TopicPermissions{{TopicID: 4, ReadTopic: true}, {TopicID: 3, PollMessages: true}}},
	}}
	b := codec.AppendPermissions(nil, p)
	if want := 11 + 12 + 12 + 2*9; len(b) != want {
		t.Errorf("%d bytes, want %d", len(b), want)
	}
	got, err := codec.DecodePermissions(b)
	if err != nil || !reflect.DeepEqual(got, p) {
		t.Errorf("decoded %+v, %v, want %+v in the same order", got, err, p)
	}
	p.Streams[1].StreamID = 9
	if _, err := codec.DecodePermissions(codec.AppendPermissions(nil, p)); !errors.Is(err, codec.ErrUndecodable) {
		t.Errorf("a stream twice: %v", err)
	}
	p.Streams[1].StreamID, p.Streams[1].Topics[1].TopicID = 7, 4
	if _, err := codec.DecodePermissions(codec.AppendPermissions(nil, p)); !errors.Is(err, codec.ErrUndecodable) {
		t.Errorf("a topic twice: %v", err)
	}
	if _, err := codec.DecodePermissions(append(b, 0)); !errors.Is(err, codec.ErrUndecodable) {
		t.Errorf("a byte behind: %v", err)
	}
}

// Permissions longer than PermissionsMax are refused by their length, before they are decoded.
func TestPermissionsAreBounded(t *testing.T) {
	p := &galgo.Permissions{Streams: make([]galgo.StreamPermissions, (codec.PermissionsMax-11)/12)}
	for n := range p.Streams {
		p.Streams[n].StreamID = uint32(n)
	}
	read := func() error {
		c := codec.NewReader("test", codec.AppendFlaggedPermissions(nil, p))
		c.Permissions()
		return c.End()
	}
	if err := read(); err != nil || codec.PermissionsSize(p) > codec.PermissionsMax {
		t.Errorf("%d bytes: %v", codec.PermissionsSize(p), err)
	}
	p.Streams = append(p.Streams, galgo.StreamPermissions{StreamID: 1 << 20})
	if err := read(); err == nil {
		t.Errorf("%d bytes decode, limit %d", codec.PermissionsSize(p), codec.PermissionsMax)
	}
}
