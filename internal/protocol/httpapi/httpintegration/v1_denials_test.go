package httpintegration

import (
	"fmt"
	"strings"
	"testing"

	"galgo"
	"galgo/client"
)

func TestTheGoClientNamesTheMissingPermission(t *testing.T) {
	n, ctx := start(t), t.Context()
	addUser(t, n, "nobody", nil)
	c, err := client.Dial(ctx, n.Node.Bound().TCP, client.WithPassword("nobody", "secret"))
	must(t, err)
	defer c.Close()
	me := galgo.Consumer{Kind: galgo.ConsumerSingle, ID: groupID}
	for want, err := range map[string]error{
		"send_messages on topic s.t":                  second(c.SendMessages(ctx, streamID, topicID, galgo.ToPartition(0), []galgo.Message{{Payload: []byte("a")}})),
		"poll_messages on topic s.t":                  second(c.Poll(ctx, client.PollRequest{Consumer: me, Stream: streamID, Topic: topicID, Strategy: galgo.FromFirst(), Count: 1})),
		"send_messages or poll_messages on topic s.t": second(c.FindTopic(ctx, "s.t")),
		"read_topic on topic id:0 of stream id:0":     second(c.Topic(ctx, galgo.NumericID(0), galgo.NumericID(0))),
		`read_topics on stream "s"`:                   second(c.Topics(ctx, streamID)),
		"manage_users":                                c.DeleteUser(ctx, galgo.NamedID("iggy")),
	} {
		if code, _ := galgo.CodeOf(err); code != galgo.CodeUnauthorized || !strings.Contains(fmt.Sprint(err), "lacks the permission "+want+" (or ") {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}

func second[T any](_ T, err error) error { return err }
