package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"galgo"
)

// Client identifies the client software, as given at login. The token carries it to later requests.
type Client struct {
	Version string `json:"version,omitempty"`
	Context string `json:"context,omitempty"`
}

// releasedRust lists the versions of the Rust SDK that retry any request after any 5xx. The SDKs
// for Python, C++ and PHP wrap it.
var releasedRust = []string{"0.8.0", "0.9.0", "0.10.0", "0.11.0"}

// adapt changes a status that the client would misread.
func (c Client) adapt(e *Error) *Error {
	adapted := *e
	switch {
	case e.Status > http.StatusInternalServerError && c.Context == "csharp-sdk" && strings.HasPrefix(c.Version, "0.8"):
		adapted.Status = http.StatusInternalServerError // this SDK treats 501 to 599 as success
	case e.Code == galgo.CodeTransientNotCommitted && c.Context == "" && slices.Contains(releasedRust, c.Version):
		adapted.Status = http.StatusConflict // prevents a retry, which a load balancer may send to a node that cannot recognise it
	}
	return &adapted
}
