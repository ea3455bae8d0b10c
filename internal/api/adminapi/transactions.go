package adminapi

// The calls about transactions.
var (
	ListTransactions = define[PageRequest, TransactionPage](Call{
		Command: 9050, Name: "transaction.list", Bare: true,
		Routes: []string{"GET /v1/transactions"},
	})
	// AbortTransaction has a counterpart in /v1 that takes only the number.
	AbortTransaction = define[NamedTransaction, None](Call{Command: 9077, Name: "transaction.abort"})
	Transform        = define[TransformRequest, TransformResult](Call{Command: 9078, Name: "transaction.transform", Body: BodyMessages})
)

// Transaction is a transaction that is open, or whose outcome has not reached all its partitions.
//
//client:copy
type Transaction struct {
	ID            string       `json:"id"`     // the transactional id
	Number        uint64       `json:"number"` // tells it from the other transactions of the id
	User          string       `json:"user"`
	State         string       `json:"state"` // open, committing or aborting
	BegunAt       Time         `json:"begun_at"`
	TimeoutMillis uint32       `json:"timeout_ms"`
	Topics        []string     `json:"topics"`
	Groups        []string     `json:"groups"`        // whose offsets it would commit
	Held          uint64       `json:"held_messages"` // that readers wait for, in the partitions in which it is the oldest
	HeldIn        ProblemTopic `json:"-" client:"-"`  // the topic of the first of those partitions
}

// TransactionPage is a part of the unfinished transactions, oldest first.
type TransactionPage struct {
	Transactions []Transaction `json:"transactions"`
	Next         Cursor        `json:"cursor,omitempty"`
}

// NamedTransaction is a request about one transaction.
type NamedTransaction struct {
	ID     string `json:"id"`
	Number uint64 `json:"number"` // 0 for whichever is open
}

// TransformRequest stores batches and moves the offset of a group in one partition, as one transaction. It has that effect
// only if the group is still at From, so a retry or a second instance of the program stores nothing twice.
type TransformRequest struct {
	Group string `json:"group"`
	TransformPartition
	From    TransformResult  `json:"from"` // of the previous request; only its position counts
	Next    uint64           `json:"next"` // 0 only asks for the position
	Batches []TransformBatch `json:"batches"`
}

// TransformPartition names a partition.
type TransformPartition struct {
	Stream    string `json:"stream"`
	Topic     string `json:"topic"`
	Partition uint32 `json:"partition"`
}

// TransformBatch is a batch as a producer sends it, and its destination.
type TransformBatch struct {
	TransformPartition
	Records []byte `json:"records"`
}

// TransformPosition is the offset that a group reads next in an incarnation of a partition.
type TransformPosition struct {
	Incarnation uint64 `json:"incarnation"`
	Offset      uint64 `json:"offset"`
}

// TransformResult has the position of the group after a TransformRequest, whether or not that has had its effect.
type TransformResult struct {
	TransformPosition
	First uint64 `json:"first"` // from this offset on, no committed message was deleted
	// Purged counts the offsets that the group had not read when the partition was purged, while Offset is 0.
	Purged uint64 `json:"purged,omitempty"`
}
