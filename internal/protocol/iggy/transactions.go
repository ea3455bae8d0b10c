package iggy

import (
	"galgo"
	"galgo/internal/broker"
)

func listTransactions(a *reader, body []byte) galgo.Code {
	return serveJSON(a, body, broker.TransactionsOf(a.Query).List)
}

func abortTransaction(a *reader, body []byte) galgo.Code {
	type request struct {
		ID     string `json:"id"`
		Number uint64 `json:"number"`
	}
	return serveExplained(a, body, func(r request) (any, error) { return nil, broker.TransactionsOf(a.Query).Abort(r.ID, r.Number) })
}

func transform(a *reader, body []byte) galgo.Code {
	return serveExplained(a, body, func(r broker.TransformRequest) (any, error) { return broker.TransactionsOf(a.Query).Transform(&r) })
}
