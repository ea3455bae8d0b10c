package cli

import (
	"encoding/json"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/client/clienttest"
	"galgo/internal/api/adminapi"
	"galgo/internal/protocol/iggy/wire"
)

// sourceText would clear a terminal and forge a line.
const sourceText, sourceTextShown = "a\x1b[2J\nb", `a\x1b[2J\nb`

// mirrorRig has a scripted server, which connects to no source.
type mirrorRig struct {
	t       *testing.T
	server  *clienttest.Server
	environ []string
}

func newMirrorRig(t *testing.T) *mirrorRig {
	t.Parallel()
	s, environ := start(t)
	return &mirrorRig{t, s, environ}
}

// respond scripts the next results of a call. A galgo.Code is a refusal.
func (r *mirrorRig) respond(call *adminapi.Call, results ...any) {
	var responses []clienttest.Answer
	for _, result := range results {
		response := adminapi.Envelope[any]{Result: result}
		if code, ok := result.(galgo.Code); ok {
			response = adminapi.Envelope[any]{Code: code, Reason: "refused"}
		}
		body, _ := json.Marshal(response)
		responses = append(responses, clienttest.OK(body))
	}
	r.server.Script(wire.Command(call.Command), responses...)
}

func (r *mirrorRig) expect(line string, status Exit, texts ...string) {
	r.t.Helper()
	got := run(strings.Fields("mirror "+line), r.environ, "")
	printed := strings.Join(strings.Fields(got.stdout+got.stderr), " ")
	for _, text := range append(texts, "") {
		if got.status != int(status) || !strings.Contains(printed, text) || strings.Contains(printed, "hunter2") {
			r.t.Errorf("%s: exit %d, want %d and %q, and no password:\n%s%s", line, got.status, status, text, got.stdout, got.stderr)
		}
	}
}

func (r *mirrorRig) wantLast(call *adminapi.Call, want string) {
	r.t.Helper()
	got := ""
	for _, request := range r.server.Requests(wire.Command(call.Command)) {
		got = string(request.Body)
	}
	if got != want {
		r.t.Errorf("%s:\ngot  %s\nwant %s", call.Name, got, want)
	}
}

