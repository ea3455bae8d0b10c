package adminapi

import "galgo"

const (
	queuesPath = "/v1/streams/{stream}/topics/{topic}/queues"
	// QueuePath is the pattern of a queue in /v1.
	QueuePath = queuesPath + "/{queue}"
	// SeeQueues is the advice of /v1 after a refusal about a queue.
	SeeQueues = "GET /v1/queues lists the queues with their settings"
)

// The calls about queues. Their permissions are those of consumer groups, so no row names one.
var (
	CreateQueue = define[QueueCreation, QueueInfo](Call{
		Command: 9130, Name: "queue.create", NoRetry: true, Body: BodyConfigs,
		Routes: []string{"POST " + queuesPath}, Advice: SeeQueues,
	})
	UpdateQueue = define[QueueUpdate, QueueInfo](Call{
		Command: 9131, Name: "queue.update", Body: BodyConfigs,
		Routes: []string{"PATCH " + QueuePath}, Advice: SeeQueues,
	})
	ListQueues = define[QueuesRequest, QueuePage](Call{
		Command: 9132, Name: "queue.list", Body: BodyConfigs,
		Routes: []string{"GET /v1/queues", "GET " + queuesPath}, Advice: SeeQueues,
	})
	GetQueue = define[NamedQueue, QueueInfo](Call{
		Command: 9133, Name: "queue.get", Body: BodyConfigs,
		Routes: []string{"GET " + QueuePath}, Advice: SeeQueues,
	})
	SeekQueue = define[QueueSeek, QueueMoves](Call{
		Command: 9134, Name: "queue.seek", NoRetry: true, Body: BodyConfigs,
		Routes: []string{"POST " + QueuePath + "/seek"}, Advice: SeeQueues + "; force=true also skips unfinished messages",
	})
	DeleteQueue = define[QueueDeletion, None](Call{
		Command: 9135, Name: "queue.delete", NoRetry: true, Body: BodyConfigs,
		Routes: []string{"DELETE " + QueuePath}, Advice: SeeQueues + "; force=true deletes one with dead letters",
	})
	// ListDeadLetters has a counterpart in /v1 that shows messages as the other reads there do.
	ListDeadLetters  = define[DeadLettersRequest, DeadLetterPage](Call{Command: 9136, Name: "queue.dead_letters", Body: BodyConfigs})
	RetryDeadLetters = define[DeadLetterChoice, DeadLetterResult](Call{
		Command: 9137, Name: "queue.retry", NoRetry: true, Body: BodyConfigs,
		Routes: []string{"POST " + QueuePath + "/dead-letters/retry"}, Advice: SeeQueues,
	})
	DiscardDeadLetters = define[DeadLetterChoice, DeadLetterResult](Call{
		Command: 9138, Name: "queue.discard", NoRetry: true, Body: BodyConfigs,
		Routes: []string{"POST " + QueuePath + "/dead-letters/discard"}, Advice: SeeQueues,
	})
	RedriveDeadLetters = define[NamedQueue, DeadLetterResult](Call{
		Command: 9150, Name: "queue.redrive", NoRetry: true, Body: BodyConfigs,
		Routes: []string{"POST " + QueuePath + "/dead-letters/redrive"}, Advice: SeeQueues,
	})
)

// NamedQueue is a request about one queue. The topic has its full name.
type NamedQueue struct {
	Topic string `json:"topic"`
	Name  string `json:"name"`
}

// QueuePatch has the QueueSettings that a client gives.
type QueuePatch struct {
	LeaseMillis         *int64   `json:"lease_ms"`
	Attempts            *uint32  `json:"attempts"`
	BackoffMillis       *[]int64 `json:"backoff_ms"`
	LeasedMax           *uint32  `json:"leased_max"`
	Uncommitted         *bool    `json:"uncommitted"`
	DeadLetterTopic     *string  `json:"dead_letter_topic"`
	Ordered             *bool    `json:"ordered,omitempty"`
	DeadLetterStopsKey  *bool    `json:"dead_letter_stops_key,omitempty"`
	DeadLetterAgeMillis *int64   `json:"dead_letter_age_ms,omitempty"` // 0 or -1 for no limit, -2 for the topic's retention.ms
	Paused              *bool    `json:"paused,omitempty"`
}

