package node

import (
	"encoding/base64"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"galgo/internal/config"
	"galgo/internal/storage/cipher"
)

func keyText(fill byte) string {
	return base64.StdEncoding.EncodeToString([]byte(strings.Repeat(string(rune(fill)), cipher.KeySize)))
}

func keyID(t *testing.T, fill byte) cipher.ID {
	t.Helper()
	k, err := cipher.ParseKey(keyText(fill))
	if err != nil {
		t.Fatal(err)
	}
	return k.ID()
}

// Encryption keys come from the configuration or from a file. The first key is the one to encrypt
// with.
//
// It fails without any of these:
//   - a key file that everybody may read, or its group may change, is refused
//   - the size of a key file is bounded
func TestKeys(t *testing.T) {
	file := func(mode os.FileMode, text string) string {
		name := filepath.Join(t.TempDir(), "disk.key")
		if err := errors.Join(os.WriteFile(name, []byte(text), 0o600), os.Chmod(name, mode)); err != nil {
			t.Fatal(err)
		}
		return name
	}
	link := func(target string) string {
		if err := os.Symlink(target, target+".link"); err != nil {
			t.Fatal(err)
		}
		return target + ".link"
	}
	if ring, err := Keys(config.Encryption{Key: keyText('a')}); ring != nil || err != nil {
		t.Errorf("not enabled: %v, %v", ring, err)
	}
	for name, c := range map[string]config.Encryption{
		"configured": {Key: keyText('a'), OlderKeys: keyText('b') + "," + keyText('c')},
		"in a file":  {KeyFile: file(0o600, keyText('a')+"\n"+keyText('b')+"\n"), OlderKeys: keyText('c')},
		"of a group": {KeyFile: link(link(file(0o440, keyText('a')))), OlderKeys: keyText('b') + "," + keyText('c')},
		"read-only":  {KeyFile: file(0o400, keyText('a')+"\n"+keyText('b')+"\n"+keyText('c'))},
	} {
		c.Enabled = true
		ring, err := Keys(c)
		if err != nil || ring.Current() != keyID(t, 'a') || !ring.Holds(keyID(t, 'b')) || !ring.Holds(keyID(t, 'c')) {
			t.Errorf("%s: %v", name, err)
		}
	}
	for name, c := range map[string]struct{ file, says string }{
		"no file":                              {filepath.Join(t.TempDir(), "none"), "none"},
		"others may read it":                   {file(0o604, keyText('a')), "chmod 600"},
		"a secret as it is mounted by default": {link(file(0o644, keyText('a'))), "defaultMode: 0440"},
		"its group may write":                  {file(0o660, keyText('a')), "chmod 600"},
		"no key":                               {file(0o600, "nonsense"), "openssl rand -base64 32"},
		"nothing":                              {file(0o600, ""), "openssl rand -base64 32"},
		"too long":                             {file(0o600, strings.Repeat(keyText('a')+"\n", 1000)), "bytes"},
	} {
		_, err := Keys(config.Encryption{Enabled: true, KeyFile: c.file})
		if !errors.Is(err, ErrKeyFile) || !strings.Contains(err.Error(), c.says) || !strings.Contains(err.Error(), c.file) || strings.Contains(err.Error(), keyText('a')) {
			t.Errorf("%s: %v", name, err)
		}
	}
}
