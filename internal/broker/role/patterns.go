package role

import (
	"errors"
	"fmt"
	"strings"

	"galgo/internal/api/topicname"
	"galgo/internal/metadata/policy"
)

// A pattern is an ACL without its operation. People write it as a name, as a prefix with a star after it, or as a star alone.

func patternOf(acl policy.ACL) policy.ACL {
	acl.Operation = 0
	return acl
}

func textOf(pattern policy.ACL) string {
	if pattern.Prefixed {
		return pattern.Name + policy.Wildcard
	}
	return pattern.Name
}

// parsePatterns returns the patterns that a text stands for.
func parsePatterns(resource policy.ACLResource, text string) ([]policy.ACL, error) {
	name, prefixed := strings.CutSuffix(text, policy.Wildcard)
	switch {
	case text == "":
		return nil, fmt.Errorf("the name of a %v is empty; want a name, a prefix such as 'shop.*', or '*' for all", resource)
	case text == policy.Wildcard:
		return []policy.ACL{{Resource: resource, Name: text}}, nil
	case strings.Contains(name, policy.Wildcard):
		return nil, fmt.Errorf("the %v %.255q has a * before its end; only a prefix such as 'shop.*' can stand for several names", resource, text)
	case resource != topic:
		return []policy.ACL{{Resource: resource, Prefixed: prefixed, Name: name}}, nil
	case prefixed:
		return topicPrefixes(name)
	}
	stream, rest, ok := topicname.Split(name)
	if !ok {
		return nil, fmt.Errorf("%.255q is not the name of a topic; want one such as shop.orders", name)
	}
	return []policy.ACL{{Resource: topic, Name: topicname.Join(stream, rest)}}, nil
}

// topicPrefixes escapes a prefix as Kafka's names of topics are. A whole stream has two, because the name of a topic with
// unusual characters begins differently.
func topicPrefixes(typed string) ([]policy.ACL, error) {
	if typed == topicname.DefaultStream+"." {
		return nil, errors.New("the names of the topics in the stream " + topicname.DefaultStream + " have no common prefix; name each topic, or a prefix of its name")
	}
	stream, start, ok := topicname.SplitPrefix(typed)
	if !ok {
		return nil, fmt.Errorf("no topic can have a name that begins with %.255q", typed)
	}
	prefix := policy.ACL{Resource: topic, Prefixed: true, Name: topicname.Prefix(stream, start)}
	escaped := policy.ACL{Resource: topic, Prefixed: true, Name: topicname.EscapedPrefix(stream)}
	if start != "" || stream == topicname.DefaultStream || prefix == escaped {
		return []policy.ACL{prefix}, nil
	}
	return []policy.ACL{prefix, escaped}, nil
}
