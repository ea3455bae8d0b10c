package packages

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// isolateGit keeps git from the user's settings and from all but local repositories.
func isolateGit(t *testing.T) {
	config := filepath.Join(t.TempDir(), "gitconfig")
	write(t, config, "[user]\nname = test\nemail = test\n[protocol]\nallow = never\n[protocol \"file\"]\nallow = always\n")
	t.Setenv("GIT_CONFIG_GLOBAL", config)
	t.Setenv("GIT_CONFIG_NOSYSTEM", "1")
}

// publish commits a tree to git.example.com/team/galgo.git, and enters a new module. It returns the git command for that
// repository.
func publish(t *testing.T, tree string) (git []string) {
	isolateGit(t)
	host := t.TempDir()
	repository := filepath.Join(host, "team/galgo.git")
	run(t, "git", "init", "--bare", "--initial-branch=main", repository)
	git = []string{"git", "-C", tree, "--git-dir", repository, "--work-tree", "."}
	run(t, append(git, "add", "--all")...)
	run(t, append(git, "commit", "-m", "galgo")...)
	run(t, "git", "config", "--global", "url.file://"+host+"/.insteadOf", "https://git.example.com/")

	// The user's module cache serves the dependencies, and gets no entry for this repository.
	env := strings.Split(run(t, "go", "env", "GOMODCACHE", "GOPROXY"), "\n")
	t.Setenv("GOPROXY", "file://"+env[0]+"/cache/download,"+env[1])
	t.Setenv("GOMODCACHE", t.TempDir())
	t.Setenv("GOFLAGS", os.Getenv("GOFLAGS")+" -modcacherw")

	t.Chdir(t.TempDir())
	run(t, "go", "mod", "init", "shop")
	return git
}

func TestClientFromAFork(t *testing.T) {
	need(t, "git")
	rename, get := documented(t, "docs/guides/go-client.md", "tools/module-path"), documented(t, "docs/guides/go-client.md", "go get")
	fork := t.TempDir()
	run(t, "sh", "-ec", `cd "$1"; tar -c --exclude=./.git --exclude=./bin --exclude=node_modules . | tar -x -C "$2"; cd "$2"; `+rename+rename, "sh", inRepository(t, "."), fork)
	run(t, "go", "-C", fork, "list", "-test", "-deps", "./...")
	run(t, "go", "-C", filepath.Join(fork, "bench"), "list", "-deps", "./...")

	publish(t, fork)
	t.Setenv("GOBIN", t.TempDir())
	write(t, "worker_test.go", read(t, filepath.Join(fork, "client/example_worker_test.go")))
	out := run(t, "sh", "-ec", get+`go mod tidy; go test -vet=off -v; "$GOBIN/galgo" version`)
	contains(t, out, "--- PASS: TestWorkerBillsAnOrder ", "--- PASS: Example_worker ", "\ngalgo ")
	if mod := read(t, "go.mod"); strings.Contains(mod, "replace") {
		t.Errorf("the program needs a replacement:\n%s", mod)
	}
}

func TestClientFromAnotherModule(t *testing.T) {
	need(t, "git")
	lines := documented(t, "docs/guides/go-client.md", "REPOSITORY=") + documented(t, "docs/guides/go-client.md", "go mod edit")
	examples := read(t, inRepository(t, "client/example_test.go"))
	git := publish(t, inRepository(t, "."))
	write(t, "example_test.go", examples)
	run(t, "sh", "-ec", lines)
	contains(t, read(t, "go.mod"), "replace galgo => git.example.com/team/galgo.git v0.0.0-")
	contains(t, run(t, "go", "test", "-vet=off", "-v", "-run", "^Example$"), "--- PASS: Example ")

	run(t, append(git, "commit", "--allow-empty", "-m", "later")...)
	run(t, "sh", "-ec", lines)
	contains(t, read(t, "go.mod"), run(t, append(git, "rev-parse", "main")...)[:12])
}
