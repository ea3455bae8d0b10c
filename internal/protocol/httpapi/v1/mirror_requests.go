package v1

import (
	"net/http"

	"galgo/internal/api/adminapi"
)

// readMirrorRequest is readAdminRequest for the calls about mirrors.
func readMirrorRequest(r *request, request any) error {
	var of *adminapi.MirrorTopics
	switch in := request.(type) {
	case *adminapi.NamedMirror:
		in.Name = r.name("mirror")
		return nil
	case *adminapi.MirrorDeletion:
		in.Name, in.WithTopics = r.name("mirror"), r.flag("with_topics", false)
		return nil
	case *adminapi.MirrorRequest:
		err := r.decode(in)
		if r.Method == http.MethodPut {
			in.Name = mirrorOf(r, in.Name)
		}
		r.checkName("name", in.Name)
		return err
	case *adminapi.MirrorTopics:
		of = in
	case *adminapi.PromoteRequest:
		of = &in.MirrorTopics
	case *adminapi.VerifyMirrorRequest:
		of = &in.MirrorTopics
	default:
		return r.decode(in)
	}
	err := r.decode(request)
	if of.Name = mirrorOf(r, of.Name); of.Topics != nil && len(of.Topics) == 0 { // A script that has selected none must not promote all.
		r.refuse("topics", "topics is empty; leave it out to select all")
	}
	return err
}

// mirrorOf returns the mirror that the path names.
func mirrorOf(r *request, inBody string) string {
	name := r.name("mirror")
	if inBody != "" && inBody != name {
		r.refuse("name", "the body names another mirror than the path; leave name out")
	}
	return name
}
