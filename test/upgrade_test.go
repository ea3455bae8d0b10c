//go:build linux

package test

import (
	"archive/tar"
	"cmp"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"galgo"
	"galgo/client"
	"galgo/internal/testutil/testenv"
)

// TestDataOfEarlierReleases opens data directories that released versions of galgo have written. The
// directories stay as they are: a later release opens them whole, or migrates them.
//
// Those in testdata/data-1 are of commit 500fa63, with files of the log of 1 MiB and two shards. Its
// commands stream, topic, message, group, offset and user made what the test expects:
//
//	stopped   one server, after an orderly stop: snapshot and checkpoints
//	killed    the same, started again, changed and killed: checkpoints, with a log after them
//	sealed    one server with encryption at rest, killed: the log alone
//	cluster   n0, n1 and n2, killed: the log alone
//
// Those in testdata/data-2 are of one server that was killed, with large batches above a checkpoint:
//
//	logged    of commit 39548e0, which has them in the log
//	placed    of the first release that has them in their segments alone
//
// testdata/data-3/quiet is of the first release that seals quiet segments: one server, killed, with a seal in its log. A
// consumer's offset holds the expired messages.
//
// A change of a format must add a directory that the release before the change wrote.
func TestDataOfEarlierReleases(t *testing.T) {
	t.Parallel()
	synced := map[string][]string{"synced/0": {"one", "two", "three"}, "synced/1": {"four"}}
	single := map[string][]string{"synced/0": {"one", "two", "three"}, "synced/1": {"four"}, "memory/0": {"five"}, "plain/0": nil}
	changed := map[string][]string{"synced/0": {"one", "two", "three", "six", "seven"}, "synced/1": {"four"}, "memory/0": {"five"}, "plain/0": nil, "late/0": {"eight"}}
	large := func(s string) string { return strings.Repeat(s, 300_000) }
	bulk := func() map[string][]string {
		all := []string{large("a"), large("b"), "small", large("c")}
		return map[string][]string{"synced/0": all, "memory/0": all}
	}
	for _, test := range []struct {
		archive  string
		nodes    []string // directories in the archive
		messages map[string][]string
		check    func(*testing.T, *server)
		env      []string
	}{
		{"data-1/stopped", []string{"."}, single, singleServer, nil},
		{"data-1/killed", []string{"."}, changed, singleServer, nil},
		{"data-1/sealed", []string{"."}, map[string][]string{"synced/0": {"one", "two", "three"}, "synced/1": nil}, nil, sealed},
		{"data-1/cluster", []string{"n0", "n1", "n2"}, synced, readerAndGroup, nil},
		{"data-2/logged", []string{"."}, bulk(), nil, nil},
		{"data-2/placed", []string{"."}, bulk(), nil, nil},
		{"data-3/quiet", []string{"."}, map[string][]string{"synced/0": {"one", "two", "three"}}, twoSegments, nil},
	} {
		t.Run(test.archive, func(t *testing.T) {
			if test.archive != "data-1/killed" && test.archive != "data-3/quiet" {
				testenv.Long(t)
			}
			f := fleet{newServer(t, "GALGO_ROOT_USERNAME=iggy", "GALGO_ROOT_PASSWORD=iggy")}
			if len(test.nodes) > 1 {
				f = newFleet(t, len(test.nodes))
			}
			root := unpack(t, filepath.Join("testdata", test.archive+".tar.gz"))
			for i, s := range f {
				s.dir = filepath.Join(root, test.nodes[i])
				s.env = append(append(s.env, "GALGO_SYSTEM_SHARDS=2", "GALGO_WAL_FILE_SIZE=1 MiB"), test.env...)
			}
			f.start()
			patient := client.WithConnectTimeout(time.Minute) // The stored passwords have the real cost.
			c := f.dial(0, patient)
			sameMessages(t, c, test.messages)
			if test.check != nil {
				test.check(t, f[0])
			}

			// The directory takes new messages, and keeps them with the old ones.
			if _, err := c.SendMessages(t.Context(), galgo.NamedID("orders"), galgo.NamedID("synced"), galgo.ToPartition(0), []galgo.Message{{Payload: []byte("new")}}); err != nil {
				t.Fatal(err)
			}
			test.messages["synced/0"] = append(slices.Clip(test.messages["synced/0"]), "new")
			for _, s := range f {
				s.kill()
			}
			f.start()
			sameMessages(t, f.dial(0, patient), test.messages)
			f.killAndVerify(t)
		})
	}
}

