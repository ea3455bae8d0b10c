package iggy

import (
	"strings"
	"testing"

	"galgo/internal/metadata/schema"
)

func TestIggysClientsKeepTheirLimitsOfUserNames(t *testing.T) {
	for size, want := range map[int]bool{2: false, 3: true, 50: true, 51: false} {
		update := userUpdate(schema.UpdateUserRequest{Username: new(strings.Repeat("x", size))})
		if err := schema.ValidateUsername(*update.Username); (err == nil) != want {
			t.Errorf("a name of %d bytes: %v", size, err)
		}
	}
}
