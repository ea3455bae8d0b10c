package sasl

import (
	"errors"
	"strings"
)

// BearerRefusal is the challenge with which OAUTHBEARER refuses a token. The client acknowledges it, and only then gets the error.
const BearerRefusal = `{"status":"invalid_token"}`

// ParseBearer reads the client's first message of OAUTHBEARER (RFC 7628). user is empty unless the client names one.
func ParseBearer(message string) (user, token string, _ error) {
	header, pairs, _ := strings.Cut(message, "\x01")
	fields := strings.Split(header, ",")
	if len(fields) == 3 && fields[0] == "n" {
		for pair := range strings.SplitSeq(pairs, "\x01") {
			if scheme, token, _ := strings.Cut(pair, " "); strings.EqualFold(scheme, "auth=Bearer") {
				return unescapeName.Replace(strings.TrimPrefix(fields[1], "a=")), strings.TrimSpace(token), nil
			}
		}
	}
	return "", "", errors.New("the message does not have the format of OAUTHBEARER")
}
