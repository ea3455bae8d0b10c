package tracing

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
)

const (
	defaultEndpoint = "http://localhost:4318"
	defaultTimeout  = 10_000 // ms
	pemMax          = 4 << 20
)

// variables reads the OTEL_* environment variables that the SDK leaves to its exporter or does not
// validate. Warnings omit the values, which may be secrets.
type variables struct{ log *slog.Logger }

// value returns the value of a variable. The specification treats an empty variable as unset.
func value(name string) string { return strings.TrimSpace(os.Getenv(name)) }

// words returns the elements of a comma-separated variable in lower case.
func words(name string) []string {
	return strings.Fields(strings.ReplaceAll(strings.ToLower(value(name)), ",", " "))
}

// otlp returns the name of the variable for an exporter option. The variable for traces overrides
// the one for all signals.
func otlp(option string) string {
	if name := "OTEL_EXPORTER_OTLP_TRACES_" + option; value(name) != "" {
		return name
	}
	return "OTEL_EXPORTER_OTLP_" + option
}

func (v variables) ignore(name, want string) {
	v.log.Warn("an invalid tracing variable is ignored", "variable", name, "want", want)
}

// choice returns the value of a variable if it is one of the choices, and otherwise the first
// choice.
func (v variables) choice(name string, choices ...string) string {
	chosen := strings.ToLower(value(name))
	if slices.Contains(choices, chosen) {
		return chosen
	}
	if chosen != "" {
		v.ignore(name, strings.Join(choices, " or "))
	}
	return choices[0]
}

func (v variables) number(name string, byDefault, least, most int) int {
	if n, err := strconv.Atoi(value(name)); err == nil && least <= n && n <= most {
		return n
	}
	if value(name) != "" {
		v.ignore(name, fmt.Sprintf("a whole number from %d to %d, without a unit", least, most))
	}
	return byDefault
}

func (v variables) duration(name string, defaultMilliseconds int) time.Duration {
	return time.Duration(v.number(name, defaultMilliseconds, 0, math.MaxInt32)) * time.Millisecond
}

// enabled reports whether tracing is on. OTEL_TRACES_EXPORTER decides; if it is unset, an endpoint
// enables tracing.
func (v variables) enabled() bool {
	switch exporters := words("OTEL_TRACES_EXPORTER"); {
	case v.choice("OTEL_SDK_DISABLED", "false", "true") == "true", slices.Contains(exporters, "none"):
		return false
	case slices.Contains(exporters, "otlp"):
		return true
	case len(exporters) > 0:
		v.ignore("OTEL_TRACES_EXPORTER", "otlp or none; no traces are sent")
		return false
	}
	return value(otlp("ENDPOINT")) != ""
}

func (v variables) collector() (*collector, error) {
	protocol := otlp("PROTOCOL")
	if strings.EqualFold(value(protocol), "grpc") {
		return nil, fmt.Errorf("%s: galgo does not support gRPC; set OTEL_EXPORTER_OTLP_TRACES_PROTOCOL=http/protobuf, and OTEL_EXPORTER_OTLP_TRACES_ENDPOINT to a URL such as http://collector:4318/v1/traces", protocol)
	}
	v.choice(protocol, "http/protobuf")
	to, err := endpoint()
	if err != nil {
		return nil, err
	}
	var secure *tls.Config
	if to.Scheme == "https" {
		if secure, err = security(); err != nil {
			return nil, err
		}
	}
	c := newCollector(to, secure, v.log)
	c.header = v.headers(otlp("HEADERS"))
	c.gzip = v.choice(otlp("COMPRESSION"), "none", "gzip") == "gzip"
	c.timeout = v.duration(otlp("TIMEOUT"), defaultTimeout)
	return c, nil
}

func endpoint() (*url.URL, error) {
	name := otlp("ENDPOINT")
	u, err := url.Parse(cmp.Or(value(name), defaultEndpoint))
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" {
		return nil, fmt.Errorf("%s: want a URL that begins with http:// or https://, and has a host", name)
	}
	if name == "OTEL_EXPORTER_OTLP_ENDPOINT" {
		u = u.JoinPath("v1/traces")
	}
	return u, nil
}

// headerName matches valid header names. They are checked here because net/http would quote an
// invalid name in its error, and that may be a secret, as in "Authorization: Basic secret==".
var headerName = regexp.MustCompile("^\\s*[\\w!#$%&'*+.^`|~-]+\\s*$")

func (v variables) headers(name string) http.Header {
	h := http.Header{}
	for pair := range strings.SplitSeq(value(name), ",") {
		key, escaped, ok := strings.Cut(pair, "=")
		if text, err := url.PathUnescape(strings.TrimSpace(escaped)); ok && err == nil && headerName.MatchString(key) {
			h.Add(strings.TrimSpace(key), text)
		} else if pair != "" {
			v.ignore(name, "pairs such as key=value,other=two%20words")
			return http.Header{}
		}
	}
	return h
}

func security() (*tls.Config, error) {
	roots, err1 := readPEM(otlp("CERTIFICATE"))
	certificate, err2 := readPEM(otlp("CLIENT_CERTIFICATE"))
	key, err3 := readPEM(otlp("CLIENT_KEY"))
	if err := errors.Join(err1, err2, err3); err != nil {
		return nil, err
	}
	c := new(tls.Config)
	if roots != nil {
		c.RootCAs = x509.NewCertPool()
		if !c.RootCAs.AppendCertsFromPEM(roots) {
			return nil, fmt.Errorf("%s: the file has no certificate in PEM", otlp("CERTIFICATE"))
		}
	}
	if certificate != nil || key != nil {
		pair, err := tls.X509KeyPair(certificate, key)
		if err != nil {
			return nil, fmt.Errorf("%s and %s: %w", otlp("CLIENT_CERTIFICATE"), otlp("CLIENT_KEY"), err)
		}
		c.Certificates = []tls.Certificate{pair}
	}
	return c, nil
}

// readPEM reads the file that a variable names, or returns nil if the variable is unset. It rejects
// pipes and devices, which could block the start.
func readPEM(name string) ([]byte, error) {
	if value(name) == "" {
		return nil, nil
	}
	if info, err := os.Stat(value(name)); err != nil || !info.Mode().IsRegular() || info.Size() > pemMax {
		return nil, fmt.Errorf("%s: want the path of a PEM file that exists", name) // err quotes the value, which may be the key itself.
	}
	text, err := os.ReadFile(value(name))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", name, err)
	}
	return text, nil
}
