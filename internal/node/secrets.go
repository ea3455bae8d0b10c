package node

import (
	"context"
	"fmt"
	"time"

	"galgo/internal/config"
)

// secretInterval is how often cluster.auth.secret_file is read.
const secretInterval = time.Second

// secrets are the secret with which a node proves itself, and a second one that it accepts.
type secrets struct{ own, second string }

func secretsOf(c *config.Cluster) (s secrets, err error) {
	if c.SecretFile == "" {
		return secrets{c.Auth.SharedSecret, c.Auth.PreviousSharedSecret}, nil
	}
	if s.own, s.second, err = config.ReadSecretFile(c.SecretFile); err != nil {
		return s, fmt.Errorf("cluster.auth.secret_file %s: %w", c.SecretFile, err)
	}
	return s, nil
}

func (c *cluster) readSecrets() error {
	s, err := secretsOf(&c.node.cfg.Cluster)
	c.secrets.Store(&s)
	return err
}

// followSecrets passes the changes of cluster.auth.secret_file to the links, until work ends.
func (c *cluster) followSecrets(work context.Context) {
	cfg, log := &c.node.cfg.Cluster, c.node.log
	if cfg.SecretFile == "" {
		return
	}
	lastRead, logged := *c.secrets.Load(), ""
	every(work, secretInterval, func() {
		s, err := secretsOf(cfg)
		isStable := s == lastRead // A file that is being written may lack its second line.
		lastRead = s
		if !isStable {
			return
		}
		if err == nil && s != *c.secrets.Load() {
			if err = c.links.SetSecrets([]byte(s.own), []byte(s.second)); err == nil {
				c.secrets.Store(&s)
				log.Info("reloaded the shared secret", "file", cfg.SecretFile, "accepts a second one", s.second != "")
			}
		}
		if err != nil && err.Error() != logged {
			log.Error("cannot reload the shared secret; the node keeps the former one, but would not start again", "err", err)
		}
		logged = fmt.Sprint(err)
	})
}
