package transport

import (
	"crypto/tls"
	"encoding/asn1"
	"fmt"
	"net"
	"slices"
	"strings"
)

// ClientName is CertificateName for a connection of a server.
func ClientName(conn net.Conn, field string) string { return CertificateName(TLSState(conn), field) }

// TLSState returns nil for a connection without TLS.
func TLSState(conn net.Conn) *tls.ConnectionState {
	switch c := conn.(type) {
	case tlsStream:
		return TLSState(c.Conn)
	case *tls.Conn:
		return new(c.ConnectionState())
	case interface{ TLSState() *tls.ConnectionState }:
		return c.TLSState()
	}
	return nil
}

// CertificateExpiry returns when the client's certificate expires, in µs since the Unix epoch, or 0 if there is none.
func CertificateExpiry(state *tls.ConnectionState) uint64 {
	if state == nil || len(state.PeerCertificates) == 0 {
		return 0
	}
	return uint64(state.PeerCertificates[0].NotAfter.UnixMicro())
}

// CertificateName returns the field of the client's certificate that a value of the setting client_username selects, or ""
// if there is none. state may be nil. A server gets a certificate only after VerifyClients, so it is verified.
func CertificateName(state *tls.ConnectionState, field string) string {
	if state == nil || len(state.PeerCertificates) == 0 {
		return ""
	}
	switch c := state.PeerCertificates[0]; {
	case field == "common_name" || field == "":
		return c.Subject.CommonName
	case field == "subject":
		return distinguishedName(c.RawSubject)
	case field == "san_uri" && len(c.URIs) > 0:
		return c.URIs[0].String()
	case field == "san_dns" && len(c.DNSNames) > 0:
		return c.DNSNames[0]
	case field == "san_email" && len(c.EmailAddresses) > 0:
		return c.EmailAddresses[0]
	}
	return ""
}

type attribute struct {
	Type  asn1.ObjectIdentifier
	Value asn1.RawValue
}

// attributeSET is a relative distinguished name. encoding/asn1 recognizes a set by the suffix.
type attributeSET []attribute

// attributeKeywords are those of RFC 2253, section 2.3.
var attributeKeywords = map[string]string{
	"2.5.4.3": "CN", "2.5.4.6": "C", "2.5.4.7": "L", "2.5.4.8": "ST", "2.5.4.9": "STREET", "2.5.4.10": "O", "2.5.4.11": "OU",
	"0.9.2342.19200300.100.1.1": "UID", "0.9.2342.19200300.100.1.25": "DC",
}

// distinguishedName formats a subject by RFC 2253 as Java does, so that ACLs from Kafka match. pkix.Name reorders the
// attributes, and has other keywords.
func distinguishedName(der []byte) string {
	var sets []attributeSET
	if _, err := asn1.Unmarshal(der, &sets); err != nil {
		return ""
	}
	var parts []string
	for _, set := range slices.Backward(sets) {
		var texts []string
		for _, a := range set {
			texts = append(texts, a.String())
		}
		parts = append(parts, strings.Join(texts, "+"))
	}
	return strings.Join(parts, ",")
}

func (a attribute) String() string {
	keyword, known := attributeKeywords[a.Type.String()]
	if !known {
		return fmt.Sprintf("%s=#%x", a.Type, a.Value.FullBytes)
	}
	var value string
	if _, err := asn1.Unmarshal(a.Value.FullBytes, &value); err != nil {
		return fmt.Sprintf("%s=#%x", keyword, a.Value.FullBytes)
	}
	text := []byte(keyword + "=")
	start, end := len(value)-len(strings.TrimLeft(value, " ")), len(strings.TrimRight(value, " "))
	for i, b := range []byte(value) {
		if i < start || i >= end || strings.IndexByte(`,+"\<>;=#`, b) >= 0 {
			text = append(text, '\\')
		}
		text = append(text, b)
	}
	return string(text)
}