// sameMessages checks the payloads of the stream orders, by topic and partition.
func sameMessages(t *testing.T, c *client.Client, expected map[string][]string) {
	t.Helper()
	for at, payloads := range expected {
		topic, partition := filepath.Dir(at), uint32(at[len(at)-1]-'0')
		b, err := c.Poll(t.Context(), client.PollRequest{
			Consumer: galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}, Stream: galgo.NamedID("orders"), Topic: galgo.NamedID(topic),
			Partition: partition, Strategy: galgo.FromFirst(), Count: 100,
		})
		if err != nil {
			t.Errorf("%s: %v", at, err)
			continue
		}
		var got []string
		for m := range b.Messages() {
			if m.Offset != uint64(len(got)) {
				t.Errorf("%s: %q has offset %d, expected %d", at, m.Payload, m.Offset, len(got))
			}
			got = append(got, string(m.Payload))
		}
		if !slices.Equal(got, payloads) {
			t.Errorf("%s has %.20q, expected %.20q", at, got, payloads)
		}
	}
}

func twoSegments(t *testing.T, s *server) {
	t.Helper()
	if d, err := s.dial().Topic(t.Context(), galgo.NamedID("orders"), galgo.NamedID("synced")); err != nil || d.Partitions[0].SegmentsCount != 2 {
		t.Errorf("topic synced: %+v, %v; expected 2 segments", d, err)
	}
}

func readerAndGroup(t *testing.T, s *server) {
	t.Helper()
	c := s.dial()
	ctx, orders, synced := t.Context(), galgo.NamedID("orders"), galgo.NamedID("synced")
	reader := galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NamedID("reader")}
	if o, found, err := c.Offset(ctx, reader, orders, synced, 0); err != nil || !found || o.Stored != 1 {
		t.Errorf("offset of reader: %+v, found %v, %v; expected 1", o, found, err)
	}
	if g, err := c.ConsumerGroup(ctx, orders, synced, galgo.NamedID("readers")); err != nil || g.PartitionsCount != 2 {
		t.Errorf("group readers: %+v, %v; expected 2 partitions", g, err)
	}
}

// singleServer checks what only the directories of one unencrypted server have.
func singleServer(t *testing.T, s *server) {
	t.Helper()
	readerAndGroup(t, s)
	c := s.dial()
	ctx, orders := t.Context(), galgo.NamedID("orders")
	streams, err := c.Streams(ctx)
	if err != nil || len(streams) != 2 || streams[0].Name != "orders" || streams[1].Name != "empty" || streams[1].ID != 1 {
		t.Errorf("streams %+v, %v; expected orders and empty", streams, err)
	}
	synced, err := c.Topic(ctx, orders, galgo.NamedID("synced"))
	if err != nil || synced.MessageExpiry != 36500*24*3600*1e6 || len(synced.Partitions) != 2 {
		t.Errorf("topic synced: %+v, %v", synced, err)
	}
	if memory, err := c.Topic(ctx, orders, galgo.NamedID("memory")); err != nil || memory.Compression != galgo.CompressionGzip {
		t.Errorf("topic memory: %+v, %v", memory, err)
	}
	ann, err := s.dial(client.WithPassword("ann", "secret")).User(ctx, galgo.NamedID("ann"))
	if err != nil || ann.Permissions == nil || !ann.Permissions.Global.ReadStreams || ann.Permissions.Global.ManageStreams {
		t.Errorf("user ann: %+v, %v", ann, err)
	}
}

// unpack writes the files of an archive to a new directory.
func unpack(t *testing.T, archive string) (dir string) {
	t.Helper()
	f, err := os.Open(archive)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	z, err := gzip.NewReader(f)
	if err != nil {
		t.Fatal(err)
	}
	dir = t.TempDir()
	for files := tar.NewReader(z); ; {
		h, err := files.Next()
		if errors.Is(err, io.EOF) {
			return dir
		}
		if err == nil {
			err = unpackFile(filepath.Join(dir, h.Name), h, files)
		}
		if err != nil {
			t.Fatalf("unpack %s: %v", archive, err)
		}
	}
}

func unpackFile(path string, h *tar.Header, content io.Reader) error {
	if h.Typeflag == tar.TypeDir {
		return os.MkdirAll(path, 0o700)
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY|os.O_EXCL, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(f, content)
	return cmp.Or(err, f.Close())
}
