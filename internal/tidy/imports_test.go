package tidy

import (
	"fmt"
	"path"
	"slices"
	"strings"
	"testing"
)

// row says what a package may import outside its tests.
type row struct {
	internal []string // packages of galgo, "." for the root
	external []string // modules of others
	why      string
}

// Modules of others, each with its job.
const (
	xxh3   = "github.com/zeebo/xxh3"             // identity and checksums
	btree  = "github.com/tidwall/btree"          // maps that are cheap to copy
	toml   = "github.com/BurntSushi/toml"        // configuration files
	cobra  = "github.com/spf13/cobra"            // commands and flags
	pflag  = "github.com/spf13/pflag"            // cobra's flags
	xsys   = "golang.org/x/sys"                  // system calls
	xterm  = "golang.org/x/term"                 // terminals
	xsync  = "golang.org/x/sync"                 // errgroup, semaphore
	xcrypt = "golang.org/x/crypto"               // argon2id
	quicgo = "github.com/quic-go/quic-go"        // QUIC
	wsock  = "github.com/coder/websocket"        // WebSocket
	jose   = "github.com/go-jose/go-jose/v4"     // JSON Web Tokens and key sets
	cors   = "github.com/rs/cors"                // requests across origins
	franz  = "github.com/twmb/franz-go"          // Kafka's protocol
	porcu  = "github.com/anishathalye/porcupine" // linearizability, of histories in the simulator
)

