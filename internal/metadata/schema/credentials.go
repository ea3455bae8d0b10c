package schema

import (
	"unicode/utf8"

	"galgo"
)

// NoUsername is the one name that no user can have, because in an ACL it means all users.
const NoUsername = "*"

// ValidateUsername returns a CodeInvalidUsername Error unless a user can have the name.
func ValidateUsername(name string) error {
	switch {
	case name == NoUsername:
		return galgo.Errorf(galgo.CodeInvalidUsername, "the user name %s means all users; choose another", name)
	case galgo.ValidateName(name) != nil:
		return galgo.Errorf(galgo.CodeInvalidUsername, "user name has %d bytes, want 1..%d of UTF-8", len(name), galgo.NameMax)
	}
	return nil
}

// ValidateIggyUsername returns a CodeInvalidUsername Error unless Iggy's protocols allow a user to get the name.
func ValidateIggyUsername(name string) error {
	if len(name) < galgo.UsernameMin || len(name) > galgo.UsernameMax || !utf8.ValidString(name) {
		return galgo.Errorf(galgo.CodeInvalidUsername, "user name has %d bytes, want %d..%d of UTF-8", len(name), galgo.UsernameMin, galgo.UsernameMax)
	}
	return nil
}

// ValidatePassword returns a CodeInvalidPassword Error unless the password has
// 3..100 bytes of UTF-8.
func ValidatePassword(password string) error {
	if len(password) < galgo.PasswordMin || len(password) > galgo.PasswordMax || !utf8.ValidString(password) {
		return galgo.Errorf(galgo.CodeInvalidPassword, "password has %d bytes, want %d..%d of UTF-8", len(password), galgo.PasswordMin, galgo.PasswordMax)
	}
	return nil
}
