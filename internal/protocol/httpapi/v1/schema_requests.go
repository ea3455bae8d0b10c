package v1

import (
	"net/http"
	"strings"

	"galgo/internal/api/adminapi"
	"galgo/internal/metadata/subjects"
)

// readSchemaRequest is readAdminRequest for the calls of the schema registry. Any other request is the JSON body.
func readSchemaRequest(r *request, request any) (err error) {
	subject, _ := r.value("subject")
	subject = strings.TrimPrefix(subject, nameGuard)
	if err := subjects.ParseName(subject).Check(); err != nil {
		r.refuse("subject", "%v", err)
	}
	var version uint32
	if r.PathValue("version") != "latest" || r.Method == http.MethodDelete { // A retry must not delete another one.
		version = uint32(r.number("version", 0, 1, subjects.NumberMax))
	}
	fromPath := func(inBody *string) {
		if *inBody != "" && *inBody != subject {
			r.refuse("subject", "the body names another subject than the path; leave it out")
		}
		*inBody = subject
	}
	switch in := request.(type) {
	case *adminapi.SubjectsRequest:
		in.PageRequest, in.Deleted = r.pageRequest(pageMax), r.flag("deleted", false)
	case *adminapi.VersionsRequest:
		in.PageRequest, in.Subject = r.pageRequest(pageMax), subject
	case *adminapi.SchemaRequest:
		in.Subject, in.Version, in.ID = subject, version, uint32(r.number("id", 0, 1, subjects.NumberMax))
	case *adminapi.SchemaDeletion:
		in.Subject, in.Version, in.Permanent = subject, version, r.flag("permanent", false)
	case *adminapi.NamedSubject:
		in.Subject = subject
	case *adminapi.TopicSchemasRequest:
		in.Topic = topicNameOf(r)
	case *adminapi.SchemaProposal:
		err = r.decode(in)
		fromPath(&in.Subject)
	case *adminapi.SubjectChange:
		err = r.decode(in)
		fromPath(&in.Subject)
	default:
		err = readMirrorRequest(r, in)
	}
	return err
}
