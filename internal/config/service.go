package config

import (
	"regexp"
	"strings"
	"sync"
)

// serviceVariable matches what follows the prefix in the variables that Kubernetes sets in each pod
// for a Service named galgo, or galgo- and more: GALGO_SERVICE_HOST, GALGO_TCP_PORT_8090_TCP_ADDR.
var serviceVariable = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^([A-Z0-9_]+_)?(SERVICE_HOST|SERVICE_PORT(_[A-Z0-9_]+)?|PORT_[0-9]+_(TCP|UDP|SCTP)(_(PROTO|PORT|ADDR))?)$`)
})

// isOfService reports whether Kubernetes has set a variable, given without its prefix, for a
// Service. A name that ends in PORT could also be a misspelt key, so there the value decides, such
// as tcp://10.96.0.7:8090.
func isOfService(suffix, text string) bool {
	if suffix == "PORT" || strings.HasSuffix(suffix, "_PORT") {
		scheme, _, ok := strings.Cut(text, "://")
		if ok && (scheme == "tcp" || scheme == "udp" || scheme == "sctp") {
			return true
		}
	}
	return serviceVariable().MatchString(suffix)
}
