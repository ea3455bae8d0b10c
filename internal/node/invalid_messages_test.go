package node

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"galgo/internal/vsr"
)

func TestSenderOfInsaneFramesIsNamedNowAndThen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out strings.Builder
		c := clusterOfThree(t, &Node{log: slog.New(slog.NewTextHandler(&out, nil))})
		for range 11 {
			c.logInvalid(1, vsr.ErrInvalidMessage)
			time.Sleep(invalidLogInterval / 10)
		}
		if text := out.String(); strings.Count(text, "node=b") != 2 || !strings.Contains(text, `"refused so far"=11`) {
			t.Errorf("want two records that name the node:\n%s", text)
		}
	})
}
