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
	jx     = "github.com/go-faster/jx"           // JSON without reflection
	franz  = "github.com/twmb/franz-go"          // Kafka's protocol
	porcu  = "github.com/anishathalye/porcupine" // linearizability, of histories in the simulator
)

// table says which package may import which. A package without a row has that of the nearest
// directory above it, and may also import the packages below that directory.
var table = map[string]row{
	// Values and formats.
	".":                      {why: "the public vocabulary holds only values, so that every package can use it"},
	"internal/message/codec": {internal: own("."), why: "it encodes values, below every format"},
	"internal/message/batch": {internal: own(". message/codec"), external: []string{xxh3},
		why: "it is the format in which messages are sent, stored and polled"},
	"internal/message/record": {internal: own(". message/batch message/codec"), why: "it is the encoding of keys in user headers, for all writers and readers"},
	"internal/message/compression": {internal: own("message/batch message/record sys/buffer"), external: []string{xxh3, "github.com/klauspost/compress", "github.com/pierrec/lz4/v4"},
		why: "it holds the codecs, so that the client, which imports package batch, needs none of them"},
	"internal/api/longname":     {internal: own("."), why: "it shortens names, for Kafka's protocol and for mirrors"},
	"internal/api/topicname":    {why: "it maps names to names, for servers and clients"},
	"internal/message/jsonscan": {external: []string{jx}, why: "it examines JSON text, for lines and for the search"},
	"internal/message/messageline": {internal: own(". message/codec message/jsonscan message/payload message/record api/when sys/buffer"), external: []string{jx},
		why: "it is the JSON form of a message, for commands and for HTTP"},
	"internal/message/payload": {internal: own(". message/codec message/input message/jsonscan message/search"),
		external: []string{jx, "github.com/twmb/avro", "github.com/santhosh-tekuri/jsonschema/v6", "golang.org/x/text", franz + "/pkg/sr", "github.com/bufbuild/protocompile", "google.golang.org/protobuf", "google.golang.org/genproto", "golang.org/x/time"},
		why:      "it decodes values, for commands and for HTTP, and hides the libraries of Avro, Protobuf and the schema registry"},
	"internal/message/evolution": {internal: own("message/payload"), external: []string{"github.com/twmb/avro", "github.com/santhosh-tekuri/jsonschema/v6", "google.golang.org/protobuf"},
		why: "it compares parsed schemas, for the registry and for commands"},
	"internal/message/search": {internal: own(". message/jsonscan api/when"), external: []string{jx, "github.com/expr-lang/expr"}, why: "it selects records, for commands and for HTTP"},
	"internal/api/permission": {internal: own(". api/topicname"), why: "it names permissions, for servers and clients"},
	"internal/api/adminapi":   {internal: own(". api/permission"), why: "it defines the admin calls, for servers and clients"},
	"internal/api/units":      {internal: own("."), why: "it reads and writes sizes and durations, for settings, commands and the broker"},
	"internal/api/when":       {internal: own("api/units"), why: "it parses times, for commands and for HTTP"},
	"internal/api/position":   {internal: own("."), why: "it is the arithmetic of lag and seek, for commands and for the broker"},
	"internal/api/bookmark":   {internal: own("."), why: "it is a rule about messages and offsets, for readers"},
	"internal/config": {internal: own("api/units storage/layout"), external: []string{toml},
		why: "settings are plain values, which are passed to the packages that need them"},
	"internal/sys/atomicvalue": {why: "it is a generic container"},
	"internal/sys/buffer":      {why: "it is memory, whatever that holds"},
	"internal/sys/clock":       {why: "it is an interface to time and concurrency"},
	"internal/sys/socket":      {external: []string{xsys}, why: "it makes system calls on a connection, whatever that carries"},

	// Protocols translate, and reach the node only through the broker.
	"internal/protocol/iggy": {internal: own(aboveBroker + "protocol/iggy/... protocol/listener protocol/transport sys/buffer"), external: []string{xxh3},
		why: "sessions run over any transport"},
	"internal/protocol/iggy/wire": {internal: own(". api/adminapi message/batch message/codec metadata/schema"), external: []string{xxh3},
		why: "a codec knows bytes and values, not connections"},
	"internal/protocol/iggy/classic": {internal: own(". message/batch message/codec metadata/schema protocol/iggy/wire"), external: []string{xxh3},
		why: "a codec knows bytes and values; wire has what both versions share"},
	"internal/protocol/kafka": {internal: own(aboveBroker + "protocol/issuer protocol/transport protocol/kafka/... sys/clock api/longname mirror/source sys/buffer"), external: []string{xxh3, xsync, franz + "/pkg/kmsg", franz + "/pkg/kbin", franz + "/pkg/kerr"},
		why: "kmsg is generated from Kafka's own definitions, and batches arrive compressed"},
	"internal/protocol/kafka/coordinator": {internal: own("metadata metadata/schema"), external: []string{franz + "/pkg/kmsg", franz + "/pkg/kbin", franz + "/pkg/kerr"},
		why: "it decides the membership of a Kafka group, without I/O"},
	"internal/protocol/kafka/share": {internal: own("metadata/queues metadata/schema partition/queue"), external: []string{franz + "/pkg/kmsg", franz + "/pkg/kerr"},
		why: "it has the rules of share groups, without I/O"},
	"internal/protocol/kafka/kafkatest": {internal: own("broker/auth config protocol/httpapi/apitest storage/disk testutil/inprocess"), external: []string{franz},
		why: "it starts real nodes and a published client for tests"},
	"internal/protocol/httpapi": {internal: own(aboveBroker + "protocol/issuer protocol/listener protocol/transport sys/socket sys/buffer"), external: []string{xxh3, xsync, jose, cors},
		why: "it declares interfaces for what it needs from the node"},
	"internal/protocol/httpapi/iggyapi": {internal: own(aboveBroker + "protocol/httpapi protocol/iggy/wire"), external: []string{jx, "github.com/segmentio/asm"},
		why: "messages pass a JSON decoder that does not allocate, and base64 with SIMD"},
	"internal/protocol/httpapi/v1": {internal: own(aboveBroker + "protocol/httpapi message/input message/jsonscan message/messageline api/position observe/logging message/payload observe/problem message/search api/topicname api/units api/when"), external: []string{jx},
		why: "jx reads and writes messages without reflection, and keeps the bytes of a value"},
	"internal/protocol/httpapi/registry": {internal: own(". broker broker/schemas metadata/subjects protocol/httpapi"), external: []string{jx},
		why: "Confluent's API only translates for the broker's schema registry"},
	"internal/protocol/httpapi/mcp": {internal: own("protocol/httpapi"), external: []string{"github.com/modelcontextprotocol/go-sdk", xsync},
		why: "the tools for assistants are a client of /v1, and do not know the broker"},
	"internal/protocol/httpapi/apitest": {internal: own("client broker/auth config node node/extras storage/disk testutil/inprocess"), why: "it starts real nodes for tests"},
	"internal/protocol/roletest": {internal: own("api/adminapi broker/auth config protocol/httpapi/apitest protocol/kafka/kafkatest storage/disk/memdisk"), external: []string{franz + "/pkg/kmsg"},
		why: "it furnishes a real node on which the tests of all protocols try the roles"},
	"internal/protocol/issuer": {internal: own(". broker broker/authn config metadata/..."), external: []string{jose},
		why: "it checks the tokens of identity providers for all protocols, and fetches their keys, which the broker cannot"},
	"internal/protocol/kafka/sasl": {why: "a codec knows bytes and values, not users"},
	"internal/protocol/listener": {internal: own("broker broker/limits sys/clock protocol/transport"),
		why: "it accepts connections for the protocols, and reads no request"},
	"internal/protocol/transport": {internal: own("sys/socket"), why: "it carries the bytes of every protocol, and so knows none"},
	"internal/protocol/iggy/framed": {internal: own("protocol/iggy/classic protocol/iggy/wire protocol/transport sys/socket"), external: []string{quicgo, wsock},
		why: "it knows where a frame begins and ends, and hides the libraries of QUIC and WebSocket"},

	// The broker decides what a request means, for every protocol.
	"internal/broker": {internal: own(". storage/disk storage/space partition/queue api/when api/units api/adminapi broker/auth backend backup/archive message/batch broker/... sys/clock message/codec message/compression message/evolution message/payload vsr/membership metadata/... partition api/permission api/position observe/problem message/record api/topicname sys/buffer"), external: []string{xsync, xxh3},
		why: "it reaches the shards through the backend, and reads the state machines' views and plans, because reads bypass a shard's loop"},
	"internal/broker/brokertest": {internal: own(". message/batch api/adminapi broker/auth backend vsr/membership metadata/... partition storage/disk/memdisk storage/segment"),
		why: "it makes a backend of the two state machines, for tests"},
	"internal/broker/spool": {internal: own("storage/disk storage/layout"), why: "it keeps the bytes of responses in files, and knows no protocol"},
	"internal/broker/auth": {internal: own("."), external: []string{xcrypt},
		why: "it hashes and checks passwords, without sessions or sockets"},
	"internal/backend": {internal: own(". api/adminapi message/compression vsr/membership metadata/... partition vsr"),
		why: "it is the contract between broker and engine, so it knows neither"},

	// Backups.
	"internal/backup": {internal: own(". api/adminapi api/topicname backend backup/archive message/batch sys/buffer sys/clock cluster/peer vsr/membership metadata/... partition api/permission replica storage/cipher storage/objstore storage/space vsr"), external: []string{xxh3},
		why: "it copies the state of the local replicas to a store, and runs unchanged in the simulator"},
	"internal/tier": {internal: own(". backup/archive cluster/peer message/batch message/compression metadata/... partition storage/objstore storage/space sys/buffer sys/clock vsr/membership"),
		why: "it moves segments between replicas and the store, in the server and in the simulator"},
	"internal/tier/cache": {internal: own("backup/archive partition storage/objstore sys/buffer sys/clock"), why: "it loads what cold reads need, and knows no reader"},
	"internal/backup/archive": {internal: own(". message/batch sys/buffer sys/clock partition partition/queue storage/cipher storage/objstore"), external: []string{xxh3, "github.com/klauspost/compress"},
		why: "it is the format of backups, which commands read without a cluster"},

	// Mirrors.
	"internal/mirror": {internal: own(". api/adminapi api/permission api/topicname backend backup broker/... cluster/peer message/compression message/payload metadata/... mirror/compare mirror/importer mirror/source partition partition/queue protocol/kafka/records sys/buffer sys/clock vsr/membership"),
		why: "it knows the source only through an interface, and so runs unchanged in the simulator"},
	"internal/mirror/source": {internal: own("api/adminapi api/topicname metadata/queues metadata/schema partition/queue"), why: "it is the contract between a mirror and its source, and has queues in their own types"},
	"internal/mirror/kafkasource": {internal: own("api/adminapi metadata/queues metadata/schema mirror/source partition/queue protocol/kafka/gaps sys/buffer"), external: []string{franz, xsync, "golang.org/x/oauth2"},
		why: "it hides Kafka's client library"},
	"internal/cli/clientprops": {internal: own("api/adminapi"), why: "it hides the libraries for Java's key stores",
		external: []string{"github.com/pavlo-v-chernykh/keystore-go/v4", "github.com/youmark/pkcs8", "software.sslmate.com/src/go-pkcs12", "golang.org/x/text"}},

	// Replication.
	"internal/cluster/router": {internal: own(". partition/queue backend message/batch sys/clock cluster/peer vsr/membership metadata/... partition vsr"),
		why: "it wraps one backend as another, and forwards to peers"},
	"internal/cluster/remote": {internal: own(". backend message/batch sys/clock cluster/peer message/compression vsr/membership metadata/... partition vsr sys/buffer"),
		why: "it carries reads between the engines of two nodes"},
	"internal/cluster/connectivity": {internal: own("sys/atomicvalue sys/clock cluster/peer vsr/membership vsr"),
		why: "the failure detector exchanges probes, and knows no group"},
	"internal/cluster/balancer": {internal: own("cluster/connectivity engine vsr/membership replica"),
		why: "it turns the history of the nodes into a placement of primaries"},
	"internal/cluster/allocator": {internal: own("vsr/membership metadata/... vsr"),
		why: "it turns the metadata and the nodes' reports into operations, and knows neither engine nor links"},
	"internal/cluster/resize": {internal: own(". api/adminapi api/topicname backend sys/clock cluster/allocator cluster/peer cluster/upgrade engine vsr/membership metadata/... observe/problem replica vsr"),
		why: "it carries out what the allocator decides, and knows neither clients nor settings"},
	"internal/cluster/recovery": {internal: own(". cluster/peer cluster/resize cluster/upgrade message/codec engine vsr/membership metadata/... replica shard storage/... api/topicname vsr"), external: []string{xxh3},
		why: "it plans the recovery from a lost majority, and applies that to stopped engines"},
	"internal/cluster/services":  {internal: own("backend backup/... broker mirror tier sys/clock cluster/... engine vsr/membership metadata/..."), why: "it lists the services of a node, for the server and the simulator alike"},
	"internal/cluster/upgrade":   {internal: own(". sys/clock metadata/..."), why: "it raises the level from plain reports, on a single node and in a cluster"},
	"internal/cluster/formation": {why: "it decides from plain values, so that seeds reach every rule"},
	"internal/cluster/peer": {internal: own("sys/atomicvalue sys/clock message/codec cluster/formation vsr/membership sys/socket vsr sys/buffer"), external: []string{xxh3},
		why: "connections carry the messages of the consensus core and know nothing else of it"},
	"internal/engine": {internal: own(". api/adminapi sys/atomicvalue vsr vsr/membership storage/... replica/... backend message/batch config metadata/... partition shard/..."),
		why: "it joins the shards without sockets or goroutines, so that the simulator runs it unchanged"},
	"internal/shard": {internal: own(". partition/queue vsr vsr/membership storage/... replica/... message/batch partition/compaction metadata/... partition shard/... sys/atomicvalue sys/clock sys/buffer"), external: []string{xxh3},
		why: "a shard drives replicas and state machines, and knows neither clients nor connections"},
	"internal/replica": {internal: own(". vsr vsr/membership storage/... replica/... sys/buffer"), external: []string{xxh3},
		why: "a replica knows its state machine only through an interface"},
	"internal/vsr":            {internal: own("sys/buffer"), external: []string{xxh3}, why: "the consensus core is pure, and knows neither requests nor files"},
	"internal/vsr/membership": {internal: own("vsr"), why: "it maps nodes to the replicas of the consensus core, which must not know node ids"},
	"internal/metadata": {internal: own(". message/codec vsr/membership metadata/cow metadata/mirrors api/longname metadata/policy metadata/queues metadata/schema metadata/stored metadata/subjects metadata/topology metadata/txn api/permission api/topicname vsr"),
		why: "a state machine knows its operations, its state and the members of groups; snapshots are copy-on-write trees"},
	"internal/metadata/mirrors":  {internal: own(belowTables), why: tablesAreApart},
	"internal/metadata/policy":   {internal: own(belowTables + "api/topicname"), why: tablesAreApart},
	"internal/metadata/queues":   {internal: own(belowTables), why: tablesAreApart},
	"internal/metadata/subjects": {internal: own(belowTables + "api/topicname message/codec"), why: tablesAreApart},
	"internal/metadata/topology": {internal: own(belowTables + "vsr vsr/membership"), why: tablesAreApart},
	"internal/metadata/txn":      {internal: own(belowTables), why: tablesAreApart},
	"internal/metadata/stored":   {internal: own(". message/codec metadata/schema"), why: "it encodes fields, and knows no table"},
	"internal/metadata/cow":      {external: []string{btree}, why: "it is a generic container"},
	"internal/metadata/feed": {internal: own(". message/codec metadata metadata/schema partition"),
		why: "it derives records from the state machine, and knows temporary sessions by their producer ids"},
	"internal/metadata/schema": {internal: own(". api/units message/codec"),
		why: "clients link the operations of the metadata, so they must not need the state machine"},
	"internal/partition": {internal: own(". partition/queue message/batch message/codec vsr/membership storage/segment sys/buffer"), external: []string{xxh3},
		why: "the state machine of a partition leaves files to the segment store"},
	"internal/partition/queue": {internal: own("message/codec"), external: []string{xxh3}, why: "the state of a queue knows offsets, and neither messages nor files"},
	"internal/partition/compaction": {internal: own("message/batch message/compression partition partition/queue message/record storage/disk storage/segment sys/buffer"), external: []string{xxh3},
		why: "it turns segments into operations of a partition, and knows nothing of consensus"},
	"internal/verify": {internal: own(". vsr vsr/membership storage/... replica/... message/batch metadata/... partition shard/..."), external: []string{xxh3},
		why: "it opens data directories as a shard does, on an overlay, and compares the results"},

	// Storage.
	"internal/storage/segment": {internal: own("message/batch message/compression storage/cipher storage/disk storage/layout sys/buffer"), external: []string{xxh3},
		why: "it stores batches, and knows neither consumers nor producers"},
	"internal/storage/wal": {internal: own("storage/cipher storage/disk storage/layout vsr sys/buffer"), external: []string{xxh3},
		why: "the header of a prepare is one format, which vsr defines"},
	"internal/storage/space": {internal: own("storage/disk storage/layout"),
		why: "it wraps a disk, and knows files only by their names"},
	"internal/storage/superblock": {internal: own("storage/disk storage/layout"), external: []string{xxh3},
		why: "it stores one record"},
	"internal/storage/snapshot": {internal: own("storage/cipher storage/disk"), external: []string{xxh3},
		why: "the contents of checkpoint files are opaque to it"},
	"internal/storage/disk": {internal: own("storage/layout"), external: []string{xsys},
		why: "it is the interface to files, below all storage"},
	"internal/storage/objstore": {internal: own("sys/clock"),
		why: "it is the interface to object stores, and its retries run unchanged in the simulator"},
	"internal/storage/objstore/dirstore": {internal: own("storage/objstore"), external: []string{xsys},
		why: "it keeps objects in files; x/sys writes them to the device in steps"},
	"internal/storage/objstore/s3store": {internal: own("storage/objstore"), external: []string{"github.com/minio/minio-go/v7", "gopkg.in/ini.v1"},
		why: "it hides the library of S3, which also reads credentials with ini"},
	"internal/storage/objstore/storetest": {internal: own("sys/freeport storage/objstore/..."), why: "it starts S3 servers for tests"},
	"internal/storage/cipher":             {why: "it encrypts bytes, and opens no file"},
	"internal/storage/layout":             {why: "it names files and directories"},

	// Observation.
	"internal/observe/problem": {internal: own("api/adminapi backend vsr/membership metadata/... storage/space vsr"),
		why: "it turns what the nodes report into problems, and asks nobody itself"},
	"internal/observe/logging": {internal: own("config"), why: "it turns settings into a logger"},
	"internal/observe/metrics": {internal: own("storage/objstore tier/... . api/adminapi backend broker/... metadata/... observe/problem protocol/httpapi replica/corruption shard storage/disk storage/layout"), external: []string{xsync, "github.com/prometheus/client_golang"},
		why: "it reads what the parts of a node count, and hides the library of Prometheus"},
	"internal/observe/tracing": {internal: own(". broker"), external: []string{"go.opentelemetry.io/otel", "go.opentelemetry.io/proto/otlp/trace", "google.golang.org/protobuf"},
		why: "it makes spans of requests; the clients and services of OTLP would link gRPC"},

	// Programs.
	"internal/node":        {internal: own(server + "node/host message/payload sys/bind sys/buffer"), external: []string{xsync, xsys, xxh3}, why: "it assembles a server, so it knows every part"},
	"internal/node/extras": {internal: own("config mirror/kafkasource node protocol/httpapi/mcp storage/objstore/..."), why: "it has what package node must not import"},
	"internal/sim": {internal: own(server + "message/record api/topicname sys/buffer"), external: []string{porcu, xxh3, franz + "/pkg/kmsg", franz + "/pkg/kerr"},
		why: "it takes the place of the node; porcupine checks histories, faults forge checksums, and group members speak Kafka's protocol"},
	"internal/cli": {internal: own(server + "client client/compress sys/freeport message/input message/jsonscan message/messageline node/... message/payload api/permission api/position message/record message/search sim api/topicname verify api/units api/when cli/..."), external: []string{cobra, jx, pflag, xsys, xterm, xsync},
		why: "commands use the client, start the node and inspect data directories"},
	"internal/message/input": {external: []string{jx, "golang.org/x/text"},
		why: "it reads text, and knows neither messages nor commands"},
	"cmd/galgo":       {internal: own("cli"), why: "main only calls cli.Run, so that tests can do the same"},
	"client/compress": {internal: own("message/compression"), why: "it keeps the codecs out of programs that do not compress"},
	"client": {internal: own(". api/adminapi sys/clock api/bookmark message/batch message/codec metadata/schema api/permission api/position protocol/iggy/framed protocol/iggy/wire protocol/transport message/record api/topicname"),
		why: "a client must not link the server"},
	"embedded": {internal: own("broker/auth client config node/..."), why: "it runs a node in a user's program"},
	"client/galgotest": {internal: own(". broker/auth client node node/launch config api/topicname storage/disk/..."),
		why: "it runs a node in the process, for users' tests"},

	// Tests.
	"internal/testutil/inprocess": {internal: own("broker/auth config node sys/freeport sys/buffer"),
		why: "it runs nodes for tests, and knows no protocol"},
	"internal/testutil/subprocess": {
		why: "it runs the binary of any release, so it links no part of the server"},
	"internal/sys/bind":         {why: "it tells whether an address is free"},
	"internal/sys/freeport":     {why: "it finds ports for servers"},
	"internal/testutil/testenv": {why: "the tests of every package may use it"},
	"test/runner":               {internal: own("testutil/testenv"), why: "it reads the output of go test, and must build when the server does not"},
	"internal/testutil/memnet":  {why: "it is a network in memory"},
	"internal/tidy":             {why: "it reads sources and links none"},
	"test":                      {internal: own(server + "client node cli testutil/memnet testutil/markdown"), why: "it tests whole processes, and whole nodes in virtual time"},
	"test/clients": {internal: own(". client sys/freeport testutil/markdown testutil/subprocess"), external: []string{franz, jose},
		why: "it runs published clients and Kafka's programs against the binary, issues their tokens, and checks the result with galgo's client and franz-go"},
	"internal/testutil/markdown": {why: "it reads pages of the manual"},
	"test/profiled":              {internal: own("cli config"), why: "it is the program with a profiler"},
	"test/corespeed": {internal: own("vsr storage/wal storage/disk"), external: []string{xsys},
		why: "it measures the consensus core alone; x/sys reads the CPU time"},
}

