package schema

// SessionEnd is the reason why a login failed or a session ended. The values are sent between
// nodes.
type SessionEnd uint8

const (
	EndUnknown            SessionEnd = 1  // there is no such session
	EndReplaced           SessionEnd = 7  // the client has a newer session
	EndInvalidCredentials SessionEnd = 9  // the password is wrong, or was changed
	EndInvalidToken       SessionEnd = 10 // there is no such token, or it has expired
	EndUserInactive       SessionEnd = 11
	EndOtherUser          SessionEnd = 12 // the client id belongs to another user
	EndSilent             SessionEnd = 13 // the client missed its heartbeats, or its node was unreachable
)