func TestMirrorCreate(t *testing.T) {
	r, create := newMirrorRig(t), adminapi.CreateMirror.Call
	file := func(text string) string {
		path := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	r.expect("create m", ExitUsage, "--from")
	r.expect("create m --from b:1 --topics=", ExitUsage)
	r.expect("create m --from b:1 --source-user u", ExitUsage, "GALGO_SOURCE_PASSWORD")
	r.expect("create m --from b:1 --schemas-from https://u:hunter2%@r", ExitUsage, "not a URL")

	r.respond(create, client.MirrorPlan{
		Topics: []client.PlannedMirrorTopic{{Name: "orders", Partitions: 3, Offsets: 9, Bytes: 2e6}}, SizeKnown: true,
		Omissions: []client.MirrorOmission{{Kind: "group", Name: sourceText, Reason: "why"}}, Warnings: []string{sourceText},
	}, client.MirrorPlan{})
	r.expect("create m --from b:1 --topics a,b* --exclude c --acls --rate 1MB --schemas-from https://v:hunter2@r --source-mechanism plain --source-user u --source-password-file "+file("hunter2\r\n"),
		ExitOK, "orders 3 9 2000000", "takes about 2", "Not copied: group "+sourceTextShown, "Warning: "+sourceTextShown, "is created; galgo mirror status m shows")
	r.wantLast(create, `{"name":"m","brokers":["b:1"],"security":{"mechanism":"PLAIN"},"topics":["a","b*"],"exclude":["c"],"rate":1000000,"acls":true,"registry":"https://r",`+
		`"credentials":{"username":"u","password":"hunter2","registry_username":"v","registry_password":"hunter2"}}`)
	r.expect("create m --dry-run -o json --from b:2 --client-config "+file("bootstrap.servers=b:1\nsecurity.protocol=SSL\n"), ExitOK, `"size_known":false`, "nothing is created")
	r.wantLast(create, `{"name":"m","brokers":["b:2"],"security":{"tls":true},"credentials":{},"dry_run":true}`)
}

var mirrorOfTests = client.Mirror{
	Name: "m", State: client.MirrorStopped, Delays: []string{sourceText},
	Settings: client.MirrorSettings{Brokers: []string{"b:1"}, Security: client.MirrorSecurity{TLS: true, Mechanism: "PLAIN"}, ACLs: true},
	Topics: []client.MirroredTopic{
		{Name: "orders.events", State: client.MirrorStopped, Partitions: 2, Measured: 2, Copied: 9999, Lag: 1, Stops: []client.MirrorStop{{Partition: 1, Text: sourceText}}},
		{Name: "fresh", State: client.MirrorFollowing, Partitions: 2, Measured: 1},
		{Name: "moved", State: client.MirrorPromoted, Partitions: 1, Stray: 7},
	},
}

func TestMirrorStatus(t *testing.T) {
	r := newMirrorRig(t)
	r.respond(adminapi.GetMirror.Call, mirrorOfTests)
	r.expect("status m", ExitOK, "stopped 2 99% 1", "fresh following 2 unknown unknown", "partition 1: "+sourceTextShown, "Waiting: "+sourceTextShown, "7 offsets")
	r.respond(adminapi.ListMirrors.Call, map[string]any{"mirrors": []any{mirrorOfTests}})
	r.expect("list", ExitOK, "m stopped b:1 3 unknown 1+")
}

func TestMirrorChangesKeepTheOtherSettings(t *testing.T) {
	r := newMirrorRig(t)
	r.environ = append(r.environ, "GALGO_SOURCE_PASSWORD=hunter2")
	for line, change := range map[string]string{
		"pause m": `,"paused":true`, "resume m": "", "update m --source-user u": `,"credentials":{"username":"u","password":"hunter2"}`, "update m --rate none": "",
	} {
		m := mirrorOfTests
		m.Settings.Paused = line == "resume m"
		r.respond(adminapi.GetMirror.Call, m)
		r.respond(adminapi.UpdateMirror.Call, client.MirrorPlan{})
		r.expect(line, ExitOK)
		seen, _ := json.Marshal(m.Settings)
		r.wantLast(adminapi.UpdateMirror.Call, `{"name":"m","brokers":["b:1"],"security":{"tls":true,"mechanism":"PLAIN"},"acls":true`+change+`,"if_settings":`+string(seen)+"}")
	}
	r.respond(adminapi.AcceptMirrorLoss.Call, adminapi.AcceptedLoss{Partitions: 2})
	r.respond(adminapi.GetMirror.Call, mirrorOfTests)
	r.expect("resume m --accept-loss --topics a", ExitOK, "2 stopped partitions", "still stopped")
	r.wantLast(adminapi.AcceptMirrorLoss.Call, `{"name":"m","topics":["a"]}`)
}

func TestMirrorPromote(t *testing.T) {
	r, call := newMirrorRig(t), adminapi.PromoteMirror.Call
	waits, done := client.Promotion{Waits: []string{sourceText}}, client.Promotion{Done: true, Topics: []string{"a"}, Warnings: []string{"5 are missing"}}
	r.respond(call, waits, galgo.CodeTransientNotCommitted, galgo.CodeTransientNotAccepted, waits, waits, done)
	r.expect("promote m", ExitOK, "trying again", "Waiting: "+sourceTextShown, "Promoted 1 topic", "5 are missing")

	r.respond(call, done)
	r.expect("promote m --lost -q", ExitUsage, "5 are missing", "--yes")
	r.wantLast(call, `{"name":"m","lost":true,"consistent":true,"dry_run":true}`)
	r.respond(call, done, done)
	r.expect("promote m --lost --consistent --yes --force --topics a -o json", ExitOK, `"done":true`)
	r.wantLast(call, `{"name":"m","topics":["a"],"lost":true,"consistent":true,"force":true}`)
}

func TestMirrorVerify(t *testing.T) {
	r, call := newMirrorRig(t), adminapi.VerifyMirror.Call
	last := client.MirrorVerification{Partitions: 1, Records: 3, Lag: 4}
	r.respond(call, client.MirrorVerification{Cursor: "c", Records: 2, Differences: []string{sourceText}}, galgo.CodeTransientNotAccepted, last)
	r.expect("verify m", ExitError, sourceTextShown, "5 equal records", "1 difference")
	r.wantLast(call, `{"name":"m","cursor":"c"}`)
	r.respond(call, last, client.MirrorVerification{})
	r.expect("verify m -o json", ExitOK, `"records":3`, "not compared: 4 offsets", "no differences")
	r.expect("verify m", ExitError, "nothing was compared")
}

func TestMirrorDeleteLeavesTheTopicsToTheServer(t *testing.T) {
	r := newMirrorRig(t)
	r.respond(adminapi.DeleteMirror.Call, nil)
	r.expect("delete m --with-topics", ExitOK, "Mirror m is deleted, with its topics")
	r.wantLast(adminapi.DeleteMirror.Call, `{"name":"m","with_topics":true}`)
}

func TestMirrorUpdateKeepsAPauseThatCameFirst(t *testing.T) {
	r, m := newMirrorRig(t), client.Mirror{Settings: client.MirrorSettings{Brokers: []string{"b:1"}}}
	paused := m
	paused.Settings.Paused = true
	r.respond(adminapi.GetMirror.Call, m, paused)
	r.respond(adminapi.UpdateMirror.Call, galgo.CodeLifecycleBusy, client.MirrorPlan{})
	r.expect("update m --acls", ExitOK)
	r.wantLast(adminapi.UpdateMirror.Call, `{"name":"m","brokers":["b:1"],"acls":true,"paused":true,"if_settings":{"brokers":["b:1"],"paused":true}}`)
}
