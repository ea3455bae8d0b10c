package cli

import (
	"crypto/rand"
	"encoding/base64"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/internal/backup/archive"
	"galgo/internal/config"
	"galgo/internal/message/batch"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/node"
	"galgo/internal/storage/objstore/dirstore"
	"galgo/internal/storage/objstore/storetest"
)

type backupRig struct {
	*testing.T
	environ []string
}

func newBackupRig(t *testing.T) *backupRig {
	t.Chdir(t.TempDir())
	return &backupRig{T: t}
}

func (r *backupRig) must(err error) {
	r.Helper()
	if err != nil {
		r.Fatal(err)
	}
}

// expect runs a command, and checks its status and that its output, with single blanks, has all parts.
func (r *backupRig) expect(line string, status Exit, parts ...string) result {
	r.Helper()
	got := run(strings.Fields(line), r.environ, "")
	text := strings.Join(strings.Fields(got.stdout+got.stderr), " ")
	ok := got.status == int(status) && !strings.Contains(text, "s3cret")
	for _, part := range parts {
		ok = ok && strings.Contains(text, part)
	}
	if !ok {
		r.Errorf("galgo %s: want status %d and %q, got status %d\n%s%s", line, status, parts, got.status, got.stdout, got.stderr)
	}
	return got
}

// shopMetadata returns a view with the topic shop.orders, which has one partition.
func (r *backupRig) shopMetadata() *metadata.View {
	m, op, client := metadata.New(), uint64(0), galgo.ClientID{1}
	apply := func(in metadata.Input) {
		op++
		in.Op, in.Timestamp = op, op
		m.Apply(in)
	}
	body, err := metadata.Bootstrap{Username: "root", PasswordHash: "x", Settings: metadata.Settings{ClientsMax: 64}}.Encode()
	r.must(err)
	apply(metadata.Input{Operation: schema.OperationBootstrap, Body: body})
	apply(metadata.Input{Operation: schema.OperationRegister, Client: client, Body: metadata.Credential{Kind: metadata.CredentialPassword, Op: 1}.Append(nil)})
	call := func(kind schema.Operation, b schema.Body) {
		kind, body, err := metadata.Admit(m.View(), kind, b.Append(nil))
		r.must(err)
		apply(metadata.Input{Operation: kind, Client: client, Session: 2, Request: op - 1, Body: body})
	}
	call(schema.OperationCreateStream, schema.CreateStreamRequest{Name: "shop"})
	call(schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NamedID("shop"), Name: "orders", Partitions: 1})
	return m.View()
}

// write puts a series of two backups into ./store. Each adds a pack with one message.
func (r *backupRig) write(id archive.SeriesID, keyFile string) {
	root, _ := filepath.Abs("store")
	ctx, store, view := r.Context(), dirstore.New(root), r.shopMetadata()
	keys, err := node.StoreKeys(config.Store{KeyFile: keyFile})
	r.must(err)
	r.must(archive.Create(ctx, store, id, keys, func(b []byte) { rand.Read(b) }))
	series, err := archive.Open(ctx, store, id, keys)
	r.must(err)
	p := archive.Partition{Segments: make([]archive.Segment, 1)}
	for partition := range view.AllPartitions() {
		p.Group = partition.Group
	}
	for n := uint64(1); n <= 2; n++ {
		b, err := batch.Append(nil, []galgo.Message{{Payload: []byte("an order")}})
		r.must(err)
		batch.Batch(b).Stamp(0, n-1, n)
		pack := series.NewPack(archive.Object{Number: n}, nil)
		extent, _ := pack.Append(nil, b)
		extent.Pack = pack.Pack()
		p.Next, p.Time, p.Segments[0].Extents = n, n, append(p.Segments[0].Extents, extent)
		m := archive.Manifest{ID: archive.ID{Series: id, Number: n}, Time: time.Unix(1e9+int64(n), 0), Cluster: "main", Encrypted: keys != nil, Topics: 1, Messages: n, Bytes: p.Bytes()}
		r.must(series.WritePack(ctx, pack))
		r.must(series.WriteIndex(ctx, m.IndexObject(), &archive.Index{Time: uint64(m.Time.UnixMicro()), State: view.EncodeState(), Clients: view.EncodeClients(), Partitions: []archive.Partition{p}}))
		r.must(series.WriteManifest(ctx, &m))
	}
}

func (r *backupRig) writeKey(name string) {
	key := make([]byte, 32)
	rand.Read(key)
	r.must(os.WriteFile(name, []byte(base64.StdEncoding.EncodeToString(key)+"\n"), 0o600))
}

func (r *backupRig) flipBit(name string) {
	b, err := os.ReadFile(name)
	r.must(err)
	b[len(b)/2] ^= 1
	r.must(os.WriteFile(name, b, 0o600))
}

