package cli

import (
	"io"
	"net"
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/client/clienttest"
	"galgo/internal/protocol/iggy/wire"
)

func TestStatusNamesANodeThatIsCutOff(t *testing.T) {
	t.Parallel()
	well, wellEnv := start(t)
	cut, cutEnv := start(t)
	var nodes []wire.ClusterNode
	var addresses []string
	for _, environ := range [][]string{cutEnv, wellEnv} {
		addr := netip.MustParseAddrPort(strings.TrimPrefix(environ[0], "GALGO_ADDRESS="))
		nodes, addresses = append(nodes, wire.ClusterNode{Name: "n", Address: addr.Addr().String(), TCP: addr.Port()}), append(addresses, addr.String())
	}
	nodes[0].Status = wire.NodeUnreachable
	well.Script(wire.CommandGetClusterMetadata, clienttest.OK(wire.ClusterMetadata{Name: "two", Nodes: nodes}.Append(nil)))
	well.Script(wire.CommandGetGroups, clienttest.OK(client.NodeGroups{Groups: []client.GroupStatus{
		{View: 41, LogView: 42, CommitMin: 43, CommitMax: 43, Flags: client.GroupLed | client.GroupReadable},
	}}.Append(nil)))
	cut.Script(wire.CommandLoginRegister, clienttest.Deny(galgo.CodeTransientNotAccepted))
	r := run(strings.Fields("cluster status --timeout 2s -a "+strings.Join(addresses, ",")), nil, "")
	if got := strings.Join(strings.Fields(r.stdout), " "); !strings.Contains(got, "is cut off") || !strings.Contains(got, " 41 42 43 ") || strings.Contains(got, `\n`) {
		t.Errorf("got %s%s", r.stdout, r.stderr)
	}
}

// The first address may take longer than its share of the timeout, and is not given up for the others.
func TestStatusWaitsForASlowLogin(t *testing.T) {
	t.Parallel()
	s, environ := start(t)
	s.Script(wire.CommandGetClusterMetadata, clienttest.OK(wire.ClusterMetadata{Name: "none"}.Append(nil)))
	target := strings.TrimPrefix(environ[0], "GALGO_ADDRESS=")
	slow, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer slow.Close()
	go func() {
		in, err := slow.Accept()
		if err != nil {
			return
		}
		defer in.Close()
		time.Sleep(1200 * time.Millisecond)
		if out, err := net.Dial("tcp", target); err == nil {
			defer out.Close()
			go io.Copy(in, out)
			io.Copy(out, in)
		}
	}()
	addresses := slow.Addr().String() + strings.Repeat(","+closedPort(t), 9)
	if r := run(strings.Fields("cluster status -a "+addresses), nil, ""); !strings.Contains(r.stdout, "Sees as leader") {
		t.Errorf("got %s%s", r.stdout, r.stderr)
	}
}

func TestTransferRateIsChecked(t *testing.T) {
	wantExit(t, nil, "cluster transfer-rate 50", ExitUsage, "50MB")
	wantExit(t, nil, "cluster transfer-rate 2TB", ExitUsage, "1 TiB")
}

func TestStatusShowsConsensusOnRequestAndInAPipe(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	for flags, wantsDetails := range map[string]bool{"-o words": false, "-o words --details": true, "": true} {
		r := must(t, environ, "cluster status "+flags)
		for _, detail := range []string{"Log view", "the scrub", "cluster id"} {
			if strings.Contains(r.stdout+r.stderr, detail) != wantsDetails {
				t.Errorf("with %q, want %q: %t; got\n%s%s", flags, detail, wantsDetails, r.stdout, r.stderr)
			}
		}
		if strings.Contains(r.stdout, "Not well") != (flags == "") {
			t.Errorf("with %q: %s", flags, r.stdout)
		}
	}
}

func TestPartitionListAddsColumnsAtTheEndOfAPipe(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "topic create s.t --partitions 3")
	must(t, environ, "produce s.t a b --partition 0")
	must(t, environ, "produce s.t only --partition 2")
	must(t, environ, "topic trim s.t --partition 2 --offset end")
	for flags, want := range map[string]string{
		"": `Current Offset Size \(B\) Messages Leader Replicas End Offset 0 \S+ \d 1 \d+ 2 galgo-node galgo-node 2 1 \S+ \d 0 0 0 galgo-node galgo-node 0 ` +
			`2 \S+ \d 0 \d+ 0 galgo-node galgo-node 1$`,
		"-o words": `Segments End Offset Size Messages Leader Replicas 0 .* \d 2 \d+ B 2 galgo-node galgo-node 1 `,
	} {
		got := strings.Join(strings.Fields(must(t, environ, "partition list s.t "+flags).stdout), " ")
		if !regexp.MustCompile(want).MatchString(got) {
			t.Errorf("with %q: got %s", flags, got)
		}
	}
}