// table is the direction of imports: what decides knows nobody, the node knows
// everybody. A package without a row has that of the nearest directory above it,
// and may import its relatives there (disk/memdisk may import disk).
var table = map[string]row{
	".":               {why: "the vocabulary: values only, so that everybody can speak it"},
	"internal/codec":  {internal: []string{"."}, why: "values as bytes: below every format"},
	"internal/batch":  {internal: []string{".", "internal/codec"}, external: []string{xxh3}, why: "the format in which messages are sent, kept and polled; its checksum is XXH3"},
	"internal/record": {internal: []string{".", "internal/codec"}, why: "how user headers keep a key, for all who write or show one"},
	"internal/metadata/schema": {internal: []string{".", "internal/codec"},
		why: "what can be asked of the metadata, as the log keeps it: clients link it, so it knows no machine"},
	"internal/protocol/iggy/wire": {internal: []string{".", "internal/batch", "internal/codec", "internal/metadata/schema"}, external: []string{xxh3},
		why: "the client protocol knows words and bytes, not who sends them; the checksum of a request is XXH3"},
	"internal/protocol/iggy/classic": {internal: []string{".", "internal/batch", "internal/codec", "internal/protocol/iggy/wire", "internal/metadata/schema"}, external: []string{xxh3},
		why: "as wire, which has what both dialects share; a polled message has a checksum of its own, XXH3 too"},
	"internal/vsr": {external: []string{xxh3}, why: "the core is pure and knows neither requests nor files; the identity of a prepare is XXH3"},
	"internal/metadata": {internal: []string{".", "internal/codec", "internal/metadata/schema"}, external: []string{btree},
		why: "a machine knows requests and its state; snapshots are taken of copy-on-write trees"},
	"internal/partition": {internal: []string{".", "internal/batch", "internal/storage/cipher", "internal/storage/disk", "internal/storage/layout"}, external: []string{xxh3},
		why: "a machine knows requests and its state, which here is files behind the disk seam, sealed or not"},
	"internal/storage/cipher": {why: "keys and bytes, and no file: whoever seals says what the bytes are about"},
	"internal/storage/disk":   {internal: []string{"internal/storage/layout"}, external: []string{xsys}, why: "the seam to files is below everything"},
	"internal/storage/layout": {why: "names of files and directories, for all who look for them"},
	"internal/storage/wal": {internal: []string{"internal/storage/cipher", "internal/storage/disk", "internal/vsr"}, external: []string{xxh3},
		why: "a log writes to the disk seam; it knows the prepare header because that is one format, known in one place"},
	"internal/storage/superblock": {internal: []string{"internal/storage/disk", "internal/storage/layout"}, external: []string{xxh3}, why: "a store of one record on the disk seam"},
	"internal/storage/snapshot":   {internal: []string{"internal/storage/cipher", "internal/storage/disk"}, external: []string{xxh3}, why: "checkpoint files are bytes to it, whoever made them"},
	"internal/config":             {internal: []string{"internal/storage/layout"}, external: []string{toml}, why: "settings are plain values; whoever needs one is handed it"},
	"internal/auth":               {internal: []string{".", "internal/protocol/iggy/wire"}, external: []string{xcrypt}, why: "hashes and rules, without sessions or sockets"},
	"internal/socket":             {why: "system calls on a connection, whatever it carries"},
	"internal/cluster/peer":       {internal: []string{"internal/socket", "internal/vsr"}, external: []string{xxh3}, why: "links carry the core's frames and know nothing else of it"},
	"internal/observe/logging":    {internal: []string{"internal/config", "internal/vsr"}, why: "it turns settings into a log, and events into records and numbers"},
	"internal/protocol/transport": {internal: []string{"internal/protocol/iggy/classic", "internal/socket", "internal/protocol/iggy/wire"}, external: []string{quicgo, wsock},
		why: "both ends of a connection know where a frame begins and ends, and nothing of sessions; quic-go and coder/websocket stay behind it"},
	"internal/broker": {internal: []string{".", "internal/position", "internal/batch", "internal/codec", "internal/protocol/iggy/wire", "internal/auth", "internal/metadata", "internal/partition", "internal/metadata/schema"}, external: []string{xsync},
		why: "what a login, a send or a poll means, for every protocol; it reaches the shards through an interface that it declares, and knows the views and read plans of the machines, since reads do not pass a shard's loop"},
	"internal/broker/brokertest": {internal: []string{".", "internal/batch", "internal/codec", "internal/protocol/iggy/wire", "internal/auth", "internal/broker", "internal/storage/disk/memdisk", "internal/metadata", "internal/partition", "internal/metadata/schema"},
		why: "the two machines as a node, for tests of whatever stands above the broker"},
	"internal/protocol/iggy": {internal: []string{".", "internal/batch", "internal/protocol/iggy/classic", "internal/codec", "internal/protocol/iggy/wire", "internal/auth", "internal/broker", "internal/metadata", "internal/partition", "internal/protocol/transport", "internal/metadata/schema"}, external: []string{xxh3, xsync},
		why: "sessions run over whatever carries frames, and reach the shards through an interface they declare; of the machines they know the immutable views and read plans, since reads do not pass a shard's loop"},
	"internal/cluster/router": {internal: []string{".", "internal/batch", "internal/broker", "internal/cluster/peer", "internal/metadata", "internal/partition", "internal/vsr", "internal/metadata/schema"},
		why: "it stands between the edge and the engine, whose interface it declares, and asks peers"},
	"internal/protocol/httpapi": {internal: aboveBroker, external: []string{xxh3, xsync, jose, cors},
		why: "as the edge, in another language; what it needs of the node is asked through interfaces that it declares"},
	"internal/protocol/httpapi/iggyapi": {internal: append([]string{"internal/protocol/httpapi"}, aboveBroker...), external: []string{"github.com/go-faster/jx", "github.com/segmentio/asm"},
		why: "routes; messages pass a JSON decoder that does not allocate, and base64 with SIMD"},
	"internal/protocol/httpapi/mcp": {internal: []string{"internal/protocol/httpapi"}, external: []string{"github.com/modelcontextprotocol/go-sdk", xsync},
		why: "tools for assistants are a client of /v1, and know no broker"},
	"internal/protocol/httpapi/apitest": {internal: []string{"client", "internal/auth", "internal/config", "internal/freeport", "internal/node"},
		why: "real nodes, for the tests of routes"},
	"internal/protocol/httpapi/v1": {internal: slices.Concat(aboveBroker, []string{"internal/protocol/httpapi", "internal/position", "internal/observe/logging", "internal/when"}), external: []string{"github.com/go-faster/jx"},
		why: "galgo's own routes; jx reads and writes messages without reflection, and keeps the bytes of a value"},
	"internal/protocol/kafka": {internal: append([]string{"internal/protocol/transport", "internal/protocol/kafka/coordinator", "internal/protocol/kafka/records"}, aboveBroker...), external: []string{xxh3, xsync, franz + "/pkg/kmsg", franz + "/pkg/kbin", franz + "/pkg/kerr", "github.com/klauspost/compress", "github.com/pierrec/lz4/v4"},
		why: "one more protocol above the broker; kmsg is generated from Kafka's own definitions, and batches come compressed"},
	"internal/protocol/kafka/coordinator": {internal: []string{"internal/metadata"}, external: []string{franz + "/pkg/kmsg", franz + "/pkg/kbin", franz + "/pkg/kerr"},
		why: "decides about the members of a group, without I/O"},
	"internal/protocol/kafka/kafkatest": {internal: []string{"internal/auth", "internal/config", "internal/freeport", "internal/protocol/httpapi/apitest"}, external: []string{franz},
		why: "real nodes and a published client, for the tests of Kafka's protocol"},
	"internal/observe/metrics": {internal: []string{".", "internal/broker", "internal/storage/disk", "internal/protocol/httpapi", "internal/storage/layout", "internal/metadata", "internal/shard"}, external: []string{xsync, "github.com/prometheus/client_golang"},
		why: "it reads what the parts of a node count; the library of Prometheus stays behind it"},
	"internal/observe/tracing": {internal: []string{".", "internal/broker"}, external: []string{"go.opentelemetry.io/otel", "go.opentelemetry.io/proto/otlp/trace", "google.golang.org/protobuf"},
		why: "it makes spans of what the broker tells; the clients and services of OTLP would link gRPC"},
	"internal/shard": {internal: []string{".", "internal/storage/cipher", "internal/batch", "internal/vsr", "internal/storage/wal", "internal/storage/superblock", "internal/storage/snapshot", "internal/storage/disk", "internal/storage/disk/overlay", "internal/storage/layout", "internal/metadata", "internal/partition", "internal/metadata/schema"}, external: []string{xxh3},
		why: "the driver knows the core, the log, the stores and the two machines it drives, and nothing of clients or links"},
	"internal/verify": {internal: []string{".", "internal/storage/cipher", "internal/batch", "internal/vsr", "internal/storage/wal", "internal/storage/superblock", "internal/storage/snapshot", "internal/storage/disk", "internal/storage/layout", "internal/storage/disk/overlay", "internal/metadata", "internal/partition", "internal/shard", "internal/metadata/schema"}, external: []string{xxh3},
		why: "it opens data directories as the driver does, on an overlay, and compares what the machines make of them"},
	"internal/engine": {internal: []string{".", "internal/storage/cipher", "internal/batch", "internal/vsr", "internal/storage/superblock", "internal/storage/disk", "internal/metadata", "internal/partition", "internal/config", "internal/broker", "internal/shard", "internal/metadata/schema"},
		why: "the shards of a node and what the edge is answered: no socket, no goroutine, so that the simulator runs it as it is"},
	"internal/node": {internal: slices.Concat(below, routes), external: []string{xsync, xsys}, why: "one server put together: it knows everything below and is known by few"},
	"internal/sim": {internal: slices.Concat(below, []string{"internal/storage/disk/memdisk"}), external: []string{porcu, xxh3},
		why: "the simulator stands where the node does; porcupine judges what its clients were answered; it forges checksums"},
	"internal/when":     {why: "times as people type them, for commands and for HTTP"},
	"internal/position": {internal: []string{"."}, why: "the arithmetic of lag and seek, for commands and for the broker"},
	"internal/bookmark": {internal: []string{"."}, why: "a rule about messages and offsets, for consumers and for tail"},

	"client": {internal: []string{".", "internal/bookmark", "internal/batch", "internal/codec", "internal/metadata/schema", "internal/protocol/iggy/wire", "internal/protocol/transport"}, why: "a client links no server; what it dials with is the other end of what servers listen with"},
	"client/galgotest": {internal: []string{".", "client", "internal/node", "internal/config", "internal/storage/disk", "internal/storage/disk/memdisk"},
		why: "a node in process, for users' tests"},
	"internal/cli": {internal: slices.Concat(below, []string{"client", "internal/bookmark", "internal/freeport", "internal/protocol/httpapi/mcp", "internal/node", "internal/position", "internal/record", "internal/sim", "internal/observe/tracing", "internal/verify", "internal/when"}), external: []string{cobra, pflag, xsys, xterm, xsync},
		why: "commands use the client, start the node and print a data directory's files; x/term tells whether a terminal listens"},
	"cmd/galgo":         {internal: []string{"internal/cli"}, why: "main calls cli.Run and nothing else, so that tests can too"},
	"internal/freeport": {why: "it finds ports, for whoever starts servers"},
	"internal/memnet":   {why: "a network for tests knows nobody"},
	"internal/tidy":     {why: "it reads sources, it links none"},
	"test": {internal: slices.Concat(below, []string{"client", "internal/node", "internal/cli", "internal/memnet", "internal/storage/disk/memdisk"}),
		why: "tests of whole processes, and of whole nodes in virtual time"},
	"test/clients": {internal: []string{".", "client", "internal/freeport"},
		why: "it runs published clients against the binary, and asks the cluster with galgo's own"},
	"test/corespeed": {internal: []string{"internal/vsr", "internal/storage/wal", "internal/storage/disk"}, external: []string{xsys},
		why: "a measurement of the core alone; x/sys tells the processor time used"},
}

