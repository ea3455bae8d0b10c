package codec_test

import (
	"errors"
	"testing"

	"galgo/internal/message/codec"
	"galgo/internal/message/codec/codectest"
)

// TestReaderStaysFailed: after the first failure nothing is read any more, however
// short it is, and the first reason is the one that is told.
func TestReaderStaysFailed(t *testing.T) {
	c := codec.NewReader("test", []byte{1, 2, 3})
	if c.Uint32("first") != 0 || c.Uint8("second") != 0 || c.Uint16("third") != 0 || c.String8("fourth") != "" || c.Rest() != nil {
		t.Error("a reader reads on after it failed")
	}
	var fault *codec.DecodeError
	if err := c.End(); !errors.As(err, &fault) || fault.Field != "first" {
		t.Errorf("error %v, want one about the first field", err)
	}
}

func TestOptionalPartition(t *testing.T) {
	for body, want := range map[string]codec.OptionalPartition{
		"0107000000": codec.Partition(7), "0007000000": {}, "0207000000": {}, "0100000000": codec.Partition(0),
	} {
		c := codec.NewReader("test", codectest.Unhex(t, body))
		if got := c.OptionalPartition(); got != want || c.Err() != nil {
			t.Errorf("%s is %+v, %v, want %+v", body, got, c.Err(), want)
		}
	}
	codectest.Diff(t, "absent", codec.AppendOptionalPartition(nil, codec.OptionalPartition{ID: 7}), codectest.Unhex(t, "0000000000"))
}
