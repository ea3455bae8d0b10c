package payload

import "encoding/binary"

// isBare reports whether a value that names its schema lacks the length which Avro has before bytes. Confluent's serializers
// leave it out if the whole schema is of that type.
func (s *avroSchema) isBare() bool { return s.root.kind == avroBytes }

// doubtAboutBare returns a warning if release 0.4.0 may have encoded a value, since that wrote the length.
func doubtAboutBare(value []byte) string {
	length, size := binary.Varint(value)
	if size <= 0 || length != int64(len(value)-size) {
		return ""
	}
	return "the value begins with its own length; if release 0.4.0 of galgo has encoded it, that is no part of it"
}

func withLength(bare []byte) []byte {
	return append(binary.AppendVarint(nil, int64(len(bare))), bare...)
}

func (s *avroSchema) encodeBare(to, text []byte, isTable bool) ([]byte, error) {
	value, err := s.encode(nil, text, isTable)
	if err != nil {
		return nil, err
	}
	_, size := binary.Varint(value)
	return append(to, value[size:]...), nil
}
