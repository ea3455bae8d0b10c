package v1

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"
	"time"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/api/units"
	"galgo/internal/broker"
	"galgo/internal/broker/await"
	"galgo/internal/broker/dispatch"
	"galgo/internal/metadata/queues"
	"galgo/internal/partition/queue"
	"galgo/internal/protocol/httpapi"
)

// receiveMax limits the messages of a receive, and the acknowledgements of a request.
const receiveMax = 1000

var ackActions = map[string]queue.Action{
	"accept": queue.Accept, "release": queue.Release, "later": queue.GiveBack, "reject": queue.Reject, "renew": queue.Renew,
}

type acknowledgement struct {
	Receipt string  `json:"receipt"`
	Action  string  `json:"action"`
	Reason  string  `json:"reason"`
	Delay   *string `json:"delay"`
	Lease   *string `json:"lease"`
}

type ackOutcome struct {
	Partition uint32 `json:"partition"`
	Offset    uint64 `json:"offset"`
	Outcome   string `json:"outcome"`
}

// parseDuration reads a time such as 500ms, 1h30m or 2d, or a number of seconds.
func parseDuration(text string) (time.Duration, error) {
	if strings.Trim(text, "0123456789.") == "" {
		text += "s"
	}
	return units.ParseDuration(text)
}

// durationOf is parseDuration for a field with bounds.
func durationOf(r *request, field, text string, least, most time.Duration) time.Duration {
	d, err := parseDuration(text)
	if errors.Is(err, units.ErrCapitalM) {
		r.refuse(field, "%s is %.40q: %v", field, text, err)
	} else if err != nil || d < least || d > most {
		r.refuse(field, "%s is %.40q, want a time such as 30s or 1h30m, from %v to %gh", field, text, least, most.Hours())
	}
	return d
}

// readAcks refuses all if one is malformed. It returns nil if the body has no list, not even an empty one.
func readAcks(r *request) ([]broker.Ack, error) {
	var body struct {
		Acks []acknowledgement `json:"acks"`
	}
	if err := cmp.Or(r.paramErr, r.decode(&body)); err != nil {
		return nil, err
	}
	defer r.ReleaseMemory() // The request may wait.
	if body.Acks == nil {
		return nil, nil
	}
	if len(body.Acks) > receiveMax {
		return nil, httpapi.Invalid("acks", "acks has %d elements, want at most %d", len(body.Acks), receiveMax)
	}
	acks := make([]broker.Ack, len(body.Acks))
	for i, a := range body.Acks {
		if acks[i] = a.parse(r); r.paramErr != nil {
			return nil, within(r.paramErr, "acks[%d]", i)
		}
	}
	return acks, nil
}

func (a *acknowledgement) parse(r *request) broker.Ack {
	c, ok := parseReceipt(strings.TrimSpace(a.Receipt))
	s := queue.Step{Action: ackActions[a.Action], Epoch: c.epoch, Holder: c.holder, From: c.offset, To: c.offset + 1, Reason: strings.Clone(galgo.QueueReason(a.Reason))}
	switch {
	case !ok:
		r.refuse("receipt", "receipt is %.60q, want the receipt of a received message, unchanged", a.Receipt)
	case s.Action == 0:
		r.refuse("action", "action is %.40q, want accept, release, later, reject or renew", a.Action)
	case a.Reason != "" && s.Action != queue.Release && s.Action != queue.Reject:
		r.refuse("reason", "only release and reject take a reason")
	case a.Delay != nil && s.Action != queue.Release && s.Action != queue.GiveBack:
		r.refuse("delay", "only release and later take a delay")
	case a.Lease != nil && s.Action != queue.Renew:
		r.refuse("lease", "only renew takes a lease")
	case a.Delay != nil && s.Action == queue.GiveBack:
		s.State, s.Time = queue.Retrying, dispatch.Millis(durationOf(r, "delay", *a.Delay, 0, queues.BackoffMax))
	case a.Delay != nil:
		s.Action, s.Time = queue.Delay, dispatch.Millis(durationOf(r, "delay", *a.Delay, 0, queues.BackoffMax))
	case a.Lease != nil:
		s.Time = dispatch.Millis(durationOf(r, "lease", *a.Lease, queues.LeaseMin, queues.LeaseMax))
	case s.Action == queue.Renew:
		s.Time = uint64(c.lease)
	}
	return broker.Ack{Partition: c.partition, Step: s}
}

