package fetch

import (
	"errors"
	"log/slog"
	"testing"

	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/partition"
	"galgo/internal/storage/segment"
)

// Corruption must not look like the end of the partition.
func TestUnreadablePoll(t *testing.T) {
	f := New(Config{Warn: func(string, ...slog.Attr) {}}).NewFetcher(nil)
	for name, tc := range map[string]struct {
		err  error
		want galgo.Code
	}{
		"damage":   {&partition.CorruptionError{Kind: segment.ErrCorrupt}, galgo.CodeCannotReadMessage},
		"stale":    {partition.ErrStale, galgo.CodeOK},
		"io error": {errors.New("input/output error"), galgo.CodeOK},
	} {
		m := newMessages(nil, 0)
		m.Count = 3
		code := f.readFailed(&metadata.Partition{ID: 4}, m, tc.err)
		if code != tc.want || code == galgo.CodeOK && (m.Count != 0 || m.Partition != 4) {
			t.Errorf("%s: %d messages, %v, want %v", name, m.Count, code, tc.want)
		}
	}
}
