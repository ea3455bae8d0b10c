package kafka

import (
	"galgo"
	"galgo/internal/broker/fetch"
	"galgo/internal/metadata"
)

// destination is a topic to which a request writes. It is found and checked once for all its partitions.
type destination struct {
	name      partitionName // of the current batch
	rules     *sendRules    // nil if errorCode is set
	opened    fetch.OpenedTopic
	errorCode int16
}

func (to *destination) find(r *request) {
	e, code := r.topic(to.name.topic, to.name.id)
	to.errorCode = code
	if code == 0 {
		to.rules = r.server.data.rules.of(r.conn.View(), e.Topic)
		to.opened = r.conn.Fetcher().OpenTopic(lookupSession(r).Actor, e.Topic, metadata.RuleSend)
	}
}

// partition returns the partition of the current batch, or a Kafka error code.
func (to *destination) partition(r *request) (*metadata.Partition, int16) {
	if to.errorCode != 0 {
		return nil, to.errorCode
	}
	p, code := to.opened.Partition(uint32(to.name.index))
	if code == galgo.CodeOK {
		code = checkNotMirrored(r, p.Group)
	}
	return p, r.code(code)
}

// openToSend finds a single partition for a write.
func openToSend(r *request, n partitionName) (*metadata.Partition, int16) {
	to := destination{name: n}
	to.find(r)
	return to.partition(r)
}
