package config

import (
	"fmt"
	"os"
	"path/filepath"
)

// CurrentName is the name of the file in which a running server writes its effective configuration.
// It is in system.runtime.path below system.path.
const CurrentName = "current_config.toml"

// CurrentPath returns the path of the file with the effective configuration.
func (c Config) CurrentPath() string {
	return filepath.Join(c.System.Path, c.System.Runtime.Path, CurrentName)
}

// lastStart returns the configuration of the last start that served from the data directory, without its secrets, or nil
// if that is not known. Problems of the file do not matter, because another release may have written it.
func (l *loader) lastStart() *Config {
	last := newLoader()
	text, err := readBounded(l.cfg.CurrentPath(), fileMax)
	if err != nil || len(text) == 0 || l.cfg.Fresh {
		return nil
	}
	last.applyTOML(CurrentName, string(text))
	return &last.cfg
}

// WriteCurrent writes the text of [CurrentTOML] to path. Other programs wait for the file, so it
// appears atomically. It is not synced, because a start can do without it.
func WriteCurrent(path, text string) error {
	const readableByOwner, directory = 0o600, 0o755
	if err := os.MkdirAll(filepath.Dir(path), directory); err != nil {
		return fmt.Errorf("create the directory for the effective configuration: %w", err)
	}
	partial := path + ".partial"
	if err := os.WriteFile(partial, []byte(text), readableByOwner); err != nil {
		return fmt.Errorf("write the effective configuration: %w", err)
	}
	if err := os.Rename(partial, path); err != nil {
		return fmt.Errorf("write the effective configuration: %w", err)
	}
	return nil
}
