package adminapi

// The calls of the schema registry. Their rights depend on the subject, so the text of a refusal names them.
var (
	ListSubjects = define[SubjectsRequest, SubjectPage](Call{
		Command: 9120, Name: "schema.list", Body: BodyConfigs,
		Routes: []string{"GET /v1/subjects"}, Advice: seeSubjects,
	})
	ListVersions = define[VersionsRequest, VersionPage](Call{
		Command: 9121, Name: "schema.versions", Body: BodyConfigs,
		Routes: []string{"GET /v1/subjects/{subject}/versions"}, Advice: seeSubjects,
	})
	GetSchema = define[SchemaRequest, Schema](Call{
		Command: 9122, Name: "schema.get", Body: BodyConfigs,
		Routes: []string{"GET /v1/subjects/{subject}/versions/{version}", "GET /v1/schemas/{id}"}, Advice: seeSubjects,
	})
	RegisterSchema = define[SchemaProposal, SchemaVersion](Call{
		Command: 9123, Name: "schema.register", Body: BodySchema,
		Routes: []string{"POST /v1/subjects/{subject}/versions"}, Advice: seeSubjects,
	})
	CheckSchema = define[SchemaProposal, SchemaCheck](Call{
		Command: 9124, Name: "schema.check", Body: BodySchema,
		Routes: []string{"POST /v1/subjects/{subject}/check"}, Advice: seeSubjects,
	})
	DeleteSchemas = define[SchemaDeletion, DeletedVersions](Call{
		Command: 9125, Name: "schema.delete", NoRetry: true, Body: BodyConfigs,
		Routes: []string{"DELETE /v1/subjects/{subject}", "DELETE /v1/subjects/{subject}/versions/{version}"}, Advice: seeSubjects,
	})
	GetSubjectConfig = define[NamedSubject, SubjectConfig](Call{
		Command: 9126, Name: "schema.config", Body: BodyConfigs,
		Routes: []string{"GET /v1/subjects/{subject}/config"}, Advice: seeSubjects,
	})
	ConfigureSubject = define[SubjectChange, None](Call{
		Command: 9127, Name: "schema.configure", Body: BodyConfigs,
		Routes: []string{"PATCH /v1/subjects/{subject}/config"}, Advice: seeSubjects,
	})
	GetTopicSchemas = define[TopicSchemasRequest, TopicSchemas](Call{
		Command: 9128, Name: "schema.of_topic", NoQuorum: true,
		Routes: []string{"GET /v1/streams/{stream}/topics/{topic}/schemas"}, Advice: seeSubjects,
	})
	// FindRecordSchema has no route, because /v1 decodes in the server.
	FindRecordSchema = define[RecordSchemaRequest, RecordSchema](Call{Command: 9129, Name: "schema.of_record", NoQuorum: true})
)

const seeSubjects = "GET /v1/subjects lists the subjects, and galgo schema --help explains them"

// SchemaVersion is a version of a subject.
//
//client:copy
type SchemaVersion struct {
	Subject   string `json:"subject"` // ":.context:subject" outside the default context
	Version   uint32 `json:"version"`
	ID        uint32 `json:"id"`
	GUID      string `json:"guid"`
	Type      string `json:"type"`                // "AVRO", "PROTOBUF" or "JSON"
	Deleted   bool   `json:"deleted,omitempty"`   // softly: it still decodes records
	CreatedAt Time   `json:"created_at,omitzero"` // zero in the result of the registration that has added it
}

// Schema is a version with its text.
//
//client:copy
type Schema struct {
	SchemaVersion
	Text       string            `json:"schema"`
	References []SchemaReference `json:"references,omitempty"`
	Imports    []SchemaImport    `json:"imports,omitempty"`
}

// SchemaReference binds a name in the text of a schema to a version of a subject.
//
//client:copy
type SchemaReference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version uint32 `json:"version"` // 0 in a proposal: the latest
}

// SchemaImport is the text of a direct or indirect reference. In a list, each comes after those that it needs.
//
//client:copy
type SchemaImport struct {
	Name string `json:"name"`
	Text string `json:"schema"`
}

// Subject is the latest version of a subject, with the settings that hold for it.
//
//client:copy
type Subject struct {
	SchemaVersion
	SubjectSettings
	VersionCount int `json:"version_count"` // without deleted ones
}

// SubjectsRequest asks for a page of the subjects of all contexts.
type SubjectsRequest struct {
	PageRequest
	Deleted bool `json:"deleted"` // also those that are deleted softly
}

// SubjectPage is the response to a SubjectsRequest.
type SubjectPage struct {
	Subjects []Subject `json:"subjects"`
	Next     Cursor    `json:"cursor,omitempty"`
}

// VersionsRequest asks for a page of all versions of a subject, the oldest first.
type VersionsRequest struct {
	PageRequest
	Subject string `json:"subject"`
}

// VersionPage is the response to a VersionsRequest.
type VersionPage struct {
	Versions []SchemaVersion `json:"versions"`
	Next     Cursor          `json:"cursor,omitempty"`
}

