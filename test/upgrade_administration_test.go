//go:build linux

package test

import (
	"fmt"
	"strings"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/internal/metadata/schema"
	"galgo/internal/testutil/subprocess"
	"galgo/internal/testutil/testenv"
)

// Node 0 holds the level back. It runs the earlier release, if there is one.
func TestAdministrationInAMixedCluster(t *testing.T) {
	t.Parallel()
	r, ctx, app := newRelease(t, 3), t.Context(), galgo.NamedID("app")
	old, env := r.fleet[0], r.fleet[0].env
	old.binary, old.env = earlierRelease, append(env[:len(env):len(env)], heldAtLevel2)
	r.start()
	_, err := r.dial(1).CreateUser(ctx, client.UserSpec{Name: "app", Password: "secret"})
	r.check(err)
	for i, s := range r.fleet {
		want := "level 3"
		if s == old && !earlierKnowsLevels {
			want = "too old"
		}
		c := s.dial()
		_, created := c.Admin().CreateToken(ctx, app, "ci", 0)
		for _, err := range []error{created, c.Admin().DeleteToken(ctx, app, "ci"), c.Admin().ResetPassword(ctx, app, "other")} {
			if !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("node %d: got %v, want %q in it", i, err, want)
			}
		}
		_, err := c.CreateStream(ctx, fmt.Sprint("s", i))
		r.check(err)
	}
	c := r.fleet[1].dial()
	until(t, "the nodes of this release report their connections", func() bool {
		_, nodes, err := c.Admin().Connections(ctx, true)
		return err == nil && nodes[0].Answered == earlierKnowsLevels && nodes[1].Answered && nodes[2].Answered
	})

	old.stop()
	old.binary, old.env = "", env
	old.start()
	until(t, "the level is raised", func() bool { l, _ := c.Level(ctx); return l.Level >= int(schema.Level3) })
	token, err := c.Admin().CreateToken(ctx, app, "ci", 0)
	r.check(err)
	r.check(c.Admin().ResetPassword(ctx, app, "other"))
	for _, s := range r.fleet {
		s.kill()
	}
	r.start()
	for _, login := range []client.Option{client.WithToken(token), client.WithPassword("app", "other")} {
		c, err := client.Dial(ctx, old.address, login)
		r.check(err)
		c.Close()
	}
	r.killAndVerify(t)
}

// A send to /v1 asks for schemas, which the primary or its quorum may not know. Only one node runs this release.
func TestRollingUpgradeServesSendsOverHTTP(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	for upgraded := range 2 { // Node 0 is the first primary.
		t.Run(fmt.Sprint("node ", upgraded), func(t *testing.T) {
			var addresses, ports []string
			for i := range 3 {
				addresses = append(addresses, freeAddress(t))
				_, port, _ := strings.Cut(addresses[i], ":")
				ports = append(ports, subprocess.MemberSetting(i, "PORTS_HTTP")+port)
			}
			f := newFleet(t, 3, ports...)
			for i, s := range f {
				if i == upgraded {
					s.env = append(s.env, "GALGO_HTTP_ENABLED=true", heldAtLevel2)
				} else {
					s.binary = earlierRelease
				}
			}
			f.start()
			createTopic(t, f.dial(upgraded), 1)
			postAsRoot(t, addresses[upgraded], "/v1/topics/s.t/payloads", "1")
		})
	}
}
