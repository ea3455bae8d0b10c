package adminapi

import (
	"maps"
	"slices"
)

// ListTokenLinks completes the list of tokens in Iggy's protocol, which has no room for more. Every user may ask about its
// own. In /v1 the list itself has these fields.
var ListTokenLinks = define[TokenHolder, map[string]TokenLink](Call{Command: 9154, Name: "personal_access_token.links", Bare: true, Body: BodyConfigs})

// TokenHolder is a user by id or else by name. With neither it is the caller.
type TokenHolder struct {
	ID   *uint32 `json:"user_id,omitempty"`
	Name string  `json:"user,omitempty"`
}

// TokenLink says with which other token an access token ends.
//
//client:copy
type TokenLink struct {
	EndsWith string `json:"ends_with,omitempty"` // the token that has made it
	// Succeeds means that it takes the place of that token instead, if the login that has asked deletes that one.
	Succeeds bool `json:"succeeds,omitempty"`
}

// TokensEndingWith returns the other tokens that end if the named ones are deleted, in the order of their names.
func TokensEndingWith(links map[string]TokenLink, deleted ...string) (ending []string) {
	for _, name := range slices.Sorted(maps.Keys(links)) {
		ends, link := false, links[name]
		for steps := 0; link.EndsWith != "" && steps < len(links); steps++ { // This bounds the walk, whatever a server has sent.
			ends = ends || !link.Succeeds && slices.Contains(deleted, link.EndsWith)
			link = links[link.EndsWith]
		}
		if ends && !slices.Contains(deleted, name) {
			ending = append(ending, name)
		}
	}
	return ending
}
