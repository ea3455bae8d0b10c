package cli

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"galgo"
	"galgo/client"
	"galgo/client/galgotest"
	"galgo/internal/message/codec"
	"galgo/internal/testutil/testenv"
)

// copying is a server with the topics s/from and s/to of two partitions each.
type copying struct {
	*testing.T
	environ []string
	client  *client.Client
	file    string
}

func newCopying(t *testing.T) *copying { return copyingAt(t, galgotest.Start(t).Addr()) }

func copyingAt(t *testing.T, addr string) *copying {
	t.Helper()
	c, err := client.Dial(t.Context(), addr, client.WithPassword("iggy", "iggy"))
	noError(t, err)
	t.Cleanup(func() { c.Close() })
	token, err := c.CreateToken(t.Context(), "test", 0) // spares a password hash for each command
	noError(t, err)
	x := &copying{t, []string{"GALGO_ADDRESS=" + addr, "GALGO_TOKEN=" + token}, c, filepath.Join(t.TempDir(), "export")}
	x.must("stream create s")
	x.must("topic create s from 2 --set segment_size=1MiB")
	x.must("topic create s to 2 --set segment_size=1MiB")
	return x
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (x *copying) must(line string) result { x.Helper(); return must(x.T, x.environ, line) }
func (x *copying) write(content string)    { noError(x.T, os.WriteFile(x.file, []byte(content), 0o600)) }

// pipe runs a command with an input. It must end with the status, and say a text on stderr.
func (x *copying) pipe(input, line string, status Exit, says string) {
	x.Helper()
	if r := run(strings.Fields(line), x.environ, input); r.status != int(status) || !strings.Contains(r.stderr, says) {
		x.Fatalf("galgo %s: exit %d, %q, want %d and %q", line, r.status, r.stderr, status, says)
	}
}

func (x *copying) anew() {
	x.must("topic delete s to")
	x.must("topic create s to 2")
}

// fill sends each message as a batch of its own.
func (x *copying) fill(partition uint32, messages ...galgo.Message) {
	for i := range messages {
		_, err := x.client.CopyMessages(x.Context(), galgo.NamedID("s"), galgo.NamedID("from"), partition, messages[i:i+1])
		noError(x.T, err)
	}
}

// small fills s/from with five messages, and returns their export.
func (x *copying) small() string {
	x.must("message send s from -p 0 a a ü")
	x.must("message send s from -p 1 d e")
	return x.must("topic export s from").stdout
}

func (x *copying) messages(topic string) (all []string) {
	for partition := range uint32(2) {
		b, err := partitionRef{x.client, galgo.NamedID("s"), galgo.NamedID(topic), partition}.read(x.Context(), galgo.FromFirst(), 10_000)
		noError(x.T, err)
		for m := range b.Messages() {
			all = append(all, fmt.Sprintf("%d %x %d %x %q", partition, m.ID, m.Timestamp, m.UserHeaders, m.Payload))
		}
	}
	return all
}

func (x *copying) wantCopy() {
	x.Helper()
	if from, to := x.messages("from"), x.messages("to"); len(from) == 0 || !slices.Equal(from, to) {
		x.Fatalf("the copy has\n%.3000s\nwant\n%.3000s", strings.Join(to, "\n"), strings.Join(from, "\n"))
	}
}

func fields(values ...galgo.Value) (b []byte) {
	for _, v := range values {
		b = codec.AppendField(b, v)
	}
	return b
}

// printableMessages are messages that the JSON of poll and tail holds whole.
func printableMessages() []galgo.Message {
	var headers []byte
	for i, v := range []galgo.Value{
		galgo.RawValue([]byte{0, 255}), galgo.StringValue("<ü>\n"), galgo.BoolValue(true), galgo.Int8Value(-128), galgo.Int16Value(-2),
		galgo.Int32Value(-3), galgo.Int64Value(math.MinInt64), galgo.Int128Value([16]byte{15: 128}), galgo.Uint8Value(255), galgo.Uint16Value(2),
		galgo.Uint32Value(3), galgo.Uint64Value(math.MaxUint64), galgo.Uint128Value([16]byte{1, 15: 255}), galgo.Float32Value(0.1),
		galgo.Float64Value(math.Inf(-1)), {Kind: 99, Data: []byte{1}},
	} {
		headers = append(headers, fields(galgo.StringValue(fmt.Sprint("k", i)), v)...)
	}
	return []galgo.Message{
		{ID: galgo.MessageID{1, 15: 2}, Timestamp: someTime + 1, Payload: []byte("a\r\n\x00\u2028"), UserHeaders: headers},
		{ID: galgo.MessageID{2}, Timestamp: someTime - 1e10, Payload: []byte("\xff\x00"), UserHeaders: []byte("no headers")},
		{},
	}
}

func oddMessages() []galgo.Message {
	key := galgo.StringValue("k")
	return []galgo.Message{
		{Timestamp: someTime * 1000, UserHeaders: fields(galgo.Uint8Value(7), key)},
		{Timestamp: math.MaxUint64, UserHeaders: fields(key, galgo.StringValue("\xff"))},
		{UserHeaders: fields(key, galgo.Float32Value(math.Float32frombits(0x7fc00123)))},
		{UserHeaders: fields(galgo.StringValue("(undecodable)"), galgo.RawValue([]byte{1}))},
	}
}

func TestExportAndImportKeepEveryByte(t *testing.T) {
	t.Parallel()
	x := newCopying(t)
	x.pipe(x.must("topic export s from").stdout, "topic import s to", ExitOK, "")
	x.fill(1, append(printableMessages(), oddMessages()...)...)
	x.pipe(strings.Repeat("line\n", 2500), "message send s from -p 0", ExitOK, "")
	x.pipe("", "topic export s from "+x.file, ExitOK, "1,000 of 2,507 messages")
	x.pipe("", "topic import s to "+x.file, ExitOK, "1,000 of 2,507 messages")
	x.wantCopy()
	if r := x.must("topic import s to --resume -o json " + x.file); r.stdout != `{"messages_imported":0,"messages_already_there":2507}`+"\n" {
		t.Errorf("a complete import is resumed: %s", r.stdout)
	}
}

// The file is the export of an earlier release, and stays as it is.
func TestExportOfVersion1(t *testing.T) {
	t.Parallel()
	x := newCopying(t)
	x.fill(1, append(printableMessages(), oddMessages()...)...)
	x.must("topic import s to testdata/export-1.ndjson")
	x.wantCopy()
}

// cuts returns the beginnings of a text that end before, within and just short of the end of each line.
func cuts(text string) (all []string) {
	at := 0
	for line := range strings.Lines(text) {
		all = append(all, text[:at], text[:at+len(line)/2], text[:at+len(line)-1])
		at += len(line)
	}
	return append(all, text)
}

func TestExportResumesAnywhere(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	x := newCopying(t)
	whole := x.small()
	for _, cut := range cuts(whole) {
		x.write(cut)
		x.must("topic export s from --resume " + x.file)
		if got := readFile(t, x.file); got != whole {
			t.Fatalf("resumed after %d bytes:\n%swant\n%s", len(cut), got, whole)
		}
		if strings.Contains(cut, "\n") {
			x.must("message send s from later")
		}
	}
}

func TestExportRefuses(t *testing.T) {
	t.Parallel()
	x := newCopying(t)
	lines := slices.Collect(strings.Lines(x.small()))
	begun := lines[0] + lines[1]
	refused := func(content, line, says string) {
		t.Helper()
		x.write(content)
		x.pipe("", "topic export s "+line+" "+x.file, ExitError, says)
		if got := readFile(t, x.file); got != content {
			t.Errorf("%s has changed the file to %q", line, got)
		}
	}
	refused(begun, "from", "exists")
	refused("my notes", "from --resume", "is not an export")
	refused(begun, "to --resume", "another topic")
	x.must("partition delete s from 2")
	x.must("partition create s from 2")
	refused(begun, "from --resume", "purged")
	x.small()
	refused(begun, "from --resume", "purged")
	x.pipe("", "topic export s from --resume", ExitUsage, "cannot be resumed")
}

func TestRetentionDuringExportAndImport(t *testing.T) {
	t.Parallel()
	x := newCopying(t)
	large := galgo.Message{Payload: testenv.Noise(1 << 20)}
	x.fill(0, large, galgo.Message{Payload: []byte("stays")})
	whole := x.must("topic export s from").stdout
	x.write(whole[:1000])
	for len(x.messages("from")) > 1 { // the segment is sealed in the background
		x.must("segment delete s from 0 1")
	}
	x.pipe("", "topic export s from --resume "+x.file, ExitError, "offsets 0 to 0 of partition 0 were removed")
	x.pipe("", "topic export s from --resume --skip-removed "+x.file, ExitOK, "warning")
	x.must("topic import s to " + x.file)
	x.wantCopy()
	x.pipe(whole, "topic import s from --resume", ExitError, "already imported: offset 0 of partition 0 was removed")
}

func TestExportAmongAbortedTransactions(t *testing.T) {
	r := newToolsRig(t, 1)
	c := r.producer(kgo.TransactionalID("x"))
	transact := func(visible string, transactions ...string) {
		for _, words := range transactions {
			noError(t, c.BeginTransaction())
			r.send(c, 0, words)
			noError(t, c.EndTransaction(t.Context(), words[0] != 'x'))
		}
		r.until("the commits are visible", func() bool { return r.values("") == visible })
	}
	transact("", "x")
	must(t, r.environ, "topic export s.t")
	transact("a b", "a", "x x", "b", "x")
	whole := must(t, r.environ, "topic export s.t").stdout
	first, _, _ := strings.Cut(whole, "\n")

	// A poll counts messages, so it returns as many later ones as it has passed aborted ones.
	transact("a b c d e", "c d e")
	file := fileWithText(t, "export", first+"\n")
	wantExit(t, r.environ, "topic export s.t --resume "+file, ExitOK, "complete: 2 messages")
	if got := readFile(t, file); got != whole {
		t.Errorf("with later messages the export is\n%swant\n%s", got, whole)
	}

	// After the purge, all offsets of the export are aborted.
	must(t, r.environ, "topic purge s.t")
	transact("f", "x x x x x x x x", "f")
	if got := run(strings.Fields("topic export s.t --resume "+fileWithText(t, "export", first+"\n")), r.environ, ""); got.status == 0 {
		t.Errorf("the purge is not detected: %s", got.stderr)
	}
}
