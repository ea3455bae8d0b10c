package permission

import (
	"fmt"
	"slices"
	"strings"

	"galgo"
)

// Target is what permissions are granted on: the server if it is empty, a stream with one id, and a topic with the ids of
// its stream and its own.
type Target []uint32

// Grant is the permissions that a user has on one target.
type Grant struct {
	Target Target   `json:"target"`
	Names  []string `json:"rights"`
}

// Grants lists the entries of p, also those without any permission: the server, and then each stream before its topics.
func Grants(p *galgo.Permissions) []Grant {
	if p == nil {
		return nil
	}
	all := []Grant{{nil, serverFlags(&p.Global).held()}}
	for _, s := range p.Streams {
		all = append(all, Grant{Target{s.StreamID}, streamFlags(&s).held()})
		for _, t := range s.Topics {
			all = append(all, Grant{Target{s.StreamID, t.TopicID}, topicFlags(&t).held()})
		}
	}
	return all
}

// Held returns the names of the permissions that p has on exactly this target.
func Held(p *galgo.Permissions, on Target) []string {
	switch {
	case p == nil:
		return nil
	case len(on) == 0:
		return serverFlags(&p.Global).held()
	case len(on) == 1:
		return streamFlags(new(p.Stream(on[0]))).held()
	}
	return topicFlags(new(p.Stream(on[0]).Topic(on[1]))).held()
}

// Set grants or revokes permissions on a target, given by their names or abbreviations. It adds an entry for the target
// if p has none.
func Set(p *galgo.Permissions, on Target, words []string, granted bool) error {
	return entry(p, on).set(words, granted)
}

func (f flags) set(words []string, granted bool) error {
	for _, word := range words {
		at := slices.IndexFunc(All, func(p Permission) bool { return f[p.Name] != nil && (word == string(p.Name) || word == p.Short) })
		if at < 0 {
			return fmt.Errorf("permission %.60q: want %s", word, f.choices())
		}
		*f[All[at].Name] = granted
	}
	return nil
}

// Check returns the error that Set would return for a target of this scope.
func Check(on Scope, words []string) error {
	return Set(new(galgo.Permissions), make(Target, on), words, true)
}

func entry(p *galgo.Permissions, on Target) flags {
	if len(on) == 0 {
		return serverFlags(&p.Global)
	}
	at := slices.IndexFunc(p.Streams, func(s galgo.StreamPermissions) bool { return s.StreamID == on[0] })
	if at < 0 {
		at, p.Streams = len(p.Streams), append(p.Streams, galgo.StreamPermissions{StreamID: on[0]})
	}
	s := &p.Streams[at]
	if len(on) == 1 {
		return streamFlags(s)
	}
	at = slices.IndexFunc(s.Topics, func(t galgo.TopicPermissions) bool { return t.TopicID == on[1] })
	if at < 0 {
		at, s.Topics = len(s.Topics), append(s.Topics, galgo.TopicPermissions{TopicID: on[1]})
	}
	return topicFlags(&s.Topics[at])
}

func (f flags) choices() string {
	var known []string
	for _, p := range All {
		if f[p.Name] != nil {
			known = append(known, fmt.Sprintf("%s (%s)", p.Short, p.Name))
		}
	}
	return strings.Join(known, ", ")
}

// Prune removes the entries of streams and topics that have no permission left.
func Prune(p *galgo.Permissions) {
	for i := range p.Streams {
		s := &p.Streams[i]
		s.Topics = slices.DeleteFunc(s.Topics, func(t galgo.TopicPermissions) bool { return len(topicFlags(&t).held()) == 0 })
	}
	p.Streams = slices.DeleteFunc(p.Streams, func(s galgo.StreamPermissions) bool { return len(s.Topics) == 0 && len(streamFlags(&s).held()) == 0 })
}
