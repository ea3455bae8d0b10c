package metadata

import (
	"cmp"

	"galgo"
	"galgo/internal/metadata/schema"
)

// admitUpdateResource does not look at the resource, so that a retry is admitted whenever its first attempt was, and gets
// the first result from the client table.
func (v *View) admitUpdateResource(req schema.UpdateResourceRequest) ([]byte, error) {
	if err := cmp.Or(req.Check(), req.CheckLevel(v.s.level)); err != nil {
		return nil, withCode(err)
	}
	return canonical(req)
}

// updateResource passes an update to the handler of its kind of resource.
func (m *Machine) updateResource(c call, req schema.UpdateResourceRequest) result {
	u, err := req.Parse()
	switch {
	case err != nil:
		return rejected(codeOf(err))
	case req.Scope == galgo.ScopeTopic:
		return m.changeTopic(c, req.Stream, req.Topic, u.Name, func(t *Topic) (schema.TopicOptions, error) { return u.Apply(t.Options, m.s.level, t.Partitions) })
	case req.Scope == galgo.ScopeStream:
		// An update changes something, and a stream has nothing to change but its name.
		return m.updateStream(c, schema.UpdateStreamRequest{Stream: req.Stream, Name: *u.Name})
	}
	if user, code := m.s.managedUser(c, req.User); code == galgo.CodeOK && user.ID == RootUser {
		return rejected(galgo.CodeCannotModifyRootUser)
	}
	return m.updateUser(c, schema.UpdateUserRequest{User: req.User, Username: u.Name, Status: u.Status})
}
