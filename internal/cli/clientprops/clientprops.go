// Package clientprops reads how to reach a cluster from the client.properties of Kafka's Java tools or of librdkafka.
// Its errors name lines, keys and files, and never show a secret.
package clientprops

import (
	"cmp"
	"errors"
	"fmt"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"galgo/internal/api/adminapi"
)

// Properties are the settings of a file, with the certificates and keys of the files that it names.
type Properties struct {
	Brokers     []string
	Security    adminapi.MirrorSecurity
	Credentials adminapi.MirrorCredentials
	Registry    string
	// Registries has the URLs of all nodes of the registry, without their logins.
	Registries []string
	// Ignored has the keys without effect, in the order of the file. What may be part of a secret is given as "line 7".
	Ignored []string
}

// reader keeps its first error, and goes on with empty values.
type reader struct {
	Properties
	dir     string
	entries []entry
	used    map[string]bool
	err     error
}

var (
	usualKey = regexp.MustCompile(`^(acks|retries|debug|[a-z]+(\.[a-z]+)+)$`)
	// placeholder matches what a config provider, a shell or the reader of a template would replace.
	placeholder = regexp.MustCompile(`\$\{\w+:[^}]+\}|(^|["':])(\$\{[\w.]+\}|\{\{ *[\w.]+ *\}\}|<[\w -]{4,}>)($|["':])`)
	hostAndPort = regexp.MustCompile(`^([\w.-]+|\[[\w:.%]+\])(:\d+)?$`)
)

// Read reads a file. A relative path in it starts at the working directory, as for Kafka's clients, or else beside the file.
func Read(path string) (Properties, error) {
	b, err := readFile(path)
	if err != nil {
		return Properties{}, fmt.Errorf("cannot read the client's properties: %w", err)
	}
	r := &reader{dir: filepath.Dir(path), used: map[string]bool{}}
	if r.entries, r.err = parse(b); r.err == nil {
		r.read()
	}
	if r.err != nil {
		return Properties{}, fmt.Errorf("%s: %w", path, r.err)
	}
	return r.Properties, nil
}

func (r *reader) read() {
	scheme, protocol := r.readBrokers(), r.get("security.protocol")
	switch strings.ToUpper(cmp.Or(protocol.value, scheme)) {
	case "":
		if e := r.get("sasl.jaas.config", "sasl.username", "sasl.mechanism", "ssl.truststore.location", "ssl.keystore.location", "ssl.ca.location"); e.value != "" {
			r.fail(e, "has no effect without security.protocol: set that to SSL, SASL_PLAINTEXT or SASL_SSL")
		}
	case "PLAINTEXT":
	case "SSL":
		r.readTLS()
	case "SASL_PLAINTEXT":
		r.readLogin(protocol)
	case "SASL_SSL":
		r.readLogin(protocol)
		r.readTLS()
	default:
		r.fail(protocol, "want PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL, without quotes or a comment after it")
	}
	r.readRegistry()
	if len(r.used) == 0 {
		r.err = errors.New("it has neither bootstrap.servers nor security.protocol: give a file with lines of key=value, and no prefix before the keys")
	}
	for _, e := range r.entries {
		name := e.key
		if !usualKey.MatchString(name) || e.value == "" {
			name = fmt.Sprint("line ", e.line)
		}
		if !r.used[e.key] && !slices.Contains(r.Ignored, name) {
			r.Ignored = append(r.Ignored, name)
		}
	}
}

// get returns the last entry with one of the keys. Its line is 0 if there is none.
func (r *reader) get(keys ...string) entry {
	found := entry{key: keys[0]}
	for _, e := range r.entries {
		if !slices.Contains(keys, e.key) {
			continue
		}
		if found.line > 0 && found.section != e.section && found.value != e.value {
			r.fail(e, "differs from line %d in another section: keep only the section of the source", found.line)
		}
		found, r.used[e.key] = e, true
	}
	if placeholder.MatchString(found.value) {
		r.fail(found, "has a placeholder, or refers to a config provider: write the value itself")
	}
	return found
}

func (r *reader) fail(e entry, format string, args ...any) {
	if r.err != nil {
		return
	}
	if r.err = fmt.Errorf("%s: %s", e.key, fmt.Sprintf(format, args...)); e.line > 0 {
		r.err = fmt.Errorf("line %d: %w", e.line, r.err)
	}
}

// readBrokers returns the protocol of addresses such as SASL_SSL://host:9093.
func (r *reader) readBrokers() (scheme string) {
	e := r.get("bootstrap.servers", "metadata.broker.list")
	for address := range strings.FieldsFuncSeq(e.value, func(c rune) bool { return c == ',' || unicode.IsSpace(c) }) {
		if before, after, ok := strings.Cut(address, "://"); ok {
			scheme, address = before, after
		}
		if !hostAndPort.MatchString(address) {
			r.fail(e, "want host:port, with commas between several, and without quotes or a comment after them")
		}
		r.Brokers = append(r.Brokers, address)
	}
	return scheme
}

func (r *reader) readRegistry() {
	e := r.get("schema.registry.url")
	if e.value == "" {
		return
	}
	first, _, _ := strings.Cut(e.value, ",")
	u, err := url.Parse(strings.TrimSpace(first))
	if err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" || strings.Contains(e.value, "@") && u.User == nil {
		r.fail(e, "want a URL such as https://registry:8081; a login belongs in basic.auth.user.info")
		return
	}
	user := u.User.Username()
	password, _ := u.User.Password()
	from := r.get("basic.auth.credentials.source", "schema.registry.basic.auth.credentials.source")
	switch kind := strings.ToUpper(from.value); kind {
	case "URL":
	case "SASL_INHERIT":
		user, password = r.Credentials.Username, r.Credentials.Password
	case "", "USER_INFO":
		if info := r.get("basic.auth.user.info", "schema.registry.basic.auth.user.info"); info.value != "" || kind != "" {
			if user, password, _ = strings.Cut(info.value, ":"); password == "" {
				r.fail(info, "want user:password")
			}
		}
	default:
		r.fail(from, "want USER_INFO, URL or SASL_INHERIT")
	}
	for text := range strings.SplitSeq(e.value, ",") {
		node, err := url.Parse(strings.TrimSpace(text))
		if err == nil {
			node.User = nil
			r.Registries = append(r.Registries, node.String())
		}
	}
	u.User = nil
	r.Registry, r.Credentials.RegistryUsername, r.Credentials.RegistryPassword = u.String(), user, password
}
