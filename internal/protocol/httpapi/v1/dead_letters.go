package v1

import (
	"encoding/json"
	"fmt"
	"net/http"

	"galgo/internal/api/adminapi"
	"galgo/internal/broker/admin"
)

const deadLetterCursor = "%d-%d" // partition and offset

func readDeadLetters(r *request) error {
	v, only := r.view(), r.partition()
	in := adminapi.DeadLettersRequest{NamedQueue: queueOf(r), OnePartition: only.Present, Limit: int(r.number("limit", pageDefault, 1, pageMax))}
	in.From.Partition = only.ID
	if cursor := r.query.Get("cursor"); cursor != "" {
		if _, err := fmt.Sscanf(cursor+"\n", deadLetterCursor+"\n", &in.From.Partition, &in.From.Offset); err != nil || only.Present && in.From.Partition != only.ID {
			r.refuse("cursor", "the cursor does not come from this list of dead letters")
		}
	}
	if r.paramErr != nil {
		return r.paramErr
	}
	q, err := r.Query()
	if err != nil {
		return err
	}
	page, err := admin.ListDeadLetters(r.caller(q), in)
	if err != nil {
		return r.explain(err, adminapi.SeeQueues)
	}
	e := newEncoder()
	defer e.done(r.Server.Broker)
	e.RawStr(`{"dead_letters":[`)
	for _, d := range page.DeadLetters {
		if !e.mayGoOn() {
			page.Next = &adminapi.PartitionOffset{Partition: d.Partition, Offset: d.Message.Offset}
			break
		}
		if d.Unreadable == "" {
			e.selects(r.Context(), &v, d.Partition, &d.Message)
			e.message(&d.Message, &v)
			e.reopenObject()
		} else {
			e.Number(`{"partition":`, uint64(d.Partition))
			e.Number(`,"offset":`, d.Message.Offset)
		}
		death, _ := json.Marshal(d.Death) // Strings and numbers always encode.
		e.Comma()
		e.Raw(death[1:])
		e.Comma()
	}
	e.EndArray()
	if len(page.Unavailable) > 0 {
		list, _ := json.Marshal(page.Unavailable)
		e.Buf = fmt.Appendf(e.Buf, `,"unavailable_partitions":%s`, list)
	}
	if page.Next != nil {
		e.Buf = fmt.Appendf(e.Buf, `,"cursor":"`+deadLetterCursor+`"`, page.Next.Partition, page.Next.Offset)
	}
	e.RawStr("}\n")
	return r.Bytes(http.StatusOK, jsonType, e.Buf)
}

// reopenObject lets more members follow those of the last message.
func (e *encoder) reopenObject() { e.Buf = e.Buf[:len(e.Buf)-len("}")] }
