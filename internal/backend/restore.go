package backend

import "galgo/internal/metadata"

// StartedRestore is the response to a RestoreRequest.
type StartedRestore struct {
	metadata.Restore
	// Warnings say how it may restore less, or something else, than the request means. They are not stored.
	Warnings []string
}
