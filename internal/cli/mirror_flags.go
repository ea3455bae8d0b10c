package cli

import (
	"cmp"
	"fmt"
	"os"
	"strings"

	"galgo/client"
	"galgo/internal/cli/clientprops"
	"galgo/internal/cli/escape"
	"galgo/internal/message/payload"
)

// mirrorFlags are the settings of a mirror. No flag takes the source's password, which the list of processes would show.
type mirrorFlags struct {
	fs                             *flagSet
	from, topics, exclude, without []string
	rate, registry, clientConfig   string
	localRetention                 string
	ca, certificate, key           string
	mechanism, user, passwordFile  string
	acls, tls, dryRun              bool
}

func (f *mirrorFlags) define(fs *flagSet) {
	f.fs = fs
	fs.StringSliceVar(&f.from, "from", nil, "host:port of the source's Kafka listeners, separated by commas")
	mirrorTopicsFlag(fs, &f.topics)
	fs.StringSliceVar(&f.exclude, "exclude", nil, "leave out these topics, in the form of --topics")
	fs.StringVar(&f.rate, "rate", "", "what each node may fetch in a second, such as 50MB, or none")
	fs.StringVar(&f.localRetention, "local-retention", "", "what stays on the disks of each copy that is not compacted, such as 1d; the rest moves to the store")
	fs.BoolVar(&f.acls, "acls", false, "copy all ACLs, and not only the denials")
	fs.StringSliceVar(&f.without, "without", nil, "what the copies may lack: schemas, denials or protected, separated by commas")
	fs.StringVar(&f.registry, "schemas-from", "", "`URL` of a schema registry to copy too, or those of its nodes with commas; a galgo source needs none")
	fs.StringVar(&f.clientConfig, "client-config", "", "a Kafka client's properties `FILE`, with the addresses, TLS and the login")
	fs.BoolVar(&f.tls, "source-tls", false, "connect to the source with TLS")
	fs.StringVar(&f.ca, "source-ca", "", "PEM `FILE` with the source's CA; implies --source-tls")
	fs.StringVar(&f.certificate, "source-cert", "", "PEM `FILE` with a client certificate; implies --source-tls")
	fs.StringVar(&f.key, "source-key", "", "PEM `FILE` with the key of that certificate")
	fs.StringVar(&f.mechanism, "source-mechanism", "", "PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512; OAUTHBEARER needs --client-config")
	fs.StringVar(&f.user, "source-user", "", "user name at the source")
	fs.StringVar(&f.passwordFile, "source-password-file", "", "`FILE` with that user's password (or GALGO_SOURCE_PASSWORD)")
	fs.BoolVar(&f.dryRun, "dry-run", false, "only check the source, and print what would be copied")
	refuseEmpty(fs, "rate", "client-config", "source-user", "source-password-file")
}

// override sets a value if its flag was given.
func override[T any](fs *flagSet, flag string, to *T, value T) {
	if fs.Changed(flag) {
		*to = value
	}
}

// request applies the properties file to the present settings, and then the other flags.
func (f *mirrorFlags) request(e *env, name string, present client.MirrorSettings) (r client.MirrorRequest, err error) {
	r = client.MirrorRequest{Name: name, MirrorSettings: present, Credentials: new(client.MirrorCredentials), DryRun: f.dryRun}
	override(f.fs, "schemas-from", &r.Registry, f.registry)
	var file clientprops.Properties
	if err := cmp.Or(f.readProperties(e, &file, &r), f.readLogin(e, &r), takeRegistryLogin(&r)); err != nil {
		return r, err
	}
	override(f.fs, "from", &r.Brokers, f.from)
	override(f.fs, "topics", &r.Topics, f.topics)
	override(f.fs, "exclude", &r.Exclude, f.exclude)
	override(f.fs, "local-retention", &r.LocalRetention, f.localRetention)
	override(f.fs, "without", &r.Without, f.without)
	override(f.fs, "acls", &r.ACLs, f.acls)
	if len(r.Brokers) == 0 {
		return r, usagef("the source has no address: give --from HOST:PORT")
	}
	err = checkFileSecrets(e, &file, &r)
	if err != nil {
		return r, err
	}
	if *r.Credentials == (client.MirrorCredentials{}) && f.clientConfig == "" && !f.removesLogin() {
		r.Credentials = nil
	}
	if f.rate != "" {
		r.Rate, err = parseRate("--rate", f.rate)
	}
	return r, err
}

