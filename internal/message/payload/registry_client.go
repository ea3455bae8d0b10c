package payload

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
	"golang.org/x/time/rate"
)

// requestsPerSecond limits the requests for all schemas.
const requestsPerSecond = 50

// outageError is a failure that other ids would have too.
type outageError struct{ error }

// IsOutage reports whether a value was not decoded because the registry as a whole is unusable.
func IsOutage(err error) bool {
	_, ok := errors.AsType[outageError](err)
	return ok
}

// registryClient fetches and parses schemas.
type registryClient struct {
	api     *sr.Client
	pace    *rate.Limiter
	parsing chan struct{} // One schema is parsed at a time, because that takes many times the memory of its text.
}

func newRegistryClient(settings Registry) (*registryClient, error) {
	u, err := url.Parse(settings.URL)
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" || u.RawQuery != "" || u.Fragment != "" {
		// The error of Parse would quote a password.
		return nil, errors.New("want a URL such as https://registry.example.com:8081, with special characters of a password escaped")
	}
	if u.User != nil {
		settings.Username = u.User.Username()
		settings.Password, _ = u.User.Password()
		u.User = nil
	}
	secure := &tls.Config{MinVersion: tls.VersionTLS12}
	if settings.CAFile != "" {
		pem, err := os.ReadFile(settings.CAFile)
		if err != nil {
			return nil, err
		}
		if secure.RootCAs = x509.NewCertPool(); !secure.RootCAs.AppendCertsFromPEM(pem) {
			return nil, fmt.Errorf("%s has no certificate in PEM form", settings.CAFile)
		}
	}
	// Neither a proxy nor a redirect is used, so that only the named address is ever dialled.
	options := []sr.ClientOpt{sr.URLs(u.String()), sr.UserAgent("galgo"), sr.HTTPClient(&http.Client{
		Transport:     boundedTransport{&http.Transport{TLSClientConfig: secure, IdleConnTimeout: 30 * time.Second, MaxResponseHeaderBytes: 64 << 10}},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	})}
	if settings.Username != "" {
		options = append(options, sr.BasicAuth(settings.Username, settings.Password))
	}
	api, err := sr.NewClient(options...)
	return &registryClient{api, rate.NewLimiter(requestsPerSecond, ReferencesMax), make(chan struct{}, 1)}, err
}

// boundedTransport limits the length of responses, which the registry's client reads whole.
type boundedTransport struct{ http.RoundTripper }

func (t boundedTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.RoundTripper.RoundTrip(request)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, 2*SchemaSizeMax) // The schema is escaped in it.
	}
	return response, err
}

// load returns the schema with an id, and the length of its text. Only encoding needs more of a JSON Schema than its title.
func (c *registryClient) load(ctx context.Context, id int, toEncode bool) (_ schema, size int, err error) {
	if c.pace.Wait(ctx) != nil {
		return nil, 0, errBusy
	}
	root, err := c.api.SchemaByID(ctx, id)
	if err != nil {
		return nil, 0, explain(err)
	}
	if root.Type == sr.TypeJSON && !toEncode {
		return parseJSONSchema(root.Schema), 0, nil
	}
	all := sources{client: c, seen: map[string]bool{}}
	if err := all.add(ctx, fmt.Sprintf("schema-%d", id), root); err != nil {
		return nil, 0, err
	}
	c.parsing <- struct{}{}
	defer func() { <-c.parsing }()
	var parsed schema
	switch root.Type {
	case sr.TypeProtobuf:
		parsed, err = parseProtobuf(ctx, all.list)
	case sr.TypeJSON:
		parsed, err = compileJSONSchema(all.list)
	default:
		parsed, err = parseAvro(all.list)
	}
	return parsed, all.size, err
}

// sources collects a schema with its references, each after those that it refers to.
type sources struct {
	client *registryClient
	list   []Source
	seen   map[string]bool
	size   int
}

func (s *sources) add(ctx context.Context, name string, fetched sr.Schema) error {
	if s.size += len(fetched.Schema); s.size > SchemaSizeMax {
		return errLongSchema
	}
	for _, reference := range fetched.References {
		if s.seen[reference.Name] {
			continue
		}
		if s.seen[reference.Name] = true; len(s.seen) > ReferencesMax {
			return errManyReferences
		}
		if len(reference.Name) > NameSizeMax || len(reference.Subject) > NameSizeMax {
			return errLongName
		}
		if s.client.pace.Wait(ctx) != nil {
			return errBusy
		}
		// A version that was deleted softly is still needed for the values that were written with it.
		referred, err := s.client.api.SchemaByVersion(sr.WithParams(ctx, sr.ShowDeleted), reference.Subject, reference.Version)
		if err != nil {
			return fmt.Errorf("version %d of subject %q: %w", reference.Version, reference.Subject, explain(err))
		}
		if err := s.add(ctx, reference.Name, referred.Schema); err != nil {
			return err
		}
	}
	s.list = append(s.list, Source{name, fetched.Schema})
	return nil
}

// explain words the failure of a request. It quotes nothing of a response, which could repeat the credentials.
func explain(err error) error {
	if response, ok := errors.AsType[*sr.ResponseError](err); ok {
		return explainStatus(response.StatusCode)
	}
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return errLongSchema
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return outageError{fmt.Errorf("the schema registry did not answer within %v", lookupTime)}
	}
	if cause, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return outageError{brief(fmt.Errorf("the schema registry is not trusted: %w", cause))}
	}
	if cause, ok := errors.AsType[*net.OpError](err); ok {
		return outageError{fmt.Errorf("the schema registry cannot be reached: %w", cause)}
	}
	return errors.New("the response is not that of a schema registry; check its URL")
}

func explainStatus(status int) error {
	switch {
	case status == http.StatusNotFound:
		return errors.New("the schema registry has no such schema")
	case status == http.StatusUnauthorized:
		return outageError{errors.New("the schema registry refuses the login (status 401); check the user and the password")}
	case status == http.StatusForbidden:
		return errors.New("the schema registry does not let this user read the schema (status 403)")
	case status < http.StatusBadRequest:
		return outageError{fmt.Errorf("the schema registry redirects (status %d), which is not followed; give the URL that it redirects to", status)}
	case status == http.StatusTooManyRequests || status > http.StatusNotImplemented:
		return outageError{fmt.Errorf("the schema registry is unavailable (status %d)", status)}
	}
	return fmt.Errorf("the schema registry answers with status %d", status)
}
