package iggyapi

import (
	"github.com/go-faster/jx"

	"galgo"
	"galgo/internal/message/codec"
)

// readHeaders reads user headers in any of the three forms that headerForms describes.
func (s *sendDecoder) readHeaders(d *jx.Decoder) (err error) {
	before := len(s.headers)
	switch d.Next() {
	case jx.String:
		s.headers, err = s.appendBase64(s.headers, d)
	case jx.Object:
		err = d.ObjBytes(s.readNamedHeader)
	default:
		err = d.Arr(s.readListedHeader)
	}
	switch n := len(s.headers); {
	case err != nil:
		return err
	case before > 0 && n > before:
		return errTwice
	case n > codec.UserHeadersMax:
		return galgo.Errorf(galgo.CodeTooBigUserHeaders, "the headers take %d bytes, want at most %d", n, codec.UserHeadersMax)
	}
	return nil
}

func (s *sendDecoder) readNamedHeader(d *jx.Decoder, name []byte) error {
	value, err := s.readValue(d, &s.value)
	if err != nil {
		return err
	}
	return s.addHeader(galgo.Header{Key: galgo.Value{Kind: galgo.KindString, Data: name}, Value: value})
}

func (s *sendDecoder) readListedHeader(d *jx.Decoder) error {
	var h galgo.Header
	if err := d.ObjBytes(func(d *jx.Decoder, member []byte) (err error) {
		switch string(member) {
		case "key":
			h.Key, err = s.readValue(d, &s.key)
		case "value":
			h.Value, err = s.readValue(d, &s.value)
		default:
			err = d.Skip()
		}
		return err
	}); err != nil {
		return err
	}
	return s.addHeader(h)
}

func (s *sendDecoder) addHeader(h galgo.Header) (err error) {
	s.headers, err = codec.AppendUserHeaders(s.headers, []galgo.Header{h})
	return err
}

func (s *sendDecoder) readValue(d *jx.Decoder, data *[]byte) (galgo.Value, error) {
	word, err := s.readTyped(d, data)
	if err != nil {
		return galgo.Value{}, err
	}
	for kind := galgo.KindRaw; kind.Known(); kind++ {
		if kind.String() == string(word) {
			return galgo.Value{Kind: kind, Data: *data}, nil
		}
	}
	return galgo.Value{}, galgo.Errorf(galgo.CodeInvalidHeaderKind, "kind %q, want raw, string, bool, int8 to int128, uint8 to uint128, float32 or float64", word)
}
