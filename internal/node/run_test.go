package node

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"galgo"
	"galgo/internal/config"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
	"galgo/internal/node/host"
	"galgo/internal/storage/disk"
	"galgo/internal/storage/disk/memdisk"
	"galgo/internal/sys/freeport"
)

// runConfig is the configuration of a whole node on any free port.
func runConfig() config.Config {
	c := config.Default()
	c.TakeFreePorts()
	c.WAL.FileSize = 64 << 10
	return c
}

// A node whose start waits for room on the disk can be stopped.
func TestStopWhileTheStartWaitsForRoom(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	// Only files of the metadata, as a start always creates a file for a log that is empty.
	full := memdisk.Fault{
		Class: memdisk.NoSpace, Ops: memdisk.OpCreate, Times: memdisk.Forever,
		Match: func(name string) bool { return strings.HasPrefix(name, "metadata/") },
	}
	ctx, cancel := context.WithCancel(t.Context())
	filling := func(n *Node) {
		d.Inject(full)
		body, err := metadata.Configure{Settings: metadata.Settings{ClientsMax: 64}}.Encode()
		for err == nil { // until there is no room for the next log file
			err = n.runOperation(ctx, schema.OperationConfigure, body)
		}
		cancel()
	}
	log := slog.New(onMessage{slog.DiscardHandler, func(msg string) {
		if strings.Contains(msg, "next file") {
			cancel() // the operation that met the full disk is not answered
		}
	}})
	if err := Run(ctx, Options{Config: runConfig(), Log: log, Disk: d, Ready: filling}); err != nil {
		t.Fatal(err)
	}
	d = d.Kill()
	d.Inject(full)
	ctx, cancel = context.WithCancel(t.Context())
	defer cancel()
	ready := func(*Node) { t.Error("the node serves, although it could not write its settings") }
	if err := Run(ctx, Options{Config: runConfig(), Log: log, Disk: d, Ready: ready}); err != nil {
		t.Errorf("the stop ends with %v", err)
	}
}

// A server starts although the disk has no room for the file with its current configuration.
func TestStartWithoutRoomForTheCurrentConfiguration(t *testing.T) {
	c := runConfig()
	c.System.Path = t.TempDir()
	if err := os.MkdirAll(filepath.Join(c.CurrentPath()+".partial", "in the way"), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(c.CurrentPath(), []byte("of another life"), 0o600); err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	served := false
	err := Run(ctx, Options{Config: c, Log: slog.New(slog.DiscardHandler), Ready: func(*Node) { served = true; cancel() }})
	if err != nil || !served {
		t.Errorf("served %v, %v", served, err)
	}
	if _, err := os.Stat(c.CurrentPath()); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the configuration of another life is still there: %v", err)
	}
}

// onMessage is a log handler that calls a function with every message.
type onMessage struct {
	slog.Handler
	tell func(string)
}

func (h onMessage) Enabled(context.Context, slog.Level) bool { return true }

func (h onMessage) Handle(_ context.Context, r slog.Record) error {
	h.tell(r.Message)
	return nil
}

// --fresh removes the data of earlier runs, but not while a server is running on the directory.
func TestFresh(t *testing.T) {
	c := runConfig()
	c.Fresh = true
	c.System.Path = t.TempDir()
	kept := filepath.Join(c.System.Path, "FORMAT")
	if err := os.WriteFile(kept, []byte("of another life"), 0o600); err != nil {
		t.Fatal(err)
	}
	other, err := disk.OpenOS(c.System.Path)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := openDirectory(c); !errors.Is(err, disk.ErrLocked) {
		t.Errorf("got %v, want that the directory is in use", err)
	}
	if _, err := os.Stat(kept); err != nil {
		t.Errorf("removed from under the other: %v", err)
	}
	if err := other.Close(); err != nil {
		t.Fatal(err)
	}
	d, err := openDirectory(c)
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if entries, err := os.ReadDir(c.System.Path); err != nil || len(entries) != 1 || entries[0].Name() != disk.LockName {
		t.Errorf("left in the directory: %v, %v", entries, err)
	}
}

