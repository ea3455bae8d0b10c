package adminapi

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
