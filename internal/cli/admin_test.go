package cli

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"galgo/internal/protocol/httpapi/apitest"
)

func TestPermissionsAndCredentialsOfAService(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "topic create shop.orders")
	must(t, environ, "topic create shop.secret")
	wantOutput(t, environ, "user create app secret -s shop.orders:s_msg", "Stream 0, topic 0 send_messages", "On shop.orders send_messages")
	wantExit(t, environ, "user create other secret -s absent:p_msg", ExitNotFound, "no stream absent")
	wantExit(t, environ, "user create other secret -s shop", ExitUsage, "after a colon")
	wantExit(t, environ, "user create other secret -s shop.orders:r_str", ExitUsage, "read_topic")

	asApp := "--token " + strings.TrimSpace(must(t, environ, "token create ci 1 day --user app").stdout) + " "
	wantOutput(t, environ, asApp+"user get app -o json", `"stream":"shop"`, `"topic":"orders"`)
	wantExit(t, environ, asApp+"topic purge shop.orders", ExitDenied, "lacks the permission manage_topic on topic shop.orders")
	wantExit(t, environ, asApp+"stream delete shop", ExitDenied, `lacks the permission manage_stream on stream "shop"`)
	wantExit(t, environ, asApp+"token list --user iggy", ExitDenied, "lacks the permission manage_users")
	wantExit(t, environ, asApp+"audit", ExitDenied, "lacks the permission manage_servers")
	must(t, environ, "user grant app read_topic shop.orders")
	wantOutput(t, environ, "user get app -o words", "On topic shop.orders read_topic send_messages")
	must(t, environ, "user permissions app -s shop:p_msg#secret:s_msg")
	wantOutput(t, environ, "user get app", "On shop poll_messages", "On shop.secret send_messages")

	must(t, environ, "user reset-password app another")
	must(t, environ, "--username app --password another me")
	wantExit(t, environ, "--username app --password secret me", ExitDenied)
	wantExit(t, environ, "user reset-password iggy another", ExitDenied, "galgo user password")
	wantOutput(t, environ, "pat list --user app", "ci")
	wantExit(t, environ, "token list --user absent", ExitNotFound, "no user absent")
	must(t, environ, "token delete ci --user app")
	wantExit(t, environ, asApp+"me", ExitDenied)
	wantOutput(t, environ, "client list", "tcp 0 iggy iggy", "galgo-cli")
}

func TestAGroupInSeveralTopics(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	for _, line := range []string{
		"topic create shop.a", "topic create shop.b 2", "group create shop.a workers", "group create shop.b workers",
		"message send shop.a one two", "message send shop.b three --partition-id 1",
	} {
		must(t, environ, line)
	}
	wantOutput(t, environ, "group list", "workers iggy empty 0 3", "shop.a,shop.b")
	wantOutput(t, environ, "group describe workers", "shop.a 0 0 2 2", "shop.b 1 0 1 1")
	wantOutput(t, environ, "group list shop.b", "workers 2 0")
	wantOutput(t, environ, "group get shop.b workers -o json", `"partitions_count":2`)
	wantOutput(t, environ, "group lag shop.b workers", "shop b workers 1 1")
	wantExit(t, environ, "group lag workers --over 2", ExitError, "group workers is 3 messages behind")
	wantExit(t, environ, "group get absent", ExitNotFound)

	wantExit(t, environ, "group seek workers --to end", ExitUsage, "in shop.a and in shop.b", "--all-topics")
	wantExit(t, environ, "group seek workers --to end --all-topics --topic shop.a", ExitUsage, "not both")
	wantExit(t, environ, "group seek shop.a workers --to end --all-topics", ExitUsage, "GROUP alone")
	wantExit(t, environ, "group seek workers --all-topics --to end --partition 1", ExitNotFound, "no partition 1")
	wantOutput(t, environ, "group list", "empty 0 3")
	wantOutput(t, environ, "group seek workers --all-topics --to end", "shop.a 0 0 2", "shop.b 1 0 1")
	must(t, environ, "group lag --group workers --over 0")
	must(t, environ, "group seek workers --to start --topic shop.b")
	wantOutput(t, environ, "group list", "empty 0 1")
}

