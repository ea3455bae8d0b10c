package packages

import (
	"crypto/sha256"
	"debug/buildinfo"
	"debug/elf"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// machines has each GOARCH as rpm and qemu name it, and as ELF does.
var machines = map[string]struct {
	name string
	elf  elf.Machine
}{"amd64": {"x86_64", elf.EM_X86_64}, "arm64": {"aarch64", elf.EM_AARCH64}}

// forArches runs a test for each architecture that make test-packages built.
func forArches(t *testing.T, test func(t *testing.T, arch string)) {
	need(t)
	arches := strings.Fields(os.Getenv("TEST_ARCHES"))
	if len(arches) == 0 {
		t.Fatal("TEST_ARCHES names no architecture")
	}
	for _, arch := range arches {
		t.Run(arch, func(t *testing.T) {
			_, err := os.Stat(built(t, arch, ""))
			check(t, err)
			test(t, arch)
		})
	}
}

func TestChecksums(t *testing.T) {
	need(t, "sha256sum")
	t.Chdir(inRepository(t, "bin/packages"))
	verified := run(t, "sha256sum", "--strict", "-c", "SHA256SUMS")
	files, err := os.ReadDir(".")
	check(t, err)
	for _, f := range files {
		if f.Name() != "SHA256SUMS" {
			contains(t, verified, f.Name()+": ")
		}
	}
}

func TestBinaryIsStatic(t *testing.T) {
	forArches(t, func(t *testing.T, arch string) {
		f, err := elf.Open(built(t, arch, ""))
		check(t, err)
		defer f.Close()
		dynamic := slices.ContainsFunc(f.Progs, func(p *elf.Prog) bool { return p.Type == elf.PT_INTERP || p.Type == elf.PT_DYNAMIC })
		if dynamic || f.Machine != machines[arch].elf {
			t.Errorf("machine %v, dynamic %v", f.Machine, dynamic)
		}
	})
}

func TestSBOMAndLicencesCoverTheBinary(t *testing.T) {
	forArches(t, func(t *testing.T, arch string) {
		dir := t.TempDir()
		run(t, "tar", "-xzf", built(t, arch, ".tar.gz"), "-C", dir, "--strip-components=1")
		binary := filepath.Join(dir, "bin/galgo")
		info, err := buildinfo.ReadFile(binary)
		check(t, err)
		contains(t, read(t, inRepository(t, "go.mod")), "\ntoolchain "+info.GoVersion+"\n")

		sbom, notices := read(t, built(t, arch, ".cdx.json")), read(t, filepath.Join(dir, "share/doc/galgo/copyright"))
		contains(t, sbom, "pkg:npm/preact@", "pkg:golang/galgo@v"+version, "pkg:golang/std@"+info.GoVersion, fmt.Sprintf("%x", sha256.Sum256([]byte(read(t, binary)))))
		contains(t, notices, read(t, inRepository(t, "LICENSE")), "==== the standard library of Go", "preact", "msgpack")
		for _, m := range info.Deps {
			contains(t, strings.ToLower(sbom), strings.ToLower("pkg:golang/"+m.Path+"@"+m.Version))
			contains(t, notices, "==== "+m.Path+" "+m.Version)
		}
	})
}

// A tilde sorts a version such as 1.0.0-rc.1 before its release.
func TestVersionAndArchitectureOfPackages(t *testing.T) {
	d := bootDebian(t)
	sorted := strings.Replace(version, "-", "~", 1)
	forArches(t, func(t *testing.T, arch string) {
		file := "bin/packages/" + filepath.Base(built(t, arch, ""))
		contains(t, run(t, d.command("dpkg-deb", "--show", "--showformat=${Version} ${Architecture}", file+".deb")...), sorted+" "+arch)
		contains(t, run(t, d.command("rpm", "-qp", file+".rpm")...), "galgo-"+sorted+"-1."+machines[arch].name)
	})
}
