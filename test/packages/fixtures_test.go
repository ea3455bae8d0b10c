package packages

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"
)

const testsPage = "docs/start/tests.md"

// project is an empty directory outside the checkout, in which a developer without Go works.
type project struct {
	t        *testing.T
	dir, tmp string
	path     string
}

// newProject puts the programs, and a few of the shell, on a PATH of their own.
func newProject(t *testing.T, programs ...string) *project {
	need(t, programs...)
	t.Parallel()
	p := &project{t: t, dir: t.TempDir(), tmp: t.TempDir(), path: t.TempDir()}
	for _, name := range append(programs, "sh", "ls", "env") {
		program, err := exec.LookPath(name)
		check(t, err)
		check(t, os.Symlink(program, filepath.Join(p.path, name)))
	}
	return p
}

func (p *project) command(script string) []string {
	return []string{"env", "PATH=" + p.dir + "/venv/bin:" + p.path, "TMPDIR=" + p.tmp, "PACKAGES=" + inRepository(p.t, "bin/packages"),
		"sh", "-ec", `cd "$0"; ` + script, p.dir}
}

func (p *project) sh(script string) string {
	p.t.Helper()
	return run(p.t, p.command(script)...)
}

func (p *project) write(name, text string) { write(p.t, filepath.Join(p.dir, name), text) }

// example returns the page's block in a language.
func (p *project) example(language string) string {
	block := regexp.MustCompile("(?s)```" + language + "\n(.*?)```").FindStringSubmatch(read(p.t, inRepository(p.t, testsPage)))
	if block == nil {
		p.t.Fatalf("%s has no example in %s", testsPage, language)
	}
	return block[1]
}

// leftovers returns the directories of servers. One removes them last, when it has closed its ports.
func (p *project) leftovers() []string {
	dirs, err := filepath.Glob(filepath.Join(p.tmp, "galgo-*"))
	check(p.t, err)
	return dirs
}

// passes runs a script of tests, which must have removed its servers when it ends.
func (p *project) passes(script, summary string) {
	p.t.Helper()
	contains(p.t, p.sh("exec 2>&1; "+script), summary)
	if left := p.leftovers(); len(left) > 0 {
		p.t.Errorf("%s has left %v", script, left)
	}
}

// cleansUpAfterKill runs a program until it prints "serving at URL", and kills it with SIGKILL.
func (p *project) cleansUpAfterKill(program string) {
	p.t.Helper()
	args := p.command("exec " + program)
	cmd := exec.CommandContext(p.t.Context(), args[0], args[1:]...)
	out, err := cmd.StdoutPipe()
	check(p.t, err)
	check(p.t, cmd.Start())
	var url string
	for lines := bufio.NewScanner(out); url == "" && lines.Scan(); {
		_, url, _ = strings.Cut(lines.Text(), "serving at ")
	}
	response, err := http.Get(url)
	check(p.t, err)
	response.Body.Close()
	if len(p.leftovers()) == 0 {
		p.t.Fatalf("the server of %s has no directory in %s", program, p.tmp)
	}
	check(p.t, cmd.Process.Kill())
	cmd.Wait()
	for deadline := time.Now().Add(hangTimeout); len(p.leftovers()) > 0; time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			p.t.Fatalf("the killed %s has left %v", program, p.leftovers())
		}
	}
}

func newPythonProject(t *testing.T) *project {
	need(t, "python3")
	p := newProject(t)
	run(t, "python3", "-m", "venv", filepath.Join(p.dir, "venv"))
	return p
}

func TestFixtureForPytest(t *testing.T) {
	p := newPythonProject(t)
	p.sh(documented(t, testsPage, "--find-links"))
	contains(t, p.sh("galgo version"), "galgo "+version)
	contains(t, p.sh("python -m galgo version"), "galgo "+version)
	p.sh("pip install pytest==9.2.0 pytest-xdist==3.9.0 'confluent-kafka[avro]==2.16.2'")
	p.write("test_order.py", p.example("python"))
	p.passes("pytest test_order.py", "1 passed")

	// Both workers create the topic, which only works if each has its own server.
	p.write("pytest.ini", "[pytest]\ngalgo_args = --topic shop.made:3\n")
	p.write("test_own.py", `import subprocess, galgo, pytest
def test_own(galgo_server):
    subprocess.run("galgo topic create shop.mine && galgo topic get shop.made", shell=True, check=True)
def test_bad_flag():
    with pytest.raises(galgo.ServerError, match="--nonsense did not start"), galgo.start("--nonsense"):
        pass
`)
	p.passes("pytest -n 2 --dist each test_own.py", "4 passed")

	p.write("test_hang.py", `import time
def test_hang(galgo_server):
    print("serving at", galgo_server.schema_registry_url, flush=True)
    time.sleep(600)
`)
	p.cleansUpAfterKill("pytest -s test_hang.py")
}

