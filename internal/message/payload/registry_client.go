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
	"regexp"
	"strings"
	"sync"
	"time"
	"uuid"

	"github.com/twmb/franz-go/pkg/sr"
	"golang.org/x/time/rate"
)

// requestsPerSecond limits the requests for all schemas.
const requestsPerSecond = 50

// outageError is a failure of the registry, and not of the value.
type outageError struct {
	error
	partial bool // Other ids may work, so lookups go on.
}

func (e outageError) Unwrap() error { return e.error }

var (
	errNoSuchSchema = errors.New("the schema registry has no such schema")
	errSchemaDenied = errors.New("the schema registry does not let this user read the schema (status 403)")
)

// IsOutage reports whether a value was not decoded because of the registry, so that a later read may decode it.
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
	api, err := newSRClient(settings, 2*SchemaSizeMax) // The schema is escaped in a response.
	return &registryClient{api, rate.NewLimiter(requestsPerSecond, ReferencesMax), make(chan struct{}, 1)}, err
}

var urlSeparator = sync.OnceValue(func() *regexp.Regexp { // A password may have a comma too.
	return regexp.MustCompile(`(?i)\s*,\s*(https?://)`)
})

// WithoutLogin moves a login from the URL to Username and Password. The URL may list several nodes of a registry.
func (r Registry) WithoutLogin() (_ Registry, urls []string, _ error) {
	for text := range strings.SplitSeq(urlSeparator().ReplaceAllString(r.URL, "\n$1"), "\n") {
		u, err := url.Parse(text)
		if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" || u.RawQuery != "" || u.Fragment != "" || strings.Contains(u.Host, ",") {
			// The error of Parse would quote a password.
			return r, nil, errors.New("want a URL such as https://registry.example.com:8081, or several with commas, and special characters of a password escaped")
		}
		if u.User != nil {
			r.Username = u.User.Username()
			r.Password, _ = u.User.Password()
			u.User = nil
		}
		urls = append(urls, u.String())
	}
	r.URL = strings.Join(urls, ",")
	return r, urls, nil
}

func newSRClient(settings Registry, responseMax int64) (*sr.Client, error) {
	settings, urls, err := settings.WithoutLogin()
	if err != nil {
		return nil, err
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
	} else if settings.ExtraCA != "" {
		if secure.RootCAs, err = x509.SystemCertPool(); err != nil {
			secure.RootCAs = x509.NewCertPool()
		}
		secure.RootCAs.AppendCertsFromPEM([]byte(settings.ExtraCA))
	}
	// Neither a proxy nor a redirect is used, so that only the named addresses are ever dialled.
	options := []sr.ClientOpt{sr.URLs(urls...), sr.UserAgent("galgo"), sr.HTTPClient(&http.Client{
		Transport:     boundedTransport{&http.Transport{TLSClientConfig: secure, MaxIdleConnsPerHost: 4, IdleConnTimeout: 30 * time.Second, MaxResponseHeaderBytes: 64 << 10}, responseMax},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	})}
	if settings.Username != "" {
		options = append(options, sr.BasicAuth(settings.Username, settings.Password))
	}
	return sr.NewClient(options...)
}

// boundedTransport limits the length of responses, which the registry's client reads whole.
type boundedTransport struct {
	http.RoundTripper
	responseMax int64
}

func (t boundedTransport) RoundTrip(request *http.Request) (*http.Response, error) {
	response, err := t.RoundTripper.RoundTrip(request)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, t.responseMax)
	}
	return response, err
}

// contextOf returns the prefix ":.context:" of a subject, if it has one.
func contextOf(subject string) string {
	if !strings.HasPrefix(subject, ":.") {
		return ""
	}
	return subject[:strings.Index(subject[1:], ":")+2]
}

func (c *registryClient) get(ctx context.Context, path string, into any) error {
	if c.pace.Wait(ctx) != nil {
		return errBusy
	}
	if err := c.api.Do(ctx, http.MethodGet, path, nil, into); err != nil {
		return explain(err)
	}
	return nil
}