// QueueUpdate changes some settings.
type QueueUpdate struct {
	NamedQueue
	QueuePatch
}

// QueueCreation describes a new queue. It begins at the first message, at the end, or at a time of the server in µs.
type QueueCreation struct {
	QueueUpdate
	AtEnd  bool   `json:"at_end"`
	AtTime uint64 `json:"at_time"`
}

// QueuesRequest lists the queues of a topic, or without one those of all.
type QueuesRequest struct {
	PageRequest
	Topic string `json:"topic"`
}

// QueuePage is a part of the queues, by topic and name, without their partitions.
type QueuePage struct {
	Queues []QueueInfo `json:"queues"`
	Next   Cursor      `json:"cursor,omitempty"`
}

// QueueDeletion deletes a queue. Without Force it must be known to have no dead letters.
type QueueDeletion struct {
	NamedQueue
	Force bool `json:"force"`
}

// QueueInfo describes a queue.
//
//client:copy
type QueueInfo struct {
	Topic      string        `json:"topic"` // the full name
	Name       string        `json:"name"`
	CreatedAt  Time          `json:"created_at"`
	ShareGroup bool          `json:"share_group"` // a share group of Kafka's protocol has created it
	Settings   QueueSettings `json:"settings"`
	// Compacted says that the topic is compacted. A message that a later one of its key replaces before its turn then counts as vanished.
	Compacted bool `json:"compacted,omitempty"`
	// Counts is the sum of the available partitions, and nil if all are unavailable.
	Counts      *QueueCounts     `json:"counts,omitempty"`
	Unavailable []uint32         `json:"unavailable_partitions,omitempty"`
	Partitions  []QueuePartition `json:"partitions,omitempty"` // not in lists
}

// QueueSettings are the settings in effect, which Kafka's group configs may override.
//
//client:copy
type QueueSettings struct {
	LeaseMillis     int64   `json:"lease_ms"`
	Attempts        uint32  `json:"attempts"`   // 0 means no limit
	BackoffMillis   []int64 `json:"backoff_ms"` // after the first attempt, the second, and so on; the last one repeats
	LeasedMax       uint32  `json:"leased_max"` // in each partition
	Uncommitted     bool    `json:"uncommitted"`
	DeadLetterTopic string  `json:"dead_letter_topic,omitempty"`
	// Ordered lets one message of each key be in progress in a partition.
	Ordered bool `json:"ordered,omitempty"`
	// DeadLetterStopsKey holds back the later messages of a key until its dead letter is retried or discarded.
	DeadLetterStopsKey  bool  `json:"dead_letter_stops_key,omitempty"`
	DeadLetterAgeMillis int64 `json:"dead_letter_age_ms,omitempty"` // after which a dead letter is discarded; 0 if it stays
	Paused              bool  `json:"paused,omitempty"`
}

// QueuePartition is a queue in one partition.
//
//client:copy
type QueuePartition struct {
	Partition   uint32       `json:"partition"`
	Unavailable bool         `json:"unavailable,omitempty"` // the other fields are then nil
	Counts      *QueueCounts `json:"counts,omitempty"`
	Offset      *uint64      `json:"offset,omitempty"` // the first that is neither finished nor dead
}

