package config

import (
	"encoding/base64"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"sync"
	"time"
)

// HTTP is the listener of the HTTP APIs, the metrics and the console.
type HTTP struct {
	Transport
	MaxRequestSize ByteSize
	MaxHeaderSize  ByteSize
	Console        string // auto, on or off
	IdempotencyTTL time.Duration
	WebUI          bool // makes auto mean on
	CORS           CORS
	JWT            JWT
	Metrics        Metrics
	TLS            TLS // never self-signed
}

// CORS has the settings for cross-origin requests.
type CORS struct {
	Enabled                            bool
	Methods, Origins, Headers, Exposed []string
	Credentials, PrivateNetwork        bool
}

// JWT describes the tokens that logins over HTTP return, and those of other issuers.
type JWT struct {
	Algorithm                      string
	Issuer, Audience               string
	ValidIssuers, ValidAudiences   []string
	Expiry                         Expiry
	ClockSkew, NotBefore           time.Duration
	EncodingSecret, DecodingSecret string
	Base64Secret                   bool
	TrustedIssuers                 []TrustedIssuer
}

// Metrics is the route for Prometheus.
type Metrics struct {
	Enabled  bool
	Endpoint string
	MaxNames int
}

var httpKeys = []key{
	{name: "http.enabled", def: "true", at: func(c *Config) any { return &c.HTTP.Enabled },
		help: "accept clients over HTTP: the APIs, the metrics and the console"},
	{name: "http.address", def: "127.0.0.1:3000", check: checkAddress, at: func(c *Config) any { return &c.HTTP.Address },
		help: "host and port to bind for HTTP; port 0 picks a free port"},
	{name: "http.max_request_size", def: "2 MB", min: "16 KiB", max: "64 MiB", at: func(c *Config) any { return &c.HTTP.MaxRequestSize },
		help: "maximum size of a request body"},
	{name: "http.max_header_size", def: "64 KiB", min: "8 KiB", max: "1 MiB", at: func(c *Config) any { return &c.HTTP.MaxHeaderSize },
		help: "maximum size of the headers of a request, its token included; more gets status 431. Each connection can hold this much before it signs in"},
	{name: "http.console", def: "auto", oneOf: []string{"auto", "on", "off"}, at: func(c *Config) any { return &c.HTTP.Console },
		help: "serve the console at /; auto: if http.address is a loopback address, or http.web_ui is true"},
	{name: "http.idempotency_ttl", def: "24h", min: "1m", at: func(c *Config) any { return &c.HTTP.IdempotencyTTL },
		help: "how long a node remembers an Idempotency-Key; it warns if system.memory_budget is too small for the keys of that time"},
	{name: "http.web_ui", def: "false", at: func(c *Config) any { return &c.HTTP.WebUI },
		help: "Apache Iggy's equivalent of http.console = on"},
	{name: "http.cors.enabled", def: "true", at: func(c *Config) any { return &c.HTTP.CORS.Enabled },
		help: "allow cross-origin requests to the APIs"},
	{name: "http.cors.allowed_methods", def: "[GET, POST, PUT, DELETE]", at: func(c *Config) any { return &c.HTTP.CORS.Methods },
		help: "methods allowed in cross-origin requests"},
	{name: "http.cors.allowed_origins", def: "[*]", at: func(c *Config) any { return &c.HTTP.CORS.Origins },
		help: "allowed origins, such as https://app.example.com; * is any. Only origins listed by name may also use WebSocket, /mcp, admin.address and the default password"},
	{name: "http.cors.allowed_headers", def: "[content-type, authorization]", at: func(c *Config) any { return &c.HTTP.CORS.Headers },
		help: "request headers allowed in cross-origin requests, in addition to Idempotency-Key, Last-Event-ID and W3C trace context"},
	{name: "http.cors.exposed_headers", def: "[iggy-view]", at: func(c *Config) any { return &c.HTTP.CORS.Exposed },
		help: "response headers that cross-origin pages may read"},
	{name: "http.cors.allow_credentials", def: "false", at: func(c *Config) any { return &c.HTTP.CORS.Credentials },
		help: "let browsers send cookies, for a proxy that requires them; not allowed with the origin *"},
	{name: "http.cors.allow_private_network", def: "false", at: func(c *Config) any { return &c.HTTP.CORS.PrivateNetwork },
		help: "let public pages call this server in a private network"},
	{name: "http.jwt.algorithm", def: "HS256", oneOf: []string{"HS256", "HS384", "HS512"}, at: func(c *Config) any { return &c.HTTP.JWT.Algorithm },
		help: "signature algorithm of login tokens"},
	{name: "http.jwt.issuer", def: "iggy.apache.org", at: func(c *Config) any { return &c.HTTP.JWT.Issuer },
		help: "iss claim of login tokens"},
	{name: "http.jwt.audience", def: "iggy.apache.org", at: func(c *Config) any { return &c.HTTP.JWT.Audience },
		help: "aud claim of login tokens"},
	{name: "http.jwt.valid_issuers", def: "[iggy.apache.org]", at: func(c *Config) any { return &c.HTTP.JWT.ValidIssuers },
		help: "issuers accepted in addition to http.jwt.issuer"},
	{name: "http.jwt.valid_audiences", def: "[iggy.apache.org]", at: func(c *Config) any { return &c.HTTP.JWT.ValidAudiences },
		help: "audiences accepted in addition to http.jwt.audience"},
	{name: "http.jwt.access_token_expiry", def: "1h", at: func(c *Config) any { return &c.HTTP.JWT.Expiry },
		help: "lifetime of a login token; never_expire is 31 years"},
	{name: "http.jwt.clock_skew", def: "5s", at: func(c *Config) any { return &c.HTTP.JWT.ClockSkew },
		help: "clock skew tolerated when a token is validated"},
	{name: "http.jwt.not_before", def: "0s", at: func(c *Config) any { return &c.HTTP.JWT.NotBefore },
		help: "how long after the login a token becomes valid"},
	{name: "http.jwt.encoding_secret", def: "", secret: true, at: func(c *Config) any { return &c.HTTP.JWT.EncodingSecret },
		help: "secret that signs tokens, the same on all nodes; empty: a cluster derives one, and a single node generates one at each start"},
	{name: "http.jwt.decoding_secret", def: "", secret: true, at: func(c *Config) any { return &c.HTTP.JWT.DecodingSecret },
		help: "a second secret that is accepted, as during a rotation; it also signs if encoding_secret is empty"},
	{name: "http.jwt.use_base64_secret", def: "false", at: func(c *Config) any { return &c.HTTP.JWT.Base64Secret },
		help: "encoding_secret and decoding_secret are in base64"},
	{name: "http.metrics.enabled", def: "true", at: func(c *Config) any { return &c.HTTP.Metrics.Enabled },
		help: "serve metrics for Prometheus, at http.address and at admin.address"},
	{name: "http.metrics.endpoint", def: "/metrics", check: checkRoute, at: func(c *Config) any { return &c.HTTP.Metrics.Endpoint },
		help: "path of the metrics at http.address; it must not collide with another route"},
	{name: "http.metrics.max_names", def: "500", min: "0", max: "100000", at: func(c *Config) any { return &c.HTTP.Metrics.MaxNames },
		help: "maximum topics, and maximum consumer groups, with their own series: the largest topics and the groups with the most lag"},
	{name: "http.tls.enabled", def: "false", at: func(c *Config) any { return &c.HTTP.TLS.Enabled },
		help: "serve HTTPS only, on the same port, with HTTP/2"},
	{name: "http.tls.cert_file", def: "", at: func(c *Config) any { return &c.HTTP.TLS.CertFile },
		help: certHelp},
	{name: "http.tls.key_file", def: "", at: func(c *Config) any { return &c.HTTP.TLS.KeyFile },
		help: keyHelp},
	clientAuthKey("http.tls", httpClients),
	clientCAKey("http.tls", httpClients),
	clientUsernameKey("http.tls", httpClients),
}

