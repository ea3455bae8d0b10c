package kafka

import (
	"log/slog"

	"golang.org/x/sync/semaphore"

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

	// room bounds the requests that are held. It is apart from the broker's budget, for which handlers wait while they hold
	// their request.
	room    *semaphore.Weighted
	roomMax int64
}

// New returns a server of a broker.
func New(b *broker.Broker, cfg *config.Config, log *slog.Logger) *Server {
	s := &Server{broker: b, cfg: cfg, log: log, apis: map[int16]*api{}}
	s.roomMax = int64(max(cfg.System.MemoryBudget/4, cfg.MessageBus.MaxMessageSize))
	s.room = semaphore.NewWeighted(s.roomMax)
	s.add(frontAPIs())
	s.data = newDataState(cfg)
	s.add(dataAPIs())
	s.add(groupAPIs())
	return s
}

func (s *Server) add(apis []api) {
	for i := range apis {
		s.apis[apis[i].key] = &apis[i]
	}
}
