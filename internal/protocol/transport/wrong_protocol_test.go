package transport

import "testing"

// Another protocol is described by name, and unknown bytes only in hexadecimal.
func TestSpoken(t *testing.T) {
	for first, want := range map[string]string{
		"GET / HTTP/1.1":            "an HTTP request",
		"PRI * HTTP/2.0":            "an HTTP request",
		"\x16\x03\x01\x02\x00\x01":  "a TLS handshake",
		"\x16\x03\x09\x02":          "unknown data that begins with the bytes 16030902",
		"secret":                    "unknown data that begins with the bytes 73656372",
		"\x00\x00\x00\x00\x00\x00a": "unknown data that begins with the bytes 00000000",
		"ab":                        "unknown data that begins with the bytes 6162",
		"":                          "nothing",
	} {
		if got := DescribeProtocol([]byte(first)); got != want {
			t.Errorf("%q: %q, want %q", first, got, want)
		}
	}
}
