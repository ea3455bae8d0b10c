package httpintegration

import (
	"testing"

	"galgo/internal/metadata"
	"galgo/internal/metadata/schema"
)

func TestARetriedSeekSkipsNothing(t *testing.T) {
	n := start(t)
	const seek, key = "POST " + group + "/seek", "Idempotency-Key: k"
	send(n, 0, "a")
	first := n.Do(seek, `{"to":"end"}`, key).Want(200).Body
	send(n, 0, "b")
	equal(t, "the repeat", n.Do(seek, `{"to":"end"}`, key).Body, first)
	n.Do(seek, `{"to":"start"}`, key).Want(422)
	n.Do("GET "+group, "").Want(200, `"member_count":0,"lag":1,`)
}

// JavaScript writes NaN and undefined in an array as null.
func TestNullIsNotPartitionZero(t *testing.T) {
	inRig(t, false, func(r *rig) {
		r.do("POST "+topic+"/groups", `{"name":"g"}`)
		r.do("POST "+group+"/seek", `{"to":"end","partitions":[null]}`, "partitions has a null")
	})
}

func TestASeekMovesOnlyWhatItHasPlannedFor(t *testing.T) {
	addGroup := func(r *rig) { r.do("POST "+topic+"/groups", `{"name":"g"}`) }
	for name, meanwhile := range map[string]func(*rig){
		"purge":     func(r *rig) { r.do("POST "+topic+"/purge", ""); r.fill(2) },
		"new topic": func(r *rig) { r.do("DELETE "+topic, ""); r.addTopic("t"); addGroup(r); r.fill(2) },
		"new group": func(r *rig) { r.do("DELETE "+group, ""); addGroup(r) },
	} {
		t.Run(name, func(t *testing.T) {
			inRig(t, false, func(r *rig) {
				addGroup(r)
				r.fill(2)
				r.beforeJoin(meanwhile)
				r.do("POST "+group+"/seek", `{"to":"end"}`, "changed_meanwhile")
				r.do("GET "+group, "", `"member_count":0,"lag":2,`)
			})
		})
	}
}

func (r *rig) beforeJoin(run func(*rig)) {
	r.node.Between(func() {
		r.node.OnMetadata = func(request metadata.Request, done func(metadata.Response)) bool {
			if request.Operation != schema.OperationJoinConsumerGroup {
				return false
			}
			r.node.OnMetadata = nil
			go func() { run(r); r.node.Metadata(request, done) }()
			return true
		}
	})
}
