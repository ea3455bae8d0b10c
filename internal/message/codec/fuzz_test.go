package codec_test

import (
	"testing"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/message/codec/codectest"
)

var coders = []codectest.Coder{
	{Name: "permissions", Decode: codectest.Any(codec.DecodePermissions),
		Encode: func(v any) []byte { return codec.AppendPermissions(nil, v.(galgo.Permissions)) }, Rule: codectest.Lenient},
	codectest.List("user headers", codec.DecodeUserHeaders, appendEntries),
	codectest.List("options block", func(b []byte) ([]galgo.Header, error) { return codec.Options(b).Entries() }, appendEntries),
}

func appendEntries(b []byte, entries []galgo.Header) []byte {
	for _, e := range entries {
		b = codec.AppendField(codec.AppendField(b, e.Key), e.Value)
	}
	return b
}

// FuzzValues feeds any bytes to the decoder at an index.
func FuzzValues(f *testing.F) {
	p := galgo.AllPermissions()
	codectest.Seed(f, coders, codec.AppendPermissions(nil, p))
	p.Streams = []galgo.StreamPermissions{{StreamID: 7, Topics: []galgo.TopicPermissions{{TopicID: 4, ReadTopic: true}, {TopicID: 3}}}, {StreamID: 9}}
	codectest.Seed(f, coders, codec.AppendPermissions(nil, p))
	codectest.Seed(f, coders, codectest.Options(f,
		codectest.Option("k", galgo.Uint32Value(7)), codectest.Option("durability", galgo.StringValue("persisted"))))
	codectest.Seed(f, coders, codectest.Unhex(f, "01 01000000 ff 01 01000000 ff")) // headers alone have keys of any kind
	codectest.Seed(f, coders, nil)
	f.Fuzz(func(t *testing.T, index uint8, data []byte) { coders[int(index)%len(coders)].Check(t, data) })
}

func TestFuzzTargetsReachEveryDecoder(t *testing.T) { codectest.FuzzedDecoders(t, 2) }

func TestDecodersRefuseHugeCounts(t *testing.T) { codectest.RefuseHugeCounts(t, coders) }
