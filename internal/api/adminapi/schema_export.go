package adminapi

// SchemaExportRequest asks a galgo source for its registry, in the Kafka request of a mirror.
type SchemaExportRequest struct {
	// OnlyRevision leaves out all else.
	OnlyRevision bool `json:"only_revision,omitempty"`
	// Since is the Mark of an earlier export. The source then sends only what is new, if it can.
	Since string `json:"since,omitempty"`
	// The page begins at this version of this subject.
	Subject string `json:"subject,omitempty"`
	Version uint32 `json:"version,omitempty"`
}

// SchemaExport is a page of what a user may read of a registry. It has all that was acknowledged before the request.
type SchemaExport struct {
	// Revision changes with the registry, and with the rights to read it.
	Revision uint64 `json:"revision"`
	// Mark stands for the state of the registry. Only the source can read it.
	Mark string `json:"mark,omitempty"`
	// IsAddition means that Versions has only the new ones and those that they refer to, and that all else is as it was.
	IsAddition bool     `json:"is_addition,omitempty"`
	Versions   []Schema `json:"versions,omitempty"`
	// IsPartial means that the user may not read some subject, or a future one. A record of any topic may need it.
	IsPartial bool `json:"is_partial,omitempty"`
	// Settings has the own ones of these subjects, and the effective ones of their contexts.
	Settings map[string]SubjectSettings `json:"settings,omitempty"`
	// NextIDs has the id that each of these contexts gives next.
	NextIDs map[string]uint32    `json:"next_ids,omitempty"`
	Next    *SchemaExportRequest `json:"next,omitempty"`
	// Error says why the source cannot tell now.
	Error string `json:"error,omitempty"`
}