// SchemaRequest names a schema by its id, or else by its version. The version 0 is the latest that is not deleted.
type SchemaRequest struct {
	Subject string `json:"subject"` // optional with an id, whose context it chooses
	Version uint32 `json:"version"`
	ID      uint32 `json:"id"`
}

// SchemaProposal is a schema to register or to check.
//
//client:copy
type SchemaProposal struct {
	Subject    string            `json:"subject"`
	Type       string            `json:"type"` // "AVRO", "PROTOBUF" or "JSON"
	Text       string            `json:"schema"`
	References []SchemaReference `json:"references,omitempty"`
	Imports    []SchemaImport    `json:"imports,omitempty"` // only in a check: in place of References, if not all are registered
	Normalize  bool              `json:"normalize,omitempty"`

	// These are for the mode IMPORT.
	ID      uint32 `json:"id,omitempty"`
	Version uint32 `json:"version,omitempty"`
	GUID    string `json:"guid,omitempty"`
}

// SchemaCheck is the result of [Schemas.Check].
//
//client:copy
type SchemaCheck struct {
	Registered    uint32           `json:"registered,omitempty"`    // the version that has the schema already; then nothing else is set
	Latest        uint32           `json:"latest,omitempty"`        // 0 if the subject has no version
	Compatibility string           `json:"compatibility,omitempty"` // of the subject
	Conflicts     []SchemaConflict `json:"conflicts"`
}

// SchemaConflict is a reason why a schema cannot follow a version.
//
//client:copy
type SchemaConflict struct {
	Version uint32 `json:"version"`
	Path    string `json:"path"`
	Rule    string `json:"rule"`
	Text    string `json:"text"` // all of it, for people
}

// SchemaDeletion names what [Schemas.Delete] deletes.
//
//client:copy
type SchemaDeletion struct {
	Subject   string `json:"subject"`
	Version   uint32 `json:"version"`   // 0 for all
	Permanent bool   `json:"permanent"` // needs a soft deletion first, and leaves its records undecodable
}

// DeletedVersions is the response to a SchemaDeletion.
type DeletedVersions struct {
	Versions []uint32 `json:"versions"`
}

// NamedSubject names a subject or a context.
type NamedSubject struct {
	Subject string `json:"subject"`
}

// SubjectSettings belong to a subject or a context. An empty one is not set.
//
//client:copy
type SubjectSettings struct {
	Compatibility string `json:"compatibility,omitempty"` // such as "BACKWARD" or "FULL_TRANSITIVE"
	Mode          string `json:"mode,omitempty"`          // "READWRITE", "READONLY", "READONLY_OVERRIDE" or "IMPORT"
	Normalize     string `json:"normalize,omitempty"`     // "true" or "false"
	// ValidateNewSchemas is "true" or "false".
	ValidateNewSchemas string `json:"validate_new_schemas,omitempty"`
}

// SubjectConfig is the result of [Schemas.Config].
//
//client:copy
type SubjectConfig struct {
	Own       SubjectSettings `json:"own"`
	Effective SubjectSettings `json:"effective"`
}

// SubjectChange changes the settings that are not empty in it. The value "inherit" removes one.
//
//client:copy
type SubjectChange struct {
	Subject       string `json:"subject"` // or a context, as ":.name:"; empty for the default context
	Compatibility string `json:"compatibility,omitempty"`
	Mode          string `json:"mode,omitempty"`
	Normalize     string `json:"normalize,omitempty"`
	Force         bool   `json:"force,omitempty"` // allows the mode IMPORT where there are versions
	// LastID makes a context give only higher ids, because another registry has given the others.
	LastID uint32 `json:"last_id,omitempty"`
	// ValidateNewSchemas is "false" to allow new Avro versions with wrong defaults or names.
	ValidateNewSchemas string `json:"validate_new_schemas,omitempty"`
}

// TopicSchemasRequest names a topic by its full name.
type TopicSchemasRequest struct {
	Topic string `json:"topic"`
}

// TopicSchemas has the latest versions of the subjects TOPIC-key and TOPIC-value, where they exist.
//
//client:copy
type TopicSchemas struct {
	Key   *Schema `json:"key,omitempty"`
	Value *Schema `json:"value,omitempty"`
}

// RecordSchemaRequest has the id or the GUID that a key or a value carries.
//
//client:copy
type RecordSchemaRequest struct {
	Topic string   `json:"topic"` // its full name
	IsKey bool     `json:"is_key"`
	ID    uint32   `json:"id"`
	GUID  [16]byte `json:"guid,omitzero"`
	// SoFar has the node respond by what it has applied. That needs no quorum, and may lack the latest registrations.
	SoFar bool `json:"so_far,omitempty"`
}

// RecordSchema is the result of [Schemas.OfRecord].
//
//client:copy
type RecordSchema struct {
	Schema *Schema `json:"schema,omitempty"`  // nil if there is none
	LastID uint32  `json:"last_id,omitempty"` // without a schema: the highest id of any context
	// Expected says that the topic has a subject for its keys or values, whichever were asked for.
	Expected bool `json:"expected,omitempty"`
}
