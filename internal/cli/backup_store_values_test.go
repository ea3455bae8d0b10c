package cli

import (
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func TestMistypedSelectionsOfBackupsNameTheCause(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	r := startWithStore(t, store)
	r.all("topic create shop.orders", "backup create")
	r.expect("restore --topic shop.a --topic shop.orders --as b", ExitUsage, `twice, as "shop.a"`)
	r.expect("restore --stream a --stream shop --as b", ExitUsage, "takes one value")
	r.expect("restore resume-retention --topic shop.a --topic shop.orders", ExitUsage, "takes one value")
	r.expect("backup verify "+store+" --backup 2 --backup 1", ExitUsage, "takes one value")
	r.expect("restore --backup latest", ExitUsage, "leave --backup out")
	r.expect("backup show 1", ExitUsage, "--backup 1")
	r.expect("restore --topic orders", ExitNotFound, "STREAM.TOPIC")
	r.expect("restore --topic shop.orders --at -5m", ExitNotFound, "has no stream")
}

func TestStoreCheckFindsWhatWouldDefeatTheNextBackup(t *testing.T) {
	t.Parallel()
	store, key := t.TempDir(), filepath.Join(t.TempDir(), "key")
	r := startWithStore(t, store)
	r.all("topic create shop.orders", "backup create")
	r.must(os.WriteFile(key, []byte(strings.Repeat("A", 43)+"=\n"), 0o600))
	r.expect("store check "+store+" --set store.key_file="+key, ExitError, "is not encrypted", "galgo store init")
	if runtime.GOOS != "windows" {
		r.expect("store check "+store+" --set system.path="+t.TempDir(), ExitOK, "on the same device as the data")
	}
}

func TestCopyOfAllBackupsGoesOnPastADamagedOne(t *testing.T) {
	t.Parallel()
	store, target := t.TempDir(), t.TempDir()
	r := startWithStore(t, store)
	r.all("topic create shop.orders", "backup create", "backup create")
	indexes, _ := filepath.Glob(filepath.Join(store, "*", "indexes", "*"))
	r.must(os.WriteFile(indexes[0], []byte("damaged"), 0o600))
	r.expect("backup copy --all "+store+" "+target, ExitError, "corrupt")
	r.expect("backup verify "+target+" --backup 2", ExitOK)
}

func TestCommandsSayWhichOfSeveralSeriesTheyTake(t *testing.T) {
	r := newBackupRig(t)
	r.write(0xa, "")
	const notice = "other series"
	quiet := func(line string) {
		if got := r.expect(line, ExitOK); strings.Contains(got.stderr, notice) {
			t.Errorf("%s: %s", line, got.stderr)
		}
	}
	quiet("backup verify ./store")
	r.write(0xb, "")
	for _, line := range []string{"backup verify ./store", "backup show ./store", "backup copy ./store ./copy"} {
		r.expect(line, ExitOK, "This is backup 000000000000000b-2", notice, "000000000000000a-2")
	}
	quiet("backup verify ./store --all")
	quiet("backup show ./store --backup 000000000000000a-1")
}
