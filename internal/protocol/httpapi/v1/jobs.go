package v1

import (
	"encoding/json"
	"fmt"
	"math"
	"net/http"

	"galgo/internal/api/adminapi"
	"galgo/internal/broker/admin"
)

const jobCursor = "%d-%d" // partition and offset

func readJobs(r *request) error {
	return r.respondWithJobs("jobs", r.query.Get("state"), func(j *adminapi.Job) any { return j.JobStatus })
}

func readDeadLetters(r *request) error {
	return r.respondWithJobs("dead_letters", "dead", func(j *adminapi.Job) any { return j.Death() })
}

// respondWithJobs writes a page of the messages in a state, each with the members of what about returns.
func (r *request) respondWithJobs(member, state string, about func(*adminapi.Job) any) error {
	v, only := r.view(), r.partition()
	in := adminapi.JobsRequest{State: state}
	in.NamedQueue, in.OnePartition, in.Limit = queueOf(r), only.Present, int(r.number("limit", pageDefault, 1, pageMax))
	in.From.Partition = only.ID
	if cursor := r.query.Get("cursor"); cursor != "" {
		if _, err := fmt.Sscanf(cursor+"\n", jobCursor+"\n", &in.From.Partition, &in.From.Offset); err != nil || only.Present && in.From.Partition != only.ID {
			r.refuse("cursor", "the cursor does not come from this list")
		}
	}
	page, err := r.listJobs(in)
	if err != nil {
		return err
	}
	e := newEncoder()
	defer e.done(r.Server.Broker)
	e.RawStr(`{"` + member + `":[`)
	for _, j := range page.Jobs {
		if !e.mayGoOn() {
			page.Next, page.Unlisted = &adminapi.PartitionOffset{Partition: j.Partition, Offset: j.Message.Offset}, 0
			break
		}
		r.addJob(e, &v, &j, about(&j))
		e.Comma()
	}
	e.EndArray()
	if len(page.Unavailable) > 0 {
		list, _ := json.Marshal(page.Unavailable)
		e.Buf = fmt.Appendf(e.Buf, `,"unavailable_partitions":%s`, list)
	}
	if page.Unlisted > 0 {
		e.Number(`,"unlisted":`, page.Unlisted)
	}
	if page.Next != nil {
		e.Buf = fmt.Appendf(e.Buf, `,"cursor":"`+jobCursor+`"`, page.Next.Partition, page.Next.Offset)
	}
	e.RawStr("}\n")
	return r.Bytes(http.StatusOK, jsonType, e.Buf)
}

func getJob(r *request) error {
	v, in := r.view(), adminapi.JobsRequest{OnlyFrom: true}
	in.NamedQueue, in.From = queueOf(r), adminapi.PartitionOffset{Partition: r.partition().ID, Offset: r.number("offset", 0, 0, math.MaxInt64)}
	page, err := r.listJobs(in)
	if err != nil {
		return err
	}
	e := newEncoder()
	defer e.done(r.Server.Broker)
	r.addJob(e, &v, &page.Jobs[0], page.Jobs[0].JobStatus)
	e.RawStr("\n")
	return r.Bytes(http.StatusOK, jsonType, e.Buf)
}

func (r *request) listJobs(in adminapi.JobsRequest) (none adminapi.JobPage, _ error) {
	if r.paramErr != nil {
		return none, r.paramErr
	}
	q, err := r.Query()
	if err != nil {
		return none, err
	}
	page, err := admin.ListJobs(r.caller(q), in)
	if err != nil {
		return none, r.explain(err, adminapi.SeeQueues)
	}
	return page, nil
}

// addJob writes a message with the members of about.
func (r *request) addJob(e *encoder, v *view, j *adminapi.Job, about any) {
	if j.Unreadable == "" {
		e.selects(r.Context(), v, j.Partition, &j.Message)
		e.message(r.Context(), &j.Message, v)
		e.reopenObject()
	} else {
		e.Number(`{"partition":`, uint64(j.Partition))
		e.Number(`,"offset":`, j.Message.Offset)
	}
	members, _ := json.Marshal(about) // Strings and numbers always encode.
	e.Comma()
	e.Raw(members[1:])
}

// reopenObject lets more members follow those of the last message.
func (e *encoder) reopenObject() { e.Buf = e.Buf[:len(e.Buf)-len("}")] }
