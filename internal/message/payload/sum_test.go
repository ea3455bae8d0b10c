package payload

import (
	"crypto/sha256"
	"encoding/hex"
	"testing"
)

// Saved messages have sums, so they are a format.
func TestTheSumOfASchemaNeverChanges(t *testing.T) {
	hashed := sha256.Sum256([]byte(`"avro" "main" [{"a.avsc" "referenced"}]`))
	got, want := sumOf(Avro, []Source{{"a.avsc", "referenced"}, {"ignored", "main"}}), hex.EncodeToString(hashed[:12])
	if got != want {
		t.Errorf("the sum is %s, want %s", got, want)
	}
}