// root asks with the subject, which chooses the context. The result has a subject if its references need that context.
func (c *registryClient) root(ctx context.Context, ref Ref) (root sr.SubjectSchema, err error) {
	path := fmt.Sprint("/schemas/ids/", ref.ID)
	if ref.ID == 0 {
		path = "/schemas/guids/" + uuid.UUID(ref.GUID).String()
	} else if ref.Topic != "" {
		ofSubject := sr.WithParams(ctx, sr.Subject(ref.Subject()))
		if err = c.get(ofSubject, path, &root); err == nil && root.Subject == "" && len(root.References) > 0 {
			var holders []string
			if err := c.get(sr.WithParams(ctx, sr.Subject(ref.Subject()), sr.ShowDeleted), path+"/subjects", &holders); err == nil && len(holders) > 0 {
				root.Subject = holders[0]
			} else if outage, ok := errors.AsType[outageError](err); ok && !outage.partial { // A registry without contexts may lack the route.
				return root, err
			}
		}
		if err != errNoSuchSchema && err != errSchemaDenied { // Otherwise the producer may name its subjects in another way.
			return root, err
		}
	}
	err = c.get(ctx, path, &root)
	return root, err
}

// lookUp returns a schema, and the length of its text. Only encoding needs more of a JSON Schema than its title.
func (c *registryClient) lookUp(ctx context.Context, ref Ref, toEncode bool) (_ schema, size int, err error) {
	root, err := c.root(ctx, ref)
	if err != nil {
		return nil, 0, err
	}
	if root.Type == sr.TypeJSON && !toEncode {
		return parseJSONSchema(root.Schema.Schema), 0, nil
	}
	all := sources{client: c, seen: map[string]bool{}}
	if err := all.add(ctx, fmt.Sprintf("schema-%d", ref.ID), contextOf(root.Subject), root.Schema); err != nil {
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

func (s *sources) add(ctx context.Context, name, inContext string, fetched sr.Schema) error {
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
		if contextOf(reference.Subject) == "" {
			reference.Subject = inContext + reference.Subject
		}
		// A version that was deleted softly is still needed for the values that were written with it.
		referred, err := s.client.api.SchemaByVersion(sr.WithParams(ctx, sr.ShowDeleted), reference.Subject, reference.Version)
		if err != nil {
			return fmt.Errorf("version %d of subject %q: %w", reference.Version, reference.Subject, explain(err))
		}
		if err := s.add(ctx, reference.Name, contextOf(reference.Subject), referred.Schema); err != nil {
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
		return outageError{error: fmt.Errorf("the schema registry did not answer within %v", lookupTime)}
	}
	if cause, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return outageError{error: brief(fmt.Errorf("the schema registry is not trusted: %w", cause))}
	}
	if cause, ok := errors.AsType[*net.OpError](err); ok {
		return outageError{error: fmt.Errorf("the schema registry cannot be reached: %w", cause)}
	}
	return outageError{error: errors.New("the response is not that of a schema registry; check its URL"), partial: true}
}

func explainStatus(status int) error {
	switch {
	case status == http.StatusNotFound:
		return errNoSuchSchema
	case status == http.StatusUnauthorized:
		return outageError{error: errors.New("the schema registry refuses the login (status 401); check the user and the password")}
	case status == http.StatusForbidden:
		return errSchemaDenied
	case status < http.StatusBadRequest:
		return outageError{error: fmt.Errorf("the schema registry redirects (status %d), which is not followed; give the URL that it redirects to", status)}
	case status == http.StatusInternalServerError:
		return outageError{error: errors.New("the schema registry has failed (status 500)"), partial: true}
	case status == http.StatusTooManyRequests || status > http.StatusNotImplemented:
		return outageError{error: fmt.Errorf("the schema registry is unavailable (status %d)", status)}
	}
	return fmt.Errorf("the schema registry answers with status %d", status)
}
