package schema

import (
	"strings"
	"testing"
)

func TestUsernamesAndPasswords(t *testing.T) {
	for n, want := range map[int]bool{0: false, 2: false, 3: true, 50: true, 51: false} {
		if err := ValidateIggyUsername(strings.Repeat("u", n)); (err == nil) != want {
			t.Errorf("user name of %d bytes: %v", n, err)
		}
	}
	for n, want := range map[int]bool{2: false, 3: true, 100: true, 101: false} {
		if err := ValidatePassword(strings.Repeat("p", n)); (err == nil) != want {
			t.Errorf("password of %d bytes: %v", n, err)
		}
	}
}
