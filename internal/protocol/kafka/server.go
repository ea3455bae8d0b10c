package kafka

import (
	"log/slog"

	"galgo/internal/broker"
	"galgo/internal/config"
)

// Server serves the Kafka clients of one node.
type Server struct {
	broker *broker.Broker
	cfg    *config.Config
	log    *slog.Logger
	apis   map[int16]*api
	data   *dataState
	groups groupHosts

	// room bounds the requests that are held, growth what they are decoded to. Both are apart from the broker's budget,
	// for which handlers wait while they hold their request.
	room, growth *broker.MemoryPool
	// shareMax is the half that one request may take. A join that waits for its group holds some, and the other members
	// would wait behind a request for all.
	shareMax int64
}

// New returns a server of a broker.
func New(b *broker.Broker, cfg *config.Config, log *slog.Logger) *Server {
	s := &Server{broker: b, cfg: cfg, log: log, apis: map[int16]*api{}}
	most := int64(max(cfg.System.MemoryBudget/4, cfg.MessageBus.MaxMessageSize))
	s.room = b.Limits().NewMemoryPool("kafka_request_memory", most)
	s.growth = b.Limits().NewMemoryPool("kafka_decoded_memory", most)
	s.shareMax = most / 2
	s.add(frontAPIs())
	s.data = newDataState(cfg)
	b.Limits().Watch(s.data.limits)
	s.add(dataAPIs())
	s.add(groupAPIs())
	return s
}

func (s *Server) add(apis []api) {
	for i := range apis {
		s.apis[apis[i].key] = &apis[i]
	}
}
