package main

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
)

// imageArchive writes an image as docker save does: an OCI layout, and a manifest.json that names
// the same blobs for tools that read Docker's older format. go-containerregistry writes only one
// or the other.
func imageArchive(t target, container v1.Config, layerTar []byte) ([]byte, error) {
	var l layout
	created := v1.Time{Time: t.time}
	layer := l.addBlob(types.OCILayer, gzipped(layerTar))
	config := l.addBlob(types.OCIConfigJSON, l.encode(v1.ConfigFile{
		OS: "linux", Architecture: t.arch, Created: created, Config: container,
		RootFS:  v1.RootFS{Type: "layers", DiffIDs: []v1.Hash{digest(layerTar)}},
		History: []v1.History{{Created: created, CreatedBy: "make packages"}},
	}))
	manifest := l.addBlob(types.OCIManifestSchema1, l.encode(v1.Manifest{
		SchemaVersion: 2, MediaType: types.OCIManifestSchema1, Config: config, Layers: []v1.Descriptor{layer},
	}))
	manifest.Platform = &v1.Platform{OS: "linux", Architecture: t.arch}

	index := v1.IndexManifest{SchemaVersion: 2, MediaType: types.OCIImageIndex}
	docker := tarball.Descriptor{Config: blobPath(config), Layers: []string{blobPath(layer)}}
	for _, tag := range []string{t.version, "latest"} {
		// containerd knows the image "galgo" only by its long name.
		manifest.Annotations = map[string]string{
			"org.opencontainers.image.ref.name": tag, "io.containerd.image.name": "docker.io/library/galgo:" + tag,
		}
		index.Manifests = append(index.Manifests, manifest)
		docker.RepoTags = append(docker.RepoTags, "galgo:"+tag)
	}
	files := append(l.blobs,
		regular("oci-layout", []byte(`{"imageLayoutVersion":"1.0.0"}`)),
		regular("index.json", l.encode(index)),
		regular("manifest.json", l.encode(tarball.Manifest{docker})),
	)
	if l.err != nil {
		return nil, l.err
	}
	return tarOf(t.time, append(directories(files), files...))
}

// layout collects the blobs of an image, and the errors of encoding them.
type layout struct {
	blobs []file
	err   error
}

func (l *layout) encode(v any) []byte {
	data, err := json.Marshal(v)
	l.err = errors.Join(l.err, err)
	return data
}

func (l *layout) addBlob(mediaType types.MediaType, data []byte) v1.Descriptor {
	d := v1.Descriptor{MediaType: mediaType, Size: int64(len(data)), Digest: digest(data)}
	l.blobs = append(l.blobs, regular(blobPath(d), data))
	return d
}

func blobPath(d v1.Descriptor) string { return "blobs/" + d.Digest.Algorithm + "/" + d.Digest.Hex }

func digest(data []byte) v1.Hash {
	return v1.Hash{Algorithm: "sha256", Hex: fmt.Sprintf("%x", sha256.Sum256(data))}
}
