package cli

import (
	"path/filepath"
	"strings"
	"testing"
)

// wantOutput runs a command that must succeed and print all of these texts, with any white space between their words.
func wantOutput(t *testing.T, environ []string, line string, texts ...string) {
	t.Helper()
	got := strings.Join(strings.Fields(must(t, environ, line).stdout), " ")
	for _, text := range texts {
		if !strings.Contains(got, text) {
			t.Errorf("galgo %s prints %q, want %q in it", line, got, text)
		}
	}
}

func TestAFullNameWorksWhereverATopicIsNamed(t *testing.T) {
	t.Parallel()
	environ, file := startNode(t), filepath.Join(t.TempDir(), "export")
	for _, line := range []string{
		"topic create shop.orders", "topic create shop.copy 2", "partition create shop.orders 1", "message send shop.orders hello world --partition-id 0",
		"offset set me shop.orders 0 0", "offset list shop.orders", "group create shop.orders workers",
		"topic export shop.orders " + file, "topic import shop.copy " + file, "topic purge shop.orders", "topic create 7.0", "topic get 7.0",
		"topic create plain", "topic get plain", "topic get kafka plain",
	} {
		must(t, environ, line)
	}
	wantOutput(t, environ, "message poll shop.copy 0 --first -m 9", "hello", "world")
	wantOutput(t, environ, "topic list", "7.0 1 0", "plain 1 0", "shop.copy 2 2", "shop.orders 2 0")
	wantOutput(t, environ, "topic list id:0 -o json", `"full_name":"shop.orders"`)
	wantOutput(t, environ, "topic get shop orders -o words", "Full Name shop.orders")
	wantOutput(t, environ, "__complete topic get sh", "shop.copy shop.orders :4")
	wantOutput(t, environ, "__complete offset get me shop.o", "shop.orders :4")
	wantExit(t, environ, "topic get shop", ExitNotFound, "Write STREAM.TOPIC")
}

func TestAStreamWithADotKeepsItsMeaning(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	for _, line := range []string{"topic create a.b", "stream create a.b", "topic create a.b c 1", "message send a.b c hello"} {
		must(t, environ, line)
	}
	wantOutput(t, environ, "topic list", "_x.a_2eb.c 1 1", "a.b 1 0")
	wantOutput(t, environ, "message poll _x.a_2eb.c 0 --first", "hello")
}

func TestBothSpellingsGiveKafkasKeyHash(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	wantOutput(t, environ, "topic create s.a -o json", `"key_hash":"kafka"`)
	wantOutput(t, environ, "topic create s.b --set key_hash=iggy -o json", `"key_hash":"iggy"`)
	wantOutput(t, environ, "topic create s c 1 -o json", `"key_hash":"kafka"`)
	wantExit(t, environ, "topic create s d --retention 1h", ExitOK, "Topic s.d is created.", "--keep-unread")
	wantOutput(t, environ, "topic create s.e --set retention.ms=1h -o json", `"message_expiry":"1h0m0s"`)
}

func TestTopicOptionsInTheWordsOfOtherTools(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	wantOutput(t, environ, "topic add s.a --partitions 3 --retention 2h -o json", `"partitions_count":3`, `"message_expiry":"2h0m0s"`)
	wantOutput(t, environ, "topic create s b 2 3 hours -o json", `"partitions_count":2`, `"message_expiry":"3h0m0s"`)
	wantOutput(t, environ, "topic create s.c 4h -o json", `"partitions_count":1`, `"message_expiry":"4h0m0s"`)
	wantOutput(t, environ, "topic create s.a --if-not-exists -o json", `"partitions_count":3`)
	must(t, environ, "topic update s a --retention 5h")
	must(t, environ, "topic alter s.a s.renamed --key-hash kafka")
	wantOutput(t, environ, "topic describe s.renamed -o json", `"message_expiry":"5h0m0s"`, `"key_hash":"kafka"`)
	for line, says := range map[string]string{
		"topic update s.b 7d":             "would be the new name",
		"topic update s.b other.b":        "cannot move",
		"topic update s.b":                "nothing to change",
		"-p 3 topic create s.d":           "write --partitions",
		"topic list --bootstrap-server x": "--address",
		"topic add-partitions s.b":        "galgo partition create",
	} {
		wantExit(t, environ, line, ExitUsage, says)
	}
	wantExit(t, environ, "topic create new.t --retention 7", ExitError, "with its unit")
	wantExit(t, environ, "stream get new", ExitNotFound)
}
