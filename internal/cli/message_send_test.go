package cli

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"galgo"
	"galgo/client"
	"galgo/internal/node"
	"galgo/internal/testutil/testenv"
)

// payloads returns those of partition 0 of s/to.
func (x *copying) payloads() (all []string) {
	b, err := partitionRef{x.client, galgo.NamedID("s"), galgo.NamedID("to"), 0}.read(x.Context(), galgo.FromFirst(), 100)
	noError(x.T, err)
	for m := range b.Messages() {
		all = append(all, string(m.Payload))
	}
	return all
}

func TestSendTakesLinesAsPeopleSaveThem(t *testing.T) {
	t.Parallel()
	x := newCopying(t)
	x.write("content")
	for _, tc := range []struct{ stdin, args, note, want string }{
		{string(utf16LE("Zürich\r\nBern\r\n")), "", "UTF-16", "Zürich|Bern"},
		{"\ufeffZürich\nBern", "", "", "Zürich|Bern"},
		{"Zürich\rBern\r", "", "CR", "Zürich|Bern"},
		{"Z\xfcrich\n\nBern\n", "--encoding windows-1252", "", "Zürich||Bern"},
		{"Z\xfcrich\n", "", "taken as it is", "Z\xfcrich"},
		{"\xff\xfea\r\n", "--encoding binary", "", "\xff\xfea\r"},
		{"hi\n", "-", "", "hi"},
		{"hi\n", "a - b", "", "a|-|b"},
		{"", x.file, "not the file", x.file},
		{"", "@" + x.file, "not the file", "@" + x.file},
	} {
		x.anew()
		x.pipe(tc.stdin, "message send s to --partition-id 0 "+tc.args, ExitOK, tc.note)
		if got := strings.Join(x.payloads(), "|"); got != tc.want {
			t.Errorf("%q with %q is stored as %q, want %q", tc.stdin, tc.args, got, tc.want)
		}
	}
	x.pipe("", "message send s to --encoding utf-8 hi", ExitUsage, "lines of stdin")
}

func TestSendTakesAKeyAndHeaders(t *testing.T) {
	t.Parallel()
	x := newCopying(t)
	long := strings.Repeat("x", 853)
	x.must("message send s.to --partition-id 1 --message-key K -H a=b --headers empty= -H error=" + long + " hi")
	got := x.must("message poll s.to 1 --first -o json").stdout
	want := `"headers":[{"key":"a","kind":"string","value":"b"},{"key":"empty","kind":"string","value":""},{"key":"error","kind":"string","value":"` + long + `"}],"key":{"text":"K"}}`
	if !strings.Contains(got, want) {
		t.Errorf("got %s\nwant %s", got, want)
	}
}

func TestSendAndImportHaveTheLimitOfTheServer(t *testing.T) {
	testenv.Long(t)
	t.Parallel()
	x := newCopying(t)
	largest := strings.Repeat("x", messageMax-sizeInBatch(galgo.Message{}))
	x.write(`{"text":"ok"}` + "\n" + `{"text":"x` + largest + `"}`)
	x.pipe("", "topic import s to "+x.file, ExitError, "nothing is imported: line 2: the message has")
	x.pipe("", "message send s to --input-file "+x.file, ExitError, "a message has at most")
	if got := x.payloads(); len(got) > 0 {
		t.Errorf("%d messages are stored", len(got))
	}
	noError(t, os.WriteFile(x.file, []byte(largest), 0o600))
	x.must("message send s to --timeout 10m --partition-id 0 --input-file " + x.file)
	if got := x.payloads(); len(got) != 1 || got[0] != largest {
		t.Errorf("the largest message comes back as %d others", len(got))
	}
}

func TestSendNamesALowerLimitOfTheServer(t *testing.T) {
	x := copyingAt(t, startWith(t, func(o *node.Options) { o.Config.MessageBus.MaxMessageSize = 64 << 10 }))
	r := run(strings.Fields("message send s to --partition-id 0 --timeout 3s"), x.environ, strings.Repeat("x", 100_000))
	if r.status == 0 || !strings.Contains(r.stderr, "message_bus.max_message_size") {
		t.Errorf("exit %d, %s", r.status, r.stderr)
	}
}

func TestSendingAndReadingTakeOnlyTheirOwnRight(t *testing.T) {
	t.Parallel()
	x := newCopying(t)
	x.must("stream update s orders")
	x.must("topic update orders to events")
	as := func(right string) []string {
		x.must(fmt.Sprintf("user create %s secret -g %[1]s", right))
		c, err := client.Dial(t.Context(), strings.TrimPrefix(x.environ[0], "GALGO_ADDRESS="), client.WithPassword(right, "secret"))
		noError(t, err)
		defer c.Close()
		token, err := c.CreateToken(t.Context(), "test", 0)
		noError(t, err)
		return []string{x.environ[0], "GALGO_TOKEN=" + token}
	}
	sender, reader := as("send_messages"), as("poll_messages")
	for _, line := range []string{"orders events one", "orders.events --message-key k two", "orders.events --partition-id 1 three"} {
		must(t, sender, "message send "+line)
	}
	if got := must(t, reader, "message poll orders.events 1 --last").stdout; !strings.Contains(got, "three") {
		t.Error(got)
	}
	f := startTail(t, reader, "-n 3")
	f.want("one", "two", "three")
	f.stop()
}
