package cli

import (
	"bufio"
	"context"
	"io"
	"strings"
	"testing"

	"galgo"
	"galgo/client/clienttest"
	"galgo/internal/protocol/iggy/wire"
)

func TestTailOutlastsAnOutage(t *testing.T) {
	t.Parallel()
	s, environ := start(t)
	s.Script(wire.CommandFetch, clienttest.Deny(galgo.CodeTransientNotAccepted))
	ctx, interrupt := context.WithCancel(t.Context())
	in, out := io.Pipe()
	go func() {
		Run(ctx, Program{Args: strings.Fields("galgo tail orders events --since 0 --timeout 2s"), Environ: environ, Stdout: out, Stderr: out})
		out.Close()
	}()
	defer func() { interrupt(); io.Copy(io.Discard, in) }()
	var said []string
	for lines := bufio.NewScanner(in); lines.Scan(); {
		if said = append(said, lines.Text()); strings.Contains(lines.Text(), "hello") {
			return
		}
		scriptFetches(s, polledMessages())
	}
	t.Errorf("tail has ended: %q", said)
}
