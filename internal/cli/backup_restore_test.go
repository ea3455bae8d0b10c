package cli

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/client/clienttest"
	"galgo/internal/api/adminapi"
	"galgo/internal/config"
	"galgo/internal/node"
	"galgo/internal/protocol/iggy/wire"
	"galgo/internal/testutil/testenv"
)

// startWithStore runs a node that makes backups on request. An empty store leaves store.url unset.
func startWithStore(t *testing.T, store string, changes ...func(*config.Config)) *backupRig {
	address := startWith(t, func(o *node.Options) {
		o.Log = slog.New(slog.NewTextHandler(io.Discard, nil)) // A logger that is not enabled turns the audit off.
		if store != "" {
			o.Config.Store.URL, o.Config.Backup.Interval = store, 0
		}
		for _, change := range changes {
			change(&o.Config)
		}
	})
	return &backupRig{T: t, environ: []string{"GALGO_HOME=" + t.TempDir(), "GALGO_ADDRESS=" + address}}
}

func (r *backupRig) all(lines ...string) {
	r.Helper()
	for _, line := range lines {
		must(r.T, r.environ, line)
	}
}

func TestBackupsOfARunningNode(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	r := startWithStore(t, store, func(c *config.Config) { c.Backup.KeepLast, c.Backup.KeepDaily = 1, 0 })
	r.all("topic create shop.orders", "produce shop.orders one")
	r.expect("backup status", ExitOK, "Store file://"+filepath.ToSlash(store), "Schedule on request", "Backups 0")
	first := strings.TrimSpace(r.expect("backup create", ExitOK, "Made a backup").stdout)
	r.expect("backup pin "+first, ExitOK, "does not expire")
	r.expect("backup pin 7", ExitNotFound, "keeps no backup 7")
	r.expect("backup pin 0123456789abcdef-1", ExitNotFound)
	r.expect("backup pin newest", ExitUsage, "not the id of a backup")
	r.expect("backup create -o json", ExitOK, `"number":2`)
	r.expect("backup status", ExitOK, "Backups 2", "Age (s)")
	r.expect("backup status --all", ExitOK, first, "true")
	r.all("backup unpin 1", "backup create")
	r.expect("backup status", ExitOK, "Backups 1")
	r.expect("audit", ExitOK, "request backup done", `pin backup refused ResourceNotFound backup="7"`, "unpin backup done")

	series, _, _ := strings.Cut(first, "-")
	r.must(os.Rename(filepath.Join(store, series), filepath.Join(t.TempDir(), series)))
	r.expect("backup create", ExitError, "backup 4 has failed", "galgo store init")
	r.expect("backup status", ExitOK, "Failure backup 4")
	if id := r.expect("store init", ExitOK).stdout; strings.HasPrefix(id, series) || !strings.HasSuffix(id, "-5\n") {
		t.Errorf("the first backup of the new series is %q, and the old series was %s", id, series)
	}
	r.expect("backup create --no-wait -o json", ExitOK, `{"number":6}`)
}

func TestBackupsThatCannotBeMadeSayWhy(t *testing.T) {
	t.Parallel()
	r := startWithStore(t, "")
	r.expect("backup status", ExitOK, "Store none", "store.url is not set")
	r.expect("backup create", ExitError, "store.url is not set", "file:///")
	r.expect("store init", ExitError, "store.url is not set")
	r.expect("restore", ExitError, "give the URL")
	r.expect("restore "+t.TempDir(), ExitNotFound, "has no backups")
	r.expect("restore status", ExitOK, "has had no restore")
	r.expect("restore cancel", ExitNotFound, "no restore is running")
}

