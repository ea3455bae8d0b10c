// Package s3store keeps objects in a bucket of Amazon S3, or of another server with its protocol. It is the only
// package that uses minio-go. It retries nothing but a request whose credentials have been replaced; see objstore.Retrying.
package s3store

import (
	"bytes"
	"cmp"
	"context"
	"crypto/md5"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path"
	"strings"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"
	"github.com/minio/minio-go/v7/pkg/encrypt"

	"galgo/internal/storage/objstore"
)

// Options are the store.* settings, which the errors name.
type Options struct {
	Bucket, Prefix   string
	Endpoint, Region string
	CAFile           string
	Addressing       string // "path" or "virtual"; otherwise the endpoint decides

	ServerSideEncryption, KMSKeyID string

	AccessKeyID, SecretAccessKey string
	CredentialsFile              string
	InstanceCredentials          bool

	// Getenv reads HOME and the AWS_ variables, which apply where the fields above are empty.
	Getenv func(string) string
	// StallTimeout ends a request of which no byte has moved for so long; 0: one minute.
	StallTimeout time.Duration
}

// Store implements objstore.Store.
type Store struct {
	core           *minio.Core
	credentials    *credentials.Credentials
	responses      *responseChecker
	bucket, prefix string
	region         string
	stallTimeout   time.Duration
	encryption     encryption
	virtualHost    bool
}

// New returns a store without making a request.
func New(o Options) (*Store, error) {
	endpoint, region, err := o.location()
	if err != nil {
		return nil, err
	}
	stallTimeout := cmp.Or(o.StallTimeout, time.Minute)
	transport, err := newTransport(o.CAFile, stallTimeout)
	if err != nil {
		return nil, err
	}
	s := &Store{credentials: o.credentials(transport, region), responses: &responseChecker{next: transport}, bucket: o.Bucket, prefix: o.Prefix, region: region, stallTimeout: stallTimeout}
	s.encryption = encryption{o.ServerSideEncryption, o.KMSKeyID}
	if s.virtualHost, err = o.usesVirtualHost(endpoint); err != nil {
		return nil, err
	}
	lookup := minio.BucketLookupPath
	if s.virtualHost {
		lookup = minio.BucketLookupDNS
	}
	// With a region the library does not ask for the bucket's. It never follows a redirect.
	s.core, err = minio.NewCore(endpoint.Host, &minio.Options{
		Creds: s.credentials, Secure: endpoint.Scheme == "https", Transport: s.transportTo(endpoint), Region: region, BucketLookup: lookup, MaxRetries: 1,
	})
	if err != nil {
		return nil, fmt.Errorf("store.endpoint: %w", err)
	}
	s.core.SetS3EnableDualstack(strings.Contains(endpoint.Host, "dualstack")) // The library turns it on by default.
	return s, nil
}

func (s *Store) String() string { return "s3://" + path.Join(s.bucket, s.prefix) }

// ClockOffset returns how far the server's clock was ahead of this machine's in the last response, to about a second.
func (s *Store) ClockOffset() (offset time.Duration, known bool) { return s.responses.clockOffset() }

func (s *Store) key(name string) string { return path.Join(s.prefix, name) }

// request calls send, and translates its error. If the server rejects the credentials, it gets them again, and repeats
// the request if they have changed.
func (s *Store) request(ctx context.Context, send func() error) error {
	var err error
	var rejected credentials.Value
	for range 2 {
		used, unavailable := s.credentials.GetWithContext(&credentials.CredContext{Context: ctx})
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case unavailable != nil:
			return unavailable
		case err != nil && used == rejected:
			return err
		}
		if err = send(); err == nil {
			return nil
		} else if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		refresh := rejectsCredentials(err)
		if err = s.translate(err, used); !refresh {
			break
		}
		s.credentials.Expire()
		rejected = used
	}
	return err
}

