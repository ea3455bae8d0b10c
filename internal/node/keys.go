package node

import (
	"errors"
	"fmt"
	"io"
	"os"

	"galgo/internal/config"
	"galgo/internal/storage/cipher"
)

// keyFileMax bounds a file of keys, in bytes.
const keyFileMax = 16 << 10

// ErrKeyFile means that the file with the encryption keys cannot be used.
var ErrKeyFile = errors.New("node: system.encryption.key_file")

// Keys reads the encryption keys that the configuration names; nil if encryption is off. No error
// shows a key.
func Keys(c config.Encryption) (*cipher.Ring, error) {
	if !c.Enabled {
		return nil, nil
	}
	text := c.Key
	if c.KeyFile != "" {
		var err error
		if text, err = readKeyFile(c.KeyFile); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrKeyFile, err)
		}
	}
	ring, err := cipher.ParseRing(text + "\n" + c.OlderKeys)
	switch {
	case err != nil && c.KeyFile != "":
		return nil, fmt.Errorf("%w: %s: %w", ErrKeyFile, c.KeyFile, err)
	case err != nil:
		return nil, fmt.Errorf("node: system.encryption.key: %w", err)
	}
	return ring, nil
}

// readKeyFile reads a file that only its owner may change, and only owner and group may read. In
// Kubernetes a secret belongs to root, and a process reads it through its group (fsGroup).
func readKeyFile(name string) (string, error) {
	f, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return "", err
	}
	if mode := info.Mode().Perm(); mode&0o027 != 0 {
		return "", fmt.Errorf("%s is open to all users, or its group may change it (%v); chmod 600 %s, or 440 for a group; "+
			"in Kubernetes set defaultMode: 0440 on the volume and fsGroup on the pod", name, mode, name)
	}
	b, err := io.ReadAll(io.LimitReader(f, keyFileMax+1))
	switch {
	case err != nil:
		return "", err
	case len(b) > keyFileMax:
		return "", fmt.Errorf("%s has more than %d bytes", name, keyFileMax)
	}
	return string(b), nil
}
