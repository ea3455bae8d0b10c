package httpintegration

import (
	"testing"

	"galgo"
	"galgo/client"
	"galgo/internal/protocol/httpapi/apitest"
)

func TestMCPSendsMeetSchemaValidation(t *testing.T) {
	n := furnishForMCP(apitest.Start(t), 1)
	demand := client.TopicOption(galgo.OptionValueSchemaValidation, galgo.StringValue("id"))
	if err := n.Client().UpdateTopic(t.Context(), galgo.NamedID("s"), galgo.NamedID("t"), "t", demand); err != nil {
		t.Fatal(err)
	}
	connect(t, maySend, n).refused("send_messages", `"topic": "s.t", "messages": [{"text": "plain"}]`, "message 1 ", "s.t-value")
}