func TestRestoreOfParts(t *testing.T) {
	t.Parallel()
	r := startWithStore(t, t.TempDir())
	r.all("topic create shop.orders --retention 7d", "produce shop.orders one")
	between := time.Now().Format(time.RFC3339Nano)
	r.all("produce shop.orders two", "backup create")
	r.expect("restore --topic shop.orders", ExitExists, "orders")
	r.expect("restore", ExitExists, "cluster without streams")
	r.expect("restore --topic shop.absent", ExitNotFound, `"shop.absent"`)
	r.all("topic delete shop.orders --yes", "backup create")

	r.expect("restore --topic shop.orders", ExitOK, "Restored the topic shop.orders: 1 topic", "Retention is paused for 1 restored topic: shop.orders.")
	r.expect("restore --topic shop.orders --as before --at "+between, ExitOK, "shop.orders as shop.before up to")
	r.expect("restore --topic shop.orders --as old.orders", ExitUsage, `the stream "old", which does not exist`, "--as shop.old.orders")
	r.all("stream create old")
	r.expect("restore --stream shop --topic orders --as old.orders --backup 1 -o json", ExitOK, `"phase":"done"`, `"retention_paused":3`)
	r.expect("restore --stream shop --as copy --backup 1", ExitOK, "the stream shop as copy")
	for topic, want := range map[string]string{"shop.orders": "one\ntwo\n", "shop.before": "one\n", "old.orders": "one\ntwo\n", "copy.orders": "one\ntwo\n"} {
		if got := r.expect("consume "+topic+" --from start --to end", ExitOK).stdout; got != want {
			t.Errorf("%s has %q, want %q", topic, got, want)
		}
	}

	r.expect("restore status", ExitOK, "Phase done", "(100 %)", "paused for 4 restored topics")
	r.expect("restore resume-retention --topic shop.absent", ExitNotFound, `"absent"`)
	r.expect("restore resume-retention --stream=", ExitUsage, "leave the flag out")
	r.expect("restore --at 1h resume-retention", ExitUsage)
	r.expect("restore --topic old.orders resume-retention", ExitOK, "of 1 topic.")
	r.expect("restore resume-retention --stream shop", ExitOK, "of 2 topics")
	r.expect("restore resume-retention -o json", ExitOK, `{"resumed":1}`)
	r.expect("restore resume-retention", ExitOK, "No retention was paused")
	r.expect("audit", ExitOK, `start restore done as_stream="copy" backup="1" stream="shop"`, "resume retention done")
}

func TestRestoreOfEverythingFromAPath(t *testing.T) {
	t.Chdir(t.TempDir())
	r := startWithStore(t, "./store")
	r.must(os.MkdirAll("store", 0o700))
	r.all("topic create shop.orders", "produce shop.orders one", "user create app secret -s shop.orders:p_msg", "user create ops secret", "backup create")

	target := startWithStore(t, "")
	target.all("user create ops another")
	target.expect("restore store", ExitUsage, "write ./store")
	target.expect("restore stauts", ExitUsage, "The subcommands are")
	target.expect("restore s3://key:s3cret@bucket/galgo", ExitUsage, "store.access_key_id")
	target.expect("restore ./store/", ExitOK, "Restored everything", "Skipped 1 user")
	target.expect("consume shop.orders --from start --to end --username app --password secret", ExitOK, "one")
}

func TestRestoreIsNoWayToGainPermissions(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	r := startWithStore(t, store)
	r.all("topic create shop.orders", "backup create", "user create ops secret")
	const asOps = " --username ops --password secret"
	r.expect("backup status"+asOps, ExitDenied, "lacks the permission read_servers")
	r.all("user grant ops read_servers", "backup status"+asOps, "restore status"+asOps)
	for _, line := range []string{"backup create", "backup pin 1", "store init", "restore", "restore cancel", "restore resume-retention"} {
		r.expect(line+asOps, ExitDenied, "lacks the permission manage_servers")
	}
	r.all("user grant ops manage_servers", "backup create"+asOps)
	r.expect("restore --topic shop.orders --as a"+asOps, ExitDenied, "lacks the permission manage_streams")
	r.all("user grant ops manage_streams", "restore --topic shop.orders --as a"+asOps)
	r.expect("restore"+asOps, ExitDenied, "manage_users (or the role admin on all topics), which a whole restore needs")
	r.expect("restore "+store+" --topic shop.orders --as b"+asOps, ExitDenied, "manage_users (or the role admin on all topics), which a restore that names a URL needs")
	r.expect("audit", ExitOK, "ops start restore refused Unauthorized")
}

// cancelOn ends a command, as Ctrl-C does, once it has printed a text.
type cancelOn struct {
	bytes.Buffer
	text   string
	cancel func()
}

func (w *cancelOn) Write(b []byte) (int, error) {
	if bytes.Contains(b, []byte(w.text)) {
		w.cancel()
	}
	return w.Buffer.Write(b)
}

