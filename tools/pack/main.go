// Command pack turns galgo's binaries into archives, deb and rpm packages, container images and
// SBOMs, and writes their checksums. make packages runs it, with the architectures as arguments.
// The same inputs give the same bytes.
package main

import (
	"bytes"
	"crypto/sha256"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"golang.org/x/sync/errgroup"
)

const (
	summary = "message-streaming server"
	license = "Apache-2.0"
)

// release holds the inputs that the packages of all architectures share.
type release struct {
	version, commit, maintainer string
	time                        time.Time
	dir                         string // holds the binaries and receives the packages
	manualDir                   string // written by internal/cli/manual
}

// target is a release for one architecture.
type target struct {
	release
	arch string // as GOARCH
}

// name is the name of the binary, and the start of the names of its packages.
func (t target) name() string { return "galgo_" + t.version + "_linux_" + t.arch }

func (t target) binaryPath() string { return filepath.Join(t.dir, t.name()) }

// formats maps the suffix of a file name to the function that builds that package.
var formats = map[string]func(target, contents) ([]byte, error){
	".tar.gz":    makeArchive,
	".deb":       makeDeb,
	".rpm":       makeRPM,
	".image.tar": makeImage,
	".cdx.json":  makeSBOM,
}

func main() {
	var r release
	flag.StringVar(&r.version, "version", "", "semantic version, without v")
	flag.StringVar(&r.commit, "commit", "", "commit of the binaries")
	flag.StringVar(&r.maintainer, "maintainer", "", "maintainer of the deb and the rpm")
	flag.StringVar(&r.dir, "dir", "", "directory of the binaries and the packages")
	flag.StringVar(&r.manualDir, "manual", "", "directory of the manual pages and completion scripts")
	root := flag.String("root", ".", "root of the repository; the other paths are relative to it")
	seconds := flag.Int64("time", 0, "time of all files, in seconds since 1970")
	flag.Parse()
	r.time = time.Unix(*seconds, 0).UTC()
	if err := r.pack(*root, flag.Args()); err != nil {
		fmt.Fprintln(os.Stderr, "pack:", err)
		os.Exit(1)
	}
}

func (r release) pack(root string, arches []string) error {
	if err := os.Chdir(root); err != nil {
		return err
	}
	var group errgroup.Group
	for _, arch := range arches {
		group.Go(target{r, arch}.writePackages)
	}
	if err := group.Wait(); err != nil {
		return err
	}
	return writeChecksums(r.dir)
}

func (t target) writePackages() error {
	c, err := readContents(t)
	if err != nil {
		return err
	}
	for suffix, build := range formats {
		data, err := build(t, c)
		if err != nil {
			return fmt.Errorf("making %s: %w", t.name()+suffix, err)
		}
		if err := os.WriteFile(t.binaryPath()+suffix, data, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// writeChecksums lists the files of dir in the format of sha256sum.
func writeChecksums(dir string) error {
	files, err := readFiles(filepath.Join(dir, "galgo_*"), "")
	if err != nil {
		return err
	}
	var sums bytes.Buffer
	for _, f := range files {
		fmt.Fprintf(&sums, "%x  %s\n", sha256.Sum256(f.data), f.path)
	}
	return os.WriteFile(filepath.Join(dir, "SHA256SUMS"), sums.Bytes(), 0o644)
}
