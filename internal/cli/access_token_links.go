package cli

import (
	"context"

	"galgo"
	"galgo/client"
	"galgo/internal/api/adminapi"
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
	if isUnknownCall(err) {
		return nil, nil
	}
	return links, err
}

// isUnknownCall reports whether the server lacks a call, as Apache Iggy's and one of the previous release may.
func isUnknownCall(err error) bool {
	code, _ := galgo.CodeOf(err)
	return code == galgo.CodeInvalidCommand || code == galgo.CodeFeatureUnavailable
}

func (l tokenLinks) cell(name string) string {
	if l == nil {
		return "unknown"
	}
	return orElse(l[name].EndsWith, "-")
}

func (l tokenLinks) endingWith(deleted []string) []string {
	links := map[string]adminapi.TokenLink{}
	for name, link := range l {
		links[name] = adminapi.TokenLink(link)
	}
	return adminapi.TokensEndingWith(links, deleted...)
}
