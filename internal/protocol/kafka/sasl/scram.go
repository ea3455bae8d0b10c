// Package sasl encodes and decodes the server's side of the SASL mechanisms of Kafka's clients. It checks no credentials.
package sasl

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
)

// SCRAM is an exchange of RFC 5802, without channel binding.
type SCRAM struct {
	User string

	header      string // the GS2 header, which the client repeats in its last message
	clientFirst string // without the header
	clientNonce string
	serverFirst string
	nonce       string // of both sides
}

var (
	errSCRAMFormat = errors.New("the message does not have the format of SCRAM")
	errOtherUser   = errors.New("the authorization id must be empty or the name of the user")
	unescapeName   = strings.NewReplacer("=2C", ",", "=3D", "=")
)

// BeginSCRAM reads the client's first message.
func BeginSCRAM(message string) (*SCRAM, error) {
	fields := strings.Split(message, ",")
	if len(fields) < 4 {
		return nil, errSCRAMFormat
	}
	binding, authzid, extensions := fields[0], fields[1], fields[4:]
	user, hasUser := strings.CutPrefix(fields[2], "n=")
	nonce, hasNonce := strings.CutPrefix(fields[3], "r=")
	switch {
	case strings.HasPrefix(binding, "p="):
		return nil, errors.New("channel binding is not supported")
	case binding != "n" && binding != "y" || !hasUser || !hasNonce || user == "" || nonce == "":
		return nil, errSCRAMFormat
	case authzid != "" && authzid != "a="+user:
		return nil, errOtherUser
	}
	for _, extension := range extensions {
		if strings.EqualFold(extension, "tokenauth=true") {
			return nil, errors.New("delegation tokens are not supported; use an access token with PLAIN or OAUTHBEARER")
		}
	}
	header := binding + "," + authzid + ","
	return &SCRAM{User: unescapeName.Replace(user), header: header, clientFirst: message[len(header):], clientNonce: nonce}, nil
}

// Challenge returns the server's first message. serverNonce must be random, and have no comma.
func (s *SCRAM) Challenge(serverNonce string, salt []byte, iterations int) string {
	s.nonce = s.clientNonce + serverNonce
	s.serverFirst = fmt.Sprintf("r=%s,s=%s,i=%d", s.nonce, base64.StdEncoding.EncodeToString(salt), iterations)
	return s.serverFirst
}

// Proof reads the client's last message, and returns its proof with the text that both sides sign.
func (s *SCRAM) Proof(message string) (authMessage string, proof []byte, _ error) {
	signed, encoded, found := strings.Cut(message, ",p=")
	proof, err := base64.StdEncoding.DecodeString(encoded)
	fields := strings.Split(signed, ",")
	switch {
	case !found || err != nil || len(fields) < 2 || fields[0] != "c="+base64.StdEncoding.EncodeToString([]byte(s.header)):
		return "", nil, errSCRAMFormat
	case fields[1] != "r="+s.nonce && fields[1] != "r="+s.clientNonce+s.nonce: // librdkafka before 2.6.1 sends its nonce twice.
		return "", nil, errors.New("the nonce is not that of this exchange")
	}
	return s.clientFirst + "," + s.serverFirst + "," + signed, proof, nil
}

// SCRAMSuccess returns the server's last message.
func SCRAMSuccess(signature []byte) string {
	return "v=" + base64.StdEncoding.EncodeToString(signature)
}
