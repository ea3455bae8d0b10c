package config

import (
	"fmt"
	"maps"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"
)

// markdownHead is the text before the tables. A ^ stands for a backquote.
const markdownHead = `# Configuration

<!-- Written by: go test ./internal/config -update -->

galgo runs without a configuration. To change a setting, start from a sample file that explains every key:

^^^sh
galgo config --sample > galgo.toml   # every key at its default; uncomment those that you change
galgo config                         # prints each value in effect, and its source
galgo server                         # reads galgo.toml in the working directory
^^^

You can set any key in three ways. For example, to listen on all interfaces:

| Where | What to write |
| --- | --- |
| file | ^address = "0.0.0.0:8090"^ under ^[tcp]^ |
| variable | ^GALGO_TCP_ADDRESS=0.0.0.0:8090^ |
| flag | ^galgo server --set tcp.address=0.0.0.0:8090^ |

## Precedence

Flags override variables, variables override the file, and the file overrides the defaults.

- **Flags** are ^--set key=value^ for any key, and those [below](#flags-of-galgo-server). ^galgo config^ accepts them too.
- **Variables** are ^GALGO_^ and the key in upper case, with ^_^ for each dot; those of ^[tls]^ begin with ^GALGO_SERVER_TLS_^. The prefix ^IGGY_^ also works, and ^GALGO_^ overrides it.
  ^GALGO_ENV_PATH^ (or ^IGGY_ENV_PATH^) names a file of ^NAME=value^ lines, which the process's own variables override. A comment there needs its own line, and a value with a blank before ^#^ needs quotes.
  ^galgo server --list-config-env-vars^ prints all their names.
  Quotes around a whole value, and a trailing newline, are removed. Empty variables are ignored, and so are those that Kubernetes sets for a
  Service named ^galgo^ (^GALGO_PORT=tcp://…^).
- **The file** is TOML. ^--config^, ^GALGO_CONFIG_PATH^ or ^IGGY_CONFIG_PATH^ names it, in this order, and it must then
  exist. Otherwise the server reads ^galgo.toml^ in the working directory, if there is one.

## Protections

What you give for a protection turns it on. Only a switch that you set yourself leaves it unused.

| Given | Changes the default of |
| --- | --- |
| a key in ^system.encryption^ | ^system.encryption.enabled^ to true, and with it ^system.logging.file_enabled^ to false |
| a secret in ^cluster.auth^ | ^cluster.auth.enabled^ to true |
| a file in ^cluster.tls^ | ^cluster.tls.enabled^ to true |
| a file in ^tls^, or in the TLS section of one listener | its ^enabled^ to true, and with ^cert_file^ its ^self_signed^ to false |
| ^client_ca_file^ | ^client_auth^ to ^required^ |

The start is refused until you set the switch, if the protection cannot begin by itself: in a directory that is not encrypted, in a cluster that has run without it,
and at a listener that had its certificate at the last start and did not use it. A cluster whose nodes listen beyond loopback needs a secret, or ^cluster.auth.enabled=false^.

## Errors

A server with an invalid configuration does not start. It reports all errors at once:

^^^text
$ galgo server --set tcp.adress=0.0.0.0:8090
galgo: config: --set: unknown key tcp.adress: did you mean tcp.address?
^^^

Unknown keys, flags and ^GALGO_^ variables are errors, and so are malformed values. An unknown ^IGGY_^ variable, or another name in the file of
^GALGO_ENV_PATH^, only causes a warning, as it may belong to another program. But an unknown variable that appears to concern encryption, TLS,
authentication or a directory, such as ^IGGY_ENCRYPTON_ENABLED^ or ^IGGY_DATA_DIR^, is an error.

## Paths

In every path, ^~^, ^~user^, ^$NAME^ and ^${NAME}^ are expanded as in a shell, and surrounding blanks are
removed. An unset variable, a leading quote and a trailing comment are errors. Relative paths begin at the
working directory. Data that an earlier release put into a directory named ^~^ is still used, with a warning.

## The configuration of a running server

The server writes ^current_config.toml^ into ^system.runtime.path^ under ^system.path^, by default ^local_data/runtime^.
The file has the ports that are actually bound, which helps if you configured port 0. It has no secrets; apart from them, loading it
reproduces the configuration.
`

