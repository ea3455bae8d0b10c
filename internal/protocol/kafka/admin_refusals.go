package kafka

import (
	"fmt"
	"log/slog"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// loggedRefusalsMax limits the lines for one request, so that it cannot crowd out other warnings.
const loggedRefusalsMax = 10

// logRefusals logs why the changes of an admin request were refused, because some tools show only the code.
func logRefusals(r *request, response kmsg.Response) {
	logged := 0
	log := func(resource string, code int16, reason *string) {
		// Programs create their topics at each start.
		if code == 0 || code == kerr.TopicAlreadyExists.Code || reason == nil || logged == loggedRefusalsMax {
			return
		}
		logged++
		r.conn.Warn("a change by a Kafka client is refused", slog.String("request", kmsg.NameForKey(r.api.key)), slog.String("resource", fmt.Sprintf("%.255s", resource)),
			slog.String("code", kerr.TypedErrorForCode(code).Message), slog.String("reason", fmt.Sprintf("%.500s", *reason)))
	}
	switch a := response.(type) {
	case *kmsg.CreateTopicsResponse:
		for _, item := range a.Topics {
			log(item.Topic, item.ErrorCode, item.ErrorMessage)
		}
	case *kmsg.CreatePartitionsResponse:
		for _, item := range a.Topics {
			log(item.Topic, item.ErrorCode, item.ErrorMessage)
		}
	case *kmsg.DeleteTopicsResponse:
		for _, item := range a.Topics {
			log(textOf(item.Topic), item.ErrorCode, item.ErrorMessage)
		}
	case *kmsg.AlterConfigsResponse:
		for _, item := range a.Resources {
			log(item.ResourceName, item.ErrorCode, item.ErrorMessage)
		}
	case *kmsg.IncrementalAlterConfigsResponse:
		for _, item := range a.Resources {
			log(item.ResourceName, item.ErrorCode, item.ErrorMessage)
		}
	case *kmsg.CreateACLsResponse:
		for _, item := range a.Results {
			log("ACL", item.ErrorCode, item.ErrorMessage)
		}
	case *kmsg.DeleteACLsResponse:
		for _, item := range a.Results {
			log("ACL", item.ErrorCode, item.ErrorMessage)
		}
	case *kmsg.AlterClientQuotasResponse:
		for _, item := range a.Entries {
			log("quota", item.ErrorCode, item.ErrorMessage)
		}
	case *kmsg.AlterUserSCRAMCredentialsResponse:
		for _, item := range a.Results {
			log(item.User, item.ErrorCode, item.ErrorMessage)
		}
	case *kmsg.AlterPartitionAssignmentsResponse:
		for _, t := range a.Topics {
			for _, p := range t.Partitions {
				log(t.Topic, p.ErrorCode, p.ErrorMessage)
			}
		}
	}
}
