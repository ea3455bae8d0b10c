package config

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// markdownHead is the text before the tables. A ^ stands for a backquote.
const markdownHead = `# Configuration

<!-- Written by: go test ./internal/config -update -->

galgo runs without a configuration. To change something, start from a file that explains every key:

^^^sh
galgo config --sample > galgo.toml   # every key at its default; remove the # of those to change
galgo config                         # print what is in effect, and where each value comes from
galgo server                         # reads galgo.toml in the working directory
^^^

Any key can be set in three ways. This has the server listen on all interfaces:

| Where | What to write |
| --- | --- |
| file | ^address = "0.0.0.0:8090"^ below ^[tcp]^ |
| variable | ^GALGO_TCP_ADDRESS=0.0.0.0:8090^ |
| flag | ^galgo server --set tcp.address=0.0.0.0:8090^ |

## Which value counts

Flags win over variables, variables over the file, and the file over the defaults.

- **Flags**: ^--set key=value^ for any key, and those [below](#flags-of-galgo-server). ^galgo config^ takes them, too.
- **Variables**: ^GALGO_^ and the key in upper case, with ^_^ for each dot. ^IGGY_^ in place of ^GALGO_^ works as well;
  if both are set, ^GALGO_^ wins. An empty variable is ignored. ^GALGO_ENV_PATH^ (or ^IGGY_ENV_PATH^) names a file with more
  variables, one ^NAME=value^ a line; the variables of the process win over it. Quotes round a whole value and a line end
  after it are taken off. What Kubernetes sets for a Service named ^galgo^ (^GALGO_PORT=tcp://…^) is passed over.
- **The file** is TOML. It is the one named by ^--config^, else by ^GALGO_CONFIG_PATH^, else by ^IGGY_CONFIG_PATH^, and must
  exist. If none is named, it is ^galgo.toml^ in the working directory, if there is one.

## Mistakes

A server with a mistake in its configuration does not start. It reports all mistakes at once:

^^^text
$ galgo server --set tcp.adress=0.0.0.0:8090
galgo: config: --set: unknown key tcp.adress: did you mean tcp.address?
^^^

Unknown keys, flags and ^GALGO_^ variables are mistakes, and so are malformed values. An unknown ^IGGY_^ variable only
causes a warning, as it may belong to another program, and so does any other name in the file of ^GALGO_ENV_PATH^.
But a variable that seems to ask for encryption, TLS, authentication or a directory, such as ^IGGY_ENCRYPTON_ENABLED^ or
^IGGY_DATA_DIR^, is a mistake: the server obeys it or does not start.

## Paths

In every path of a setting or flag, ^~^, ^~user^, ^$NAME^ and ^${NAME}^ are replaced as a shell does it, and blanks at both ends are
taken off. A variable that is not set, a quote before the path and a comment behind it are mistakes. Relative paths begin at the
working directory. Data that an earlier release put into a directory named ^~^ are still used, with a warning.

## What a running server uses

The server writes ^current_config.toml^ into ^system.runtime.path^ below ^system.path^: ^local_data/runtime/current_config.toml^
by default. It has the ports that are really bound, which tells them where port 0 was configured, and no secrets. Loaded as a
configuration file, it gives the same configuration, apart from the secrets.
`

const markdownValues = `
## Values

| Type | Accepts |
| --- | --- |
| bool | ^true^, ^false^ |
| count | a whole number |
| size | bytes, or a number with ^B^; ^KB^ ^MB^ ^GB^ ^TB^ (powers of 1000); ^KiB^ ^MiB^ ^GiB^ ^TiB^ (powers of 1024). ^0^, ^unlimited^ and ^none^ are 0 |
| duration | numbers with units: ^500ms^, ^10 s^, ^1h 30m^, ^7 days^. ^0^, ^disabled^, ^unlimited^ and ^none^ are 0 |
| expiry | a duration of up to 2³²−1 seconds; ^never_expire^, ^unlimited^ or ^none^; ^server_default^, ^default^ or ^0^ |
| list | ^["a", "b"]^ in a file, ^[a, b]^ or ^a,b^ in a variable |

## The first user

^^^sh
GALGO_ROOT_USERNAME=admin GALGO_ROOT_PASSWORD=secret galgo server
^^^

The first user is created when a server starts and has no users; later the two variables have no effect. Set both or
neither. ^IGGY_ROOT_USERNAME^ and ^IGGY_ROOT_PASSWORD^ work as well; a file or ^--set^ cannot hold them. Without them the
user is ^iggy^:

- with password ^iggy^ if only loopback addresses are bound;
- else with a random password, which is logged once.

## The log level

^GALGO_SYSTEM_LOGGING_LEVEL^ sets ^system.logging.level^. If it is not set, ^RUST_LOG^ does, if it names a plain level.

## Addresses that clients are told

^tcp.address^ is what the server binds. What clients are told to dial depends on how the server runs:

| The server runs | Clients are told |
| --- | --- |
| alone | ^tcp.advertised_address^ if set, else the address that is bound |
| in a cluster | the host of the node's entry in [cluster.nodes](#nodes-of-a-cluster), with the ports of the entry. The host is that of the ^advertised_addresses^ entry whose network has the client's address (the longest prefix wins), else ^advertised_address^, else ^ip^ |

In a cluster the server also binds the ports of its entry, and of ^tcp.address^ only the host counts.
`

// keyTables has the tables of active keys.
var keyTables = []struct {
	title string
	keys  []key
}{
	{"General", generalKeys},
	{"Clients and connections", transportKeys},
	{"HTTP", httpKeys},
	{"Kafka's protocol", kafkaKeys},
	{"Data directory, memory, encryption and logging", systemKeys},
	{"Write-ahead log, metadata and partitions", storageKeys},
	{"Access tokens", tokenKeys},
	{"Consumer groups and retention", maintenanceKeys},
	{"Cluster", clusterKeys},
}

