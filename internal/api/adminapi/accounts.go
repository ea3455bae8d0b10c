package adminapi

// Grant is the permissions of a user on the server, a stream or a topic.
//
//client:copy
type Grant struct {
	Stream   string   `json:"stream,omitempty" client:"stream" after:"TopicID"` // empty if it does not exist, or the caller may not see it
	Topic    string   `json:"topic,omitempty" client:"topic" after:"Stream"`    // likewise
	StreamID *uint32  `json:"stream_id,omitempty" client:"stream_id"`           // nil for the server
	TopicID  *uint32  `json:"topic_id,omitempty" client:"topic_id"`             // nil for the server or a stream
	Rights   []string `json:"rights"`                                           // such as "send_messages"

	// CallerLacks has those of Rights that keep a caller who manages users from making a password or token for the user.
	CallerLacks []string `json:"caller_lacks,omitempty" client:"caller_lacks"`
}

// Principal has the roles, ACLs and quotas of a user, with those for all users.
//
//client:copy
type Principal struct {
	ACLs             []string `json:"acls,omitempty"`               // such as `Read on topic "orders"`; they add to the permissions
	ProducerByteRate uint64   `json:"producer_byte_rate,omitempty"` // at each node; 0 means no quota
	ConsumerByteRate uint64   `json:"consumer_byte_rate,omitempty"`

	Roles     []RoleGrant `json:"roles,omitempty"`      // that the user's own ACLs make up
	OtherACLs []string    `json:"other_acls,omitempty"` // those of ACLs that belong to none of Roles
}
