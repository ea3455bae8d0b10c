package v1

import (
	"cmp"
	"context"
	"encoding/json"
	"net/http"
	"slices"
	"time"

	"galgo"
	"galgo/internal/broker"
	"galgo/internal/broker/authn"
	"galgo/internal/broker/dispatch"
	"galgo/internal/broker/fetch"
	"galgo/internal/message/payload"
	"galgo/internal/metadata/queues"
	"galgo/internal/partition/queue"
)

// receiveGrowth is about how many times larger short messages are in JSON.
const receiveGrowth = 4

// deliveries is the response to a receive while it is being built.
type deliveries struct {
	*encoder // nil while the worker waits
	view
	values  view        // decodes for the members json and decoded_key, if the request does not say whether to decode
	surplus []queue.Run // leased messages for which decoding has left no room
}

// newDeliveries decodes by default, as sends encode by default. Otherwise a new schema would hide the JSON from running workers.
func newDeliveries(r *request) *deliveries {
	d := &deliveries{view: r.view()}
	if !r.query.Has("decode") && d.style.HasJSON() {
		schemas := *r.schemas
		schemas.RequireSchema = true
		d.values = view{schemas: &payload.Decoder{Schemas: &schemas}, topic: topicNameOf(r)}
		d.values.lookUpAs(r.Request)
	}
	return d
}

func readReceive(r *request) (w *broker.Work, err error) {
	w = newWork(r)
	w.Max, w.Wait, w.Bytes, w.Growth = uint32(r.number("max", 1, 1, receiveMax)), r.wait(), readBytes/2, receiveGrowth
	if text, given := r.value("lease"); given {
		w.Lease = durationOf(r, "lease", text, queues.LeaseMin, queues.LeaseMax)
	}
	if r.flag("create", true) {
		w.Creator = func() *authn.Identity { return &r.Who }
	}
	if r.ContentLength != 0 {
		w.Acks, err = readAcks(r)
	}
	return w, cmp.Or(err, r.paramErr)
}

func receive(r *request) error {
	d := newDeliveries(r)
	w, err := readReceive(r)
	if err == nil {
		err = tryWork(r, func() error { return w.Open(r.Context()) })
	}
	if err != nil {
		return err
	}
	defer w.Release()
	w.Encode = func(g *dispatch.Grant) func(*fetch.Messages) {
		return dispatch.EachMessage(g.Runs, func(m galgo.Message, run *queue.Run) { d.add(r.Context(), g, &m, run) })
	}
	grant, err := runReceive(r, w)
	switch {
	case slices.ContainsFunc(w.Acks, broker.Ack.Failed):
		return respondToAcks(r, w.Acks)
	case err != nil && len(w.Acks) == 0: // Otherwise the error would hide that they are done. The next receive gets it.
		return err
	case grant != nil:
		if r.Context().Err() == nil {
			grant.Runs = d.surplus
		}
		grant.GiveBack()
	}
	d.begin()
	d.count, d.bytes = 0, 0 // The grant has counted them.
	defer d.done(r.Server.Broker)
	if d.EndArray(); len(w.Acks) > 0 {
		outcomes, _ := json.Marshal(outcomesOf(w.Acks)) // Strings and numbers always encode.
		d.RawStr(`,"acks":`)
		d.Raw(outcomes)
	}
	d.RawStr("}\n")
	return r.Bytes(http.StatusOK, jsonType, d.Buf)
}

func runReceive(r *request, w *broker.Work) (grant *dispatch.Grant, err error) {
	waiting, cancel := context.WithCancel(r.Context())
	defer cancel()
	defer context.AfterFunc(r.Server.Stopping(), cancel)()
	grant, err = w.Run(r.Context(), waiting)
	if code, _ := galgo.CodeOf(err); !code.Retriable() || w.Wait > 0 || len(w.Acks) > 0 {
		return grant, explainWork(r, err)
	}
	w.Creator = nil
	err = tryWork(r, func() (err error) {
		if err = w.Open(r.Context()); err == nil {
			grant, err = w.Run(r.Context(), waiting)
		}
		return err
	})
	return grant, err
}

func (d *deliveries) begin() {
	if d.encoder == nil {
		d.encoder = newEncoder()
		d.RawStr(`{"messages":[`)
	}
}

func (d *deliveries) add(ctx context.Context, g *dispatch.Grant, m *galgo.Message, run *queue.Run) {
	if d.begin(); !d.mayGoOn() {
		d.surplus = queue.AppendRun(d.surplus, run.Within(m.Offset, m.Offset+1))
		return
	}
	lease := uint32(g.Lease.Milliseconds())
	d.selects(ctx, &d.view, g.Partition.ID, m)
	d.message(ctx, m, &d.view)
	d.addJSON(ctx)
	d.reopenObject()
	d.Number(`,"attempt":`, uint64(run.Attempts))
	d.Number(`,"lease_ms":`, uint64(lease))
	d.RawStr(`,"receipt":"`)
	d.Buf = receipt{g.Partition.ID, g.Epoch, g.Holder, m.Offset, lease}.append(d.Buf)
	d.RawStr(`"},`)
}

// addJSON leaves the bytes in the message, for workers that decode them themselves.
func (d *deliveries) addJSON(ctx context.Context) {
	if d.values.schemas != nil {
		begun := time.Now()
		d.decoded = d.values.schemas.Decode(ctx, d.values.topic, &d.record)
		if d.decoded.Key.Format != "" || d.decoded.Value.Format != "" {
			d.addBusy(begun)
		}
		shown := d.decoded
		if shown.Value.Err == nil { // The member json has it.
			shown.Value = payload.Decoded{}
		}
		d.AddDecoded(&shown, d.style)
	}
	d.AddJSON(&d.decoded.Value, d.style)
}
