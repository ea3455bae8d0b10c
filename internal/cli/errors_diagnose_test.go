package cli

import (
	"strings"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/client/clienttest"
	"galgo/internal/api/adminapi"
	"galgo/internal/node"
	"galgo/internal/node/extras"
	"galgo/internal/observe/problem"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/testutil/inprocess"
)

// startWith runs a node with changed options until the test ends, and returns its address.
func startWith(t *testing.T, change func(*node.Options)) string {
	t.Helper()
	o := inprocess.Options(t)
	o.Extras = extras.All()
	change(&o)
	return inprocess.Start(t, o).Addr().String()
}

func TestWrongSideOfTLSIsNamed(t *testing.T) {
	t.Parallel()
	plain := startWith(t, func(*node.Options) {})
	secure := startWith(t, func(o *node.Options) { o.Config.TCP.TLS.Enabled = true })
	for _, command := range []string{"me", "ping", "cluster status"} {
		wantExit(t, nil, command+" -a "+secure, ExitUnreachable, secure+" wants TLS: add --tls")
		wantExit(t, nil, command+" --tls -a "+plain, ExitUnreachable, plain+" does not use TLS")
	}
}

func TestStallIsExplained(t *testing.T) {
	away := wire.NodeStatus(client.NodeUnreachable)
	for says, script := range map[string]func(*clienttest.Server){
		"- The disk is full. Enlarge it.": func(s *clienttest.Server) {
			s.Script(wire.Command(adminapi.ListProblems.Command), listed(`{"unhealthy":true,"reason":"the disk is full","next":"enlarge it"}`))
		},
		"reports no problem": func(s *clienttest.Server) { s.Script(wire.Command(adminapi.ListProblems.Command), listed("")) },
		"does not reach b and c": func(s *clienttest.Server) {
			nodes := []wire.ClusterNode{{Name: "a", Address: "a"}, {Name: "b", Address: "b", Status: away}, {Name: "c", Address: "c", Status: away}}
			s.Script(wire.Command(adminapi.ListProblems.Command), listed(`{"unhealthy":true,"severity":"error","code":"`+problem.NoQuorum.Code+`"}`))
			s.Script(wire.CommandGetClusterMetadata, clienttest.OK(wire.ClusterMetadata{Name: "three", Nodes: nodes}.Append(nil)))
		},
		"this user cannot read the reason": func(s *clienttest.Server) {
			s.Script(wire.Command(adminapi.ListProblems.Command), clienttest.Deny(galgo.CodeUnauthorized))
		},
		"did not commit the login in time. Its disk may be full": func(s *clienttest.Server) {
			s.Script(wire.CommandLoginRegister, clienttest.Deny(galgo.CodeTransientNotAccepted))
		},
	} {
		t.Run(says, func(t *testing.T) {
			t.Parallel()
			s, environ := start(t)
			s.Script(wire.CommandSendMessages, clienttest.Deny(galgo.CodeTransientNotAccepted))
			script(s)
			if r := run(strings.Fields("message send orders events hello --timeout 3s"), environ, ""); r.status == 0 || !strings.Contains(r.stderr, says) {
				t.Errorf("exit %d, %s", r.status, r.stderr)
			}
		})
	}
}

func TestStatusWhileLoginsAreRefused(t *testing.T) {
	t.Parallel()
	s, environ := start(t)
	s.Script(wire.CommandLoginRegister, clienttest.Deny(galgo.CodeTransientNotAccepted))
	wantExit(t, environ, "cluster status --timeout 1s", ExitError, "Its disk may be full")
	if r := run(strings.Fields("me --timeout 1s"), environ, ""); !strings.Contains(r.stderr, "(58)") {
		t.Errorf("the refusal is not told: %s", r.stderr)
	}
	b, c := closedPort(t), closedPort(t)
	environ[0] += "," + b + "," + c
	wantExit(t, environ, "cluster status --timeout 1s", ExitError, "no majority: "+b+" and "+c+" do not respond")
}
