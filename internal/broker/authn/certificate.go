package authn

import (
	"fmt"
	"log/slog"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// Certified identifies a client by the user name in its certificate. Root is excluded, or whoever can get a
// certificate with that name from the CA would have every permission.
func (a Authenticator) Certified() (Identity, bool) {
	if a.client.Certificate == "" {
		return Identity{}, false
	}
	who, ok := a.Trust(galgo.NamedID(a.client.Certificate))
	who.CertifiedUntil = a.client.CertifiedUntil
	return who, ok && who.Actor.User != metadata.RootUser
}

func (a Authenticator) checkCertificate() (Identity, Refusal) {
	if who, ok := a.Certified(); ok {
		return who, Refusal{}
	}
	if name := a.client.Certificate; !a.backend.View().AwaitsFirstLogin(name) {
		a.service.cfg.Warn("a client certificate signs nobody in: the field that the listener's client_username selects must name an active user other than root, or a principal with ACLs",
			slog.String("name", fmt.Sprintf("%.255s", name)), slog.String("address", a.client.Address))
	}
	return Identity{}, Refusal{End: schema.EndInvalidToken}
}