// aboveBroker is what routes of HTTP may know.
var aboveBroker = []string{"internal/record", ".", "internal/auth", "internal/batch", "internal/broker", "internal/codec", "internal/config", "internal/metadata", "internal/metadata/schema", "internal/partition", "internal/protocol/iggy/wire"}

// routes are the packages that the node puts on its HTTP listener.
var routes = []string{"internal/observe/metrics", "internal/protocol/httpapi/console", "internal/protocol/httpapi/iggyapi", "internal/protocol/httpapi/mcp", "internal/protocol/httpapi/v1"}

// below is everything a node is made of.
var below = []string{".", "internal/auth", "internal/batch", "internal/broker", "internal/storage/cipher", "internal/codec", "internal/config", "internal/storage/disk", "internal/protocol/iggy", "internal/engine", "internal/protocol/httpapi", "internal/protocol/kafka", "internal/storage/layout", "internal/metadata", "internal/metadata/schema",
	"internal/partition", "internal/cluster/peer", "internal/cluster/router", "internal/shard", "internal/storage/snapshot", "internal/storage/superblock", "internal/observe/logging",
	"internal/protocol/transport", "internal/vsr", "internal/storage/wal", "internal/protocol/iggy/wire"}

// nodeUsers may import the node from their tests.
var nodeUsers = []string{"client", "cmd", "internal/cli", "internal/node", "internal/sim", "test"}

