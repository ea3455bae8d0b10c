package cli

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// profile is the state that persists between commands: contexts, which are named servers, and
// sessions, which are the access tokens of `galgo login`. It is stored in a file in GALGO_HOME or
// ~/.galgo that only its owner can read.
type profile struct {
	// Active is the name of the context in use, or empty if no context is in use.
	Active   string                    `json:"active,omitempty"`
	Contexts map[string]profileContext `json:"contexts,omitempty"`
	// Sessions has the session at each server, by address.
	Sessions map[string]profileSession `json:"sessions,omitempty"`
}

// profileContext has the address of a server, the way to reach it, and the credentials for it; see target.
type profileContext struct {
	Address   string      `json:"address,omitempty"` // empty: the default address
	Transport string      `json:"transport,omitempty"`
	TLS       tlsSettings `json:"tls,omitzero"`
	Username  string      `json:"username,omitempty"`
	Password  string      `json:"password,omitempty"`
	Token     string      `json:"token,omitempty"`
}

// profileSession is the access token of a login, and the way by which the login has reached its server.
type profileSession struct {
	Token     string      `json:"token"`
	Expires   time.Time   `json:"expires_at,omitzero"` // zero: never
	Transport string      `json:"transport,omitempty"`
	TLS       tlsSettings `json:"tls,omitzero"`
	Username  string      `json:"username,omitempty"` // empty if a token or a certificate has signed in
	Context   string      `json:"context,omitempty"`  // the one that was in use
}

func (s *profileSession) valid(now time.Time) bool {
	return s.Token != "" && (s.Expires.IsZero() || now.Before(s.Expires))
}

const profileName = "profile.json"

// profilePath is the path of the profile; empty if neither GALGO_HOME nor HOME is set.
func (e *env) profilePath() string {
	if home := e.getenv("GALGO_HOME"); home != "" {
		return filepath.Join(home, profileName)
	}
	if home := e.getenv("HOME"); home != "" {
		return filepath.Join(home, ".galgo", profileName)
	}
	return ""
}

// profile reads the profile. It is empty if there is no file.
func (e *env) profile() (profile, error) {
	var p profile
	path := e.profilePath()
	if path == "" {
		return p, nil
	}
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return p, nil
	}
	if err == nil {
		err = json.Unmarshal(b, &p)
	}
	if err != nil {
		return p, fmt.Errorf("%s: %w; delete or fix the file", path, err)
	}
	return p, nil
}

// changeProfile updates the profile atomically, by writing a new file and renaming it.
func (e *env) changeProfile(change func(*profile) error) error {
	path := e.profilePath()
	if path == "" {
		return errors.New("no directory for the profile: set GALGO_HOME or HOME")
	}
	p, err := e.profile()
	if err != nil {
		return err
	}
	if err := change(&p); err != nil {
		return err
	}
	b, err := json.MarshalIndent(p, "", "  ")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return err
	}
	f, err := os.CreateTemp(filepath.Dir(path), profileName+".*") // mode 0600
	if err != nil {
		return err
	}
	_, err = f.Write(append(b, '\n'))
	err = errors.Join(err, f.Close())
	if err == nil {
		err = os.Rename(f.Name(), path)
	}
	if err != nil {
		return errors.Join(err, os.Remove(f.Name()))
	}
	return nil
}
