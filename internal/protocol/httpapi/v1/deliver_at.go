package v1

import (
	"strings"
	"time"

	"galgo"
	"galgo/internal/broker/dispatch"
	"galgo/internal/protocol/httpapi"
)

const deliveryDelayMax = 10 * 365 * 24 * time.Hour

// schedulePayloads is sendPayloads with the parameters deliver_at and delay, or a header of the request. They stand for one of each message.
func schedulePayloads(r *request) error {
	at, timed := r.value("deliver_at")
	delay, delayed := r.value("delay")
	headers := r.headers().Bytes
	requested := r.Header.Values(galgo.HeaderDeliverAt)
	if len(requested) == 1 && !timed {
		at, timed, requested = requested[0], true, nil
	}
	switch {
	case !timed && !delayed && len(requested) == 0:
		if err := checkDeliverAt("header", deliverAtIn(headers)); err != nil {
			return err
		}
		return sendPayloads(r)
	case timed && delayed, len(requested) > 0, deliverAtIn(headers) != nil:
		return httpapi.Invalid("deliver_at", "want only one of deliver_at, delay and the header %s", galgo.HeaderDeliverAt)
	case delayed:
		at = string(galgo.DeliverAt(time.Now().Add(durationOf(r, "delay", delay, 0, deliveryDelayMax))).Value)
	case strings.TrimSpace(at) == "":
		return httpapi.Invalid("deliver_at", "deliver_at is empty; leave it out to deliver at once")
	}
	at = lostPlus.ReplaceAllString(at, "$1+$2")
	if err := checkDeliverAt("deliver_at", []byte(at)); err != nil {
		return err
	}
	r.query.Add("header", galgo.HeaderDeliverAt+"="+at)
	return sendPayloads(r)
}

// deliverAtIn returns the value of galgo.HeaderDeliverAt in user headers, as a queue will read it, or nil.
func deliverAtIn(headers []byte) []byte { return new(dispatch.HeaderFinder).In(headers) }

// checkDeliverAt refuses a value that would make its message a dead letter.
func checkDeliverAt(field string, value []byte) error {
	if value == nil {
		return nil
	}
	if _, err := dispatch.ParseDeliverAt(string(value)); err != nil {
		return httpapi.Invalid(field, "%v", err)
	}
	return nil
}
