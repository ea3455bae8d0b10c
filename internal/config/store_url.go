package config

import (
	"errors"
	"io/fs"
	"net/url"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"unicode"
)

// StoreURL locates an object store. Either Dir or Bucket is set.
type StoreURL struct {
	Dir            string // absolute
	Bucket, Prefix string // Prefix has no slash at either end, and may be empty
}

// String returns the URL in the form that means the same in every working directory.
func (u StoreURL) String() string {
	if u.Dir != "" {
		return (&url.URL{Scheme: "file", Path: filepath.ToSlash(u.Dir)}).String()
	}
	return "s3://" + path.Join(u.Bucket, u.Prefix)
}

const (
	wantStoreURL      = "want s3://bucket/prefix, file:///directory, or a path that begins with / or ./"
	wantNoCredentials = "want a URL without a user and a query; set store.access_key_id and store.secret_access_key, and store.endpoint or store.region"
)

var bucketName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[A-Za-z0-9][\w.-]{1,61}[A-Za-z0-9]$`)
})

// ParseStoreURL parses s3://bucket/prefix, file:///directory, or a path that is absolute or begins with a dot. It refuses
// other paths, because "bucket/prefix" would put the backups on the local disk. Its errors never quote the text, which
// may hold credentials.
func ParseStoreURL(text string) (StoreURL, error) {
	text = strings.TrimSpace(text)
	scheme, rest, _ := strings.Cut(text, ":")
	switch scheme = strings.ToLower(scheme); {
	case strings.ContainsFunc(text, unicode.IsControl):
		return StoreURL{}, errors.New("want a URL without control characters")
	case trailingComment.MatchString(text) && !exists(text):
		return StoreURL{}, errors.New("want a URL without a trailing comment; put the comment on its own line")
	case filepath.IsAbs(text) || text == "." || text == ".." || strings.HasPrefix(text, "./") || strings.HasPrefix(text, "../"):
		dir, err := filepath.Abs(text)
		return StoreURL{Dir: dir}, err
	case scheme == "file":
		return parseFileURL(rest)
	case strings.ContainsAny(text, "@?"):
		return StoreURL{}, errors.New(wantNoCredentials)
	case scheme == "s3" && strings.HasPrefix(rest, "//"):
		return parseBucketURL(rest[len("//"):])
	case scheme == "http" || scheme == "https":
		return StoreURL{}, errors.New("want s3://bucket/prefix; the URL of the server belongs in store.endpoint")
	}
	return StoreURL{}, errors.New(wantStoreURL)
}

func parseFileURL(dir string) (StoreURL, error) {
	if rest, ok := strings.CutPrefix(dir, "//"); ok {
		dir = strings.TrimPrefix(rest, "localhost")
	}
	if !strings.HasPrefix(dir, "/") {
		return StoreURL{}, errors.New("want three slashes and the full path, as in file:///var/backups/galgo; after two slashes comes a host")
	}
	if decoded, err := url.PathUnescape(dir); err == nil {
		dir = decoded
	}
	return StoreURL{Dir: filepath.Clean(dir)}, nil
}

func parseBucketURL(text string) (StoreURL, error) {
	bucket, prefix, _ := strings.Cut(text, "/")
	prefix = strings.Trim(prefix, "/")
	switch {
	case strings.Contains(bucket, ":") || strings.HasSuffix(bucket, ".amazonaws.com"):
		return StoreURL{}, errors.New("want the bucket after s3://, not a host; the URL of the server belongs in store.endpoint")
	case !bucketName().MatchString(bucket):
		return StoreURL{}, errors.New("want a bucket of 3 to 63 letters, digits, dots and hyphens after s3://")
	case prefix == "." || prefix != "" && !fs.ValidPath(prefix) || strings.TrimSpace(prefix) != prefix:
		return StoreURL{}, errors.New("want a prefix without //, . and .., and without a blank at either end")
	}
	return StoreURL{Bucket: bucket, Prefix: prefix}, nil
}

// ResolveStoreURL expands ~ and variables if a store's URL is a path that begins with them, or is absolute.
func ResolveStoreURL(typed string, getenv func(string) string) (string, error) {
	if strings.IndexAny(strings.TrimSpace(typed), "~$/") != 0 {
		return typed, nil
	}
	return ResolvePath(typed, getenv)
}

// shownURL returns a refused URL for an error, or hides it if it may hold credentials.
func shownURL(text string) string {
	if strings.ContainsAny(text, "@?") || strings.Count(text, ":") > strings.Count(text, "://") {
		return hidden
	}
	return text
}
