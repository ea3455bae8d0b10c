package metadata

import (
	"math"
	"slices"

	"galgo"
	"galgo/internal/metadata/cow"
	"galgo/internal/metadata/schema"
)

// Permissions refer to streams and topics by id, and ids are reused. So from Level3 on, deleting a
// stream or topic also removes the permissions on it. Permissions on an unused id would apply to the next
// stream or topic with that id, so every new op refuses them, and the raise to Level7 removes those of older ops.

// anyTopic is a topic id that means the whole stream.
const anyTopic = math.MaxUint32

// removePermissionsOn removes the permissions of all users on a topic, or with anyTopic on a stream
// and all its topics.
func (s *state) removePermissionsOn(stream, topic uint32) {
	if !s.level.Has(schema.ExistingGrants) {
		return
	}
	s.users.editPermissions(func(p *galgo.Permissions) []galgo.StreamPermissions {
		i, ok := findStream(p, stream)
		if !ok {
			return p.Streams
		}
		if topic == anyTopic {
			return slices.Delete(slices.Clone(p.Streams), i, i+1)
		}
		j, ok := findTopic(&p.Streams[i], topic)
		if !ok {
			return p.Streams
		}
		streams := slices.Clone(p.Streams)
		streams[i].Topics = slices.Delete(slices.Clone(streams[i].Topics), j, j+1)
		return streams
	})
}

// checkGranted refuses permissions on a missing stream or topic, if the request asks for that.
func (c *catalog) checkGranted(p *galgo.Permissions, existingOnly bool) galgo.Code {
	if p == nil || !existingOnly {
		return galgo.CodeOK
	}
	for _, in := range p.Streams {
		if !cow.Has(c.streams, in.StreamID) {
			return galgo.CodeStreamIDNotFound
		}
		for _, t := range in.Topics {
			if _, ok := c.topicIn(in.StreamID, galgo.NumericID(t.TopicID)); !ok {
				return galgo.CodeTopicIDNotFound
			}
		}
	}
	return galgo.CodeOK
}

// removeDanglingPermissions removes the permissions that deletions below Level3 have left behind, and those that were granted in advance.
func (s *state) removeDanglingPermissions() { s.users.editPermissions(s.catalog.withoutDangling) }

// UsersWithDanglingPermissions names the users who have permissions on streams or topics that do not exist.
func (v *View) UsersWithDanglingPermissions() (names []string) {
	for u := range v.Users() {
		if u.Permissions != nil && countEntries(v.s.catalog.withoutDangling(u.Permissions)) < countEntries(u.Permissions.Streams) {
			names = append(names, u.Name)
		}
	}
	return names
}

func countEntries(streams []galgo.StreamPermissions) int {
	n := len(streams)
	for i := range streams {
		n += len(streams[i].Topics)
	}
	return n
}