func TestBackupsAreListedShownAndCopied(t *testing.T) {
	r := newBackupRig(t)
	r.expect("backup list", ExitUsage, "store.url is not set")
	r.expect("backup list s3://ann:s3cret@bucket", ExitUsage, "store.secret_access_key")
	r.expect("backup list ./store -o json", ExitOK, "[]")
	r.expect("backup verify ./store", ExitError, "has no backups")
	r.expect("backup list ./mount/store", ExitError, "mount or create it")
	r.write(0xa, "")
	// The configuration of a cluster is incomplete without the flags of a node.
	r.must(os.WriteFile("galgo.toml", []byte("[store]\nurl = './store'\n[cluster]\nenabled = true\n"), 0o600))
	r.expect("backup list", ExitOK, "000000000000000a-1", "000000000000000a-2")
	r.expect("backup show", ExitOK, "shop orders 1 0 2 ")
	var shown backupContents
	r.must(json.Unmarshal([]byte(r.expect("backup show --backup 1 -o json", ExitOK).stdout), &shown))
	if shown.Backup.ID.Number != 1 || shown.Users != 1 || len(shown.Topics) != 1 || shown.Topics[0].Offsets != 1 {
		t.Errorf("got %+v", shown)
	}
	r.expect("backup show --backup 3", ExitError, "has no backup 3")
	r.expect("backup show --backup newest", ExitUsage, "not the id")
	r.expect("backup copy ./store/", ExitUsage, "both the source and the target")
	r.expect("backup copy ./copy", ExitOK, "a-2")
	r.expect("backup copy ./store ./copy --all", ExitOK, "a-1 0 ", "a-2 0")
	r.expect("backup verify ./copy --all --read", ExitOK, "a-1 sound", "a-2 sound")
	r.write(0xb, "")
	r.expect("backup show --backup 1", ExitUsage, "several series")
	r.expect("backup show --backup 000000000000000B-1", ExitOK, "b-1")
}

func TestABadBackupEndsWithStatus1(t *testing.T) {
	r := newBackupRig(t)
	r.write(0xa, "")
	const series, pack = "store/000000000000000a/", "packs/0000000002-0000000000000000"
	r.flipBit(series + pack)
	r.expect("backup verify ./store", ExitOK, "complete")
	r.expect("backup verify ./store --all --read", ExitError, "a-1 sound", pack)
	r.expect("backup copy ./store ./copy", ExitError, pack)
	r.expect("backup list ./copy", ExitOK, "has no backups")
	r.must(os.Remove(series + pack))
	r.expect("backup verify ./store -o json", ExitError, `"sound":false`, pack)
	r.flipBit(series + "manifests/0000000002")
	r.expect("backup list ./store", ExitError, "a-1", "unreadable manifest")
	r.expect("backup verify ./store", ExitError, "unreadable manifest")
	r.expect("backup verify ./store --backup 1 --read", ExitOK, "sound")
}

func TestEncryptedBackupsNeedTheirKey(t *testing.T) {
	r := newBackupRig(t)
	r.writeKey("right")
	r.writeKey("wrong")
	r.write(0xa, "right")
	r.expect("backup list ./store", ExitOK, "a-2")
	r.expect("backup show ./store", ExitError, "store.key_file is not set")
	r.expect("store check ./store --set store.key_file=wrong", ExitError, "key file ok", "backups FAILED")
	r.expect("store check ./store --set store.key_file=none", ExitError, "key file FAILED store.key_file")
	r.environ = []string{"GALGO_STORE_KEY_FILE=right"}
	r.expect("store check ./store", ExitOK, "delete ok", "2 backups")
	r.expect("backup copy ./store ./copy", ExitOK)
	r.expect("backup verify ./copy --read", ExitOK, "sound")
	if files, _ := os.ReadDir("store"); len(files) != 1 {
		t.Errorf("the check has left something: %v", files)
	}
}

func TestWithAKeyAnUnencryptedBackupIsAcceptedOnlyOnRequest(t *testing.T) {
	r := newBackupRig(t)
	r.writeKey("key")
	r.write(0xa, "")
	r.environ = []string{"GALGO_STORE_KEY_FILE=key"}
	for _, line := range []string{"backup verify ./store", "backup copy ./store ./copy"} {
		r.expect(line, ExitError, "are not encrypted", "--allow-unencrypted")
		r.expect(line+" --allow-unencrypted", ExitOK, "a-2")
	}
}

func TestStoreCommandsOnS3(t *testing.T) {
	server := storetest.Rclone(t)
	r := newBackupRig(t)
	r.write(0xa, "")
	set := " --set " + strings.Join(server.Settings(), " --set ")
	r.expect("store check s3://backups/galgo"+set, ExitOK, "clock ok", "range ok", "none yet")
	r.expect("store check s3://backups/galgo"+set+" --set store.secret_access_key=s3cret", ExitError, "access FAILED", "secret access key")
	r.expect("store check s3://missing"+set, ExitError, "create the bucket")
	r.expect("backup copy ./store s3://backups/galgo"+strings.ReplaceAll(set, "--set", "--target-set"), ExitOK)
	r.expect("backup verify s3://backups/galgo --read"+set, ExitOK, "a-2 sound")
}

func TestStoreCheckFindsAWrongClockAndLostWrites(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		io.Copy(io.Discard, r.Body)
		w.Header().Set("Date", time.Now().Add(time.Hour).UTC().Format(http.TimeFormat))
		w.Header().Set("Content-Type", "application/xml")
		w.Header().Set("ETag", `"1"`)
		switch {
		case r.Method != http.MethodGet:
		case r.URL.Query().Has("list-type"):
			io.WriteString(w, "<ListBucketResult/>")
		default:
			w.WriteHeader(http.StatusNotFound)
			io.WriteString(w, "<Error><Code>NoSuchKey</Code></Error>")
		}
	}))
	defer server.Close()
	set := " --set " + strings.Join(storetest.Server{Endpoint: server.URL}.Settings(), " --set ")
	newBackupRig(t).expect("store check s3://backups"+set, ExitError, "access ok", "clock FAILED", "put ok", "get FAILED", "list FAILED")
}