func newWork(r *request) *broker.Work {
	named := queueOf(r)
	return &broker.Work{Conn: r.Conn, Session: r.Session, Topic: named.Topic, Queue: named.Name, Strict: true, Admit: r.Reauthenticate}
}

// tryWork retries as the other routes do, and keeps the text of a refusal.
func tryWork(r *request, call func() error) (err error) {
	ctx, cancel := context.WithTimeout(r.Context(), await.RetryTimeout) // A receive restarts the timeout of the connection.
	defer cancel()
	r.Conn.Retry(ctx, func() galgo.Code {
		err = call()
		code, _ := galgo.CodeOf(err)
		return code
	})
	return explainWork(r, err)
}

func explainWork(r *request, err error) error {
	if code, _ := galgo.CodeOf(err); code == galgo.CodeTransientNotAccepted {
		return r.Refusal(code) // It knows of quotas and restores.
	} else if code == galgo.CodeConsumerGroupNameNotFound {
		return r.explain(err, adminapi.SeeQueues)
	}
	return err
}

func acknowledge(r *request) (err error) {
	w := newWork(r)
	if w.Acks, err = readAcks(r); err != nil {
		return err
	}
	if err := tryWork(r, func() error { return w.Open(r.Context()) }); err != nil {
		return err
	}
	if w.Acks == nil {
		return httpapi.Invalid("acks", `the body has no acknowledgement, want {"acks": [{"receipt": "…", "action": "accept"}]}`)
	}
	if _, err := w.Run(r.Context(), r.Context()); err != nil {
		return err
	}
	return respondToAcks(r, w.Acks)
}

func outcomesOf(acks []broker.Ack) []ackOutcome {
	outcomes := make([]ackOutcome, len(acks))
	for i, a := range acks {
		outcome := "done"
		switch {
		case a.Code == galgo.CodeTransientNotCommitted:
			outcome = "unknown"
		case a.Code != galgo.CodeOK:
			outcome = "unavailable"
		case a.Failed():
			outcome = "lease_lost"
		}
		outcomes[i] = ackOutcome{a.Partition, a.From, outcome}
	}
	return outcomes
}

// respondToAcks has the status 200 only if all have taken effect, because a script may look at nothing else.
func respondToAcks(r *request, acks []broker.Ack) error {
	response := struct {
		*httpapi.Error
		Acks []ackOutcome `json:"acks"`
	}{Acks: outcomesOf(acks)}
	if i := slices.IndexFunc(acks, func(a broker.Ack) bool { return a.Code != galgo.CodeOK }); i >= 0 {
		response.Error = httpapi.Coded(acks[i].Code, "acks[%d]: partition %d has not confirmed it; acks has the outcome of each", i, acks[i].Partition).
			Advise("send those that are unavailable or unknown again, here or at another node")
	} else if i := slices.IndexFunc(acks, broker.Ack.Failed); i >= 0 {
		response.Error = httpapi.Refuse(http.StatusConflict, "acks[%d]: the lease of offset %d in partition %d has ended, or is of another queue; acks has the outcome of each", i, acks[i].From, acks[i].Partition).
			Advise("stop working on that message, which another worker may have; renew sooner, or receive with a longer lease")
		response.CodeName, response.Field = "lease_lost", "receipt"
	} else {
		return r.JSON(http.StatusOK, response)
	}
	if response.Status == http.StatusServiceUnavailable {
		r.Writer().Header().Set("Retry-After", "1")
	}
	return r.JSON(response.Status, response)
}
