package classic

import (
	"errors"
	"slices"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/message/codec"
	"galgo/internal/message/codec/codectest"
	"galgo/internal/protocol/iggy/wire"
)

// sessions returns the requests of each client, in order.
func sessions(t *testing.T) map[string][]vector {
	all := map[string][]vector{}
	for _, v := range codectest.Vectors[vector](t, "testdata/requests.jsonl", vectorsCount) {
		all[v.SDK] = append(all[v.SDK], v)
	}
	return all
}

// TestDetectorOnSessions: each recorded client is identified at its login, or at the command that
// the case names.
func TestDetectorOnSessions(t *testing.T) {
	for _, tt := range []struct {
		name, sdk string
		known     wire.Command // the first one at which the client must be known
		without   []wire.Command
	}{
		{name: "Python 0.8", sdk: "python-0.8.0", known: CommandLogin},
		{name: "Java 0.8", sdk: "java-0.8.0", known: CommandLogin},
		{name: "Node 0.8", sdk: "node-0.8.0", known: CommandLogin},
		{name: "Java 0.6", sdk: "java-0.6.0", known: CommandLogin},
		{name: "Python 0.6", sdk: "python-0.6.0", known: CommandLogin},
		{name: "Python 0.5", sdk: "python-0.5.0", known: CommandLogin},
		{name: "Go 0.8", sdk: "go-0.8.0", known: CommandLogin, without: []wire.Command{wire.CommandPing}},
		// The application pings at once, and so looks like Python 0.6 until it sends.
		{name: "Go 0.8 with a ping", sdk: "go-0.8.0", known: wire.CommandSendMessages},
		// Only the layouts of requests are left.
		{name: "Python 0.5 without login", sdk: "python-0.5.0", known: wire.CommandCreateStream, without: []wire.Command{CommandLogin}},
		{name: "Python 0.6 without login", sdk: "python-0.6.0", known: wire.CommandSendMessages, without: []wire.Command{CommandLogin}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var d Detector
			known, age := false, uint64(0)
			for _, v := range sessions(t)[tt.sdk] {
				if slices.Contains(tt.without, v.Code) {
					continue
				}
				age += 1000
				got, err := d.Observe(v.Code, v.bytes(t)[RequestHeaderSize:], age)
				if err != nil {
					t.Fatalf("%s: %v", v.Name, err)
				}
				known = known || v.Code == tt.known
				if want := v.generation(t); known && got != want {
					t.Errorf("%s: taken for %s, want %s", v.Name, got, want)
				}
			}
			if !known {
				t.Errorf("no %s", tt.known)
			}
		})
	}
}

// login is the body of a login with a version and a context.
func login(version, context string) []byte {
	b := codec.AppendBytes8(codec.AppendBytes8(nil, "iggy"), "iggy")
	b = append(le.AppendUint32(b, uint32(len(version))), version...)
	return append(le.AppendUint32(b, uint32(len(context))), context...)
}

func TestDetectorOnLogins(t *testing.T) {
	for _, tt := range []struct {
		version, context string
		want             Generation // 0: too old
	}{
		{"0.10.0", "", G7},
		{"0.9.0", "", G7},
		{"0.10.1-edge.2", "", G7},
		{"1.0.0", "", G7},
		{"1.6", "", G7},
		{"0.8.0", "", G7},
		{"0.7.0", "", G5},
		{"0.6.203", "", 0},
		{"0.6.203", "another-sdk", G7},
		{"0.6.30", "java-sdk", G6},
		{"iggy-java-sdk/0.8.0", "Iggy Java SDK 0.8.0", G7},
		{"0.5.0", "csharp-sdk", G7},
		{"", "", G7},
		{"x", "", G7},
		{"0", "", G7},
		{"0.x", "", G7},
		{"-1.2", "", G7},
	} {
		var d Detector
		got, err := d.Observe(CommandLogin, login(tt.version, tt.context), 0)
		if got != tt.want || errors.Is(err, &galgo.Error{Code: galgo.CodeInvalidVersion}) != (tt.want == 0) {
			t.Errorf("version %q, context %q: got %s, %v, want %s", tt.version, tt.context, got, err, tt.want)
		}
	}
}

// TestDetectorOnPings: among the clients that report version 0.8, an early ping identifies the
// older one.
func TestDetectorOnPings(t *testing.T) {
	const ping, roster, get = wire.CommandPing, wire.CommandGetClusterMetadata, wire.CommandGetStreams
	for _, tt := range []struct {
		name      string
		transport wire.Transport
		age       uint64 // of the first request
		commands  []wire.Command
		want      Generation
	}{
		{name: "no ping", commands: []wire.Command{CommandLogin, roster, get}, want: G7},
		{name: "ping before the login", commands: []wire.Command{ping, CommandLogin}, want: G6},
		{name: "ping before a second try", commands: []wire.Command{ping, CommandLogin, CommandLogin}, want: G6},
		{name: "ping after the login", commands: []wire.Command{CommandLogin, roster, ping, get}, want: G6},
		{name: "ping after another command", commands: []wire.Command{CommandLogin, roster, get, ping}, want: G6},
		{name: "late ping before the login", age: 5_000_000, commands: []wire.Command{ping, CommandLogin}, want: G7},
		{name: "late ping after the login", age: 5_000_000, commands: []wire.Command{CommandLogin, roster, ping, get}, want: G7},
		{name: "QUIC", transport: wire.TransportQUIC, commands: []wire.Command{CommandLogin}, want: G6},
		{name: "WebSocket", transport: wire.TransportWebSocket, commands: []wire.Command{CommandLogin}, want: G6},
		{name: "TCP", transport: wire.TransportTCP, commands: []wire.Command{CommandLogin}, want: G7},
	} {
		d := Detector{Transport: tt.transport}
		var got Generation
		for i, c := range tt.commands {
			var body []byte
			if c == CommandLogin {
				body = login("0.8.0", "")
			}
			got, _ = d.Observe(c, body, tt.age+uint64(i))
		}
		if got != tt.want {
			t.Errorf("%s: got %s, want %s", tt.name, got, tt.want)
		}
	}
}

