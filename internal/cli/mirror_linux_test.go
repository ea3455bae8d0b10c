package cli

import (
	"strings"
	"testing"

	"galgo/client"
	"galgo/internal/api/adminapi"
)

func TestMirrorDeleteWarnsIfTheSourceMayBeGone(t *testing.T) {
	r, m := newMirrorRig(t), mirrorOfTests
	for state, warns := range map[string]bool{client.MirrorWaiting: true, client.MirrorPaused: true, client.MirrorFollowing: false} {
		m.State = state
		r.respond(adminapi.GetMirror.Call, m)
		if _, shown := atTerminal(t, t.Context(), r.environ, "mirror delete m --with-topics", say("n")); strings.Contains(shown, "only copies") != warns {
			t.Errorf("a mirror that is %s asks %q", state, shown)
		}
	}
}
