package logging

import (
	"bytes"
	"io"
	"log/slog"
	"testing"
	"time"
)

// The lines that formatter writes itself equal those of slog's handlers.
func FuzzFormatterAgreesWithSlog(f *testing.F) {
	texts := []string{"", "a", "a b", "a=b", `"`, `\`, "<&>", "\n", "\x7f", "ü", "\xff", "new_password", "time", "msg", "127.0.0.1:80"}
	for i, key := range texts {
		for j, value := range texts {
			f.Add(texts[(i+j)%len(texts)], key, value, int64(i-j)*1_000_100_000, int8(4*(j%5)-8))
		}
	}
	f.Fuzz(func(t *testing.T, message, key, value string, n int64, level int8) {
		record := slog.NewRecord(time.Unix(1_700_000_000, n).In(time.FixedZone("", 3600)), slog.Level(level), message, 0)
		record.AddAttrs(slog.String(key, value), slog.Int64("signed", n), slog.Uint64(key, uint64(n)))
		for _, format := range []func(io.Writer) slog.Handler{textFormatter, jsonFormatter} {
			var got, want bytes.Buffer
			for _, h := range []slog.Handler{format(&got), format(&want).(*formatter).general} {
				for _, h := range []slog.Handler{h, h.WithAttrs([]slog.Attr{slog.String(value, key)}), h.WithGroup("g")} {
					must(t, h.Handle(t.Context(), record))
				}
			}
			if got.String() != want.String() {
				t.Errorf("got\n%swant\n%s", &got, &want)
			}
		}
	})
}