// TestDetectorWhenAmbiguous: a client whose login fits two generations is ambiguous until it pings or
// sends, and is assumed to be of the generation Others meanwhile.
func TestDetectorWhenAmbiguous(t *testing.T) {
	late := uint64(5_000_000)
	for _, tt := range []struct {
		name     string
		version  string
		others   Generation
		first    Generation // right after the login
		command  wire.Command
		body     string
		age      uint64
		resolved Generation // 0: not by this
	}{
		{name: "early ping", version: "0.8.0", first: G7, command: wire.CommandPing, resolved: G6},
		{name: "late ping", version: "0.8.0", first: G7, command: wire.CommandPing, age: late, resolved: G7},
		{name: "late ping, but others were older", version: "0.8.0", others: G6, first: G6, command: wire.CommandPing, age: late, resolved: G7},
		{name: "a message", version: "0.8.0", first: G7, command: wire.CommandSendMessages, body: sendG6, resolved: G6},
		{name: "a request that says nothing", version: "0.8.0", others: G6, first: G6, command: wire.CommandGetStreams},
		{name: "no doubt", version: "0.9.0", others: G6, first: G7, command: wire.CommandPing},
	} {
		d := Detector{Others: tt.others}
		if got, _ := d.Observe(CommandLogin, login(tt.version, ""), 0); got != tt.first || d.Ambiguous() != (tt.version == "0.8.0") {
			t.Errorf("%s: taken for %s after the login, in doubt: %t", tt.name, got, d.Ambiguous())
		}
		d.Observe(tt.command, codectest.Unhex(t, tt.body), tt.age)
		if got, ok := d.Resolved(); ok != (tt.resolved != 0) || ok && got != tt.resolved {
			t.Errorf("%s: resolved: %t, as %s; want %s", tt.name, ok, got, tt.resolved)
		}
	}
}

// TestDetectorIsCorrected: requests override the login, and newer requests override older ones.
func TestDetectorIsCorrected(t *testing.T) {
	const target = "01 0104 01000000 0104 01000000 0104 01000000 " // of a poll and of offsets
	type step struct {
		command wire.Command
		body    string
		want    Generation
	}
	for _, tt := range []struct {
		name    string
		version string
		steps   []step
	}{
		{"a client that says nothing", "", []step{
			{wire.CommandGetConsumerOffset, target + "01 00000000", G7},
			{wire.CommandSendMessages, sendG6, G6},
			{wire.CommandGetConsumerOffset, target + "01 00000000", G6},
			{wire.CommandCreateStream, "01 61", G6},
			{wire.CommandCreateStream, "01 61 00", G6}, // in no layout
			{wire.CommandStoreConsumerOffset, target + "01000000 0000000000000000", G5},
			{wire.CommandSendMessages, sendG6, G5},
		}},
		{"requests in no layout", "", []step{
			{wire.CommandSendMessages, "", G7},
			{wire.CommandSendMessages, "03000000 00000000", G7},
			{wire.CommandSendMessages, "ffffffff 00000000", G7},
			{wire.CommandSendMessages, "04000000 00000000", G7},
			{wire.CommandSendMessages, "04000000 ffffffff 00000000 39000000", G7},
			{wire.CommandSendMessages, strings.Replace(sendG6, "39000000", "3a000000", 1), G7},
			{wire.CommandGetConsumerOffset, "", G7},
			{wire.CommandGetConsumerOffset, "01 01", G7},
			{wire.CommandGetConsumerOffset, target, G7},
			{wire.CommandCreateTopic, "01 05 00", G7},
			{wire.CommandCreateStream, "", G7},
			{wire.CommandCreateStream, "06000000 02 6162", G7}, // a name of 6 bytes, or a wanted id of 6
		}},
		{"one that says 0.7 and sends the present layouts", "0.7.0", []step{
			{wire.CommandGetStreams, "", G5},
			{wire.CommandCreateConsumerGroup, "0104 01000000 0104 01000000 01 61", G6},
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var d Detector
			if _, err := d.Observe(CommandLogin, login(tt.version, ""), 0); err != nil {
				t.Fatal(err)
			}
			for i, s := range tt.steps {
				if got, err := d.Observe(s.command, codectest.Unhex(t, s.body), 0); got != s.want || err != nil {
					t.Errorf("step %d, %s: got %s, %v, want %s", i, s.command, got, err, s.want)
				}
			}
		})
	}
}

// sendG6 is a message "b" to partition 2, in the layout up to G6.
const sendG6 = `16000000 0104 01000000 0104 01000000 0204 02000000 01000000
	00000000 39000000 0000000000000000
	0000000000000000 00000000000000000000000000000000 0000000000000000 0000000000000000 0000000000000000
	00000000 01000000 62`
