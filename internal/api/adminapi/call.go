// Package adminapi defines the admin calls: one row for each, beside the types of its request and its response. Iggy's
// protocol, /v1 and the Go client all work from these rows. The handlers are in package broker/admin, because a client must
// not link them. CONTRIBUTING.md has the steps for a new call.
//
// The commands with binary requests have no rows, because Iggy's protocol and /v1 share no request for them. Package wire lists
// them, and only types of their responses are here.
//
// Package client gets a generated copy of each declaration that is marked with //client:copy. An alias would hide the fields
// from its documentation, and from the comparison with the released API. In the copy a [Time] is a time.Time, and two tags
// keep what a release has published:
//
//	client:"name,omitempty"  the JSON tag in the copy; "-" leaves the field out
//	after:"Field"            the place of the field in the copy
package adminapi

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"galgo"
	"galgo/internal/api/permission"
)

//go:generate go test galgo/internal/tidy -run TestClientHasTheAdminTypes -update

// Call is the row of an admin call.
type Call struct {
	// Command is its number in Iggy's protocol, and Name stands for that in logs and errors.
	Command uint32
	Name    string
	// Needs is the permission that a refusal names. The handler checks it, because it also audits the refusal.
	Needs permission.Name
	// NoRetry keeps a client from repeating the call after a lost connection, because a repetition has another result.
	NoRetry bool
	// NoQuorum lets a node respond although its metadata may be out of date.
	NoQuorum bool
	// Bare means that a refusal is only a code, so that Iggy's protocol sends the response without an [Envelope].
	Bare bool
	Body Body

	// Routes has its patterns in /v1, as for http.ServeMux.
	Routes []string
	// Accepted makes the status 202: the work goes on after the response. Otherwise it is 200, or 204 for [None].
	Accepted bool
	// Advice is what /v1 suggests after a refusal.
	Advice string
}

// Body says what a request carries, and so how much of it Iggy's protocol reads.
type Body uint8

const (
	BodyShort    Body = iota // a few names and numbers
	BodyConfigs              // the configs and options of a topic, or the name of a subject
	BodyRights               // ACLs, permissions or other lists that need manage_users
	BodyMessages             // as much as a frame holds
	BodySchema               // the text of a schema
)

// Typed is a row with the types of its request and its response, so that the compiler checks handlers and callers.
type Typed[Request, Response any] struct{ *Call }

// None is a request without fields, or a response without a result.
type None struct{}

// Envelope is a response in Iggy's protocol, whose status has no room for the text of a refusal.
type Envelope[Response any] struct {
	Result Response   `json:"result,omitempty"`
	Code   galgo.Code `json:"code,omitempty"`
	Reason string     `json:"reason,omitempty"`
}

var calls = map[uint32]*Call{}

func define[Request, Response any](c Call) Typed[Request, Response] {
	if other := calls[c.Command]; other != nil {
		panic(fmt.Sprintf("adminapi: %s and %s both have the command %d", other.Name, c.Name, c.Command))
	}
	calls[c.Command] = &c
	return Typed[Request, Response]{&c}
}

// Find returns the call with a command number, or nil.
func Find(command uint32) *Call { return calls[command] }

// All returns the calls in the order of their numbers.
func All() []*Call {
	return slices.SortedFunc(maps.Values(calls), func(a, b *Call) int { return cmp.Compare(a.Command, b.Command) })
}
