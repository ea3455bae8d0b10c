package packages

import (
	"fmt"
	"path/filepath"
	"runtime"
	"testing"
)

// inEmptyModule changes to a directory with the Makefile and little else.
func inEmptyModule(t *testing.T) {
	need(t, "make", "git")
	makefile := read(t, inRepository(t, "Makefile"))
	t.Chdir(t.TempDir())
	t.Setenv("MAKEFLAGS", "") // has the variables that make test-packages was given
	t.Setenv("GOTOOLCHAIN", "local")
	write(t, "Makefile", makefile)
	write(t, "go.mod", "module galgo\n\ngo 1.27.0\n\ntoolchain go1.27.99\n")
	write(t, "internal/cli/run.go", "package cli\n\nvar Version = \"0.3.0-dev\"\n")
}

func TestOutdatedNamesANewerPatchOfGo(t *testing.T) {
	inEmptyModule(t)
	proxy := t.TempDir()
	t.Setenv("GOPROXY", "file://"+proxy)
	t.Setenv("GOMODCACHE", t.TempDir())
	list := ""
	publish := func(release string) {
		dir := filepath.Join(proxy, "golang.org/toolchain/@v")
		for _, port := range []string{"linux-amd64", runtime.GOOS + "-" + runtime.GOARCH} {
			name := "v0.0.1-go" + release + "." + port
			list += name + "\n"
			write(t, filepath.Join(dir, name+".info"), `{"Version":"`+name+`"}`)
		}
		write(t, filepath.Join(dir, "list"), list)
	}
	publish("1.27.99") // later than the Go that runs this, which counts as published
	publish("1.28.1")
	run(t, "make", "outdated")
	publish("1.27.100")
	_, err := try("make", "outdated")
	contains(t, fmt.Sprint(err), "toolchain go1.27.99, newest patch go1.27.100")
}

func TestVersionFollowsGit(t *testing.T) {
	inEmptyModule(t)
	isolateGit(t)
	stamps := func(version, commit string) {
		t.Helper()
		contains(t, run(t, "make", "-n", "build"), "Version="+version+" ", "Commit="+commit+"'")
	}
	stamps("0.3.0-dev", "")

	t.Setenv("GIT_COMMITTER_DATE", "2026-03-04T05:06:07+02:00")
	head := run(t, "sh", "-ec", "git init -q; git add .; git commit -qm first; printf %s $(git rev-parse HEAD)")
	stamps("0.3.0-dev.20260304030607", head)
	run(t, "git", "tag", "v0.3.0")
	stamps("0.3.0", head)
	write(t, "go.mod", read(t, "go.mod")+"\n")
	stamps("0.3.0-dev.20260304030607", head+"-dirty")

	_, err := try("make", "packages", "VERSION=1.0")
	contains(t, fmt.Sprint(err), `cannot have the version "1.0"`)
}
