package config

import (
	"cmp"
	"errors"
	"net/netip"
	"slices"
	"strings"
)

// LoadInput is the input of [Load].
type LoadInput struct {
	// File is the path given by --config. If it is empty, a variable may name the file, and
	// else it is DefaultPath.
	File string
	// NoDefaultFile leaves out DefaultPath.
	NoDefaultFile bool
	// Env is the environment as os.Environ returns it.
	Env []string
	// Flags are the values of the flags that were given, by the name of the flag or by a
	// dotted key. A switch has the value "true".
	Flags map[string]string
	// Set has the values of --set, each key=value. The last value of a key counts.
	Set []string
	// OtherEnv has the names of GALGO_ variables that other parts of the program read. They
	// are not taken for misspelt keys.
	OtherEnv []string
	// Hostname is the name of this machine; empty if it is not known.
	Hostname string
	// CPUs is the number of CPUs that the process may use; 0 counts as 1.
	CPUs int
	// Dir and Root, if set, are the defaults of system.path and of the root user. They are taken as they are, whereas in a
	// setting a $ or a quote is interpreted.
	Dir  string
	Root Root
}

// Layer is where a value came from.
type Layer uint8

// The layers. A later one wins.
const (
	LayerDefault Layer = iota
	LayerFile
	LayerEnvironment
	LayerFlag
)

// Source is the origin of a key's value.
type Source struct {
	Layer Layer
	Where string // file:line, variable or flag; "default" in LayerDefault
}

// Sources has the origin of every value in a Config.
type Sources struct {
	// File is the file that was read, empty if there was none.
	File string
	// Warnings are remarks for the operator, one sentence each, without secrets.
	Warnings []string

	of map[string]Source
}

// Of returns the source of a dotted key.
func (s Sources) Of(name string) Source {
	if source, ok := s.of[name]; ok {
		return source
	}
	return Source{LayerDefault, "default"}
}

// Load reads the defaults, the file, the environment and the flags, and validates the result.
// The error joins all problems that it found, each a [*Problem]. The Sources are valid even if
// there is an error.
func Load(in LoadInput) (Config, Sources, error) {
	l := applyLayers(in)
	l.finish()
	if len(l.problems) > 0 {
		return Config{}, l.sources, join(l.problems)
	}
	return l.cfg, l.sources, nil
}

// applyLayers applies all layers in rising order of precedence. It does not validate the result.
func applyLayers(in LoadInput) *loader {
	l := newLoader()
	l.environ, l.cpus = in.Env, max(1, in.CPUs)
	l.cfg.System.Path, l.cfg.Root = cmp.Or(in.Dir, l.cfg.System.Path), in.Root
	env := l.readEnvironment(in)
	l.applyFile(l.choosePath(in, env))
	l.applyEnvironment(env)
	l.applyFlags(in)
	l.spreadHost()
	l.ownEntry(in.Hostname)
	l.replicaByHostname(in.Hostname)
	return l
}

func newLoader() *loader {
	return &loader{
		cfg: Default(), sources: Sources{of: map[string]Source{}}, given: map[*key]given{},
		variables: map[string]string{}, variableOfOthers: map[string]string{}, assigned: map[string]assignment{},
	}
}

// loader collects the layers.
type loader struct {
	cfg      Config
	sources  Sources
	problems []*Problem
	given    map[*key]given // the values of defaultOnly and ignored keys
	// variables has the file:line of each variable, empty for those of the process.
	variables map[string]string
	assigned  map[string]assignment // by the name or alias that was used
	environ   []string
	cpus      int
	// formerDataPath is the data directory of releases that did not know IGGY_PATH; empty unless that is set.
	formerDataPath string
	// variableOfOthers has the values of the variables in LoadInput.OtherEnv.
	variableOfOthers map[string]string
}

// getenv returns a variable of the process, whichever program it is for.
func (l *loader) getenv(name string) (value string) {
	for _, line := range l.environ {
		if text, ok := strings.CutPrefix(line, name+"="); ok {
			value = text
		}
	}
	return value
}

// given is the value of a key without a field.
type given struct {
	text    string
	changed bool // differs from the default
	source  Source
}

func (l *loader) fail(kind error, name, value, where, want string) {
	l.problems = append(l.problems, &Problem{Kind: kind, Key: name, Value: value, Where: where, Want: want})
}

func (l *loader) warn(parts ...string) {
	l.sources.Warnings = append(l.sources.Warnings, strings.Join(parts, ""))
}

// setKeyText parses and stores a value from the environment or a flag.
func (l *loader) setKeyText(k *key, text string, source Source) {
	if k.simplify != nil {
		text = l.simplified(k, text, source)
	}
	l.setKey(k, text, source, func(p any) error { return setText(p, text) })
}

// setNamedText is setKeyText for a text that was given under the name or the alias of a key.
func (l *loader) setNamedText(name, text string, source Source) {
	if k := lookup(name); k.simplify != nil {
		text = l.simplified(k, text, source)
	}
	l.setNamed(name, text, source, func(p any) error { return setText(p, text) })
}

// simplified returns the part of a value that galgo understands, and warns of the rest.
func (l *loader) simplified(k *key, text string, source Source) string {
	simple, dropped := k.simplify(text)
	if dropped != "" {
		l.warn(source.Where, ": ", dropped, " in ", k.name, " is ignored: galgo has one log level for all components")
	}
	return simple
}

