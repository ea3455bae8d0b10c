package cli

import (
	"net/url"
	"strings"

	"galgo/client"
	"galgo/internal/cli/clientprops"
)

// checkFileSecrets refuses a request that would send a secret of a properties file to another address than the file names,
// or with less protection.
func checkFileSecrets(e *env, file *clientprops.Properties, r *client.MirrorRequest) error {
	const remedy = ": leave that flag out, or change the file"
	saved, c, s := &file.Credentials, r.Credentials, &r.Security
	password := saved.Password != "" && c.Password == saved.Password
	key := saved.Key != "" && c.Key == saved.Key
	registry := saved.RegistryPassword != "" && c.RegistryPassword == saved.RegistryPassword
	brokers := strings.Join(file.Brokers, ",")
	protected := (password || key) && file.Security.TLS || registry && strings.HasPrefix(file.Registry, "https:")
	switch {
	case password && brokers != "" && !containsAddresses(brokers, strings.Join(r.Brokers, ","), "9092"):
		return usagef("the password in --client-config is for %s, and --from names another address"+remedy, brokers)
	case password && file.Security.TLS && !s.TLS:
		return usagef("the password in --client-config is sent only with TLS, which --source-tls turns off" + remedy)
	case password && file.Security.CA != "" && strings.TrimSpace(s.CA) != strings.TrimSpace(file.Security.CA):
		return usagef("the password in --client-config is sent only to a server of the file's CA, which --source-ca replaces" + remedy)
	case password && s.Mechanism == "PLAIN" && file.Security.Mechanism != "PLAIN":
		return usagef("the password in --client-config is for %s, and --source-mechanism PLAIN would disclose it"+remedy, file.Security.Mechanism)
	case registry && !containsRegistries(file.Registries, r.Registry):
		return usagef("the registry's password in --client-config is for %s, and the mirror's registry is another: give that URL or a login in --schemas-from, or change the file", file.Registry)
	case protected && !e.server().tls.Enabled && !areLoopback(e.serverAddress()) && e.serverAddress() != "":
		return usagef("the secrets in --client-config are sent only with TLS, and galgo at %s is reached without: connect with TLS, or run the command on a node with a loopback address", e.serverAddress())
	}
	return nil
}

// containsRegistries reports whether each URL of a comma-separated list has the scheme, host and port of a known one.
func containsRegistries(known []string, list string) bool {
	origins := map[string]bool{}
	for _, text := range known {
		origins[originOf(text)] = true
	}
	for text := range strings.SplitSeq(list, ",") {
		if !origins[originOf(text)] {
			return false
		}
	}
	return true
}

func originOf(text string) string {
	u, err := url.Parse(strings.TrimSpace(text))
	if err != nil {
		return text
	}
	port := orElse(u.Port(), webPorts[u.Scheme])
	return u.Scheme + "://" + strings.ToLower(u.Hostname()) + ":" + port
}
