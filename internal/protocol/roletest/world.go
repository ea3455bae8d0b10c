package roletest

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"galgo/internal/api/adminapi"
	"galgo/internal/broker/auth"
	"galgo/internal/config"
	"galgo/internal/protocol/httpapi/apitest"
	"galgo/internal/protocol/kafka/kafkatest"
	"galgo/internal/storage/disk/memdisk"
)

const (
	// Topic is the full name of the topic that the calls concern.
	Topic = "shop.orders"
	// Secret is the key, the value and a header of each message, and the reason of each dead letter.
	Secret = "CONFIDENTIAL"

	topicPath = "/v1/topics/" + Topic
	subject   = Topic + "-value"
)

// User is a column of a table, or root.
type User struct {
	Name, Password string
	HTTP           *apitest.Node
	Kafka          *kafkatest.Conn

	role        adminapi.RoleGrant
	permissions []string // of Iggy, on the topic
}

func columns() []*User {
	topic, prefix := []string{Topic}, []string{"shop.*"}
	return []*User{
		{Name: "producer", role: adminapi.RoleGrant{Role: "producer", Topics: topic, TransactionalIDs: []string{"checkout"}}},
		{Name: "consumer", role: adminapi.RoleGrant{Role: "consumer", Topics: topic, Groups: []string{"billing"}}},
		{Name: "worker", role: adminapi.RoleGrant{Role: "worker", Topics: topic, Groups: []string{"ship"}}},
		{Name: "viewer", role: adminapi.RoleGrant{Role: "viewer"}},
		{Name: "monitor", role: adminapi.RoleGrant{Role: "monitor"}},
		{Name: "admin", role: adminapi.RoleGrant{Role: "admin"}},
		{Name: "shop_admin", role: adminapi.RoleGrant{Role: "admin", Topics: prefix, Groups: []string{"billing", "ship"}}},
		{Name: "read_topic", permissions: []string{"read_topic"}},
		{Name: "poll_messages", permissions: []string{"poll_messages"}},
	}
}

func (u *User) describe() string {
	if u.permissions != nil {
		return "only Iggy's permission " + u.Name + " on " + Topic
	}
	text := "the role " + u.role.Role + " on " + cmp.Or(strings.Join(u.role.Topics, " "), "all topics")
	for _, name := range u.role.Groups {
		text += " --group " + name
	}
	for _, name := range u.role.TransactionalIDs {
		text += " --transactional-id " + name
	}
	return text
}

// World is a node with the users of the columns, and with things that belong to others.
type World struct {
	Node *kafkatest.Node
	Root *User
	// These change when a call has destroyed the thing, and the world has made it again.
	TopicID [16]byte
	Schema  adminapi.SchemaVersion

	t      *testing.T
	users  []*User
	byName map[string]*User
	parts  []*part
}

// Start runs a world until the test ends.
func Start(t *testing.T) *World {
	n := kafkatest.StartOn(t, memdisk.New(memdisk.Options{}), func(c *config.Config) {
		c.Kafka.AnonymousUser, c.Kafka.SCRAM, c.Schemas.Address = "", config.SwitchOn, "127.0.0.1:0"
	})
	w := &World{Node: n, t: t, users: columns(), byName: map[string]*User{}, Root: &User{Name: auth.WellKnown, Password: auth.WellKnown}}
	w.SignIn(w.Root)
	for _, u := range slices.Concat(w.users, []*User{{Name: "owner"}}) {
		u.Password, w.byName[u.Name] = "password", u
		w.must("POST /v1/users", fmt.Sprintf(`{"name":%q,"password":%q}`, u.Name, u.Password))
		if u.role.Role != "" {
			grant, _ := json.Marshal(u.role)
			w.must("POST /v1/users/"+u.Name+"/roles", string(grant))
		}
		w.SignIn(u)
	}
	// The owner must not manage the topic, or its commits would count as an operator's, and leave a group without an owner.
	w.must("PUT /v1/users/owner/grants", `{"grants":[{"rights":["read_topics","poll_messages","send_messages"]}]}`)
	w.parts = []*part{{build: w.buildTopic, views: topicViews}, {build: w.buildUser, views: userViews}, {build: w.buildSubject, views: subjectViews}}
	for _, p := range w.parts {
		w.rebuild(p)
	}
	return w
}

// SignIn gives a user new sessions, after a call that has ended them.
func (w *World) SignIn(u *User) {
	u.HTTP, u.Kafka = w.Node.SignIn(u.Name, u.Password), w.DialKafka(u)
}

