package httpintegration

import (
	"encoding/json"
	"fmt"
	"sync"
	"testing"

	"galgo"
	"galgo/internal/testutil/testenv"
)

const follow = "GET " + topic + "/events"

func TestEventsResumeAtEveryID(t *testing.T) {
	n := start(t)
	send(n, 0, "old")
	feed := listen(t, n.Open(follow+"?contains=hit", "")).want("position", `"remaining":0`)
	var ids []string
	for i := range 5 {
		ids = append(ids, feed.id)
		send(n, i%3, "other", fmt.Sprint("hit\n\ndata: ", i))
		feed.want("message", fmt.Sprint(`hit\n\ndata: `, i))
	}
	for first, id := range ids {
		again := listen(t, n.Open(follow+"?contains=hit&from=start", "", "Last-Event-ID: "+id))
		for i := first; i < 5; i++ {
			again.want("message", fmt.Sprint("data: ", i))
		}
	}
	must(t, n.Client().CreatePartitions(t.Context(), streamID, topicID, 40))
	send(n, 42, "hit in a new partition")
	feed.want("message", `"partition":42`).want("position", "")
	equal(t, "behind the position", readAll(n, "cursor="+feed.id), "")
}

func TestEventsSayWhatIsLeftOut(t *testing.T) {
	n := start(t)
	resume := func(id string) *events {
		return listen(t, n.Open(follow+"?partition=0&preview=5", "", "Last-Event-ID: "+id))
	}
	empty := resume("").want("position", "").id
	send(n, 0, "a", string(testenv.Noise(1<<20)), "c")
	must(t, n.Client().DeleteSegments(t.Context(), streamID, topicID, 0, 1))
	eventually(n, "GET "+topic, `"first_offset":2`)
	feed := resume(empty).want("gap", `"reason":"retention","count":2`).want("message", `"c"`)
	n.Do("GET "+topic+"/partitions/0/messages/1", "").Want(404)
	n.Do("GET "+group, "").Want(200, `"member_count":0,"lag":1,`)

	before := feed.id
	n.Do("POST "+topic+"/purge", "").Want(204)
	feed.want("gap", "purged")
	send(n, 0, "d", "e", "f", "g") // beyond the offset of before
	resume(before).want("gap", "purged").want("message", `"d"`)
	n.Do("GET "+topic+"/messages?partition=0&order=newest&cursor="+before, "").Want(200, `"messages":[],"gaps":[{"partition":0,"reason":"purged"}]`)

	all := listen(t, n.Open(follow, "")).want("position", "")
	n.Do("DELETE "+topic, "").Want(204)
	all.want("end", `topic \"t\" does not exist`).want("closed", "")
	createTopic(n, "t", 2)
	send(n, 0, "h")
	listen(t, n.Open(follow+"?cursor="+all.id, "")).want("gap", "recreated").want("gap", "recreated").want("gap", "deleted").want("message", `"h"`)
}

func TestEventsEndWithRightsLoginAndServer(t *testing.T) {
	n := start(t)
	user := addUser(t, n, "reader", &galgo.Permissions{Global: galgo.GlobalPermissions{PollMessages: true}})
	other := n.SignIn("reader", "secret")
	rights, login, server := listen(t, user.Open(follow, "")), listen(t, other.Open(follow, "")), listen(t, n.Open(follow, ""))
	changes := listen(t, other.Open("GET /v1/changes", "")).want("change", "")
	other.Do("DELETE /users/logout", "").Want(204)
	must(t, n.Client().UpdatePermissions(t.Context(), galgo.NamedID("reader"), nil))
	send(n, 0, "secret")
	login.want("end", "unauthenticated").want("closed", "")
	changes.want("end", "unauthenticated")
	rights.want("end", "unauthorized").want("closed", "")
	server.want("message", "secret")
	n.Stop()
	server.want("end", "the server is stopping").want("closed", "")
}

func TestEventsMissNothingBesideProducers(t *testing.T) {
	const each = 60
	n := start(t)
	c, feed := n.Client(), listen(t, n.Open(follow, ""))
	var producers sync.WaitGroup
	defer producers.Wait()
	var next [3]int
	for p := range next {
		producers.Go(func() {
			for range each / 2 {
				_, err := c.SendMessages(t.Context(), streamID, topicID, galgo.ToPartition(uint32(p)), make([]galgo.Message, 2))
				equal(t, "send", err, nil)
			}
		})
	}
	for got := 0; got < len(next)*each; {
		name, data := feed.next()
		if name == "position" || name == ":" {
			continue
		}
		var m struct{ Partition, Offset int }
		must(t, json.Unmarshal([]byte(data), &m))
		equal(t, "offset", m.Offset, next[m.Partition])
		next[m.Partition]++
		if got++; got%25 == 0 {
			must(t, feed.close())
			feed = listen(t, n.Open(follow, "", "Last-Event-ID: "+feed.id))
		}
	}
}
