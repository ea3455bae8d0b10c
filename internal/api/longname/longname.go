// Package longname fits the names that Kafka allows into the metadata.
package longname

import (
	"crypto/sha256"
	"encoding/hex"
	"unicode/utf8"

	"galgo"
)

// Stored returns the name under which a group or a transactional id is stored. One that is too long keeps its start,
// so that prefixed ACLs apply, and ends in a hash of the whole.
func Stored(name string) string {
	if len(name) <= galgo.NameMax {
		return name
	}
	sum := sha256.Sum256([]byte(name))
	suffix := "~" + hex.EncodeToString(sum[:16])
	end := galgo.NameMax - len(suffix)
	for end > 0 && !utf8.RuneStart(name[end]) {
		end--
	}
	return name[:end] + suffix
}
