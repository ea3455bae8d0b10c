// Package extras has the parts of a node that take longest to compile: S3, MCP and the client of mirrors. Package node does not import them, so
// that a test which runs a node does without.
package extras

import (
	"os"

	"galgo/internal/config"
	"galgo/internal/mirror/kafkasource"
	"galgo/internal/node"
	"galgo/internal/protocol/httpapi/mcp"
	"galgo/internal/storage/objstore"
	"galgo/internal/storage/objstore/s3store"
)

// All returns every one.
func All() node.Extras {
	return node.Extras{OpenS3: openS3, OpenSource: kafkasource.Open, Routes: mcp.Routes}
}

func openS3(c config.Store, bucket, prefix string) (objstore.Store, error) {
	store, err := s3store.New(s3store.Options{
		Bucket: bucket, Prefix: prefix, Endpoint: c.Endpoint, Region: c.Region, CAFile: c.CAFile,
		AccessKeyID: c.AccessKeyID, SecretAccessKey: c.SecretAccessKey, CredentialsFile: c.CredentialsFile,
		Addressing: c.Addressing, ServerSideEncryption: c.ServerSideEncryption, KMSKeyID: c.KMSKeyID,
		InstanceCredentials: c.InstanceCredentials, Getenv: os.Getenv,
	})
	if err != nil {
		return nil, err
	}
	return store, nil
}
