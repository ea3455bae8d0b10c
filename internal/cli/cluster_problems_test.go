package cli

import (
	"net/netip"
	"strings"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/client/clienttest"
	"galgo/internal/api/adminapi"
	"galgo/internal/protocol/iggy/wire"
)

func listed(problems string) clienttest.Answer {
	return clienttest.OK([]byte(`{"result":[` + problems + `]}`))
}

func TestStatusFollowsTheProblems(t *testing.T) {
	t.Parallel()
	const unavailable = `{"severity":"error","code":"partitions_unavailable","unhealthy":true,"reason":"unavailable: 2","next":"start n"}`
	refused := clienttest.Deny(galgo.CodeUnauthorized)
	groups := func(g client.GroupStatus) clienttest.Answer {
		return clienttest.OK(client.NodeGroups{Groups: []client.GroupStatus{g}}.Append(nil))
	}
	well := groups(client.GroupStatus{Flags: client.GroupLed | client.GroupReadable})
	for _, c := range []struct {
		command          string
		problems, groups clienttest.Answer
		exit             Exit
		says             string
	}{
		{"cluster status", listed(""), well, ExitOK, ""},
		{"cluster status", listed(`{"reason":"it expires","next":"renew it"}`), well, ExitOK, "Warning: It expires. Renew it."},
		{"cluster status --quiet", listed(unavailable), well, ExitError, "- Unavailable: 2. Start n."},
		{"cluster status -o json", listed(unavailable), well, ExitError, `"code":"partitions_unavailable"`},
		{"cluster status", refused, well, ExitError, "problems of the cluster are unknown"},
		{"cluster status", listed(""), refused, ExitError, `"n" cannot be queried`},
		{"cluster status --unwell", listed(""), groups(client.GroupStatus{Group: 7}), ExitError, "hears no leader"},
		{"stats", listed(unavailable), well, ExitOK, "may leave out partitions. Unavailable: 2"},
		{"stats -o json", listed(unavailable), well, ExitOK, `"incomplete":true`},
	} {
		s, environ := start(t)
		addr := netip.MustParseAddrPort(strings.TrimPrefix(environ[0], "GALGO_ADDRESS="))
		nodes := []wire.ClusterNode{{Name: "n", Address: addr.Addr().String(), TCP: addr.Port()}}
		s.Script(wire.CommandGetClusterMetadata, clienttest.OK(wire.ClusterMetadata{Name: "one", Nodes: nodes}.Append(nil)))
		s.Script(wire.CommandGetStats, clienttest.OK(wire.Stats{}.Append(nil)))
		s.Script(wire.Command(adminapi.ListProblems.Command), c.problems)
		s.Script(wire.CommandGetGroups, c.groups)
		if r := run(strings.Fields(c.command), environ, ""); Exit(r.status) != c.exit || !strings.Contains(r.stdout+r.stderr, c.says) {
			t.Errorf("%s: want exit %d and %q, got %d:\n%s%s", c.command, c.exit, c.says, r.status, r.stdout, r.stderr)
		}
	}
}

func TestPurgeWarnsOnlyOfItsOwnPartitions(t *testing.T) {
	t.Parallel()
	const orders = `{"stream":"shop","name":"orders"}`
	for _, c := range []struct {
		command, topics string
		warns           bool
	}{
		{"topic purge shop orders", orders, true},
		{"topic purge shop carts", orders, false},
		{"topic purge shop carts", orders + strings.Repeat(","+orders, 4), true},
		{"stream purge shop", orders, true},
		{"stream purge bank", orders, false},
	} {
		s, environ := start(t)
		nodes := []wire.ClusterNode{{Name: "a", Address: "127.0.0.1"}, {Name: "b", Address: "127.0.0.1"}}
		s.Script(wire.CommandGetClusterMetadata, clienttest.OK(wire.ClusterMetadata{Name: "two", Nodes: nodes}.Append(nil)))
		s.Script(wire.Command(adminapi.ListProblems.Command), listed(`{"severity":"error","code":"partitions_unavailable","reason":"r","next":"n","topics":[`+c.topics+`]}`))
		s.Script(wire.CommandPurgeTopic, clienttest.OK(nil))
		s.Script(wire.CommandPurgeStream, clienttest.OK(nil))
		if r := run(strings.Fields(c.command), environ, ""); r.status != 0 || strings.Contains(r.stderr, "quorum") != c.warns {
			t.Errorf("%s with the unavailable topics %s: exit %d\n%s", c.command, c.topics, r.status, r.stderr)
		}
	}
}
