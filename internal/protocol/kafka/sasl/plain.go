package sasl

import (
	"errors"
	"strings"
)

// ParsePlain reads the only message of PLAIN (RFC 4616).
func ParsePlain(message string) (user, password string, _ error) {
	parts := strings.SplitN(message, "\x00", 3)
	switch {
	case len(parts) != 3:
		return "", "", errors.New("PLAIN requires a user name and a password")
	case parts[0] != "" && parts[0] != parts[1]:
		return "", "", errOtherUser
	}
	return parts[1], parts[2], nil
}
