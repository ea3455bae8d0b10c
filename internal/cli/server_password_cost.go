package cli

import "galgo/internal/broker/auth"

// cheapHashes is "true" in the binary that the tests of real processes link, in which logins would take a third of the
// CPU time. Only the linker can set it, so that no setting or variable weakens a server.
var cheapHashes string

func passwordCost() auth.Params {
	if cheapHashes == "true" {
		return auth.CheapParams()
	}
	return auth.DefaultParams()
}