const markdownValues = `
## Values

| Type | Accepts |
| --- | --- |
| bool | ^true^, ^false^ |
| count | a whole number |
| number | a number, with or without a fraction |
| size | bytes, or a number with ^KB^ ^MB^ ^GB^ ^TB^ (powers of 1000) or ^KiB^ ^MiB^ ^GiB^ ^TiB^ (powers of 1024), with or without the ^B^. Flags and ^/v1^ read sizes and durations alike. ^0^, ^unlimited^ and ^none^ are 0 |
| duration | numbers with units: ^500ms^, ^1.5 h^, ^1h 30m^, ^7 days^. ^M^ is refused, since it could be minutes or months. ^0^, ^disabled^, ^unlimited^ and ^none^ are 0 |
| expiry | a duration of up to 2³²−1 seconds; ^never_expire^, ^unlimited^ or ^none^; ^server_default^, ^default^ or ^0^ |
| list | ^["a", "b"]^ in a file, ^[a, b]^ or ^a,b^ in a variable |

## The first user

^^^sh
GALGO_ROOT_USERNAME=admin GALGO_ROOT_PASSWORD=secret galgo server
^^^

A server that has no users creates the root user from these variables. Set both or
neither. ^IGGY_ROOT_USERNAME^ and ^IGGY_ROOT_PASSWORD^ also work, but a file or ^--set^ does not. Without them the
user is ^iggy^. Its password is ^iggy^ if only loopback addresses are bound, and otherwise a random one that is shown once, on standard error.

While root has the password ^iggy^, a start with both variables replaces its name and its password. Without them, such a node refuses to listen beyond loopback,
unless you ask for that password with ^--with-default-root-credentials^ or ^GALGO_ROOT_PASSWORD=iggy^. Once root has another password, the variables change nothing.

If the password is lost, restart any one node with both variables and ^--set system.reset_root_password=true^, and then remove that setting. Root gets the new password,
and keeps its name, which the log shows.

Both replacements end root's logins and, without ^personal_access_token.independent^, its access tokens. In a cluster they wait for a majority.

## The log level

^GALGO_SYSTEM_LOGGING_LEVEL^ sets ^system.logging.level^. If it is not set, ^RUST_LOG^ does, provided that it names a plain level.
galgo has one level for all components. Of a filter such as ^warn,server=debug^ it takes the plain level, and warns of the rest.
If the key's filter has no plain level, the level is ^info^.

## Advertised addresses

The server binds ^tcp.address^, and may advertise another address to clients. A single node advertises ^tcp.advertised_address^ if that is set,
and otherwise the address that it has bound.

A cluster node binds the ports of its entry in [cluster.nodes](#nodes-of-a-cluster), at the host of ^tcp.address^. It advertises these ports, with the first of these hosts:

1. the entry of ^advertised_addresses^ whose network contains the client's address, by longest prefix;
2. ^advertised_address^;
3. ^ip^.
`

// sectionTitles has the heading that precedes the keys of a top-level section. A section without a
// title continues the previous table, so a new section cannot be missing from the page.
var sectionTitles = map[string]string{
	"display_config":        "General",
	"tls":                   "TLS for all listeners",
	"admin":                 "Clients and connections",
	"http":                  "HTTP",
	"kafka":                 "Kafka's protocol",
	"schemas":               "Schemas",
	"system":                "Data directory, memory, encryption and logging",
	"wal":                   "Write-ahead log, metadata and partitions",
	"personal_access_token": "Access tokens",
	"consumer_group":        "Consumer groups and retention",
	"store":                 "Backups",
	"cluster":               "Cluster",
}

