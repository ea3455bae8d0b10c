package payload

// RecordNames returns the names from which serializers make subjects: the full name of an Avro type, those of the
// messages in a Protobuf file in any order, or the title of a JSON Schema.
func (s *Schema) RecordNames() (names []string) {
	switch s.format {
	case Avro:
		return []string{s.Avro().Name}
	case JSONSchema:
		return []string{s.JSONSchema().Title}
	}
	for name, message := range s.parsed.(*protobufSchema).types {
		if message.descriptor.ParentFile().Path() == s.Protobuf().Path() {
			names = append(names, string(name))
		}
	}
	return names
}

// ValidateApart is Validate for a value whose schema id is in a header. There the id is followed by Protobuf's message
// indexes, if any. The buffer is for reuse.
func (s *Schema) ValidateApart(indexes, value []byte, buffer *[]byte) error {
	if s.format != Protobuf {
		return s.Validate(value)
	}
	if len(indexes) == 0 {
		indexes = []byte{0}
	}
	if _, rest, err := cutIndexes(indexes); err != nil || len(rest) > 0 {
		return errIndexes
	}
	*buffer = append(append((*buffer)[:0], indexes...), value...)
	return s.Validate(*buffer)
}
