package main

import (
	"encoding/pem"
	"fmt"
	"io/fs"
	"os"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"golang.org/x/crypto/x509roots/fallback/bundle"
)

// Users' manifests and volumes depend on these values.
const (
	imageUser   = 65532
	imageBinary = "/usr/bin/galgo"
	imageData   = "/var/lib/galgo"
	imageConfig = "/etc/galgo/galgo.toml"
)

// makeImage makes a container image of one layer, without a base.
func makeImage(t target, c contents) ([]byte, error) {
	defaults, err := os.ReadFile("dist/image/galgo.toml")
	if err != nil {
		return nil, err
	}
	root := append(prefixed("usr", c.binary, regular(noticesPath, c.notices)),
		regular(imageConfig[1:], defaults),
		regular("etc/passwd", fmt.Appendf(nil, "root:x:0:0::/:/sbin/nologin\ngalgo:x:%[1]d:%[1]d::%s:/sbin/nologin\n", imageUser, imageData)),
		regular("etc/group", fmt.Appendf(nil, "root:x:0:\ngalgo:x:%d:\n", imageUser)),
		regular("etc/ssl/certs/ca-certificates.crt", rootCertificates()),
		file{path: "tmp", mode: fs.ModeDir | fs.ModeSticky | 0o777},
		// A new volume takes its owner and mode from this directory.
		file{path: imageData[1:], mode: fs.ModeDir | 0o700, owner: imageUser},
	)
	layer, err := tarOf(t.time, append(directories(root), root...))
	if err != nil {
		return nil, err
	}
	return imageArchive(t, containerConfig(t), layer)
}

func containerConfig(t target) v1.Config {
	return v1.Config{
		Entrypoint: []string{imageBinary},
		Cmd:        []string{"server"},
		// The user is numeric, because Kubernetes cannot check runAsNonRoot against a name.
		User: fmt.Sprintf("%[1]d:%[1]d", imageUser),
		// The token of galgo login stays out of the volume, and can be written with a read-only root.
		Env:     []string{"PATH=/usr/bin", "GALGO_CONFIG_PATH=" + imageConfig, "GALGO_HOME=/dev/shm/galgo", "GALGO_DEV_CONTAINER=true"},
		Volumes: map[string]struct{}{imageData: {}},
		// With a mounted configuration that has no system.path, the data still go to the volume.
		WorkingDir:   imageData,
		ExposedPorts: map[string]struct{}{"8090/tcp": {}, "8092/tcp": {}, "8080/udp": {}, "3000/tcp": {}, "9092/tcp": {}, "8081/tcp": {}},
		Healthcheck: &v1.HealthConfig{
			Test:     []string{"CMD", imageBinary, "health"},
			Interval: 10 * time.Second, Timeout: 10 * time.Second, Retries: 3,
			StartPeriod: 5 * time.Minute, // recovery can be slow; the first successful check ends this period
		},
		Labels: map[string]string{
			"org.opencontainers.image.title":       "galgo",
			"org.opencontainers.image.description": summary,
			"org.opencontainers.image.version":     t.version,
			"org.opencontainers.image.revision":    t.commit,
			"org.opencontainers.image.licenses":    license,
		},
	}
}

// rootCertificates returns the public certificate authorities as PEM. It leaves out those that are trusted only
// under a condition, which the format cannot express.
func rootCertificates() []byte {
	text := []byte("# The roots of Mozilla's NSS (MPL-2.0), from golang.org/x/crypto/x509roots.\n")
	for root := range bundle.Roots() {
		if root.Constraint == nil {
			text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})...)
		}
	}
	return text
}