// belowTables is what the package of a table of the metadata may use.
const (
	belowTables    = ". metadata/cow metadata/schema metadata/stored "
	tablesAreApart = "a table of the metadata knows no other one, and declares an interface for what it needs"
)

// aboveBroker is what a protocol may use.
const aboveBroker = ". partition/queue api/adminapi broker/auth backend message/batch broker/... message/codec message/compression config vsr/membership metadata/... partition api/permission message/record api/topicname "

// server is everything that a node is made of.
const server = ". tier/... mirror/... partition/queue api/adminapi broker/auth backend backup/... message/batch broker/... sys/clock cluster/... message/codec message/compression config engine vsr/membership metadata/... observe/... partition observe/problem " +
	"protocol/... replica/... shard/... storage/... api/topicname vsr "

// own returns the directories of packages that are listed without "internal/". As with the go
// command, "x/..." stands for x and all packages below it.
func own(names string) (dirs []string) {
	for _, name := range strings.Fields(names) {
		if name != "." && !within(name, []string{"client"}) {
			name = "internal/" + name
		}
		dirs = append(dirs, name)
	}
	return dirs
}

func matches(pattern, dir string) bool {
	root, all := strings.CutSuffix(pattern, "/...")
	return dir == root || all && within(dir, []string{root})
}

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
	if target == "internal/storage/objstore/s3store" && dir != "internal/node/extras" && dir != "internal/storage/objstore/storetest" {
		return fmt.Sprintf("%s must not import %s: only node/extras links the library of S3; take an objstore.Store", dir, target)
	}
	listedInRow := slices.ContainsFunc(r.internal, func(pattern string) bool { return matches(pattern, target) })
	if listedInRow || dir != owner && within(target, []string{owner}) {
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
		{"internal/vsr", module + "/internal/protocol/iggy/wire", false, false},
		{"internal/protocol/iggy/wire", module, false, true},
		{"internal/protocol/iggy/wire", module + "/internal/metadata", false, false},
		{"internal/storage/disk/memdisk", module + "/internal/storage/disk", false, true},
		{"internal/storage/disk", module + "/internal/storage/disk/memdisk", false, false},
		{"internal/protocol/iggy", module + "/internal/shard", false, false},
		{"internal/protocol/iggy", module + "/internal/node", true, false},
		{"client", module + "/internal/node", false, false},
		{"client", module + "/internal/node", true, true},
		{"cmd/galgo", module + "/internal/node", false, false},
		{"internal/config", "golang.org/x/sys/unix", false, false},
		{"internal/node", "golang.org/x/sys/unix", false, true},
		{"internal/vsr", "pgregory.net/rapid", true, true},
		{"internal/vsr", "pgregory.net/rapid", false, false},
		{"internal/vsr", "fmt", false, true},
		{"internal/sim", module + "/internal/storage/objstore/s3store", false, false},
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