// TestDocsListEverySetting checks the published page against the fields of Config, and not against
// the generator, whose own omissions TestDocs cannot see.
func TestDocsListEverySetting(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/configuration.md")
	if err != nil {
		t.Fatal(err)
	}
	wantRow := func(name string) {
		if !strings.Contains(string(page), "\n| `"+name+"` |") {
			t.Errorf("docs/reference/configuration.md has no row for %s", name)
		}
	}
	var c Config
	documented := map[any]bool{ // begins with the fields that have no row in keys
		&c.Fresh: true, &c.Replace: true, &c.NewCluster: true, // flags
		&c.Kafka.PretendReplicas: true, // galgo dev
		&c.CPUs:                  true, &c.Memory: true,
		&c.Cluster.Nodes: true, &c.HTTP.JWT.TrustedIssuers: true, // arrays of tables
		&c.HTTP.TLS.SelfSigned: true, &c.TLS.SelfSigned: true, // not settings: these sections never generate a certificate
	}
	for i := range keys {
		if keys[i].class == active {
			wantRow(keys[i].name)
		} else if !strings.Contains(string(page), "`"+keys[i].name+"=") {
			t.Errorf("docs/reference/configuration.md does not list %s among the keys without effect", keys[i].name)
		}
		documented[keys[i].at(&c)] = true
	}
	for _, f := range nodeFields {
		wantRow(f.name)
	}
	for _, name := range issuerFields {
		wantRow(name)
	}
	var walk func(path string, v reflect.Value)
	walk = func(path string, v reflect.Value) {
		if v.Kind() != reflect.Struct && !documented[v.Addr().Interface()] {
			t.Errorf("%s has no key, so docs/reference/configuration.md lacks it", path)
		}
		if v.Kind() != reflect.Struct || documented[v.Addr().Interface()] {
			return
		}
		for i := range v.NumField() {
			if f := v.Type().Field(i); f.IsExported() {
				walk(path+"."+f.Name, v.Field(i))
			}
		}
	}
	walk("Config", reflect.ValueOf(&c).Elem())
}