const importAdvice = "\n\tmove what both need into a package below, or declare an interface where it is used;" +
	"\n\tif the direction is right and the table is wrong, change internal/tidy/imports_test.go and say why"

// TestImports holds the sources against the table.
func TestImports(t *testing.T) {
	tree := mustTree(t)
	for _, p := range tree.pkgs {
		r, owner, ok := rowOf(p.dir)
		if !ok {
			t.Errorf("package %s has no row in internal/tidy/imports_test.go: say what it may import, and why", p.importPath())
			continue
		}
		for _, s := range p.sources {
			for name, at := range s.imports() {
				if complaint := checkImport(p.dir, s.test, name, r, owner); complaint != "" {
					t.Errorf("%s: %s", tree.where(at), complaint)
				}
			}
		}
	}
}

// rowOf returns the row of a directory and the directory it stands for.
func rowOf(dir string) (r row, owner string, ok bool) {
	for at := dir; ; at = path.Dir(at) {
		if r, ok := table[at]; ok && (at != "." || dir == ".") {
			return r, at, true
		}
		if at == "." {
			return row{}, "", false
		}
	}
}

// checkImport returns what is wrong with an import, or "".
func checkImport(dir string, test bool, name string, r row, owner string) string {
	target, isOwn := ownDir(name)
	switch {
	case isOwn:
		return checkOwn(dir, test, target, r, owner)
	case !strings.Contains(strings.Split(name, "/")[0], "."):
		return "" // the standard library; pure_test.go says more
	case test, within(name, r.external):
		return ""
	}
	return fmt.Sprintf("%s must not import %s: it may use %s, since %s%s", dir, name, listed(r.external), r.why, importAdvice)
}

