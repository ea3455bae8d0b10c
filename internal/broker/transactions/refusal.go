package transactions

import (
	"galgo"
	"galgo/internal/metadata"
	"galgo/internal/metadata/txn"
)

// Refusal is the reason why a request failed. The zero value means success.
type Refusal uint8

const (
	// Unavailable means that the outcome is unknown. The client must retry; it must not abort.
	Unavailable Refusal = iota + 1
	// Busy means that nothing has changed, and that the client should retry.
	Busy
	// Reconnect means that an end may be a late copy of one for an earlier transaction. The connection must be closed.
	Reconnect
	Unauthorized
	InvalidID
	InvalidTimeout
	UnknownProducer
	Fenced
	WrongState
	TooManyPartitions
	Full
)

var refusals = map[txn.TransactionOutcome]Refusal{
	txn.TransactionUnknownProducer: UnknownProducer, txn.TransactionFenced: Fenced, txn.TransactionWrongState: WrongState,
	txn.TransactionTooLarge: TooManyPartitions, txn.TransactionsFull: Full,
}

var reasons = map[Refusal]string{
	Unavailable:       "the cluster has not confirmed the request in time; retry it",
	Busy:              "the previous transaction of the id is still ending; retry, and if that lasts, see galgo cluster status",
	Reconnect:         "the request may be a late copy of an earlier one; a client that still wants it sends it on a new connection",
	Unauthorized:      "the user lacks a Write ACL on the transactional id, or the id belongs to another user, or begins with " + ReservedPrefix + ", or this user may neither send nor poll; choose another id, or add an ACL for it",
	InvalidID:         "a transactional id must have 1 to 255 bytes of UTF-8",
	InvalidTimeout:    "the timeout of a transaction must be between 1 ms and 1 hour",
	UnknownProducer:   "the transactional id does not have this producer id, or was forgotten: after 7 days without use, or earlier if its user has over 32,768 unused ids; start the producer again",
	Fenced:            "the transaction has timed out or was aborted by an operator, or another instance has taken its id",
	WrongState:        "the transaction is not open, does not include the partition, or has ended the other way",
	TooManyPartitions: "a transaction may write to 10,000 partitions; abort it, and use smaller ones",
	Full:              "the limit " + metadata.LimitTransactionBytes + " is reached: end this user's open transactions, and reuse transactional ids",
}

// String says what has happened and what to do.
func (r Refusal) String() string { return reasons[r] }

// Code returns the code of a refusal for the protocols that use those of galgo.
func (r Refusal) Code() galgo.Code {
	return [...]galgo.Code{
		Unavailable: galgo.CodeTransientNotCommitted, Busy: galgo.CodeTransientNotAccepted, Reconnect: galgo.CodeTransientNotAccepted,
		Unauthorized: galgo.CodeUnauthorized, InvalidID: galgo.CodeInvalidIdentifier,
		InvalidTimeout: galgo.CodeInvalidOptionValue, UnknownProducer: galgo.CodeResourceNotFound, Fenced: galgo.CodeStaleClient,
		WrongState: galgo.CodeResourceNotFound, TooManyPartitions: galgo.CodeTooManyPartitions, Full: galgo.CodeTooManyConsumerOffsets,
	}[r]
}
