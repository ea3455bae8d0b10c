package position

import (
	"errors"
	"strings"
)

// Clock says which of the two times of a message a search goes by. It is the value of a flag too.
type Clock string

// The clocks. The zero value acts as ServerClock.
const (
	// ProducerClock is the time that Kafka's clients see: the message's own, unless it has none or its topic has LogAppendTime.
	ProducerClock Clock = "producer"
	// ServerClock is when the server stored the message.
	ServerClock Clock = "server"
)

// Set parses the name of a clock.
func (c *Clock) Set(name string) error {
	switch strings.ToLower(name) {
	case "producer", "exact":
		*c = ProducerClock
	case "server":
		*c = ServerClock
	default:
		return errors.New("want producer for the message's own time, or server for when it was stored")
	}
	return nil
}

func (c *Clock) String() string { return string(*c) }

// Type names the value in help.
func (*Clock) Type() string { return "clock" }
