package httpapi

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

func (r *rig) wantFullDisk(status int, line, body string, within time.Duration) {
	r.Helper()
	began := time.Now()
	if text := r.want(status, line, body); !strings.Contains(text, "the disk is full") || time.Since(began) > within {
		r.Errorf("%s %q: after %v: %s", line, body, time.Since(began), text)
	}
}

func TestSendToAFullDiskIsRefusedAtOnce(t *testing.T) {
	inRig(t, func(r *rig) {
		r.full.Store(3)
		r.wantFullDisk(http.StatusServiceUnavailable, "POST /send/s/t", "a", 0)
		r.full.Store(1)
		r.wantFullDisk(http.StatusGatewayTimeout, "POST /send/s/t", "a b c", 0)
		r.full.Store(0)
		r.want(http.StatusOK, "POST /send/s/t", "a b c")
		r.wantStored(3)
	})
}

func TestPurgeThatWaitsForFullDisksSaysSo(t *testing.T) {
	inRig(t, func(r *rig) {
		r.full.Store(1)
		r.want(http.StatusOK, "POST /purge", "")
		r.node.Between(func() {
			r.node.OnMetadata = func(req metadata.Request, _ func(metadata.Response)) bool {
				return req.Operation == schema.OperationPurgeStream
			}
		})
		r.wantFullDisk(http.StatusGatewayTimeout, "POST /purge", "", fullDeletionTimeout)
	})
}