var routeForm = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(/[\w-][\w.-]*)+$`)
})

func checkRoute(text string) error {
	if !routeForm().MatchString(text) {
		return errors.New("want a path of letters, digits, - and _, such as /metrics")
	}
	return nil
}

// Keys returns the secrets that are set. The first one signs.
func (j *JWT) Keys() (keys [][]byte) {
	for _, secret := range []string{j.EncodingSecret, j.DecodingSecret} {
		if key, err := j.key(secret); err == nil {
			keys = append(keys, key)
		}
	}
	return keys
}

// key decodes a secret. RFC 7518, section 3.2, requires a key at least as long as the hash.
func (j *JWT) key(secret string) (key []byte, err error) {
	key = []byte(secret)
	if j.Base64Secret {
		if key, err = base64.StdEncoding.DecodeString(secret); err != nil {
			return nil, errors.New("want base64, as http.jwt.use_base64_secret is true")
		}
	}
	if least := map[string]int{"HS256": 32, "HS384": 48, "HS512": 64}[j.Algorithm]; len(key) < least {
		return nil, fmt.Errorf("want at least %d bytes for %s, such as openssl rand -hex 64 prints", least, j.Algorithm)
	}
	return key, nil
}

func (v *validation) http(h *HTTP) {
	if h.TLS.Enabled && (h.TLS.CertFile == "" || h.TLS.KeyFile == "") {
		v.add("http.tls.enabled", "true", "want the PEM files http.tls.cert_file and http.tls.key_file")
	}
	if h.CORS.Credentials && slices.Contains(h.CORS.Origins, "*") {
		v.add("http.cors.allow_credentials", "true", "want named origins in http.cors.allowed_origins, not *")
	}
	if h.JWT.Expiry < Expiry(time.Second.Microseconds()) {
		v.add("http.jwt.access_token_expiry", h.JWT.Expiry.String(), "want at least 1s, or never_expire")
	}
	for _, s := range [][2]string{{"http.jwt.encoding_secret", h.JWT.EncodingSecret}, {"http.jwt.decoding_secret", h.JWT.DecodingSecret}} {
		if _, err := h.JWT.key(s[1]); s[1] != "" && err != nil {
			v.add(s[0], hidden, err.Error())
		}
	}
}

// URL returns that of the listener at a bound address, or "" if there is none.
func (h *HTTP) URL(address string) string {
	switch {
	case address == "":
		return ""
	case h.TLS.Enabled:
		return "https://" + address
	}
	return "http://" + address
}
