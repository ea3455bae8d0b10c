//go:build linux

package test

import (
	"strings"
	"testing"

	"galgo/internal/testutil/testenv"
)

func TestGuideToQueues(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	runTaskPages(t, strings.NewReplacer(), taskPage{
		name: "guides/queues", before: "galgo dev --data data 2> server.log & until galgo ping; do sleep 0.1; done",
		prints: []string{"1 attempt succeeded, and 4 failed.", "0:1  released after 3 attempts"},
	})
}
