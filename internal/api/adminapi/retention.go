package adminapi

// HiddenMessages divides the stored messages of a topic by what transactions do to them.
//
//client:copy
type HiddenMessages struct {
	Readable uint64 `json:"readable_messages"`
	AtMost   bool   `json:"readable_at_most,omitempty"` // some of those may be aborted
	Aborted  uint64 `json:"aborted_messages"`
	Pending  uint64 `json:"pending_messages"` // in or behind an open transaction
}

// TierSizes says where the messages of topics with local_retention are. It counts one replica of each partition.
//
//client:copy
type TierSizes struct {
	Local   uint64 `json:"local_bytes"`   // on the disk
	Cold    uint64 `json:"cold_bytes"`    // only in the store
	Backlog uint64 `json:"backlog_bytes"` // the part of Local that waits for its upload
}

// HolderQueue is the Holder.Kind of a queue, whose backlog holds back retention.
const HolderQueue = "queue"

// Holder is a consumer or group whose unread messages are kept beyond the topic's retention limits.
//
//client:copy
type Holder struct {
	Kind      string `json:"kind"` // "consumer" or "group"
	Name      string `json:"name"` // for a single consumer, its number
	HeldBytes uint64 `json:"held_bytes"`
}

// TopicOffsets lists the stored offsets of a topic by partition.
//
//client:copy
type TopicOffsets struct {
	Offsets []TopicOffset `json:"offsets"`
	Omitted int           `json:"omitted"` // the list has the first 10,000
}

// TopicOffset is the offset of a consumer or group in a partition.
//
//client:copy
type TopicOffset struct {
	Kind      string `json:"kind"` // as in Holder
	Name      string `json:"name"`
	Partition uint32 `json:"partition"`
	Stored    uint64 `json:"stored_offset"`
	Lag       uint64 `json:"lag"`
	AtMost    bool   `json:"lag_at_most,omitempty"` // Lag is an upper bound
	HeldBytes uint64 `json:"held_bytes"`
	Abandoned bool   `json:"abandoned"` // unused for 7 days, so it holds no messages
}
