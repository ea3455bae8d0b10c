package httpintegration

import (
	"testing"

	"galgo"
)

func TestNativeGroupsOfOneNameAreOneGroup(t *testing.T) {
	const whole = "/v1/consumer-groups/g"
	n := start(t)
	createTopic(n, "u", 1)
	for _, name := range []string{"g", "a"} {
		n.Do("POST /v1/streams/s/topics/u/groups", `{"name":"`+name+`"}`).Want(201)
	}
	send(n, 0, "a", "b")
	n.Do("POST /v1/streams/s/topics/u/payloads", "c", plain).Want(200)
	var page struct{ Cursor string }
	n.Do("GET /v1/consumer-groups?sort=lag&limit=1", "").Want(200, `{"groups":[{"name":"g","protocol":"iggy","state":"empty","member_count":0,"lag":3,`).Into(&page)
	n.Do("GET /v1/consumer-groups?sort=lag&cursor="+page.Cursor, "").Want(200, `{"groups":[{"name":"a"`)

	c, last := n.Client(), galgo.NamedID("u")
	must(t, c.JoinConsumerGroup(t.Context(), streamID, last, groupID))
	n.Do("POST "+whole+"/seek", `{"to":"end"}`).Want(409, "group_has_members")
	must(t, c.JoinConsumerGroup(t.Context(), streamID, topicID, groupID))
	n.Do("GET "+whole, "").Want(200, `"state":"stable","member_count":1,"lag":3,`, `"address":"127.0.0.1:`,
		`"assignments":[{"topic":"s.t","partitions":[0,1,2]},{"topic":"s.u","partitions":[0]}]`)
	must(t, c.LeaveConsumerGroup(t.Context(), streamID, topicID, groupID))
	must(t, c.LeaveConsumerGroup(t.Context(), streamID, last, groupID))

	n.Do("POST "+whole+"/seek", `{"to":"end","topics":["s.t","s.x"]}`).Want(400, "has no topic")
	n.Do("POST "+whole+"/seek", `{"to":"end","topics":["s.u","s.u"],"dry_run":true}`).Want(200, `"partitions":[{"topic":"s.u","partition":0,"from_offset":0,"to_offset":1,"repeated":0,"skipped":1}]`)
	n.Do("POST "+whole+"/seek", `{"to":"end"}`).Want(200, `{"topic":"s.u","partition":0,"from_offset":0,"to_offset":1`)
	n.Do("GET "+whole, "").Want(200, `"member_count":0,"lag":0,`)

	n.Do("POST /v1/users", `{"name":"app","password":"secret","grants":[{"stream":"s","topic":"u","rights":["read_topic"]}]}`).Want(201)
	n.SignIn("app", "secret").Do("POST "+whole+"/seek", `{"to":"start"}`).Want(403, "the role consumer")
	n.Do("POST /v1/users/app/roles", `{"role":"consumer","topics":["s.u"],"groups":["g"]}`).Want(200, "may do more than its roles")
	n.SignIn("app", "secret").Do("POST "+whole+"/seek", `{"to":"start"}`).Want(200, `"partitions":[{"topic":"s.u"`)
	n.Do("GET "+whole, "").Want(200, `"member_count":0,"lag":1,`)
}
