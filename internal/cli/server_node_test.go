package cli

import (
	"bufio"
	"context"
	"io"
	"strings"
	"testing"

	"galgo/internal/config"
)

func TestFirstStartIsShort(t *testing.T) {
	t.Chdir(t.TempDir())
	ctx, stop := context.WithCancel(t.Context())
	in, out := io.Pipe()
	environ := append(untunedEnv(t), "GALGO_WAL_FILE_SIZE=1MiB")
	go func() { out.CloseWithError(RunNode(ctx, config.LoadInput{Env: environ}, out, out)) }()
	var log string
	for lines := bufio.NewScanner(in); !strings.Contains(log, "listening") && lines.Scan(); {
		log += lines.Text() + "\n"
	}
	stop()
	_, err := io.Copy(io.Discard, in)
	noError(t, err)
	for _, want := range []string{Version, t.Name(), "127.0.0.1:", "root user"} { // the data directory has the test's name
		if !strings.Contains(log, want) || strings.Count(log, "\n") > 10 {
			t.Fatalf("want a few lines with %q:\n%s", want, log)
		}
	}
}
