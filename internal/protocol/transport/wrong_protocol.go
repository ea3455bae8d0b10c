package transport

import (
	"bytes"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
)

// Results of DescribeProtocol for the protocols that it recognises.
const (
	ProtocolHTTP = "an HTTP request"
	ProtocolTLS  = "a TLS handshake"
)

// WrongProtocolError reports a peer that uses a protocol which the port does not serve.
type WrongProtocolError struct {
	Sent string // see DescribeProtocol
	Hint string // how to fix the client or the server
}

func (e *WrongProtocolError) Error() string {
	return fmt.Sprintf("the peer sent %s; %s", e.Sent, e.Hint)
}

// describedBytes is how much of unknown data a description shows.
const describedBytes = 4

// httpMethods are the first four bytes of HTTP requests. "PRI " starts the preface of HTTP/2.
var httpMethods = []string{"GET ", "POST", "PUT ", "HEAD", "DELE", "OPTI", "PATC", "CONN", "TRAC", "PRI "}

func isHTTP(first []byte) bool {
	return len(first) > 0 && first[0] >= 'A' && slices.ContainsFunc(httpMethods, func(m string) bool { return bytes.HasPrefix(first, []byte(m)) })
}

// isTLS reports whether the bytes start a TLS handshake record.
func isTLS(first []byte) bool {
	return len(first) >= 3 && first[0] == 22 && first[1] == 3 && first[2] <= 4
}

// IsHTTPOrTLS reports whether the first bytes of a connection, at least four, start an HTTP request
// or a TLS handshake.
func IsHTTPOrTLS(first []byte) bool { return isHTTP(first) || isTLS(first) }

// DescribeProtocol names the protocol of a connection by its first bytes, for log lines.
// Unrecognised bytes are untrusted input and appear only in hexadecimal.
func DescribeProtocol(first []byte) string {
	switch {
	case isHTTP(first):
		return ProtocolHTTP
	case isTLS(first):
		return ProtocolTLS
	case len(first) == 0:
		return "nothing"
	}
	return "unknown data that begins with the bytes " + hex.EncodeToString(first[:min(len(first), describedBytes)])
}

// explainTLSError turns a handshake error into a WrongProtocolError if the peer did not use TLS at
// all.
func explainTLSError(err error) error {
	record, ok := errors.AsType[tls.RecordHeaderError](err)
	if !ok || record.Conn == nil { // Conn is nil if the peer did start a handshake
		return err
	}
	return &WrongProtocolError{DescribeProtocol(record.RecordHeader[:]), "this port requires TLS: turn it on in the client"}
}
