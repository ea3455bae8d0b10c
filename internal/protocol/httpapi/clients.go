package httpapi

import (
	"net/http"
	"slices"
	"strings"

	"galgo"
)

// Client is what a login says of its software. Its token carries that to the later requests.
type Client struct {
	Version string `json:"version,omitempty"`
	Context string `json:"context,omitempty"`
}

// releasedRust are the versions of the Rust SDK, which is inside those for Python, C++ and PHP, that repeat any request after
// any 5xx.
var releasedRust = []string{"0.8.0", "0.9.0", "0.10.0", "0.11.0"}

// adapt changes a status that the client would misread.
func (c Client) adapt(e *Error) *Error {
	adapted := *e
	switch {
	case e.Status > http.StatusInternalServerError && c.Context == "csharp-sdk" && strings.HasPrefix(c.Version, "0.8"):
		adapted.Status = http.StatusInternalServerError // it takes 501 to 599 for success
	case e.Code == galgo.CodeTransientNotCommitted && c.Context == "" && slices.Contains(releasedRust, c.Version):
		adapted.Status = http.StatusConflict // a load balancer may take its repeat to a node that cannot recognise it
	}
	return &adapted
}