// DialKafka opens a connection of a user.
func (w *World) DialKafka(u *User) *kafkatest.Conn {
	c := w.Node.Dial()
	c.Ask(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"})
	login := c.Ask(&kmsg.SASLAuthenticateRequest{SASLAuthBytes: []byte("\x00" + u.Name + "\x00" + u.Password)}).(*kmsg.SASLAuthenticateResponse)
	if login.ErrorCode != 0 {
		w.t.Fatalf("the login of %s: %+v", u.Name, login)
	}
	return c
}

func (w *World) must(line, body string) apitest.Response { return w.mustAs(w.Root, line, body) }

func (w *World) mustAs(u *User, line, body string) apitest.Response {
	r := u.HTTP.Do(line, body)
	if r.Status/100 != 2 {
		w.t.Fatalf("%s as %s: %d %s", line, u.Name, r.Status, r.Body)
	}
	return r
}

// part is some state that is made as a whole.
type part struct {
	build  func()
	views  map[string]string // the requests that show it, by the name of the thing
	intact map[string]string
}

// owners has the things that a reader must not change, unless they are its own.
var owners = map[string]string{
	"group billing": "consumer", "group search": "owner", "group reports": "owner", "consumer export": "owner", "queue ship": "owner", "queue mail": "owner",
}

var (
	topicViews = map[string]string{
		"streams": "GET /v1/streams", "topics": "GET /streams/shop/topics", "messages": "GET " + topicPath + "/messages?from=start",
		"groups": "GET /streams/shop/topics/orders/consumer-groups", "queues": "GET /v1/queues",
		"group billing": "GET " + topicPath + "/groups/billing", "group search": "GET " + topicPath + "/groups/search", "group reports": "GET " + topicPath + "/groups/reports",
		"consumer export": "GET /streams/shop/topics/orders/consumer-offsets?consumer_id=export",
		"queue ship":      "GET " + topicPath + "/queues/ship", "queue mail": "GET " + topicPath + "/queues/mail",
	}
	userViews    = map[string]string{"users": "GET /users", "user": "GET /v1/users/other", "tokens": "GET /v1/users/other/tokens"}
	subjectViews = map[string]string{"versions": "GET /v1/subjects/" + subject + "/versions", "subject": "GET /v1/subjects/" + subject + "/config"}
)

// volatile has the fields that change with time, or shortly after a request has returned.
var volatile = strings.Fields("size messages_count lag_seconds oldest_seconds")

func withoutVolatile(v any) {
	switch v := v.(type) {
	case map[string]any:
		maps.DeleteFunc(v, func(key string, _ any) bool { return slices.Contains(volatile, key) })
		for _, inner := range v {
			withoutVolatile(inner)
		}
	case []any:
		for _, inner := range v {
			withoutVolatile(inner)
		}
	}
}

func (w *World) look(line string) string {
	var v any
	w.Root.HTTP.Do(line, "").Into(&v)
	withoutVolatile(v)
	text, _ := json.Marshal(v)
	return string(text)
}

func (w *World) rebuild(p *part) {
	p.build()
	isFirst := p.intact == nil
	p.intact = map[string]string{}
	for name, line := range p.views {
		if isFirst {
			w.must(line, "")
		}
		p.intact[name] = w.look(line)
	}
}

// repair makes again the parts that calls have changed. It returns the names of the changed things, and their parts.
func (w *World) repair(parts []*part) (changed []string, rebuilt []*part) {
	for _, p := range parts {
		before := len(changed)
		for name, line := range p.views {
			if w.look(line) != p.intact[name] {
				changed = append(changed, name)
			}
		}
		if len(changed) > before {
			w.rebuild(p)
			rebuilt = append(rebuilt, p)
		}
	}
	slices.Sort(changed)
	return changed, rebuilt
}

// buildTopic makes a topic with four messages. Each group has read two. Each queue has a dead letter, a delayed job and two ready ones.
func (w *World) buildTopic() {
	var streams []struct{ Name string }
	w.must("GET /streams", "").Into(&streams)
	for _, s := range streams {
		w.must("DELETE /v1/streams/"+s.Name, "")
	}
	w.Root.Kafka.Ask(&kmsg.DeleteGroupsRequest{Version: 2, Groups: []string{"billing", "search", "reports", "new"}}) // They outlast their topics.
	w.must("POST /v1/streams", `{"name":"shop"}`)
	w.must("POST /v1/streams/shop/topics", `{"name":"orders","partition_count":1}`)
	for _, u := range w.users {
		if u.permissions != nil { // They end with their topic.
			rights, _ := json.Marshal(u.permissions)
			w.must("PUT /v1/users/"+u.Name+"/grants", `{"grants":[{"stream":"shop","topic":"orders","rights":`+string(rights)+`}]}`)
		}
	}
	owner, message := w.byName["owner"], fmt.Sprintf(`{"key":%q,"text":%[1]q,"headers":[{"key":"h","value":%[1]q}]}`, Secret)
	w.mustAs(owner, "POST "+topicPath+"/messages?encode=false", `{"messages":[`+strings.Repeat(message+",", 3)+message+`]}`)
	w.TopicID = w.Root.Kafka.Ask(&kmsg.MetadataRequest{Version: 12, Topics: []kmsg.MetadataRequestTopic{{Topic: new(Topic)}}}).(*kmsg.MetadataResponse).Topics[0].TopicID
	w.commit(w.byName["consumer"], "billing")
	w.commit(owner, "search")
	w.mustAs(owner, "POST "+topicPath+"/groups", `{"name":"reports"}`)
	w.must("POST "+topicPath+"/groups/reports/seek", `{"offset":2}`)
	w.mustAs(owner, "PUT /streams/shop/topics/orders/consumer-offsets", `{"consumer_id":"export","partition_id":0,"offset":1}`)
	for _, name := range []string{"ship", "mail"} {
		path := topicPath + "/queues/" + name
		w.mustAs(owner, "POST "+topicPath+"/queues", fmt.Sprintf(`{"name":%q}`, name))
		var got struct{ Messages []struct{ Receipt string } }
		w.mustAs(owner, "POST "+path+"/receive?max=2&wait=20", "").Into(&got)
		w.mustAs(owner, "POST "+path+"/acknowledge", fmt.Sprintf(`{"acks":[{"receipt":%q,"action":"reject","reason":%q},{"receipt":%q,"action":"later","delay":"1d"}]}`,
			got.Messages[0].Receipt, Secret, got.Messages[1].Receipt))
	}
}

func (w *World) commit(u *User, group string) {
	response := u.Kafka.Ask(&kmsg.OffsetCommitRequest{Version: 9, Group: group, Generation: -1, Topics: []kmsg.OffsetCommitRequestTopic{
		{Topic: Topic, Partitions: []kmsg.OffsetCommitRequestTopicPartition{{Offset: 2, LeaderEpoch: -1}}},
	}}).(*kmsg.OffsetCommitResponse)
	if response.Topics[0].Partitions[0].ErrorCode != 0 {
		w.t.Fatalf("the commit of %s in %s: %+v", u.Name, group, response)
	}
}

// buildUser makes the user "other", with the token "key" and the role producer on another topic.
func (w *World) buildUser() {
	var users []struct{ Username string }
	w.must("GET /users", "").Into(&users)
	for _, u := range users {
		if w.byName[u.Username] == nil && u.Username != w.Root.Name {
			w.must("DELETE /v1/users/"+u.Username, "")
		}
	}
	var left adminapi.ACLList
	w.must("GET /v1/acls?user=other", "").Into(&left)
	if len(left.ACLs) > 0 {
		text, _ := json.Marshal(left)
		w.must("POST /v1/acls/remove", string(text))
	}
	w.must("POST /v1/users", `{"name":"other","password":"password"}`)
	w.must("POST /v1/users/other/roles", `{"role":"producer","topics":["logs"]}`)
	w.must("POST /v1/users/other/tokens", `{"name":"key","expires_in":"300d"}`)
}

func (w *World) buildSubject() {
	const path = "/v1/subjects/" + subject
	w.must("PATCH "+path+"/config", `{"mode":"readwrite"}`)
	w.Root.HTTP.Do("DELETE "+path, "") // The subject may be gone.
	w.Root.HTTP.Do("DELETE "+path+"?permanent=true", "")
	w.must("PATCH "+path+"/config", `{"mode":"readwrite","compatibility":"backward"}`)
	w.must("POST "+path+"/versions", `{"schema":"\"int\""}`).Into(&w.Schema)
}

// OpenTransaction gives the transactional id "theirs" of another user an open transaction on the topic.
func (w *World) OpenTransaction() (producer *kmsg.InitProducerIDResponse, number uint64) {
	c := w.byName["owner"].Kafka
	producer = c.Ask(&kmsg.InitProducerIDRequest{Version: 4, TransactionalID: new("theirs"), TransactionTimeoutMillis: 900_000, ProducerID: -1, ProducerEpoch: -1}).(*kmsg.InitProducerIDResponse)
	c.Ask(&kmsg.AddPartitionsToTxnRequest{
		Version: 3, TransactionalID: "theirs", ProducerID: producer.ProducerID, ProducerEpoch: producer.ProducerEpoch,
		Topics: []kmsg.AddPartitionsToTxnRequestTopic{{Topic: Topic, Partitions: []int32{0}}},
	})
	var page adminapi.TransactionPage
	w.must("GET /v1/transactions?q=theirs", "").Into(&page)
	i := slices.IndexFunc(page.Transactions, func(t adminapi.Transaction) bool { return t.State == "open" }) // The last one may still be aborting.
	if i < 0 {
		w.t.Fatalf("the producer %+v has the transactions %+v, want an open one", producer, page.Transactions)
	}
	return producer, page.Transactions[i].Number
}
