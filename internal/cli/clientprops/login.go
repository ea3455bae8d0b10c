package clientprops

import (
	"cmp"
	"regexp"
	"strings"
)

const supported = "give the mirror a login with SCRAM-SHA-512, SCRAM-SHA-256, PLAIN, OAUTHBEARER with a client secret, or a client certificate"

var (
	jaasHead   = regexp.MustCompile(`^(?:[\w$]+\.)*([\w$]+)\s+(?i:required|requisite|sufficient|optional)`)
	jaasOption = regexp.MustCompile(`^[\s\pZ]*([\w.$-]+)\s*=\s*(?:"((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|([^\s"'“”„‘’;]+))`)
)

// parseJAAS returns the login module without its package, and its options. It does without the final semicolon, which
// people forget, if the options show that nothing is cut off.
func (r *reader) parseJAAS(e entry) (module string, options map[string]string) {
	rest, options := e.value, map[string]string{}
	if head := jaasHead.FindStringSubmatch(rest); head != nil {
		module, rest = head[1], rest[len(head[0]):]
		for m := jaasOption.FindStringSubmatch(rest); m != nil; m = jaasOption.FindStringSubmatch(rest) {
			options[m[1]], rest = unescape(m[2]+m[3])+m[4], rest[len(m[0]):]
		}
	}
	rest = strings.TrimSpace(rest)
	if isWhole := rest == ";" || rest == "" && options["username"] != "" && options["password"] != ""; e.value != "" && !isWhole {
		r.fail(e, `want one module, such as ScramLoginModule required username="..." password="..."; with straight quotes, and a \ at the end of each line that continues`)
	}
	return module, options
}

func (r *reader) readLogin(protocol entry) {
	jaas, named := r.get("sasl.jaas.config"), r.get("sasl.mechanism", "sasl.mechanisms")
	module, options := r.parseJAAS(jaas)
	implied, isKnown := map[string]string{
		"": "", "ScramLoginModule": "", "PlainLoginModule": "PLAIN", "OAuthBearerLoginModule": "OAUTHBEARER",
		"Krb5LoginModule": "GSSAPI", "IAMLoginModule": "AWS_MSK_IAM",
	}[module]
	if named.value == "" {
		named = entry{key: jaas.key, line: jaas.line, value: implied}
	}
	mechanism, c := strings.ToUpper(named.value), &r.Credentials
	r.Security.Mechanism = mechanism
	c.Username, c.Password = cmp.Or(options["username"], r.get("sasl.username").value), cmp.Or(options["password"], r.get("sasl.password").value)
	switch handler := r.get("sasl.login.callback.handler.class", "sasl.client.callback.handler.class"); {
	case mechanism == "GSSAPI":
		r.fail(named, "Kerberos (GSSAPI) is not supported: %s", supported)
	case mechanism == "AWS_MSK_IAM" || strings.Contains(handler.value, ".msk."):
		r.fail(named, "MSK IAM is not supported: %s", supported)
	case !isKnown:
		r.fail(jaas, "a login module of your own is not supported: %s", supported)
	case strings.EqualFold(options["tokenauth"], "true"):
		r.fail(jaas, "delegation tokens are not supported: %s", supported)
	case handler.value != "" && !strings.HasPrefix(handler.value, "org.apache.kafka.") && !strings.HasPrefix(handler.value, "io.strimzi."):
		r.fail(handler, "a callback handler of your own is not supported: %s", supported)
	case mechanism == "OAUTHBEARER":
		r.readOAuth(named, jaas, options)
	case mechanism == "" && c.Username == "":
		r.fail(protocol, "without sasl.mechanism this means Kerberos (GSSAPI), which is not supported: %s", supported)
	case mechanism != "" && mechanism != "PLAIN" && mechanism != "SCRAM-SHA-256" && mechanism != "SCRAM-SHA-512":
		r.fail(named, "want SCRAM-SHA-512, SCRAM-SHA-256, PLAIN or OAUTHBEARER, without quotes or a comment after it")
	}
}

// readOAuth takes the names of Kafka, librdkafka and Strimzi.
func (r *reader) readOAuth(mechanism, jaas entry, options map[string]string) {
	const prefix, noExtensions = "sasl.oauthbearer.", "SASL extensions are not supported: for Confluent Cloud, use an API key with PLAIN"
	s, c := &r.Security, &r.Credentials
	s.TokenURL = cmp.Or(r.get(prefix+"token.endpoint.url").value, options["oauth.token.endpoint.uri"])
	s.Scope = cmp.Or(r.get(prefix+"scope").value, options["scope"], options["oauth.scope"])
	c.Username = cmp.Or(r.get(prefix+"client.id", prefix+"client.credentials.client.id").value, options["clientId"], options["oauth.client.id"])
	c.Password = cmp.Or(r.get(prefix+"client.secret", prefix+"client.credentials.client.secret").value, options["clientSecret"], options["oauth.client.secret"])
	r.get(prefix + "method")
	if !strings.HasPrefix(s.TokenURL, "http") || c.Username == "" {
		r.fail(mechanism, "OAUTHBEARER needs an HTTP %stoken.endpoint.url, and a client's id and secret; fixed tokens and assertions are not supported", prefix)
	}
	if e := r.get(prefix + "extensions"); e.value != "" {
		r.fail(e, noExtensions)
	}
	for name := range options {
		if strings.HasPrefix(name, "extension_") {
			r.fail(jaas, noExtensions)
		}
	}
}
