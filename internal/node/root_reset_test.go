package node

import (
	"errors"
	"net/http"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/internal/broker/auth"
	"galgo/internal/config"
	"galgo/internal/metadata"
	"galgo/internal/storage/disk/memdisk"
)

var (
	wellKnownRoot = config.Root{Username: auth.WellKnown, Password: auth.WellKnown}
	ownRoot       = config.Root{Username: "admin", Password: rootPassword}
	rootID        = galgo.NumericID(metadata.RootUser)
)

func (w *watched) startWithRoot(i int, d *memdisk.Disk, root config.Root) *running {
	w.options.Config.Root = root
	return w.start(i, d)
}

func (w *watched) stopped(p *running) *memdisk.Disk {
	w.Helper()
	p.stop()
	d, err := p.ends(w.T)
	w.must(d, err)
	return d
}

func (w *watched) signIn(root config.Root) *client.Client {
	w.Helper()
	c, err := w.dial(root.Username, root.Password)
	w.must(c, err)
	return c
}

func (w *watched) refuses(p *running, want error) *memdisk.Disk {
	w.Helper()
	select {
	case <-p.ready:
		w.Fatalf("the node serves, want %v", want)
	case err := <-p.ended:
		p.ended <- err
	}
	d, err := p.ends(w.T)
	if !errors.Is(err, want) {
		w.Fatalf("got %v, want %v", err, want)
	}
	return d
}

// rootTokens makes a token in each way that root has.
func (w *watched) rootTokens(c *client.Client) []string {
	w.Helper()
	administered, err := c.Admin().CreateToken(w.Context(), rootID, "administered", 0)
	w.must(administered, err)
	tokens := []string{w.token(c), administered}
	w.wantTokens(tokens, http.StatusOK)
	return tokens
}

func (w *watched) wantTokens(tokens []string, status int) {
	w.Helper()
	for _, token := range tokens {
		w.get("n0:3000/v1/me", token, status)
	}
}

func TestTheWellKnownPasswordIsReplacedOrRefused(t *testing.T) {
	watch(t, 1, func(w *watched) {
		p := w.startWithRoot(0, empty(), wellKnownRoot)
		p.serves(w.T)
		c := w.signIn(wellKnownRoot)
		tokens := w.rootTokens(c)
		w.must(c.CreateUser(w.Context(), client.UserSpec{Name: "taken", Password: "secret"}))
		c.Close()

		d := w.refuses(w.startWithRoot(0, w.stopped(p), config.Root{}), ErrWellKnownPassword)
		d = w.refuses(w.startWithRoot(0, d, config.Root{Username: "taken", Password: rootPassword}), ErrRootNotReplaced)
		p = w.startWithRoot(0, d, wellKnownRoot)
		p.serves(w.T)
		w.wantTokens(tokens, http.StatusOK)

		p = w.startWithRoot(0, w.stopped(p), ownRoot)
		p.serves(w.T)
		w.signIn(ownRoot).Close()
		w.wantTokens(tokens, http.StatusUnauthorized)
		for _, name := range []string{auth.WellKnown, ownRoot.Username} {
			_, err := w.dial(name, auth.WellKnown)
			if err == nil {
				w.Errorf("%s still has the well-known password", name)
			}
		}

		for _, later := range []config.Root{{}, wellKnownRoot, {Username: "other", Password: "another"}} {
			p = w.startWithRoot(0, w.stopped(p), later)
			p.serves(w.T)
			w.signIn(ownRoot).Close()
		}
	})
}

func TestAResetOfRootEndsItsTokensOnce(t *testing.T) {
	watch(t, 1, func(w *watched) {
		p := w.startWithRoot(0, empty(), ownRoot)
		p.serves(w.T)
		reset := config.Root{Username: ownRoot.Username, Password: "another"}
		w.options.Config.System.ResetRootPassword = true
		for _, step := range []struct {
			before config.Root
			status int
		}{{ownRoot, http.StatusUnauthorized}, {reset, http.StatusOK}} {
			c := w.signIn(step.before)
			tokens := w.rootTokens(c)
			c.Close()
			p = w.startWithRoot(0, w.stopped(p), reset)
			p.serves(w.T)
			w.wantTokens(tokens, step.status)
		}
	})
}

func TestANodeAsksItsClusterForThePasswordOfRoot(t *testing.T) {
	watch(t, 3, func(w *watched) {
		var all []*running
		for i := range 3 {
			all = append(all, w.startWithRoot(i, empty(), wellKnownRoot))
		}
		for _, p := range all {
			p.serves(w.T)
		}
		outdated := w.refuses(w.startWithRoot(2, w.stopped(all[2]), config.Root{}), ErrWellKnownPassword)

		w.startWithRoot(1, w.stopped(all[1]), ownRoot).serves(w.T)
		w.signIn(ownRoot)
		w.startWithRoot(2, outdated, config.Root{}).serves(w.T)
	})
}

func TestANodeThatWouldRefuseTheWellKnownPasswordIsNotAdmitted(t *testing.T) {
	c := strangers(t, 2)
	c[0].Root, c[1].Root = wellKnownRoot, config.Root{}
	c[1].Schemas.Address = "0.0.0.0:0" // The start ends before it binds that.
	founder := upgraded(t, c[0])
	_, err := begin(t, c[1], empty()).ends(t)
	if count := founder.node.engine.View().CountNodes(); !errors.Is(err, ErrWellKnownPassword) || count != 1 {
		t.Errorf("the start ends with %v, and the cluster has %d nodes", err, count)
	}
}
