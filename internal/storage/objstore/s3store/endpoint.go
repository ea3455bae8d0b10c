package s3store

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"sync"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/s3utils"
	"github.com/minio/minio-go/v7/pkg/signer"
)

// amazonHost matches the global and the ordinary regional hosts of Amazon S3. Its groups are ".dualstack" and the region.
var amazonHost = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^s3(\.dualstack)?(?:-external-1|[.-]((?:[a-z]{2}|eusc)(?:-[a-z]+)+-\d+))?\.amazonaws\.(?:com|com\.cn|eu)$`)
})

// amazonDomains has the partitions that are not under amazonaws.com, by the prefixes of their regions.
var amazonDomains = map[string]string{
	"cn-": "amazonaws.com.cn", "eusc-": "amazonaws.eu",
	"us-iso-": "c2s.ic.gov", "us-isob-": "sc2s.sgov.gov", "us-isof-": "csp.hci.ic.gov", "eu-isoe-": "cloud.adc-e.uk",
}

func amazonService(service, region string) string {
	for prefix, domain := range amazonDomains {
		if strings.HasPrefix(region, prefix) {
			return service + "." + region + "." + domain
		}
	}
	return service + "." + region + ".amazonaws.com"
}

func amazonURL(service, region string) string { return "https://" + amazonService(service, region) }

// location returns the server and the region. Amazon is no default, so that a forgotten endpoint sends nothing there.
// For the same reason only a profile that AWS_PROFILE names gives a location.
func (o *Options) location() (*url.URL, string, error) {
	endpoint := cmp.Or(o.Endpoint, o.Getenv("AWS_ENDPOINT_URL_S3"), o.Getenv("AWS_ENDPOINT_URL"))
	region := cmp.Or(o.Region, o.Getenv("AWS_REGION"), o.Getenv("AWS_DEFAULT_REGION"))
	if name := o.Getenv("AWS_PROFILE"); endpoint == "" && region == "" && name != "" {
		p, err := o.configuredProfile(name)
		if err != nil {
			return nil, "", err
		}
		endpoint, region = p["endpoint_url"], p["region"]
		o.Endpoint = endpoint // A web identity is exchanged there too.
	}
	if endpoint == "" && region == "" {
		return nil, "", errors.New("an s3:// URL needs store.endpoint, or store.region if the bucket is at Amazon; or set AWS_PROFILE to a profile in ~/.aws/config that has them")
	}
	u, err := url.Parse(cmp.Or(endpoint, amazonURL("s3", region)))
	if err != nil || u.Hostname() == "" || u.Scheme != "http" && u.Scheme != "https" || u.User != nil || strings.Trim(u.Path, "/") != "" {
		return nil, "", errors.New("store.endpoint, AWS_ENDPOINT_URL_S3, AWS_ENDPOINT_URL or the profile's endpoint_url: want a URL without a user and a path, such as https://s3.example.com:9000")
	}
	m := amazonHost().FindStringSubmatch(u.Hostname())
	if m != nil { // Only the host in the bucket's region accepts the signature.
		region = cmp.Or(region, m[2], "us-east-1")
		u.Host = strings.Replace(u.Host, m[0], amazonService("s3"+m[1], region), 1)
	}
	return u, cmp.Or(region, s3utils.GetRegionFromURL(*u), "us-east-1"), nil
}

// usesVirtualHost reports whether the bucket is named in the host, and not in the path.
func (o *Options) usesVirtualHost(endpoint *url.URL) (bool, error) {
	switch host := endpoint.Hostname(); {
	case o.Addressing == "virtual" && net.ParseIP(host) != nil:
		return false, fmt.Errorf("store.addressing is virtual, which puts the bucket before the host, but %s is an IP address; give store.endpoint a host name", host)
	case o.Addressing == "virtual" || o.Addressing == "path":
		return o.Addressing == "virtual", nil
	case amazonHost().MatchString(host) || strings.HasPrefix(host, "cos.") && strings.HasSuffix(host, ".myqcloud.com"):
		return endpoint.Scheme != "https" || !strings.Contains(o.Bucket, "."), nil // A wildcard certificate covers one label.
	}
	return s3utils.IsVirtualHostSupported(*endpoint, o.Bucket), nil
}

func (s *Store) transportTo(endpoint *url.URL) http.RoundTripper {
	// A directory bucket has a host for its zone, and other signatures.
	if !s3utils.IsAmazonEndpoint(*endpoint) || s3utils.IsS3ExpressBucket(s.bucket) {
		return s.responses
	}
	host := strings.TrimSuffix(endpoint.Host, map[string]string{"http": ":80", "https": ":443"}[endpoint.Scheme])
	if s.virtualHost {
		host = s.bucket + "." + host
	}
	return fixedHost{s, host}
}

// fixedHost sends requests to one host. The library replaces a host that looks like Amazon's with one from its table of
// regions, or else with that of us-east-1, and has no option against it.
type fixedHost struct {
	store *Store
	host  string
}

func (f fixedHost) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Host != f.host {
		c, err := f.store.credentials.GetWithContext(&credentials.CredContext{Context: req.Context()})
		if err != nil {
			return nil, err // The library's bodies need no Close.
		}
		req = req.Clone(req.Context())
		req.URL.Host, req.Host = f.host, f.host
		req.Header.Del("X-Amz-Security-Token")
		req = signer.SignV4(*req, c.AccessKeyID, c.SecretAccessKey, c.SessionToken, f.store.region)
	}
	return f.store.responses.RoundTrip(req)
}
