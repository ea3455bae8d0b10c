package node

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/auth"
	"galgo/internal/cluster/peer"
	"galgo/internal/cluster/resize"
	"galgo/internal/metadata"
	"galgo/internal/sys/clock"
)

// ErrWellKnownPassword refuses a start at which anybody on the network could sign in as root.
var ErrWellKnownPassword = errors.New("node: the root user has the well-known password, and other machines could connect")

// ErrRootNotReplaced refuses a start after which root would have other credentials than the operator believes.
var ErrRootNotReplaced = errors.New("node: cannot give the root user the configured credentials")

// rootRetry is the backoff while the root user cannot be read or changed.
const rootRetry = 200 * time.Millisecond

// secureRoot runs before the listeners open. The configured credentials replace the well-known password, and with
// system.reset_root_password any other. Whoever configures the well-known one has asked for it.
func (n *Node) secureRoot(ctx context.Context) error {
	given, exposed := n.cfg.Root, Reachable(n.cfg.Listen())
	switch {
	case n.cfg.System.ResetRootPassword:
	case given.Password == auth.WellKnown:
		if exposed && n.rootHas(auth.WellKnown) {
			n.log.Warn("other machines can sign in as root with the well-known password, as this start has asked for")
		}
		return nil
	case given.Password == "" && !exposed, n.root != nil && n.root.hash == n.storedRoot().PasswordHash:
		return nil
	case given.Username == n.storedRoot().Name && n.rootHas(given.Password):
		return nil
	case !n.rootHas(auth.WellKnown):
		n.logUnusedRoot()
		return nil
	}
	n.health.waitsFor("a majority, to check the password of the root user")
	defer n.health.waitsFor("")
	n.log.Info("checking the password of the root user before serving clients; in a cluster that waits for a majority")
	for {
		err := n.secureCurrentRoot(ctx)
		if !retriable(err) {
			return err
		}
		if !clock.Sleep(ctx, clock.System{}, rootRetry) {
			return context.Cause(ctx)
		}
	}
}

// secureCurrentRoot first catches up with the cluster, because the password may have changed while this node was down.
func (n *Node) secureCurrentRoot(ctx context.Context) error {
	if !n.broker.NewRequestConn(broker.TransportTCP, "").Refresh(ctx) {
		return &galgo.Error{Code: galgo.CodeTransientNotAccepted}
	}
	given, name := n.cfg.Root, n.storedRoot().Name
	isWellKnown := n.rootHas(auth.WellKnown)
	switch {
	case isWellKnown && given.Password == "":
		return refuseWellKnown()
	case isWellKnown:
		name = given.Username
	case !n.cfg.System.ResetRootPassword:
		n.logUnusedRoot()
		return nil
	}
	switch code := n.broker.ResetRoot(ctx, name, given.Password); {
	case code == galgo.CodeUserAlreadyExists:
		return fmt.Errorf("%w: another user has the name %q; choose another in GALGO_ROOT_USERNAME, or root's present one, %q", ErrRootNotReplaced, name, n.storedRoot().Name)
	case code != galgo.CodeOK:
		return fmt.Errorf("%w: %w", ErrRootNotReplaced, &galgo.Error{Code: code})
	case n.cfg.System.ResetRootPassword:
		n.log.Warn("the root user has the configured password now; remove system.reset_root_password, or the next start undoes any later change", "username", name)
	default:
		n.log.Warn("the configured credentials have replaced the well-known password of the root user; its logins and access tokens have ended", "username", name)
	}
	return nil
}

// checkRootBeforeUpgrade keeps a single node from upgrading its formats for good at a start that secureRoot would refuse.
// A node of a cluster cannot know the current password before it has caught up.
func (n *Node) checkRootBeforeUpgrade() error {
	upgrades := n.cluster == nil && !n.engine.View().Level().IsServed()
	if upgrades && n.refusesWellKnown() && n.rootHas(auth.WellKnown) {
		return refuseWellKnown()
	}
	return nil
}

// refusesWellKnown reports whether this node would not start while root has the well-known password.
func (n *Node) refusesWellKnown() bool { return n.cfg.Root.Password == "" && Reachable(n.cfg.Listen()) }

// unlessWellKnown precedes the request to join of a node that refusesWellKnown.
const unlessWellKnown = "unless root has the well-known password:"

// joinUnlessWellKnown has the cluster check root's password before the admission. Afterwards, a refusal would leave a member
// that is down, and a cluster of two without its majority. A denial is only a text.
func (n *Node) joinUnlessWellKnown(request []byte, join func([]byte) (peer.Admission, error)) (peer.Admission, error) {
	if !n.refusesWellKnown() {
		return join(request)
	}
	a, err := join(append([]byte(unlessWellKnown), request...))
	switch {
	case !errors.Is(err, peer.ErrDenied):
	case strings.Contains(err.Error(), ErrWellKnownPassword.Error()):
		return a, refuseWellKnown()
	case strings.Contains(err.Error(), resize.NoAdmission): // The previous release does not know the condition.
		return join(request)
	}
	return a, err
}

func refuseWellKnown() error {
	return fmt.Errorf("%w; set GALGO_ROOT_USERNAME and GALGO_ROOT_PASSWORD, which replace it, or keep it with --with-default-root-credentials", ErrWellKnownPassword)
}

func (n *Node) logUnusedRoot() {
	if n.cfg.Root.Password != "" {
		n.log.Info("the root user keeps credentials of its own, which are not the configured ones; system.reset_root_password replaces its password", "username", n.storedRoot().Name)
	}
}

// storedRoot returns an empty user before the first start has created root.
func (n *Node) storedRoot() *metadata.User {
	root, exists := n.engine.View().User(galgo.NumericID(metadata.RootUser))
	if !exists {
		return new(metadata.User)
	}
	return root
}

// rootCheck is the verdict on a password. It is kept, because a check costs a slow hash.
type rootCheck struct{ hash, password string }

func (n *Node) rootHas(password string) bool {
	check := rootCheck{n.storedRoot().PasswordHash, password}
	verdict, known := n.rootChecks.Load(check)
	if known {
		return verdict == true
	}
	same, _ := auth.Verify(check.hash, []byte(password)) // A hash that cannot be checked admits nobody.
	n.rootChecks.Store(check, same)
	return same
}