// markdown returns the text of docs/reference/configuration.md.
func markdown() string {
	var b strings.Builder
	b.WriteString(markdownHead)
	b.WriteString("\n## Flags of galgo server\n\n| Flag | Meaning |\n| --- | --- |\n")
	for _, f := range ServerFlags() {
		b.WriteString("| " + f.markdown() + " | " + f.Usage + " |\n")
	}
	b.WriteString(markdownValues)
	b.WriteString("\n## Keys\n")
	previous := ""
	for i := range keys {
		k := &keys[i]
		if k.class != active {
			continue
		}
		top, _, _ := strings.Cut(k.name, ".")
		if title := sectionTitles[top]; title != "" && top != previous {
			b.WriteString("\n### " + title + "\n\n| Key | Type | Default | Meaning |\n| --- | --- | --- | --- |\n")
		}
		previous = top
		b.WriteString(k.markdown())
	}
	b.WriteString(markdownRoster())
	b.WriteString(markdownIssuers)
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

In variables, an index selects the table: ^GALGO_CLUSTER_NODES_0_PORTS_TCP^,
^GALGO_CLUSTER_NODES_1_ADVERTISED_ADDRESSES_0_CLIENT_CIDR^. All nodes must be configured with the same names and replica ids.
Addresses may differ, as they do while a node moves. Client ports are bound at the host of ^tcp.address^, and
^ports.tcp_replica^ at ^ip^. [Create a cluster](../operate/create-a-cluster.md#from-one-file) shows how to start one.

^ip^ may be a host name. The other nodes resolve it each time they dial, and retry while it does not exist. The node
itself then binds ^ports.tcp_replica^ on all interfaces, unless the name is ^localhost^. Without ^replica_id^, a process takes the
one entry whose ^name^ or ^ip^ is its machine's host name, with or without the domain.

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

const markdownIssuers = `
## Trusted issuers

A file has one ^[[http.jwt.trusted_issuers]]^ table for each [identity provider](../guides/http.md#signing-in), up to 16. In variables, an index selects
the table: ^GALGO_HTTP_JWT_TRUSTED_ISSUERS_0_ISSUER^.

| Key | Meaning |
| --- | --- |
| ^issuer^ | the ^iss^ of its tokens |
| ^audience^ | the ^aud^ of its tokens for this server |
| ^audience_claim^ | the claim that has the audience, if not ^aud^: ^client_id^ for Cognito. With ^iss^, and the issuer as ^audience^, its tokens for any server pass |
| ^jwks_url^ | the address of its public keys; ^https://^, or ^http://^ at a loopback address |
| ^jwks_ca_file^ | PEM file of the CAs for that address, instead of the system's; read for each fetch |
| ^jwks_token_file^ | file with a bearer token for that address; read for each fetch |
| ^jwks_file^ | instead of the address, a file with a JSON Web Key Set, or with PEM public keys or certificates; read every 10 s |
| ^username^ | the user that its tokens act as; not root |
| ^username_claim^ | instead, the claim that has the name of the user, such as ^sub^ or ^client_id^ |
| ^username_prefix^ | is put before the value of that claim, such as ^partner/^, so that the issuer has users of its own |
| ^allowed_users^ | the values that the claim may have, without the prefix; a final ^*^ matches any rest. Empty allows all |
| ^user_id^ | instead of a name, the user by id, which is [bound to its first user](access.md#trusted-issuers) |
`

func markdownAliases() string {
	var b strings.Builder
	b.WriteString("\n## Names of Apache Iggy 0.9 and 0.10\n\nA configuration file of these releases works as it is: ^galgo server --config config.toml^. galgo also opens [Kafka's port](../guides/kafka.md#addresses),\nunless ^kafka.enabled^ is false, and cannot read a data directory that Iggy wrote.\n\n" +
		"These names work in files, variables (^IGGY_PATH^) and flags. Different values under the two names of a key are an error.\n" +
		"A source of higher precedence may override the other name; for the data directory and encryption, only its default.\n\n")
	var underSystem, rows []string
	for _, name := range slices.Sorted(maps.Keys(aliases)) {
		if key := aliases[name].name; key == "system."+name {
			underSystem = append(underSystem, "^"+name+"^")
		} else {
			rows = append(rows, fmt.Sprintf("| ^%s^ | ^%s^ |\n", name, key))
		}
	}
	b.WriteString("These stand for the same name under ^system^: " + strings.Join(underSystem, ", ") + ". The others are:\n\n")
	b.WriteString("| Name | Key |\n| --- | --- |\n" + strings.Join(rows, ""))
	b.WriteString("\n^" + pendingPollsAlias + "^ is multiplied by the number of CPUs, because Iggy applies it to each of them.\n" +
		"^" + connectionsAlias + " = 0^ is the highest value of its key. ^" + previousKeysAlias + "^ is a list.\n")
	return b.String()
}

// markdownInactive lists the keys without effect, with one table for each treatment.
func markdownInactive() string {
	var b strings.Builder
	b.WriteString("\n## Keys without effect\n\ngalgo accepts these keys of Apache Iggy's server, so that you can reuse its configuration.\n")
	for _, table := range []struct {
		class class
		intro string
	}{
		{defaultOnly, "These keys accept only their default, because galgo lacks the feature:"},
		{ignored, "These keys accept any well-formed value, and are ignored. A value other than the default causes a warning:"},
	} {
		b.WriteString("\n" + table.intro + "\n\n| Keys, with their defaults | Belong to |\n| --- | --- |\n")
		var parts []string
		keysOf := map[string][]string{}
		for i := range keys {
			k := &keys[i]
			if k.class != table.class {
				continue
			}
			if keysOf[k.part] == nil {
				parts = append(parts, k.part)
			}
			keysOf[k.part] = append(keysOf[k.part], code(k.name+"="+k.def))
		}
		for _, part := range parts {
			fmt.Fprintf(&b, "| %s | %s |\n", strings.Join(keysOf[part], ", "), part)
		}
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
	case *Switch:
		return "bool or auto"
	case *int:
		return "count"
	case *float64:
		return "number"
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