// Client connections never use up all files that the process may open.
func TestShareFiles(t *testing.T) {
	for _, c := range []struct {
		allowed, connections int
		want                 fileBudget
	}{
		{1 << 20, 8192, fileBudget{8192, filesOpen, 65536}},
		{16384, 8192, fileBudget{8192, filesOpen, 1024}},
		{4096, 8192, fileBudget{2048, filesOpen, 256}},
		{1024, 8192, fileBudget{512, 128, 64}},
		{1024, 10, fileBudget{10, 128, 64}},
		{1, 8192, fileBudget{1, 1, 1}},
	} {
		if got := divideFiles(c.allowed, c.connections); got != c.want {
			t.Errorf("%d files allowed, %d connections configured: %+v, want %+v", c.allowed, c.connections, got, c.want)
		}
	}
	if host.FilesAllowed() < 1 {
		t.Errorf("%d files allowed", host.FilesAllowed())
	}
}

// The listeners open only when the root user is in the log. Earlier clients would be refused for
// their password.
func TestNobodyConnectsBeforeTheRootUserIsThere(t *testing.T) {
	ports, err := freeport.Take(1)
	if err != nil {
		t.Fatal(err)
	}
	address := freeport.Loopback(ports[0])
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	// The node goes on syncing after it has opened its listeners, so only the syncs up to that of the root user count.
	const root = "the-first-user"
	var (
		d                  *memdisk.Disk
		rootSynced, ready  bool
		syncs, connections int
	)
	d = memdisk.New(memdisk.Options{OnCall: func(c memdisk.Call) {
		if c.Op != memdisk.OpSync || !strings.HasPrefix(c.Name, "metadata/wal/") || rootSynced {
			return
		}
		syncs++
		if conn, err := net.Dial("tcp", address); err == nil {
			conn.Close()
			connections++
		}
		rootSynced = strings.Contains(string(d.Files()[c.Name]), root)
	}})
	c := config.Default()
	c.TakeFreePorts()
	c.TCP.Address = address
	c.Root.Username, c.Root.Password = root, "a password"
	c.WAL.FileSize = 64 << 10
	err = Run(ctx, Options{Config: c, Log: slog.New(slog.DiscardHandler), Disk: d, Version: "1.0.0", Ready: func(n *Node) {
		ready = true
		if !n.engine.View().Bootstrapped() {
			t.Error("ready without a root user")
		}
		cancel()
	}})
	if err != nil || connections > 0 || !ready || !rootSynced {
		t.Errorf("run: %v; ready %v; root user synced %v; %d connections in the %d syncs until then", err, ready, rootSynced, connections, syncs)
	}
}

// Expired access tokens are removed by an operation of the log, without a request, and other
// tokens stay.
func TestExpiredTokensAreSwept(t *testing.T) {
	c := runConfig()
	c.Tokens.Cleaner.Interval = time.Millisecond
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	left := func(n *Node) []string {
		var names []string
		root, _ := n.engine.View().User(galgo.NumericID(metadata.RootUser))
		for token := range n.engine.View().Tokens(root) {
			names = append(names, token.Name)
		}
		return names
	}
	err := Run(ctx, Options{Config: c, Log: slog.New(slog.DiscardHandler), Disk: memdisk.New(memdisk.Options{}), Ready: func(n *Node) {
		ask := func(r metadata.Request) (reply metadata.Response) {
			done := make(chan metadata.Response, 1)
			n.engine.Metadata(r, func(r metadata.Response) { done <- r })
			return <-done
		}
		root, _ := n.engine.View().User(galgo.NumericID(metadata.RootUser))
		client := galgo.ClientID{1}
		session := ask(metadata.Request{Operation: schema.OperationRegister, Client: client, Body: metadata.PasswordOf(root).Append(nil)}).Op
		for i, token := range []metadata.NewToken{
			{Name: "ever", Hash: metadata.TokenHash{1}},
			{Name: "long", Expiry: uint64(time.Hour.Microseconds()), Hash: metadata.TokenHash{2}},
			{Name: "short", Expiry: 1, Hash: metadata.TokenHash{3}},
		} {
			ask(metadata.Request{Operation: schema.OperationCreateToken, Client: client, Session: session, Request: uint64(i + 1), Body: token.Append(nil)})
		}
		if !slices.Contains(left(n), "long") {
			t.Errorf("tokens %v", left(n))
		}
		go func() {
			defer cancel()
			for slices.Contains(left(n), "short") {
				if t.Context().Err() != nil {
					return
				}
				time.Sleep(time.Millisecond)
			}
			if got := left(n); !slices.Equal(got, []string{"ever", "long"}) {
				t.Errorf("tokens %v are left", got)
			}
		}()
	}})
	if err != nil {
		t.Fatal(err)
	}
	// If the cleaner is off the job ends at once.
	n := &Node{cfg: c}
	n.cfg.Tokens.Cleaner.Enabled = false
	n.sweepTokens(context.Background())
}