func checkOwn(dir string, test bool, target string, r row, owner string) string {
	if test {
		if target == "internal/node" && !within(dir, nodeUsers) {
			return fmt.Sprintf("tests of %s must not import the node: nobody below it may, test what is here, or write it in test/", dir)
		}
		return ""
	}
	if slices.Contains(r.internal, target) || dir != owner && within(target, []string{owner}) {
		return ""
	}
	return fmt.Sprintf("%s must not import %s: it may import %s, since %s%s", dir, target, listed(r.internal), r.why, importAdvice)
}

// within reports whether name is one of the roots or below one.
func within(name string, roots []string) bool {
	return slices.ContainsFunc(roots, func(r string) bool { return name == r || strings.HasPrefix(name, r+"/") })
}

func listed(names []string) string {
	if len(names) == 0 {
		return "none"
	}
	return strings.Join(names, ", ")
}

// TestImportRulesRefuse: the checker itself, on imports that must not pass.
func TestImportRulesRefuse(t *testing.T) {
	for _, tt := range []struct {
		dir, name string
		test, ok  bool
	}{
		{"internal/vsr", "galgo/internal/protocol/iggy/wire", false, false},
		{"internal/protocol/iggy/wire", "galgo", false, true},
		{"internal/protocol/iggy/wire", "galgo/internal/metadata", false, false},
		{"internal/storage/disk/memdisk", "galgo/internal/storage/disk", false, true},
		{"internal/storage/disk", "galgo/internal/storage/disk/memdisk", false, false},
		{"internal/protocol/iggy", "galgo/internal/shard", false, false},
		{"internal/protocol/iggy", "galgo/internal/node", true, false},
		{"client", "galgo/internal/node", false, false},
		{"client", "galgo/internal/node", true, true},
		{"cmd/galgo", "galgo/internal/node", false, false},
		{"internal/config", "golang.org/x/sys/unix", false, false},
		{"internal/node", "golang.org/x/sys/unix", false, true},
		{"internal/vsr", "pgregory.net/rapid", true, true},
		{"internal/vsr", "pgregory.net/rapid", false, false},
		{"internal/vsr", "fmt", false, true},
	} {
		r, owner, ok := rowOf(tt.dir)
		if !ok {
			t.Fatalf("no row for %s", tt.dir)
		}
		if got := checkImport(tt.dir, tt.test, tt.name, r, owner); (got == "") != tt.ok {
			t.Errorf("%s imports %s (test: %t): got %q, want it allowed: %t", tt.dir, tt.name, tt.test, got, tt.ok)
		}
	}
	if _, _, ok := rowOf("internal/newcomer"); ok {
		t.Error("a package without a row passes")
	}
}
