package main

import (
	"archive/zip"
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"errors"
	"fmt"
	"os"
	"regexp"
	"strings"
	"time"
)

// wheelPlatforms has the platform tags of each target. A static binary runs with any C library, and Go needs macOS 13.
var wheelPlatforms = map[string][]string{
	"linux/amd64":  {"manylinux2014_x86_64", "manylinux_2_17_x86_64", "musllinux_1_1_x86_64"},
	"linux/arm64":  {"manylinux2014_aarch64", "manylinux_2_17_aarch64", "musllinux_1_1_aarch64"},
	"darwin/amd64": {"macosx_13_0_x86_64"},
	"darwin/arm64": {"macosx_13_0_arm64"},
}

const wheelMetadata = `Metadata-Version: 2.4
Name: galgo
Version: %s
Summary: A server for Kafka's clients with a schema registry, and its fixture for pytest
License-Expression: %s
License-File: LICENSE
Requires-Python: >=3.15
Classifier: Framework :: Pytest
Classifier: Typing :: Typed
Description-Content-Type: text/markdown

%s`

func (t target) wheelName() string {
	return "galgo-" + pythonVersion(t.version) + "-py3-none-" + strings.Join(wheelPlatforms[t.platform()], ".") + ".whl"
}

// makeWheel makes a package for pip. The binary is its script, so the command galgo starts no Python.
func makeWheel(t target, c contents) ([]byte, error) {
	files, err := readFiles("dist/python/galgo/*.*", "galgo")
	readme, readmeErr := os.ReadFile("dist/python/README.md")
	if err != nil || readmeErr != nil {
		return nil, errors.Join(err, readmeErr)
	}
	description := "Wheel-Version: 1.0\nGenerator: galgo\nRoot-Is-Purelib: false\n"
	for _, platform := range wheelPlatforms[t.platform()] {
		description += "Tag: py3-none-" + platform + "\n"
	}
	version := pythonVersion(t.version)
	info := "galgo-" + version + ".dist-info/"
	files = append(files,
		file{path: "galgo-" + version + ".data/scripts/galgo", mode: c.binary.mode, data: c.binary.data},
		regular(info+"METADATA", fmt.Appendf(nil, wheelMetadata, version, license, readme)),
		regular(info+"WHEEL", []byte(description)),
		regular(info+"entry_points.txt", []byte("[pytest11]\ngalgo = galgo.pytest_plugin\n")),
		regular(info+"licenses/LICENSE", c.notices),
	)
	return zipOf(t.time, append(files, recordOf(info+"RECORD", files)))
}

// recordOf lists the files of a wheel with their hashes, and itself without one.
func recordOf(path string, files []file) file {
	var rows []byte
	for _, f := range files {
		sum := sha256.Sum256(f.data)
		rows = fmt.Appendf(rows, "%s,sha256=%s,%d\n", f.path, base64.RawURLEncoding.EncodeToString(sum[:]), len(f.data))
	}
	return regular(path, append(rows, path+",,\n"...))
}

var (
	preRelease   = regexp.MustCompile(`^(dev|alpha|beta|rc)(?:\.?(0|[1-9][0-9]*))?$`)
	pythonPhases = map[string]string{"dev": ".dev", "alpha": "a", "beta": "b", "rc": "rc"}
)

// pythonVersion spells a semantic version as PEP 440 does. A pre-release for which that has no word still sorts before its release.
func pythonVersion(version string) string {
	release, rest, isPreRelease := strings.Cut(version, "-")
	if !isPreRelease {
		return release
	}
	match := preRelease.FindStringSubmatch(rest)
	if match == nil {
		return release + ".dev0+" + strings.ToLower(rest)
	}
	return release + pythonPhases[match[1]] + cmp.Or(match[2], "0")
}

func zipOf(modified time.Time, files []file) ([]byte, error) {
	var b bytes.Buffer
	w := zip.NewWriter(&b)
	for _, f := range files {
		h := zip.FileHeader{Name: f.path, Method: zip.Deflate, Modified: modified}
		h.SetMode(f.mode)
		entry, err := w.CreateHeader(&h)
		if err != nil {
			return nil, err
		}
		if _, err := entry.Write(f.data); err != nil {
			return nil, err
		}
	}
	err := w.Close()
	return b.Bytes(), err
}
