package integration

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/protocol/kafka/kafkatest"
)

func TestAcknowledgedRevocationHoldsAtEveryNode(t *testing.T) {
	t.Parallel()
	nodes := kafkatest.StartCluster(t)
	for round := range 12 {
		name := fmt.Sprint("token", round)
		token := tokenOf(nodes[0], name, 0)
		conns := []*kafkatest.Conn{nodes[0].Dial(), nodes[1].Dial(), nodes[2].Dial()}
		for _, c := range conns {
			if code := plainLogin(c, token); code != 0 {
				t.Fatal("login: ", code)
			}
		}
		nodes[round%3].Do("DELETE /personal-access-tokens/"+name, "").Want(204)
		var answers []func() kmsg.Response
		for _, c := range conns {
			answers = append(answers, c.Send(produceOf(0, plainBatch(1))))
		}
		for i, receive := range answers {
			if receive() != nil {
				t.Errorf("node %d served a token that node %d had deleted", i, round%3)
			}
		}
	}
}
