package kafka

import (
	"log/slog"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/broker"
	"galgo/internal/broker/groups"
	"galgo/internal/broker/limits"
	"galgo/internal/config"
	"galgo/internal/protocol/issuer"
	"galgo/internal/protocol/kafka/coordinator"
)

// Server serves the Kafka clients of one node.
type Server struct {
	broker *broker.Broker
	cfg    *config.Config
	log    *slog.Logger
	apis   [kmsg.MaxKey + 1]*api // by key; nil for those that are not served
	data   *dataState
	groups *groups.Coordinator[*hostedGroup]

	adjustGroup func(*coordinator.Env) // nil except in a GroupServer

	mechanisms     map[string]saslStep
	issuers        *issuer.Set
	ports          PortMap // may be nil
	offsetsCursors offsetsCursors

	// requestMemory limits the encoded requests in memory, and decodedMemory their decoded form.
	// Each is a part of its own in the broker's memory budget, because handlers wait for the next
	// while they hold their request.
	requestMemory, decodedMemory *limits.MemoryPool
	// reservationMax, half of a pool, is the most that one request may reserve. A JoinGroup holds
	// memory while it waits for its group. If another request could wait for the whole pool, the
	// joins of the other members would queue behind it forever.
	reservationMax int64
	tokenMemory    *limits.MemoryPool // see readLargeToken
}

func New(b *broker.Broker, cfg *config.Config, issuers *issuer.Set, log *slog.Logger) *Server {
	s := &Server{broker: b, cfg: cfg, log: log, mechanisms: mechanismsOf(b), issuers: issuers}
	most := int64(max(cfg.System.MemoryBudget/4, cfg.MessageBus.MaxMessageSize))
	s.requestMemory = b.Memory().NewPart("kafka_request_memory", most)
	s.decodedMemory = b.Memory().NewPart("kafka_decoded_memory", most)
	s.tokenMemory = b.Memory().NewPart("kafka_token_memory", tokenMemoryMax)
	s.reservationMax = most / 2
	s.add(frontAPIs())
	s.data = newDataState(cfg, b)
	b.Limits().Watch(s.data.limits)
	s.add(dataAPIs())
	s.groups = groups.NewCoordinator(b.Groups(), s.restoreGroup)
	s.add(groupAPIs())
	s.add(transactionAPIs())
	s.add(unsupportedAPIs())
	return s
}

func (s *Server) add(apis []api) {
	for i := range apis {
		s.apis[apis[i].key] = &apis[i]
	}
}
