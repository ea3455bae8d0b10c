package transport

import (
	"bytes"
	"crypto/tls"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
)

// What Spoken says of protocols that are known.
const (
	SpokenHTTP = "an HTTP request"
	SpokenTLS  = "a TLS handshake"
)

// ForeignError tells of a peer that speaks something else than what is served at its port.
type ForeignError struct {
	Spoke string // see Spoken
	Works string // what the peer could do instead
}

func (e *ForeignError) Error() string {
	return fmt.Sprintf("the peer sent %s; %s", e.Spoke, e.Works)
}

// httpMethods are what HTTP requests begin with. The last one is what HTTP/2 begins with.
var httpMethods = []string{"GET ", "POST", "PUT ", "HEAD", "DELE", "OPTI", "PATC", "CONN", "TRAC", "PRI "}

func isHTTP(first []byte) bool {
	return slices.ContainsFunc(httpMethods, func(m string) bool { return bytes.HasPrefix(first, []byte(m)) })
}

// isTLS reports whether a record of a TLS handshake begins with these bytes.
func isTLS(first []byte) bool {
	return len(first) >= 3 && first[0] == 22 && first[1] == 3 && first[2] <= 4
}

// Known reports whether the first bytes of a connection, at least four, are of a protocol that no client of galgo
// speaks over a stream.
func Known(first []byte) bool { return isHTTP(first) || isTLS(first) }

// Spoken tells in words what a peer speaks that sent these first bytes. It shows them in hexadecimal if they are
// of nothing that is known, and never as they are: they may be anything.
func Spoken(first []byte) string {
	switch {
	case isHTTP(first):
		return SpokenHTTP
	case isTLS(first):
		return SpokenTLS
	case len(first) == 0:
		return "nothing"
	}
	return "something that begins with the bytes " + hex.EncodeToString(first[:min(len(first), dialectSize)])
}

// refusedTLS explains why a handshake failed if the peer did not mean to make one.
func refusedTLS(err error) error {
	record, ok := errors.AsType[tls.RecordHeaderError](err)
	if !ok || record.Conn == nil { // the latter: the peer did begin a handshake
		return err
	}
	return &ForeignError{Spoken(record.RecordHeader[:]), "this port wants TLS: turn it on in the client"}
}