func (f *mirrorFlags) removesLogin() bool {
	return f.fs.Changed("source-mechanism") && f.mechanism == "" || f.fs.Changed("source-cert") && f.certificate == ""
}

func (f *mirrorFlags) readProperties(e *env, p *clientprops.Properties, r *client.MirrorRequest) error {
	if f.clientConfig == "" {
		return nil
	}
	path, err := e.resolvePath("--client-config", f.clientConfig)
	if err != nil {
		return err
	}
	*p, err = clientprops.Read(path)
	if err != nil {
		return fmt.Errorf("--client-config: %w", err)
	}
	r.Security, *r.Credentials = client.MirrorSecurity(p.Security), client.MirrorCredentials(p.Credentials)
	if len(p.Brokers) > 0 {
		r.Brokers = p.Brokers
	}
	if r.Registry == "" {
		r.Credentials.RegistryUsername, r.Credentials.RegistryPassword = "", ""
		if p.Registry != "" {
			e.say("The properties name a schema registry. Unless the source is galgo, its schemas are copied only with --schemas-from URL.")
		}
	}
	if len(p.Ignored) > 0 {
		e.say("These properties have no effect: %s", escape.Text(strings.Join(p.Ignored, ", ")))
	}
	return nil
}

func (f *mirrorFlags) readLogin(e *env, r *client.MirrorRequest) error {
	s, c := &r.Security, r.Credentials
	s.TLS = s.TLS || f.ca != "" || f.certificate != ""
	override(f.fs, "source-tls", &s.TLS, f.tls)
	override(f.fs, "source-mechanism", &s.Mechanism, strings.ToUpper(f.mechanism))
	override(f.fs, "source-user", &c.Username, f.user)
	if f.user != "" {
		c.Password = cmp.Or(e.getenv("GALGO_SOURCE_PASSWORD"), c.Password)
	}
	err := cmp.Or(f.readFile(e, "source-ca", &s.CA), f.readFile(e, "source-cert", &s.Certificate),
		f.readFile(e, "source-key", &c.Key), f.readFile(e, "source-password-file", &c.Password))
	switch {
	case err != nil:
		return err
	case f.passwordFile != "" && c.Username == "":
		return usagef("--source-password-file needs --source-user")
	case f.user != "" && c.Password == "":
		return usagef("no password for the source: give --source-password-file, or set GALGO_SOURCE_PASSWORD")
	case f.user != "" && s.Mechanism == "": // As a default, PLAIN would send a password that SCRAM keeps secret.
		return usagef("--source-user needs --source-mechanism: PLAIN, SCRAM-SHA-256 or SCRAM-SHA-512")
	}
	return nil
}

// readFile sets a value to the text of the file that a flag names, without its last line end. An empty name clears it.
func (f *mirrorFlags) readFile(e *env, flag string, to *string) error {
	typed := f.fs.Lookup(flag).Value.String()
	if typed == "" {
		override(f.fs, flag, to, "")
		return nil
	}
	path, err := e.resolvePath("--"+flag, typed)
	if err != nil {
		return err
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return fmt.Errorf("--%s: %w", flag, err)
	}
	if *to = strings.TrimRight(string(text), "\r\n"); *to == "" {
		return usagef("--%s: %s is empty", flag, path)
	}
	return nil
}

// takeRegistryLogin moves a login from the registry's URL to the credentials.
func takeRegistryLogin(r *client.MirrorRequest) error {
	if r.Registry == "" {
		return nil
	}
	from, _, err := payload.Registry{URL: r.Registry}.WithoutLogin()
	if err != nil {
		return usagef("--schemas-from is not a URL; %v", err)
	}
	if strings.Contains(r.Registry, "@") {
		r.Registry, r.Credentials.RegistryUsername, r.Credentials.RegistryPassword = from.URL, from.Username, from.Password
	}
	return nil
}