// setKey stores a value through assign; shown is the value as it was given.
func (l *loader) setKey(k *key, shown string, source Source, assign func(p any) error) {
	if k.env && source.Layer != LayerEnvironment {
		l.fail(ErrInvalid, k.name, hidden, source.Where, "set it by "+ownPrefix+envSuffix(k.name)+" only: it is a credential of the root user")
		return
	}
	p := k.at(&l.cfg)
	if err := assign(p); err != nil {
		if errors.Is(err, errBadCount) { // The key may accept fewer numbers than its type.
			err = wantCount(k.min, k.max)
		}
		l.fail(ErrInvalid, k.name, k.mask(shown), source.Where, err.Error())
		return
	}
	l.sources.of[k.name] = source
	if k.class != active {
		text := valueText(p)
		l.given[k] = given{text, !k.isDefault(text), source}
	}
}

// finish validates the configuration that the layers have made.
func (l *loader) finish() {
	l.checkAliases()
	l.resolvePaths()
	l.resolveStoreURL()
	l.shareTLS()
	l.turnOnProtections()
	l.checkOpenLinks()
	l.checkCommandsCertificate()
	l.checkGiven()
	l.fitHeartbeatTimeout()
	for _, p := range l.cfg.problems() {
		p.Where = l.whereOf(p.Key)
		l.problems = append(l.problems, p)
	}
	l.checkReplica()
	l.checkReach()
	if e := l.cfg.System.Encryption; !e.Enabled && e.Key+e.KeyFile != "" {
		l.warn("a key for encryption is set, but the data are not encrypted: system.encryption.enabled is false; remove the key if that is intended")
	}
	if l.cfg.Schemas.Registry.Username != "" {
		l.warn("every user who may send to a topic and read it can learn the fields of each schema that schemas.registry.username may read; limit that login, or move the schemas into galgo")
	}
	slices.SortStableFunc(l.problems, func(a, b *Problem) int {
		return strings.Compare(a.Where, b.Where)
	})
}

// fitHeartbeatTimeout raises the default of cluster.heartbeat_timeout to what the heartbeat interval requires.
// So a configuration may set only a long interval.
func (l *loader) fitHeartbeatTimeout() {
	const name = "cluster.heartbeat_timeout"
	t := &l.cfg.Cluster.Timing
	if least := intervalsPerTimeout * t.CommitBroadcast; t.HeartbeatTimeout < least && l.sources.Of(name).Layer == LayerDefault {
		t.HeartbeatTimeout = least
		l.sources.of[name] = Source{LayerDefault, "default for cluster.commit_broadcast_interval"}
	}
}

// whereOf returns where a value was set; empty for a default.
func (l *loader) whereOf(name string) string {
	if source := l.sources.Of(name); source.Layer != LayerDefault {
		return source.Where
	}
	return ""
}

// checkGiven reports keys without effect that were set to another value than their default.
func (l *loader) checkGiven() {
	for i := range keys {
		k := &keys[i]
		g, ok := l.given[k]
		switch {
		case !ok || !g.changed:
		case k.class == defaultOnly:
			l.fail(ErrUnavailable, k.name, k.mask(g.text), g.source.Where, "it belongs to "+k.part+"; leave it out, or at "+quoteTOML(k.def))
		default:
			l.warn(g.source.Where, ": ", k.name, " has no effect: it belongs to ", k.part)
		}
	}
}

// checkReplica checks the cluster flags. Validate cannot, because it does not know whether a value
// was set.
func (l *loader) checkReplica() {
	const name = "replica_id"
	switch source := l.sources.Of(name); {
	case l.cfg.Cluster.Enabled && source.Layer == LayerDefault:
		l.fail(ErrInvalid, name, "", "", "set this node's entry in cluster.nodes, such as --replica-id 0, or give exactly one entry the host name of this machine")
	case l.cfg.NewCluster && (l.cfg.Replace || len(l.cfg.Cluster.Join) > 0 || !l.cfg.Cluster.HasLinks()):
		l.fail(ErrInvalid, "--"+flagNewCluster, "true", "", "want --host and a shared secret too, and neither --join nor --replace, which are for a cluster that exists")
	case l.cfg.Replace && len(l.cfg.Cluster.Nodes) < 2 && len(l.cfg.Cluster.Join) == 0:
		l.fail(ErrInvalid, "--replace", "true", "", "there are no other nodes to recover from; name them with --join, or restore a backup of the data directory instead")
	}
}

// checkReach warns if remote clients cannot connect to the advertised address, and if peer
// connections are unauthenticated.
func (l *loader) checkReach() {
	c := &l.cfg
	if !c.Cluster.Enabled && c.TCP.Enabled && c.TCP.AdvertisedAddress == "" && unspecified(c.TCP.Address) {
		l.warn("tcp.address ", c.TCP.Address, " listens on every interface, but 127.0.0.1 is advertised to clients; set tcp.advertised_address")
	}
	if c.Cluster.TLS.Enabled && c.Cluster.TLS.AllowUnverified {
		l.warn("cluster.tls.allow_unverified is set, so only the secret authenticates other nodes; remove it once all have their certificates")
	}
	if c.Kafka.TLS.Enabled && c.Kafka.AllowPlaintext {
		l.warn("kafka.tls.allow_plaintext is set, so Kafka clients may connect without TLS; remove it once all use TLS")
	}
	self, ok := c.Cluster.Self()
	if !ok || IsLoopbackHost(self.IP) {
		return
	}
	if IsLoopbackHost(hostOf(c.TCP.Address)) {
		l.warn("tcp.address ", c.TCP.Address, " accepts local clients only, but the advertised address is ", self.HostFor(netip.Addr{}), "; set tcp.address, such as 0.0.0.0:8090, or open all listeners with --host ", self.IP)
	}
	if len(c.Cluster.Nodes) > 1 && !c.Cluster.Auth.Enabled && l.isSet(peerAuthSetting) {
		l.warn("cluster.auth.enabled is false: anyone who can reach ", self.PeerBind(), " can impersonate a node of the cluster; enable it and set cluster.auth.shared_secret")
	}
}