func TestFixtureFromAGitURL(t *testing.T) {
	need(t, "git", "make")
	p := newPythonProject(t)
	repository := t.TempDir()
	run(t, "sh", "-ec", `cd "$1"; git init -q --bare "$2"; export GIT_DIR="$2" GIT_WORK_TREE=.
		git add --all; git -c user.name=test -c user.email=test commit -qm galgo`, "sh", inRepository(t, "."), repository)
	p.path = os.Getenv("PATH")
	p.sh("unset MAKEFLAGS; REPOSITORY=file://" + repository + "; " + documented(t, testsPage, "subdirectory"))
	contains(t, p.sh(`python -c 'import galgo
with galgo.start() as server: print(server.bootstrap_servers)'`), "127.0.0.1:")
}

func TestFixtureForVitestAndJest(t *testing.T) {
	p := newProject(t, "node", "npm", "npx")
	p.write("package.json", "{}")
	p.sh(strings.ReplaceAll(documented(t, testsPage, "npm install"), "linux", runtime.GOOS))
	contains(t, p.sh("npx --no galgo version"), "galgo "+version)
	p.sh("npm install --save-dev --ignore-scripts vitest@5.1.2 jest@30.5.2 kafkajs@2.2.4 @kafkajs/confluent-schema-registry@4.1.0")

	example := p.example("js")
	p.write("vitest.config.mjs", "export default { test: { globalSetup: 'galgo/setup' } };")
	p.write("order.test.mjs", example)
	p.write("jest.config.js", "module.exports = { globalSetup: 'galgo/setup', globalTeardown: 'galgo/teardown' };")
	example = regexp.MustCompile(`import .* from 'vitest';`).ReplaceAllString(example, "")
	p.write("order.spec.js", regexp.MustCompile(`import (.*) from (.*);`).ReplaceAllString(example, "const $1 = require($2);"))
	p.passes("npx --no vitest run order.test & npx --no jest order.spec; wait $!", "1 passed")

	const hang = `test('hang', () => {
  process.stdout.write('serving at ' + addresses().schemaRegistryUrl + '\n');
  return new Promise(() => {});
}, 600_000);`
	p.write("hang.test.mjs", "import { test } from 'vitest'; import { addresses } from 'galgo';\n"+hang)
	p.write("hang.spec.js", "const { addresses } = require('galgo');\n"+hang)
	p.cleansUpAfterKill("node_modules/.bin/vitest run --pool threads hang.test")
	p.cleansUpAfterKill("node_modules/.bin/jest --runInBand hang.spec")

	_, err := try(p.command(`node -e "require('galgo').start('--nonsense')"`)...)
	contains(t, fmt.Sprint(err), "--nonsense did not start")
	_, err = try(p.command(`node -e "require('galgo').addresses()"`)...)
	contains(t, fmt.Sprint(err), "set globalSetup")
}

// Once it is published, the package galgo must bring that of this platform.
func TestFixtureFromARegistry(t *testing.T) {
	p := newProject(t, "node", "npm", "npx")
	files, err := filepath.Glob(inRepository(t, "bin/packages/*.npm.tgz"))
	check(t, err)
	routes := http.NewServeMux()
	registry := httptest.NewServer(routes)
	defer registry.Close()
	for _, file := range files {
		var manifest map[string]any
		check(t, json.Unmarshal([]byte(run(t, "tar", "-xzOf", file, "package/package.json")), &manifest))
		tarball := "/-/" + filepath.Base(file)
		manifest["dist"] = map[string]string{"tarball": registry.URL + tarball}
		document := map[string]any{"name": manifest["name"], "dist-tags": map[string]string{"latest": version}, "versions": map[string]any{version: manifest}}
		routes.HandleFunc(tarball, func(w http.ResponseWriter, r *http.Request) { http.ServeFile(w, r, file) })
		routes.HandleFunc("/"+strings.ReplaceAll(manifest["name"].(string), "/", "%2f"), func(w http.ResponseWriter, _ *http.Request) {
			json.NewEncoder(w).Encode(document)
		})
	}
	p.write("package.json", "{}")
	p.sh("npm install --no-audit --cache cache --registry " + registry.URL + " galgo")
	contains(t, p.sh("npx --no galgo version"), "galgo "+version)
	if platforms := strings.Fields(p.sh("ls node_modules/@galgo")); len(platforms) != 1 {
		t.Errorf("npm has installed the platforms %v, want one", platforms)
	}
}
