package node

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"log/slog"

	"galgo"
	"galgo/internal/broker/auth"
	"galgo/internal/config"
	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

// rootUser is the first user as this node would create it.
type rootUser struct {
	name, hash string
	generated  bool // The password was generated, and was shown.
}

// newRootUser chooses the name and the password, and logs the choice.
func newRootUser(ctx context.Context, cfg *config.Config, cost auth.Params, level schema.Level, log *slog.Logger, console io.Writer) (*rootUser, error) {
	name, password, generated := rootCredentials(cfg, log, console)
	hasher, err := auth.NewHasher(auth.HasherOptions{Params: cost})
	if err != nil {
		return nil, err
	}
	hash, err := hasher.Hash(ctx, []byte(password))
	if err == nil && cfg.Resolve(config.ClusterDefaults{NoSCRAM: !level.IsServed()}).SCRAM {
		hash, err = auth.AddSCRAMKeys(hash, []byte(password))
	}
	if err != nil {
		return nil, fmt.Errorf("root user: %w", err)
	}
	return &rootUser{name, hash, generated}, nil
}

// warnIfReplaced warns if another node created the root user, because this node may have shown a
// password that does not work.
func (r *rootUser) warnIfReplaced(view *metadata.View, log *slog.Logger) {
	if r == nil || !r.generated {
		return
	}
	if root, ok := view.User(galgo.NumericID(0)); ok && root.PasswordHash != r.hash {
		log.Warn("another node created the root user; use the name and password from that node's configuration or standard error, not those shown here")
	}
}

// generatedMark begins the line that shows a generated password. Diagnostic snapshots omit such lines, because
// the log files of earlier releases have them.
const generatedMark = "root user made: name"

// rootCredentials chooses the first password: see the decision on root credentials in
// docs/internals/decisions.
func rootCredentials(cfg *config.Config, log *slog.Logger, console io.Writer) (name, password string, generated bool) {
	root := cfg.Root
	switch {
	case root.Username != "":
		log.Info("root user made with the configured name and password", "username", root.Username)
		return root.Username, root.Password, false
	case !Reachable(cfg.Listen()):
		log.Warn("root user made with the well-known name and password; set GALGO_ROOT_USERNAME and GALGO_ROOT_PASSWORD before others can reach this server", "username", auth.WellKnown)
		return auth.WellKnown, auth.WellKnown, false
	}
	password = rand.Text()
	log.Warn("root user made with a generated password, which is shown once, on standard error", "username", auth.WellKnown)
	fmt.Fprintf(console, "%s %s, password %s (generated, shown only here)\n", generatedMark, auth.WellKnown, password)
	return auth.WellKnown, password, true
}

// ErrOtherRoot is the refusal of Options.VerifyRoot.
var ErrOtherRoot = errors.New("the root user of the data directory has another name or password")

func hasOtherRoot(view *metadata.View, cfg *config.Config) bool {
	root, exists := view.User(galgo.NumericID(metadata.RootUser))
	if !exists {
		return false
	}
	same, _ := auth.Verify(root.PasswordHash, []byte(cfg.Root.Password)) // A hash that cannot be checked admits nobody.
	return root.Name != cfg.Root.Username || !same && !cfg.System.ResetRootPassword
}
