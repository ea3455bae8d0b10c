package config

import (
	"errors"
	"fmt"
	"os"
	"strings"
)

const (
	secretFileSetting = "cluster.auth.secret_file"
	secretFileMax     = 16 << 10
)

// ReadSecretFile reads the file of cluster.auth.secret_file. No error shows a secret.
func ReadSecretFile(path string) (secret, second string, err error) {
	switch info, err := os.Stat(path); {
	case err != nil:
		return "", "", err
	case !info.Mode().IsRegular() || info.Size() > secretFileMax: // A pipe could be read only once.
		return "", "", fmt.Errorf("want a regular file of at most %d bytes", secretFileMax)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return "", "", err
	}
	for line := range strings.Lines(strings.TrimPrefix(string(text), byteOrderMark)) {
		switch line = strings.TrimSpace(line); {
		case line == "":
		case len(line) < secretMin || second != "" || strings.HasPrefix(line, "#"): // A comment would be a secret that is easy to guess.
			return "", "", fmt.Errorf("want one or two lines without comments, each a secret of at least %d bytes, such as openssl rand -hex 32 prints", secretMin)
		case secret == "":
			secret = line
		default:
			second = line
		}
	}
	if secret == "" {
		return "", "", errors.New("the file is empty; want a secret, such as openssl rand -hex 32 prints")
	}
	return secret, second, nil
}

// secretFile checks the settings beside cluster.auth.secret_file. The node reads the file.
func (v *validation) secretFile(c *Cluster) {
	switch {
	case c.SecretFile == "":
	case c.Auth.SharedSecret+c.Auth.PreviousSharedSecret != "":
		v.add(secretFileSetting, c.SecretFile, "want either this, or cluster.auth.shared_secret and previous_shared_secret")
	case !c.Auth.Enabled:
		v.add(secretFileSetting, c.SecretFile, "want cluster.auth.enabled too")
	}
}