// QueueCounts counts the messages of a queue.
//
//client:copy
type QueueCounts struct {
	Ready   uint64 `json:"ready"`
	Leased  uint64 `json:"leased"`
	Delayed uint64 `json:"delayed"` // by a backoff, or until their time of delivery
	Dead    uint64 `json:"dead"`
	Waiting uint64 `json:"waiting,omitempty"` // in an ordered queue, for an earlier message of their key
	Moved   uint64 `json:"moved,omitempty"`   // dead letters with a copy in the dead-letter topic, which a redrive would bring back
	// OldestSeconds is how long the oldest ready or waiting message has waited for a worker.
	OldestSeconds int64 `json:"oldest_seconds"`
	// These count since the queue was created.
	Accepted  uint64 `json:"accepted"`
	Failed    uint64 `json:"failed"` // attempts
	Died      uint64 `json:"died"`
	Vanished  uint64 `json:"vanished"` // gone when their turn came, as after compaction
	Removed   uint64 `json:"removed"`  // while unfinished, by retention, a deletion or a purge
	RemovedAt *Time  `json:"removed_at,omitempty"`
	// Full means that a limit on delayed and dead messages keeps the queue from beginning new ones.
	Full bool `json:"full,omitempty"`
}

// QueueSeek moves a queue in some partitions, or in all.
type QueueSeek struct {
	NamedQueue
	Partitions []uint32              `json:"partitions"`
	To         galgo.PollingStrategy `json:"to"`    // galgo.PollLast is Value messages before the end
	Clock      string                `json:"clock"` // a position.Clock
	DryRun     bool                  `json:"dry_run"`
	Force      bool                  `json:"force"` // also skips unfinished messages
}

// QueueMoves is the result of a seek.
type QueueMoves struct {
	Moves []QueueMove `json:"partitions"`
}

// QueueMove is the seek of a queue in one partition.
//
//client:copy
type QueueMove struct {
	Partition uint32 `json:"partition"`
	From      uint64 `json:"from"` // the first offset that was neither finished nor dead
	To        uint64 `json:"to"`
}

// DeadLettersRequest lists dead letters by partition and offset, from a place on.
type DeadLettersRequest struct {
	NamedQueue
	From         PartitionOffset `json:"from"`
	OnePartition bool            `json:"one_partition"`
	Limit        int             `json:"limit"` // 0: PageMax
}

// PartitionOffset is the place of a message in its topic.
//
//client:copy
type PartitionOffset struct {
	Partition uint32 `json:"partition"`
	Offset    uint64 `json:"offset"`
}

// DeadLetterPage is a part of the dead letters. It lacks those of the unavailable partitions.
type DeadLetterPage struct {
	DeadLetters []DeadLetter     `json:"dead_letters"`
	Unavailable []uint32         `json:"unavailable_partitions,omitempty"`
	Next        *PartitionOffset `json:"next,omitempty"`
}

// DeadLetter is a message as it is stored, and why it is dead.
type DeadLetter struct {
	Partition uint32        `json:"partition"`
	Message   galgo.Message `json:"message"`
	Death
}

// Death says how a message has become a dead letter.
//
//client:copy
type Death struct {
	Attempts uint32 `json:"attempts"`
	Cause    string `json:"cause"`  // rejected, released, lease_expired, worker_disconnected or bad_schedule
	Reason   string `json:"reason"` // the worker's text
	DiedAt   Time   `json:"died_at"`
	// Exported means that the dead-letter topic has a copy. The queue remembers only the latest of those, and does not count them.
	Exported bool `json:"exported,omitempty"`
	// Unreadable, unless it is empty, says why only the partition and the offset of the message are known.
	Unreadable string `json:"unreadable,omitempty"`
}

// DeadLetterChoice has either All or up to PageMax messages.
type DeadLetterChoice struct {
	NamedQueue
	All      bool              `json:"all"`
	Messages []PartitionOffset `json:"messages"`
}

// DeadLetterResult is the result of retrying or discarding dead letters.
//
//client:copy
type DeadLetterResult struct {
	Count   uint64            `json:"count"`
	NotDead []PartitionOffset `json:"not_dead,omitempty"` // the chosen messages that were no dead letters
	// Moved counts the dead letters that a call for all has left out, because they have moved to the dead-letter topic.
	Moved uint64 `json:"moved,omitempty"`
	// Gone counts those that a redrive could not bring back, because the queue's topic no longer has the originals. Each is counted once.
	Gone uint64 `json:"gone,omitempty"`
}
