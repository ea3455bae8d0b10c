package httpintegration

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"galgo/internal/config"
	"galgo/internal/protocol/httpapi/apitest"
)

func TestLoginTokenEndsWithItsSharedSecret(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "secret")
	must(t, os.WriteFile(file, []byte(strings.Repeat("o", 32)), 0o600))
	n := apitest.StartCluster(t, func(c *config.Config) { c.Cluster.Auth.Enabled, c.Cluster.SecretFile = true, file })[0]
	n.Do("GET /v1/me", "").Want(200)
	must(t, os.WriteFile(file, []byte(strings.Repeat("n", 32)), 0o600))
	for end := time.Now().Add(time.Minute); n.Do("GET /v1/me", "").Status != 401 && time.Now().Before(end); {
		time.Sleep(50 * time.Millisecond)
	}
	n.Do("GET /v1/me", "").Want(401)
}
