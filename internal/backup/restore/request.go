package restore

import (
	"cmp"
	"fmt"
	"time"
	"unicode/utf8"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/topicname"
	"galgo/internal/metadata"
)

// selection returns the source without the store and the backups.
func selection(r *adminapi.RestoreRequest) (s metadata.RestoreSource, _ error) {
	switch {
	case r.Topic != "" && r.Stream == "":
		return s, invalidf("the topic %q needs the name of its stream", r.Topic)
	case r.AsStream != "" && r.Stream == "":
		return s, invalidf("only a stream or a topic can get another name; say which one to restore")
	case r.AsTopic != "" && r.Topic == "":
		return s, invalidf("only a single topic can get the name %q; say which one to restore", r.AsTopic)
	case !r.At.IsZero() && r.At.UnixMicro() <= 0:
		return s, invalidf("the point in time %s is not after 1970", formatTime(r.At))
	}
	for _, name := range []string{r.Stream, r.Topic, r.AsStream, r.AsTopic} {
		if len(name) > metadata.NameMax || !utf8.ValidString(name) {
			return s, invalidf("the name %.40q must be UTF-8 of at most %d bytes", name, metadata.NameMax)
		}
	}
	return metadata.RestoreSource{Stream: r.Stream, Topic: r.Topic, AsStream: cmp.Or(r.AsStream, r.Stream), AsTopic: cmp.Or(r.AsTopic, r.Topic)}, nil
}

func invalidf(format string, args ...any) error {
	return galgo.Errorf(galgo.CodeInvalidOptionValue, format, args...)
}

func notFoundf(format string, args ...any) error {
	return galgo.Errorf(galgo.CodeResourceNotFound, format, args...)
}

func formatTime(t time.Time) string { return t.UTC().Format(time.RFC3339) }

func formatMicros(µs uint64) string { return formatTime(time.UnixMicro(int64(µs))) }

// describeSelection names the stream or topic of a source as the backup does.
func describeSelection(s *metadata.RestoreSource) string {
	if s.Topic == "" {
		return fmt.Sprintf("the stream %q", s.Stream)
	}
	return fmt.Sprintf("the topic %q", topicname.Join(s.Stream, s.Topic))
}
