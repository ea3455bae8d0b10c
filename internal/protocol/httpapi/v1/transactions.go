package v1

import (
	"fmt"
	"math"
	"net/http"
	"time"

	"galgo/internal/api/adminapi"
	"galgo/internal/broker"
	"galgo/internal/broker/admin"
	"galgo/internal/observe/problem"
)

const (
	// transactionAlarm is the age from which a transaction that holds back readers is a problem. It is the default timeout of
	// most clients.
	transactionAlarm = time.Minute
	// transactionsChecked bounds the oldest transactions that an overview examines.
	transactionsChecked = 100
	seeTransactions     = "GET /v1/transactions lists the open transactions"
)

func abortTransaction(r *request) error {
	number := r.number("number", 0, 1, math.MaxInt64)
	if r.paramErr != nil {
		return r.paramErr
	}
	return r.administer(r.Query, http.StatusNoContent, seeTransactions, func(c admin.Caller) (any, error) { return nil, c.AbortNumbered(number) })
}

// checkTransactions reports the oldest of the transactions that have held back readers for long.
func (o *overview) checkTransactions(q *broker.Query) {
	page, _ := admin.Caller{Query: q}.ListTransactions(adminapi.PageRequest{Limit: transactionsChecked})
	for _, t := range page.Transactions {
		age := time.Since(t.BegunAt.Time).Round(time.Second)
		if age < transactionAlarm || t.Held == 0 && len(t.Groups) == 0 {
			continue
		}
		next := "it ends at its timeout; to end it now: galgo transaction list, and galgo transaction abort"
		if t.State != "open" {
			next = "its outcome is decided, and waits for a partition; galgo cluster status --unwell"
		}
		about, effect := subject{}, fmt.Sprintf("new members of the groups %q wait for its offsets", t.Groups)
		if t.Held > 0 {
			about, effect = subject{Topics: []adminapi.ProblemTopic{t.HeldIn}}, fmt.Sprintf("readers wait for %d messages", t.Held)
		}
		o.report(problem.Warning, "transaction_holds_readers", about, fmt.Sprintf("the transaction of %q began %v ago, and %s", t.ID, age, effect), next)
		return
	}
}
