package cli

import (
	"context"
	"maps"
	"slices"

	"galgo"
	"galgo/client"
)

// tokenLinks has the tokens that end with another, by name. It is nil if the server does not tell.
type tokenLinks map[string]client.TokenLink

func readTokenLinks(ctx context.Context, store tokenStore) (links tokenLinks, err error) {
	switch s := store.(type) {
	case *client.Client:
		links, err = s.Admin().TokenLinks(ctx, galgo.Identifier{})
	case userTokens:
		links, err = s.admin.TokenLinks(ctx, s.user)
	}
	code, _ := galgo.CodeOf(err)
	if code == galgo.CodeInvalidCommand || code == galgo.CodeFeatureUnavailable {
		return nil, nil
	}
	return links, err
}

func (l tokenLinks) cell(name string) string {
	if l == nil {
		return "unknown"
	}
	return orElse(l[name].EndsWith, "-")
}

// endingWith returns the other tokens that end if the named ones are deleted.
func (l tokenLinks) endingWith(deleted []string) (ending []string) {
	for _, name := range slices.Sorted(maps.Keys(l)) {
		ends, link := false, l[name]
		for range len(l) { // This bounds the walk, whatever a server has sent.
			ends = ends || !link.Succeeds && slices.Contains(deleted, link.EndsWith)
			link = l[link.EndsWith]
		}
		if ends && !slices.Contains(deleted, name) {
			ending = append(ending, name)
		}
	}
	return ending
}
