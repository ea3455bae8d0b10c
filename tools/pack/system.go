package main

import (
	"bytes"
	"errors"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/goreleaser/nfpm/v2"
	"github.com/goreleaser/nfpm/v2/deb"
	"github.com/goreleaser/nfpm/v2/files"
	"github.com/goreleaser/nfpm/v2/rpm"
)

const description = summary + `
galgo has partitioned topics, consumer groups and job queues, on one node or
replicated on many. Unmodified clients of Apache Kafka and Apache Iggy, and
plain HTTP, all work on the same topics.
This package has the server, its command line and a unit for systemd.`

func makeDeb(t target, c contents) ([]byte, error) {
	info := packageInfo(t)
	info.Section, info.Priority, info.Depends = "net", "optional", []string{"passwd"}
	return systemPackage(deb.Default, info, c.below("usr", packagedUnit(c.unit),
		regular(noticesPath, c.notices), regular("share/zsh/vendor-completions/_galgo", c.zsh)))
}

func makeRPM(t target, c contents) ([]byte, error) {
	info := packageInfo(t)
	info.License, info.RPM.BuildHost = license, "localhost"
	// On SUSE the package that provides useradd has another name, so require the file instead.
	info.RPM.Requires.Post = []string{"/usr/sbin/useradd", "coreutils", "grep"}
	return systemPackage(rpm.DefaultRPM, info, c.below("usr", packagedUnit(c.unit),
		regular("share/licenses/galgo/copyright", c.notices), regular(zshPath, c.zsh)))
}

func packageInfo(t target) *nfpm.Info {
	return nfpm.WithDefaults(&nfpm.Info{
		Name: "galgo", Arch: t.arch, Version: t.version, Maintainer: t.maintainer, Description: description, MTime: t.time,
	})
}

// packagedUnit derives the systemd unit of a package from the unit for a manual installation,
// and replaces its opening comment.
func packagedUnit(unit []byte) file {
	_, settings, _ := strings.Cut(string(unit), "\n[Unit]\n")
	return regular("lib/systemd/system/galgo.service", []byte(
		"# An upgrade replaces this file. Change settings with: systemctl edit galgo\n\n"+
			"[Unit]\nDocumentation=man:galgo-server(1)\n"+strings.ReplaceAll(settings, "/usr/local/bin/", "/usr/bin/")))
}

// systemPackage builds a package with nfpm, which can read the files and scripts only from disk.
func systemPackage(packager nfpm.Packager, info *nfpm.Info, payload []file) ([]byte, error) {
	stage, err := os.MkdirTemp("", "galgo-pack")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(stage)
	if err := errors.Join(stageFiles(stage, info, payload), stageScripts(stage, &info.Scripts)); err != nil {
		return nil, err
	}
	var b bytes.Buffer
	err = packager.Package(info, &b)
	return b.Bytes(), err
}

func stageFiles(stage string, info *nfpm.Info, payload []file) error {
	// rpm removes only the directories that a package lists.
	for _, dir := range directories(payload) {
		if slices.Contains(strings.Split(dir.path, "/"), "galgo") {
			info.Contents = append(info.Contents, &files.Content{Destination: path.Join("/", dir.path), Type: files.TypeDir})
		}
	}
	for i, f := range payload {
		source := filepath.Join(stage, strconv.Itoa(i))
		if err := os.WriteFile(source, f.data, f.mode); err != nil {
			return err
		}
		info.Contents = append(info.Contents, &files.Content{
			Source: source, Destination: path.Join("/", f.path), FileInfo: &files.ContentFileInfo{Mode: f.mode, MTime: info.MTime},
		})
	}
	return nil
}

func stageScripts(stage string, scripts *nfpm.Scripts) error {
	common, err := os.ReadFile("dist/package/common.sh")
	if err != nil {
		return err
	}
	for name, staged := range map[string]*string{
		"postinstall.sh": &scripts.PostInstall, "preremove.sh": &scripts.PreRemove, "postremove.sh": &scripts.PostRemove,
	} {
		script, err := os.ReadFile(filepath.Join("dist/package", name))
		if err != nil {
			return err
		}
		*staged = filepath.Join(stage, name)
		if err := os.WriteFile(*staged, slices.Concat(common, script), 0o755); err != nil {
			return err
		}
	}
	return nil
}
