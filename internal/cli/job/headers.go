package job

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"galgo"
)

// These bound the headers for the key and the headers of a message. Usual servers refuse a request with 8 KiB, or 100 headers.
const (
	headerBytesMax = 4 << 10
	headersMax     = 50
)

// Headers describes a message to a service. All that comes from the message has a name that begins with Job-, and is
// percent-encoded, so no producer can set a header that means something to a server or a proxy. omitted names those that do not fit.
func Headers(queue string, r *galgo.Record, typeName string, attempt uint32) (h http.Header, omitted []string) {
	h = http.Header{
		"User-Agent": {"galgo"}, "Content-Type": {contentType(r.Value)},
		"Job-Topic": {percentEncode([]byte(r.Topic))}, "Job-Queue": {percentEncode([]byte(queue))},
		"Job-Partition": {decimal(uint64(r.Partition))}, "Job-Offset": {decimal(r.Offset)}, "Job-Attempt": {decimal(uint64(attempt))},
	}
	if r.Tombstone {
		h.Set("Job-Tombstone", "1")
	}
	room := headerBytesMax
	add := func(name string, value []byte) {
		text := percentEncode(value[:min(len(value), room+1)])
		if size := len(name) + len(text); size <= room && len(h) < headersMax {
			h.Set(name, text)
			room -= size
		} else {
			omitted = append(omitted, name)
		}
	}
	if typeName != "" {
		add("Job-Schema", []byte(typeName))
	}
	if r.Key != nil {
		add("Job-Key", r.Key)
	}
	for _, header := range r.Headers {
		add("Job-Header-"+strings.ReplaceAll(variableNameOf(header.Name), "_", "-"), header.Value)
	}
	return h, omitted
}

func decimal(n uint64) string { return strconv.FormatUint(n, 10) }

func contentType(value []byte) string {
	switch {
	case !utf8.Valid(value):
		return "application/octet-stream"
	case json.Valid(value):
		return "application/json"
	}
	return "text/plain; charset=utf-8"
}

// percentEncode keeps visible ASCII, but for the characters that decoders of URLs change.
func percentEncode(value []byte) string {
	var text strings.Builder
	text.Grow(len(value))
	for _, b := range value {
		if ' ' < b && b <= '~' && b != '%' && b != '+' {
			text.WriteByte(b)
		} else {
			fmt.Fprintf(&text, "%%%02X", b)
		}
	}
	return text.String()
}

var (
	headerName = regexp.MustCompile("^[-!#$%&'*+.^_`|~0-9A-Za-z]+$")
	// framingHeaders are those that the transport sets.
	framingHeaders = []string{"Connection", "Content-Length", "Te", "Trailer", "Transfer-Encoding", "Upgrade"}
)

// AddHeader adds a line such as "Authorization: Bearer x". Its errors do not repeat the value, which may be a secret.
func AddHeader(h http.Header, line string) error {
	name, value, found := strings.Cut(line, ":")
	name, value = http.CanonicalHeaderKey(strings.TrimSpace(name)), strings.TrimSpace(value)
	switch {
	case !found || !headerName.MatchString(name):
		return errors.New(`want a name, a colon and a value, such as "Authorization: Bearer TOKEN"`)
	case slices.Contains(framingHeaders, name):
		return fmt.Errorf("galgo sets %s itself", name)
	case strings.ContainsFunc(value, unicode.IsControl):
		return fmt.Errorf("the value of %s has a line break or another control character", name)
	}
	h.Add(name, value)
	return nil
}
