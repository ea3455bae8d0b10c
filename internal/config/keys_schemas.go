package config

import (
	"errors"
	"net/url"
	"strings"
)

// Schemas has the listener of galgo's schema registry, and other sources of schemas with which reads over HTTP decode values.
type Schemas struct {
	Address       string // host and port, off, empty or auto; see Config.Resolve
	AnonymousUser string
	Files         []string // each as ParseSchemaFile takes it
	Registry      SchemaRegistry
}

// SchemaRegistry is an outside registry with Confluent's API.
type SchemaRegistry struct {
	URL                string // empty: none
	Username, Password string
	CAFile             string
}

const schemasSetting = "schemas.address"

var schemaKeys = []key{
	{name: schemasSetting, def: auto, check: optional(checkRegistryAddress), at: func(c *Config) any { return &c.Schemas.Address },
		help: "host and port at which galgo's schema registry serves Confluent's API, such as 0.0.0.0:8081, with the TLS, logins and limits of http; off or empty: none. auto: port 8081 at the host of http.address if it is free, unless HTTP is off or a config of all brokers with this name, which an upgrade may store, says off"},
	{name: "schemas.anonymous_user", def: "", at: func(c *Config) any { return &c.Schemas.AnonymousUser },
		help: "the user that requests without credentials act as at schemas.address; empty: they are refused. Anyone who can reach the port gets this user's rights on schemas"},
	{name: "schemas.files", def: "[]", at: func(c *Config) any { return &c.Schemas.Files },
		help: "schema files by topic, each as TOPIC=FILE or TOPIC=FILE#MESSAGE, such as shop.orders=/etc/galgo/order.avsc; read at the start"},
	{name: "schemas.registry.url", def: "", at: func(c *Config) any { return &c.Schemas.Registry.URL },
		help: "URL of an outside schema registry with Confluent's API, for decoding values in the console, /v1 and MCP; empty: none"},
	{name: "schemas.registry.username", def: "", at: func(c *Config) any { return &c.Schemas.Registry.Username },
		help: "user or API key for the registry's basic authentication"},
	{name: "schemas.registry.password", def: "", secret: true, at: func(c *Config) any { return &c.Schemas.Registry.Password },
		help: "password or API secret for the registry's basic authentication"},
	{name: "schemas.registry.ca_file", def: "", at: func(c *Config) any { return &c.Schemas.Registry.CAFile },
		help: "PEM file with the certificates that the registry's is checked against; empty: those of the system"},
}

func checkRegistryAddress(text string) error {
	if text == auto || text == off {
		return nil
	}
	return checkAddress(text)
}

// SchemaFile is an element of schemas.files.
type SchemaFile struct{ Topic, Path, MessageType string }

// ParseSchemaFile parses TOPIC=FILE or TOPIC=FILE#MESSAGE.
func ParseSchemaFile(text string) (f SchemaFile, _ error) {
	f.Topic, f.Path, _ = strings.Cut(text, "=")
	if at := strings.LastIndexByte(f.Path, '#'); at >= 0 && !strings.ContainsRune(f.Path[at:], '/') {
		f.Path, f.MessageType = f.Path[:at], f.Path[at+1:]
	}
	if f.Topic == "" || f.Path == "" {
		return f, errors.New("want TOPIC=FILE or TOPIC=FILE#MESSAGE, such as shop.orders=/etc/galgo/order.avsc")
	}
	return f, nil
}

func (v *validation) schemas(s *Schemas) {
	for _, text := range s.Files {
		if _, err := ParseSchemaFile(text); err != nil {
			v.add("schemas.files", text, err.Error())
		}
	}
	r := &s.Registry
	switch u, err := url.Parse(r.URL); {
	case *r == SchemaRegistry{}:
	case r.URL == "":
		v.add("schemas.registry.url", "", "want the registry's URL, since other settings of schemas.registry are set")
	case strings.ContainsAny(r.URL, "@?#"): // The URL is shown with the configuration, so it must hold no secret.
		v.add("schemas.registry.url", hidden, "want a URL without a user and a query; set schemas.registry.username and schemas.registry.password")
	case err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https":
		v.add("schemas.registry.url", r.URL, "want a URL such as https://registry.example.com:8081")
	case r.CAFile != "" && u.Scheme != "https":
		v.add("schemas.registry.ca_file", r.CAFile, "want an https:// URL in schemas.registry.url, or no certificates")
	case r.Password != "" && r.Username == "":
		v.add("schemas.registry.username", "", "want the user whose password is in schemas.registry.password")
	}
}
