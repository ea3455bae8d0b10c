package permission

import (
	"fmt"

	"galgo"
	"galgo/internal/api/topicname"
)

// roleFor names the narrowest role that allows what a permission allows, because roles are what people grant.
var roleFor = map[Name]string{
	ManageServers: "admin on all topics",
	ManageUsers:   "admin on all topics",
	ReadServers:   "monitor",
	ReadUsers:     "monitor",
	ManageStreams: "admin on the topics of the stream",
	ManageStream:  "admin on the topics of the stream",
	ReadStreams:   "monitor",
	ReadStream:    "monitor",
	ManageTopics:  "producer or admin",
	ManageTopic:   "admin",
	ReadTopics:    "monitor",
	ReadTopic:     "consumer or worker, with the name of any group or queue",
	PollMessages:  "consumer or worker, with the name of any group or queue",
	SendMessages:  "producer",
}

// Lacking says that a user lacks a permission, on what, and which role would do. path is the stream and the topic of the
// refused request, as far as it has them. Callers pass them as the client wrote them, so that a refusal never discloses a name.
func Lacking(n Name, path ...galgo.Identifier) string {
	scopes := n.Scopes()
	return fmt.Sprintf("%s (or the role %s)", lacking(string(n), path[:min(len(path), int(scopes[len(scopes)-1]))]), roleFor[n])
}

// LackingAny is Lacking for a request that any permission on a topic allows.
func LackingAny(path ...galgo.Identifier) string {
	return lacking(string(SendMessages+" or "+PollMessages), path) + " (or a role)"
}

// LackingOf is Lacking for a caller who wants a password or token of a user who has more permissions. stream and topic
// are what that user has the permission on, or empty.
func LackingOf(user, name, stream, topic string) string {
	var path []galgo.Identifier
	for _, part := range []string{stream, topic} {
		if part != "" {
			path = append(path, galgo.NamedID(part))
		}
	}
	return fmt.Sprintf("%s, which user %q has", lacking(name, path), user)
}

func lacking(what string, path []galgo.Identifier) string {
	text := "the user lacks the permission " + what
	switch len(path) {
	case 0:
		return text
	case 1:
		return fmt.Sprintf("%s on stream %s", text, quoted(path[0]))
	}
	if path[0].Kind == galgo.IdentifierNamed && path[1].Kind == galgo.IdentifierNamed {
		return fmt.Sprintf("%s on topic %s", text, topicname.Join(path[0].Name, path[1].Name))
	}
	return fmt.Sprintf("%s on topic %s of stream %s", text, quoted(path[1]), quoted(path[0]))
}

// quoted tells an id from a name that consists of digits.
func quoted(id galgo.Identifier) string {
	if id.Kind == galgo.IdentifierNamed {
		return fmt.Sprintf("%q", id.Name)
	}
	return "id:" + id.String()
}
