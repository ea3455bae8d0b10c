// Package messageline is the JSON form of a message, on one line. /v1, exports and galgo consume write it with a
// [Writer]. A [Reader] reads it, and also the older form of [Printed]. docs/internals/decisions/0043-one-message-line.md gives
// the reasons, and the schemas Message and NewMessage of /v1's openapi.json list the members.
package messageline

const (
	// LengthMax is the length of the longest line that is needed for a message, in the encoding Text.
	LengthMax = 128 << 20
	// MarkerPrefix begins the names of the members of those lines of an export that are not messages.
	MarkerPrefix = "galgo_export"
)
