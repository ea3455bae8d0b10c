package payload

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"

	"github.com/twmb/franz-go/pkg/sr"
)

// Limits of one request of a RegistryAPI.
const (
	listingMax  = 64 << 20 // bytes
	listingTime = 30 * time.Second
	listingTry  = 5 // attempts at a registry that is busy
)

// RegistryAPI reads any part of a registry, with the precautions of lookups.
type RegistryAPI struct{ api *sr.Client }

// NewRegistryAPI does not connect.
func NewRegistryAPI(r Registry) (RegistryAPI, error) {
	api, err := newSRClient(r, listingMax)
	return RegistryAPI{api}, err
}

// Get decodes the JSON at an escaped path. The status 404 is no error.
func (r RegistryAPI) Get(ctx context.Context, path string, query url.Values, into any) (found bool, _ error) {
	limited, cancel := context.WithTimeout(sr.WithParams(ctx, sr.RawParams(query)), listingTime)
	defer cancel()
	for try := 1; ; try++ {
		err := r.api.Do(limited, http.MethodGet, path, nil, into)
		switch response, responded := errors.AsType[*sr.ResponseError](err); {
		case err == nil:
			return true, nil
		case ctx.Err() != nil:
			return false, ctx.Err()
		case limited.Err() != nil:
			return false, fmt.Errorf("GET %s: the schema registry did not answer within %v", path, listingTime)
		case responded && response.StatusCode == http.StatusNotFound:
			return false, nil
		case !responded || response.StatusCode != http.StatusTooManyRequests || try == listingTry:
			return false, fmt.Errorf("GET %s: %w", path, explain(err))
		}
		select {
		case <-time.After(time.Duration(try) * time.Second):
		case <-limited.Done():
		}
	}
}
