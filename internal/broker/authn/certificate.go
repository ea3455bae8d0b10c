package authn

import (
	"fmt"
	"log/slog"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// checkCertificate identifies a client by the common name of its certificate. Root is excluded, or whoever can get a
// certificate with that name from the CA would have every permission.
func (a Authenticator) checkCertificate() (Identity, Refusal) {
	who, ok := a.Trust(galgo.NamedID(a.client.Certificate))
	switch {
	case a.client.Certificate == "":
	case ok && who.Actor.User != metadata.RootUser:
		return who, Refusal{}
	default:
		a.service.cfg.Warn("a client certificate signs nobody in: its common name must be the name of an active user other than root",
			slog.String("common_name", fmt.Sprintf("%.100s", a.client.Certificate)), slog.String("address", a.client.Address))
	}
	return Identity{}, Refusal{End: schema.EndInvalidToken}
}
