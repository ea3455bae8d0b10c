package payload

import "fmt"

// Unparsed stands for an imported schema that Parse refuses, in Found and NewSubjectEncoder. Only the values that need the
// parsed schema fail, each by itself.
func Unparsed(f Format, text string, refusal error) *Schema {
	u := unparsed{format: f, refusal: refusal}
	if f == JSONSchema {
		u.jsonSchema = parseJSONSchema(text)
	}
	return &Schema{format: f, parsed: u, size: entryMin, sum: sumOf(f, []Source{{Text: text}})}
}

type unparsed struct {
	jsonSchema
	format  Format
	refusal error
}

func (u unparsed) decode(value []byte, framed bool) Decoded {
	if u.format == JSONSchema {
		return u.jsonSchema.decode(value, framed)
	}
	return Decoded{Format: u.format, Err: fmt.Errorf("galgo cannot use its schema, so give a schema file: %w", u.refusal)}
}

func (u unparsed) encode(_, _ []byte, _ bool) ([]byte, error) {
	return nil, fmt.Errorf("galgo cannot use this imported schema, so register another version: %w", u.refusal)
}