// A crash cuts the connection of a consumer-group member. When the node is back, the member is
// removed before any client is served, so that others can have its partitions.
func TestCrashReleasesMembers(t *testing.T) {
	d := memdisk.New(memdisk.Options{})
	ctx, cancel := context.WithCancel(t.Context())
	member := galgo.ClientID{1}
	var session uint64
	var image *memdisk.Disk
	must := func(err error) {
		if err != nil {
			t.Error(err)
		}
	}
	boot := func(n *Node) {
		defer cancel()
		root, _ := n.engine.View().User(galgo.NumericID(metadata.RootUser))
		must(n.propose(ctx, metadata.Request{Operation: schema.OperationRegister, Client: member, Body: metadata.PasswordOf(root).Append(nil)}))
		c, _ := n.engine.View().Client(member)
		session = c.Epoch
		for i, op := range []struct {
			operation schema.Operation
			body      schema.Body
		}{
			{schema.OperationCreateStream, schema.CreateStreamRequest{Name: "s"}},
			{schema.OperationCreateTopic, schema.CreateTopicRequest{Stream: galgo.NumericID(0), Name: "t", Partitions: 1}},
			{schema.OperationCreateConsumerGroup, schema.CreateGroupRequest{Stream: galgo.NumericID(0), Topic: galgo.NumericID(0), Name: "g"}},
			{schema.OperationJoinConsumerGroup, schema.GroupRequest{Stream: galgo.NumericID(0), Topic: galgo.NumericID(0), Group: galgo.NumericID(0)}},
		} {
			must(n.propose(ctx, metadata.Request{Operation: op.operation, Client: member, Session: session, Request: uint64(i + 1), Body: op.body.Append(nil)}))
		}
		if g, ok := n.engine.View().ConsumerGroupAt(0, 0, 0); !ok || len(g.Members) != 1 {
			t.Errorf("group %+v before the crash", g)
		}
		image = d.Clone()
	}
	log := slog.New(slog.DiscardHandler)
	if err := Run(ctx, Options{Config: runConfig(), Log: log, Disk: d, Ready: boot}); err != nil {
		t.Fatal(err)
	}
	ctx, cancel = context.WithCancel(t.Context())
	defer cancel()
	back := func(n *Node) {
		defer cancel()
		if g, ok := n.engine.View().ConsumerGroupAt(0, 0, 0); !ok || len(g.Members) != 0 {
			t.Errorf("group %+v after the crash", g)
		}
		if c, ok := n.engine.View().Client(member); !ok || !c.Detached || c.Watermark != 4 {
			t.Errorf("the session is %+v: what it knows of requests has to stay", c)
		}
	}
	if err := Run(ctx, Options{Config: runConfig(), Log: log, Disk: image.Kill(), Ready: back}); err != nil {
		t.Fatal(err)
	}
}

// Retention runs at the configured interval. Without the cleaner its passes have no limits, but still remove aborted messages.
func TestMessagesAreCleanedAtIntervals(t *testing.T) {
	for _, enabled := range []bool{true, false} {
		c := runConfig()
		c.DataMaintenance.Messages.Enabled, c.DataMaintenance.Messages.Interval = enabled, time.Millisecond
		cleans := make(chan struct{})
		n := &Node{cfg: c}
		work, stop := context.WithCancel(t.Context())
		var once sync.Once
		done := make(chan struct{})
		go func() {
			defer close(done)
			n.applyRetention(work, func() { once.Do(func() { close(cleans) }) })
		}()
		<-cleans
		stop()
		<-done
	}
}