func TestAKafkaGroupMovesInAllItsTopics(t *testing.T) {
	t.Parallel()
	n := apitest.Start(t)
	environ := []string{"GALGO_HOME=" + t.TempDir(), "GALGO_ADDRESS=" + n.Node.Bound().TCP, "GALGO_USERNAME=iggy", "GALGO_PASSWORD=iggy"}
	var offsets kadm.Offsets
	for _, topic := range []string{"shop.a", "shop.b"} {
		must(t, environ, "topic create "+topic)
		must(t, environ, "message send "+topic+" one two")
		offsets.AddOffset(topic, 0, 1, -1)
	}
	c, err := kgo.NewClient(kgo.SeedBrokers(n.Node.Bound().Kafka), kgo.SASL(plain.Auth{User: "iggy", Pass: "iggy"}.AsMechanism()))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := kadm.NewClient(c).CommitAllOffsets(t.Context(), "billing", offsets); err != nil {
		t.Fatal(err)
	}
	wantOutput(t, environ, "group seek billing --to end", "shop.a 0 1 2", "shop.b 0 1 2")
}

func TestAnEmptyUserDoesNotMeanTheCaller(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "token create own")
	for _, line := range []string{"token create ci --user=", "token list --user=", "token delete own --user="} {
		wantExit(t, environ, line, ExitUsage, "--user")
	}
}

func TestAudit(t *testing.T) {
	t.Parallel()
	n := apitest.Start(t)
	environ := []string{"GALGO_HOME=" + t.TempDir(), "GALGO_ADDRESS=" + n.Node.Bound().TCP, "GALGO_USERNAME=iggy", "GALGO_PASSWORD=iggy"}
	must(t, environ, "user create app secret")
	must(t, environ, "token create ci --user app")
	wantOutput(t, environ, "audit --limit 1", "iggy create token done", `target_user="app" token_name="ci"`)
}

func TestSendingAndReadingTakeOnlyTheirOwnPermission(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	must(t, environ, "topic create shop.orders 2")
	must(t, environ, "user create writer secret -s shop.orders:send_messages")
	must(t, environ, "user create reader secret -s shop.orders:poll_messages")
	const writer, reader = "--username writer --password secret ", "--username reader --password secret "
	for _, line := range []string{"shop orders first", "shop.orders second --message-key k", "shop.orders third --partition-id 1"} {
		must(t, environ, writer+"message send "+line)
	}
	wantOutput(t, environ, reader+"message poll shop.orders 1 --first -m 10", "third")
	wantExit(t, environ, reader+"message send shop.orders no", ExitDenied, "lacks the permission send_messages on topic shop.orders")
	wantExit(t, environ, writer+"message poll shop.orders 1 --first", ExitDenied, "lacks the permission poll_messages on topic shop.orders")
}

func TestAManagerOfUsersGrantsByName(t *testing.T) {
	t.Parallel()
	environ := startNode(t)
	for _, line := range []string{"topic create shop.a", "topic create shop.b", "user create admin secret -g manage_users", "user create nobody secret"} {
		must(t, environ, line)
	}
	const admin = "--username admin --password secret "
	wantOutput(t, environ, admin+"user create app secret -s shop:p_msg -s shop.b:s_msg", "On shop poll_messages", "On shop.b send_messages")
	wantExit(t, environ, admin+"user grant app read_topic shop a", 0, "has on topic shop.a: read_topic")
	wantExit(t, environ, admin+"user grant app read_topic shop.absent", ExitNotFound)
	wantExit(t, environ, admin+"token create ci --user app", ExitDenied, `lacks the permission poll_messages on stream "shop", which user "app" has`)
	wantExit(t, environ, "--username nobody --password secret user grant nobody read_topic shop.a", ExitDenied, "lacks the permission manage_users")
}

func TestTailTakesOnlyThePermissionToPoll(t *testing.T) {
	t.Parallel()
	environ := live(t, 2)
	must(t, environ, "user create reader secret -s orders.events:poll_messages")
	must(t, environ, "message send orders events -p 1 old")
	f := startTail(t, environ, "-n 1 --username reader --password secret")
	f.want("1/0  old")
	must(t, environ, "message send orders events -p 0 new")
	f.want("0/0  new")
	f.stop()
}