// markdown returns the text of docs/configuration.md.
func markdown() string {
	var b strings.Builder
	b.WriteString(markdownHead)
	b.WriteString("\n## Flags of galgo server\n\n| Flag | Meaning |\n| --- | --- |\n")
	for _, f := range ServerFlags() {
		b.WriteString("| " + f.markdown() + " | " + f.Usage + " |\n")
	}
	b.WriteString(markdownValues)
	b.WriteString("\n## Keys\n")
	for _, t := range keyTables {
		b.WriteString("\n### " + t.title + "\n\n| Key | Type | Default | Meaning |\n| --- | --- | --- | --- |\n")
		for i := range t.keys {
			if k := &t.keys[i]; k.class == active {
				b.WriteString(k.markdown())
			}
		}
	}
	b.WriteString(markdownRoster())
	b.WriteString(markdownAliases())
	b.WriteString(markdownInactive())
	b.WriteString(markdownRemoved())
	return strings.ReplaceAll(b.String(), "^", "`")
}

func (f Flag) markdown() string {
	names := "`--" + f.Name + "`"
	if f.Short != "" {
		names = "`-" + f.Short + "`, " + names
	}
	return names
}

func (k *key) markdown() string {
	var c Config
	remark := k.remark()
	if k.env {
		remark += " (variable only)"
	}
	return fmt.Sprintf("| `%s` | %s | %s | %s%s |\n", k.name, kindName(k.at(&c)), code(k.canonical()), k.help, remark)
}

func code(text string) string {
	if text == "" {
		return ""
	}
	return "`" + text + "`"
}

const rosterHead = `
## Nodes of a cluster

A file has one ^[[cluster.nodes]]^ table for each node. It needs a port for each transport that is enabled:

^^^toml
[[cluster.nodes]]
name = "node-0"
ip = "10.0.0.1"
replica_id = 0
ports = { tcp = 8090, quic = 8080, http = 3000, websocket = 8092, tcp_replica = 9090 }
^^^

In variables a number takes the place of the table: ^GALGO_CLUSTER_NODES_0_PORTS_TCP^,
^GALGO_CLUSTER_NODES_1_ADVERTISED_ADDRESSES_0_CLIENT_CIDR^. All nodes must have the same names and replica ids in their
configuration; addresses may differ, as they do while a node moves. The ports for clients are bound at the host of ^tcp.address^,
^ports.tcp_replica^ at ^ip^. [Operations](operations.md#a-cluster) shows how to start a cluster.

^ip^ may be a host name. The other nodes look it up each time they dial, and keep trying while it does not exist. The node
itself then binds ^ports.tcp_replica^ on all interfaces, unless the name is ^localhost^. Without ^replica_id^ a process is the
entry whose ^name^ or ^ip^ is the host name of its machine, with or without a domain, if there is exactly one.

| Key | Meaning |
| --- | --- |
`

func markdownRoster() string {
	var b strings.Builder
	b.WriteString(rosterHead)
	for _, f := range nodeFields {
		fmt.Fprintf(&b, "| `%s` | %s |\n", f.name, f.help)
	}
	for _, f := range advertisedFields {
		fmt.Fprintf(&b, "| `%s[].%s` | %s |\n", advertisedName, f.name, f.help)
	}
	return b.String()
}

func markdownAliases() string {
	var b strings.Builder
	b.WriteString("\n## Names of Apache Iggy 0.9 and 0.10\n\nThese work in files, variables (^IGGY_PATH^) and flags. Different values under both names of a key are a mistake.\n" +
		"A stronger layer may override the other name, but for the data directory and encryption only its default.\n\n| Name | Key |\n| --- | --- |\n")
	for _, name := range slices.Sorted(maps.Keys(aliases)) {
		fmt.Fprintf(&b, "| ^%s^ | ^%s^ |\n", name, aliases[name].name)
	}
	return b.String()
}

func markdownInactive() string {
	var b strings.Builder
	b.WriteString("\n## Keys without effect\n\nApache Iggy's server has these keys, and galgo accepts them so that a configuration for that server can be used " +
		"where it means the\nsame here. *Default only*: any other value is an error, as galgo does not have this part yet. *Ignored*: any well-formed value is\n" +
		"accepted, with a warning, and does nothing.\n\n" +
		"| Key | Type | Default | Other values | Belongs to |\n| --- | --- | --- | --- | --- |\n")
	for i := range keys {
		k := &keys[i]
		if k.class == active {
			continue
		}
		treatment := "ignored"
		if k.class == defaultOnly {
			treatment = "default only"
		}
		var c Config
		fmt.Fprintf(&b, "| `%s` | %s | %s | %s | %s |\n", k.name, kindName(k.at(&c)), code(k.def), treatment, k.part)
	}
	return b.String()
}

func markdownRemoved() string {
	var b strings.Builder
	b.WriteString("\n## Removed keys\n\nEarlier releases of Apache Iggy's server had these keys. Setting one is an error.\n\n| Key | Instead |\n| --- | --- |\n")
	for _, m := range removedKeys {
		name := m.name
		if strings.HasSuffix(name, ".") {
			name += "*"
		}
		fmt.Fprintf(&b, "| `%s` | %s |\n", name, m.successor)
	}
	return b.String()
}

// kindName is the name of a value's type in the tables.
func kindName(p any) string {
	switch p.(type) {
	case *bool:
		return "bool"
	case *int:
		return "count"
	case *ByteSize:
		return "size"
	case *time.Duration:
		return "duration"
	case *Expiry:
		return "expiry"
	case *[]string:
		return "list"
	default:
		return "text"
	}
}