func TestInterruptedRestoreGoesOnUntilItIsCancelled(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	r := startWithStore(t, store)
	r.all("topic create shop.orders")
	for range 3 {
		r.all("produce shop.orders " + string(testenv.Noise(900_000)))
	}
	first := strings.TrimSpace(r.expect("backup create", ExitOK).stdout)

	slow := startWithStore(t, store, func(c *config.Config) { c.Store.Rate = 1000 })
	ctx, cancel := context.WithCancel(t.Context())
	stderr := &cancelOn{text: "Restore (importing)", cancel: cancel}
	status := Run(ctx, Program{Args: []string{"galgo", "restore"}, Environ: slow.environ, Stdout: t.Output(), Stderr: stderr})
	if status != int(ExitInterrupted) || !strings.Contains(stderr.String(), "The restore goes on") {
		t.Errorf("status %d: %s", status, stderr.String())
	}
	slow.expect("restore status", ExitOK, "Phase importing")
	slow.expect("backup create", ExitError, "would be empty")
	slow.expect("restore --topic shop.orders --as b", ExitError, "another restore is running")
	slow.expect("restore cancel", ExitOK, "Cancelled the restore of everything")
	slow.expect("stream list -o json", ExitOK, "[]")
	slow.expect("backup create", ExitError, "an empty backup would be the newest")
	slow.expect("restore --no-wait", ExitOK, "The restore goes on")
	slow.all("restore cancel", "restore --no-wait --stream shop --backup "+first)
	for !strings.Contains(slow.expect("restore status", ExitOK).stdout, "importing") {
		time.Sleep(10 * time.Millisecond)
	}
	unfinished := strings.TrimSpace(slow.expect("backup create", ExitOK).stdout)
	slow.expect("backup show "+store+" -o json --backup "+unfinished, ExitOK, `"topics":[]`)
}

func TestRestoreIsAwaitedAcrossAnOutage(t *testing.T) {
	t.Parallel()
	s, environ := start(t)
	result := func(v any) clienttest.Answer {
		body, _ := json.Marshal(map[string]any{"result": v})
		return clienttest.OK(body)
	}
	s.Script(wire.Command(adminapi.StartRestore.Command), result(client.Restore{Number: 2, Phase: client.RestoreCreating}))
	logins := map[uint64]bool{}
	s.Handle(wire.Command(adminapi.GetRestore.Command), func(r *clienttest.Request) clienttest.Answer {
		if logins[r.Session] = true; len(logins) == 1 { // until the command has given up its connection
			return clienttest.Deny(galgo.CodeTransientNotAccepted)
		}
		return result(client.RestoreStatus{Restore: &client.Restore{Number: 2, Phase: client.RestoreFailed, Failure: "a pack is missing", EndedAt: time.Now()}})
	})
	wantExit(t, environ, "restore --timeout 2s", ExitError, "does not respond; trying again", "has failed", "a pack is missing")
}

func TestNamesOfARestore(t *testing.T) {
	for _, c := range []struct {
		flags restoreFlags
		want  string // stream, topic and their new names; empty for a usage error
	}{
		{restoreFlags{topic: "shop.orders", as: "old"}, "shop|orders||old"},
		{restoreFlags{topic: "shop.orders.v2", as: "old.orders"}, "shop|orders.v2|old|orders"},
		{restoreFlags{stream: "shop", topic: "shop.orders"}, "shop|orders||"},
		{restoreFlags{stream: "shop", topic: "orders.v2"}, "shop|orders.v2||"},
		{restoreFlags{stream: "my.shop", as: "your.shop"}, "my.shop||your.shop|"},
		{restoreFlags{as: "old"}, ""},
		{restoreFlags{stream: strings.Repeat("s", 256)}, ""},
		{restoreFlags{at: "soon"}, ""},
		{restoreFlags{backup: "last"}, ""},
	} {
		r, err := c.flags.request(&env{}, nil)
		if got := strings.Join([]string{r.Stream, r.Topic, r.AsStream, r.AsTopic}, "|"); c.want == "" && exitOf(err) != ExitUsage || c.want != "" && (err != nil || got != c.want) {
			t.Errorf("%+v: got %s, %v, want %q", c.flags, got, err, c.want)
		}
	}
}