// Put implements objstore.Store. The signature covers the MD5 of the body, so a SHA-256 would only cost time.
func (s *Store) Put(ctx context.Context, name string, data []byte) error {
	sum := md5.Sum(data)
	err := s.request(ctx, func() error {
		body := &detachableReader{}
		body.reader.Reset(data)
		defer body.detach()
		info, err := s.core.PutObject(ctx, s.bucket, s.key(name), body, int64(len(data)), base64.StdEncoding.EncodeToString(sum[:]), "",
			minio.PutObjectOptions{DisableContentSha256: true, ServerSideEncryption: s.encryption})
		if err == nil && info.ETag == "" {
			return notS3("a write got no ETag")
		}
		return err
	})
	return ifDenied(err, "a write needs s3:PutObject, and with a KMS key kms:GenerateDataKey. If the bucket's policy demands encryption, "+
		"set store.server_side_encryption and store.kms_key_id to match it")
}

// encryption implements encrypt.ServerSide. The library's own types lack aws:kms:dsse.
type encryption struct{ algorithm, keyID string }

func (encryption) Type() encrypt.Type { return encrypt.S3 }

func (e encryption) Marshal(h http.Header) {
	if e.algorithm != "" {
		h.Set(encrypt.SseGenericHeader, e.algorithm)
	}
	if e.keyID != "" {
		h.Set(encrypt.SseKmsKeyID, e.keyID)
	}
}

// detachableReader lets Put give up the caller's buffer: net/http may still read a body after the response has arrived.
type detachableReader struct {
	mu     sync.Mutex
	reader bytes.Reader
}

func (r *detachableReader) Read(b []byte) (int, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.reader.Read(b)
}

func (r *detachableReader) detach() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.reader.Reset(nil)
}

// Get implements objstore.Store.
func (s *Store) Get(ctx context.Context, name string, limit int64) (data []byte, err error) {
	err = s.request(ctx, func() error {
		body, info, _, err := s.core.GetObject(ctx, s.bucket, s.key(name), minio.GetObjectOptions{})
		if err != nil {
			return err
		}
		defer body.Close()
		switch {
		case info.Size < 0:
			data, err = io.ReadAll(io.LimitReader(body, limit+1))
		case info.Size <= limit:
			data = make([]byte, info.Size)
			_, err = io.ReadFull(body, data)
		}
		if max(info.Size, int64(len(data))) > limit {
			return fmt.Errorf("%w: the limit is %d bytes", objstore.ErrTooLarge, limit)
		}
		return err
	})
	return data, err
}

// ReadAt implements objstore.Store.
func (s *Store) ReadAt(ctx context.Context, name string, offset int64, into ...[]byte) error {
	var options minio.GetObjectOptions
	end := offset + int64(objstore.TotalLen(into))
	if end == offset {
		return nil
	} else if offset < 0 || options.SetRange(offset, end-1) != nil {
		return fmt.Errorf("%w: no object has a byte %d", objstore.ErrNotFound, offset)
	}
	return s.request(ctx, func() error {
		body, info, header, err := s.core.GetObject(ctx, s.bucket, s.key(name), options)
		if err != nil {
			return err
		}
		defer body.Close()
		first, last := int64(0), info.Size-1 // A server may ignore the range, and send the whole object.
		_, _ = fmt.Sscanf(header.Get("Content-Range"), "bytes %d-%d/", &first, &last)
		switch {
		case first != offset:
			return fmt.Errorf("%w: it ignores ranges: it sent the bytes from %d on, not from %d", objstore.ErrRefused, first, offset)
		case last >= -1 && last < end-1:
			return fmt.Errorf("%w: it has %d bytes, and so no %d at byte %d", objstore.ErrNotFound, last+1, end-offset, offset)
		}
		return objstore.Fill(body, into)
	})
}

// Delete implements objstore.Store.
func (s *Store) Delete(ctx context.Context, name string) error {
	err := s.request(ctx, func() error { return s.core.RemoveObject(ctx, s.bucket, s.key(name), minio.RemoveObjectOptions{}) })
	if errors.Is(err, objstore.ErrNotFound) {
		return nil
	}
	return ifDenied(err, "a deletion needs s3:DeleteObject, and no policy or lock of the bucket may forbid it")
}
