package messageline

import (
	"uuid"

	"galgo/internal/message/payload"
)

// Protection is a part of the first line of an export.
type Protection struct {
	Protected bool `json:"protected,omitempty"`
	// Denied has the principals that are denied reads, with a host if only there. DeniedHidden means that there may be some, but the user may not list ACLs.
	Denied       []string `json:"denied_readers,omitempty"`
	DeniedHidden bool     `json:"denied_readers_hidden,omitempty"`
	// HiddenKeys means that Iggy's SDKs may have hashed keys for the topic and not sent them.
	HiddenKeys bool `json:"hidden_keys,omitempty"`
}

// Schema is the marker of an export that says what an id or a GUID in the keys or the values means. One that the user may not read has
// no subject and no sum.
type Schema struct {
	ID      uint32    `json:"id,omitempty"`
	GUID    uuid.UUID `json:"guid,omitzero"`
	IsKey   bool      `json:"is_key,omitempty"`
	Subject string    `json:"subject"`
	Version uint32    `json:"version"`
	Sum     string    `json:"sha256"` // of its type, its text and those that it imports
	// Decoded says that the topic's readers decode the next message by it.
	Decoded bool `json:"decoded,omitempty"`
}

// Ref has no topic.
func (s *Schema) Ref() payload.Ref { return payload.Ref{IsKey: s.IsKey, ID: s.ID, GUID: s.GUID} }

// IsIgnored reports whether the readers of the exported topic did not decode by the id, as with a binary number that looks like the id
// of another topic. Its messages are then checked as any copies are.
func (s *Schema) IsIgnored() bool { return s.ID != 0 && s.Sum != "" && !s.Decoded }
