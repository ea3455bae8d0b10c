package wire

import (
	"encoding/hex"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/metadata/schema"
)

func TestCredentialsOfOtherUsers(t *testing.T) {
	app := galgo.NamedID("app")
	for want, body := range map[string]schema.Body{
		"02 03 617070  02 7077":                   ResetPasswordRequest{app, "pw"},
		"02 03 617070  02 6369  0500000000000000": CreateUserTokenRequest{app, CreateTokenRequest{"ci", 5}},
	} {
		if got := hex.EncodeToString(body.Append(nil)); got != strings.ReplaceAll(want, " ", "") {
			t.Errorf("%+v is %s, want %s", body, got, want)
		}
	}
}
