package roletest

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"galgo"
	"galgo/internal/api/adminapi"
	"galgo/internal/message/batch"
	"galgo/internal/message/codec"
	"galgo/internal/metadata/feed"
	"galgo/internal/metadata/schema"
	"galgo/internal/protocol/iggy/wire"
)

// command is a row of Iggy's binary protocol.
type command struct {
	code    wire.Command
	variant string
	body    []byte
	do      func(*conn) Result // takes the place of body, on a connection that is logged in
	Traits
}

type encoder interface{ Append([]byte) []byte }

func row(code wire.Command, variant string, request encoder, traits Traits) command {
	c := command{code: code, variant: variant, Traits: traits}
	if request != nil {
		c.body = request.Append(nil)
	}
	return c
}

type raw []byte

func (r raw) Append(b []byte) []byte { return append(b, r...) }

func looks(text string) Traits { return Traits{Harmless: true, Shows: text} }

var (
	changes = Traits{}

	shop, orders, other = galgo.NamedID("shop"), galgo.NamedID("orders"), galgo.NamedID("other")
	theStream, theTopic = schema.StreamRequest{Stream: shop}, schema.TopicRequest{Stream: shop, Topic: orders}
	first               = codec.Partition(0)
	export              = galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NamedID("export")}
)

// commandsOf returns the commands that a dialect serves. Protocol 0.12 shares the handlers of galgo's own commands with 0.11.
func commandsOf(t *testing.T, d dialect) (all []wire.Command) {
	if d == before011 {
		numbers := map[string]int{}
		for _, m := range matchesIn(t, "../iggy/wire/command.go", `Command(\w+) +Command = (\d+)`) {
			numbers[m[1]], _ = strconv.Atoi(m[2])
		}
		numbers["Login"], numbers["LoginWithToken"] = numbers["LegacyLogin"], numbers["LegacyTokenLogin"]
		for _, m := range matchesIn(t, "../iggy/classic_commands.go", `(?m)^\t\w+\.Command(\w+):`) {
			all = append(all, wire.Command(numbers[m[1]]))
		}
		return slices.Sorted(slices.Values(all))
	}
	for c := range wire.Command(1 << 16) {
		isRefused := c.Plane() == wire.PlaneNone || c == wire.CommandFlushUnsavedBuffer
		if !isRefused && (d == v011 && !c.Since012() || d == v012 && !c.RetiredIn012() && c < wire.CommandGetGroups) {
			all = append(all, c)
		}
	}
	return all
}

func TestRolesInIggysProtocol(t *testing.T) {
	t.Parallel()
	for d, name := range []string{before011: "classic", v011: "0.11", v012: "0.12"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			checkDialect(t, dialect(d), "testdata/iggy_"+name+".txt")
		})
	}
}

func checkDialect(t *testing.T, d dialect, file string) {
	w, commands := Start(t), commandsOf(t, d)
	var served []string
	for _, c := range commands {
		served = append(served, c.String())
	}
	var calls []Call
	for _, r := range slices.Concat(sessionCommands(w), userCommands(w), topicCommands(d), messageCommands(w, d), groupCommands(d), adminCommands(w)) {
		if !slices.Contains(commands, r.code) {
			continue
		}
		calls = append(calls, Call{Name: r.code.String(), Variant: r.variant, Traits: r.Traits, Do: func(u *User) Result {
			c := w.dial(d, u)
			defer c.close()
			login := c.login()
			switch {
			case !login.OK():
				t.Fatalf("the login of %s: %s", u.Name, login)
			case r.do != nil:
				return r.do(c)
			}
			return c.ask(r.code, r.body)
		}})
	}
	w.Check(file, served, calls)
}

// beside runs f on a second connection of the user, which is not logged in.
func beside(f func(main, second *conn) Result) func(*conn) Result {
	return func(c *conn) Result {
		second := c.w.dial(c.dialect, c.user)
		defer second.close()
		return f(c, second)
	}
}

func sessionCommands(w *World) []command {
	login := beside(func(_, second *conn) Result { return second.login() })
	withToken := beside(func(c, second *conn) Result {
		_, secret := w.ownToken(c.user)
		return second.loginWithToken(secret)
	})
	watched := w.dial(v011, w.Root)
	w.t.Cleanup(func() { watched.socket.Close() })
	watched.login()
	me, _ := wire.DecodeClientDetails([]byte(watched.ask(wire.CommandGetMe, nil).Response))
	return []command{
		row(wire.CommandPing, "", nil, harmless),
		row(wire.CommandLogout, "", nil, harmless),
		{code: wire.CommandLoginRegister, do: login, Traits: harmless},
		{code: wire.CommandLegacyLogin, do: login, Traits: harmless},
		{code: wire.CommandLoginRegisterWithToken, do: withToken, Traits: harmless},
		{code: wire.CommandLegacyTokenLogin, do: withToken, Traits: harmless},
		{code: wire.CommandAttachSession, Traits: harmless, do: beside(func(c, second *conn) Result {
			second.login()
			return second.ask(wire.CommandAttachSession, wire.SessionRef{Client: c.client, Session: c.session, Position: c.session}.Append(nil))
		})},
		{code: wire.CommandBindSession, Traits: harmless, do: beside(func(c, second *conn) Result {
			second.client, second.session = c.client, c.session
			defer func() { second.session = 0 }()
			return second.ask(wire.CommandBindSession, wire.BindRequest{Version: c.version(), SessionRef: wire.SessionRef{Client: c.client, Session: c.session}, Secret: c.registration().Secret}.Append(nil))
		})},
		{code: wire.CommandOpenSide, Traits: harmless, do: beside(func(c, second *conn) Result {
			return second.ask(wire.CommandOpenSide, wire.OpenSideRequest{Client: c.client, Session: c.session, Login: c.registration().Append(nil)}.Append(nil))
		})},
		{code: wire.CommandCancelDeferred, Traits: harmless, do: func(c *conn) Result {
			c.send(wire.CommandCancelDeferred, nil) // It has no response.
			return c.ask(wire.CommandPing, nil)
		}},
		row(wire.CommandGetMe, "", nil, harmless),
		row(wire.CommandGetClient, "", wire.GetClientRequest{ClientID: me.ClientID}, harmless),
		row(wire.CommandGetClients, "", nil, harmless),
		row(wire.CommandGetStats, "", nil, harmless),
		row(wire.CommandGetSnapshot, "", wire.GetSnapshotRequest{Compression: wire.SnapshotStored, Types: []wire.SnapshotType{wire.SnapshotTest}}, changes),
		row(wire.CommandGetClusterMetadata, "", nil, harmless),
		row(wire.CommandDescribeOptions, "", wire.DescribeOptionsRequest{Scope: galgo.ScopeTopic}, harmless),
		row(wire.CommandGetMetadataChanges, "", raw(append(le.AppendUint32(make([]byte, 1+feed.CursorSize+2), 100), 0, 0, 0)), looks("orders")),
		row(wire.CommandGetGroups, "", nil, harmless),
		row(wire.CommandStepDown, "", wire.StepDownRequest{All: true}, changes),
		row(wire.CommandGetDamage, "", nil, harmless),
		row(wire.CommandGetAbilities, "", nil, harmless),
		row(wire.CommandGetLevel, "", nil, harmless),
		row(wire.CommandGetTransfers, "", nil, harmless),
		row(wire.CommandSetTransferRate, "", wire.TransferRate(1<<30), changes),
		row(wire.CommandGetAllNodes, "", nil, harmless),
	}
}

func userCommands(w *World) []command {
	theUser, readServers := schema.UserRequest{User: other}, &galgo.Permissions{Global: galgo.GlobalPermissions{ReadServers: true}}
	withOwnToken := func(code wire.Command) command {
		return command{code: code, Traits: harmless, do: func(c *conn) Result {
			name, _ := w.ownToken(c.user)
			return c.ask(code, schema.DeleteTokenRequest{Name: name}.Append(nil))
		}}
	}
	return []command{
		row(wire.CommandGetUser, "", theUser, looks("other")),
		row(wire.CommandGetUsers, "", nil, looks("other")),
		row(wire.CommandCreateUser, "", wire.CreateUserRequest{Username: "new", Password: "password", Status: galgo.UserActive}, changes),
		row(wire.CommandDeleteUser, "", theUser, changes),
		row(wire.CommandUpdateUser, "", schema.UpdateUserRequest{User: other, Status: new(galgo.UserInactive)}, changes),
		row(wire.CommandUpdatePermissions, "", wire.UpdatePermissionsRequest{User: other, Permissions: readServers}, changes),
		row(wire.CommandChangePassword, "", wire.ChangePasswordRequest{User: other, Current: "password", New: "password"}, changes),
		row(wire.CommandResetPassword, "", wire.ResetPasswordRequest{User: other, Password: "password"}, changes),
		row(wire.CommandGetTokens, "", nil, harmless),
		row(wire.CommandCreateToken, "", wire.CreateTokenRequest{Name: "made"}, harmless),
		withOwnToken(wire.CommandDeleteToken),
		withOwnToken(wire.CommandFindSuccessor),
		row(wire.CommandGetUserTokens, "", theUser, looks("key")),
		row(wire.CommandCreateUserToken, "", wire.CreateUserTokenRequest{User: other, Token: wire.CreateTokenRequest{Name: "made"}}, changes),
		row(wire.CommandCreateUserToken, "of root", wire.CreateUserTokenRequest{User: galgo.NumericID(0), Token: wire.CreateTokenRequest{Name: "second"}}, Traits{RootOnly: rootsOwn}),
		row(wire.CommandDeleteUserToken, "", schema.DeleteUserTokenRequest{User: other, Name: "key"}, changes),
		row(wire.CommandGetGrants, "", theUser, harmless),
		row(wire.CommandGetPrincipal, "", theUser, looks("logs")),
		row(wire.CommandFindTarget, "", theTopic, harmless),
	}
}

func topicCommands(d dialect) []command {
	var create, update encoder = schema.CreateTopicRequest{Stream: shop, Partitions: 1, Name: "new"}, schema.UpdateTopicRequest{Stream: shop, Topic: orders, Name: "new"}
	if d == before011 {
		settings := codec.AppendBytes8(append([]byte{byte(galgo.CompressionNone)}, make([]byte, 17)...), "new")
		create, update = raw(append(le.AppendUint32(theStream.Append(nil), 1), settings...)), raw(append(theTopic.Append(nil), settings...))
	}
	expiry, _ := codec.NewOptions([]galgo.Header{{Key: galgo.StringValue("message_expiry"), Value: galgo.StringValue("1h")}})
	onePartition := schema.PartitionsRequest{Stream: shop, Topic: orders, Count: 1}
	return []command{
		row(wire.CommandGetStream, "", theStream, looks("orders")),
		row(wire.CommandGetStreams, "", nil, looks("shop")),
		row(wire.CommandCreateStream, "", schema.CreateStreamRequest{Name: "new"}, changes),
		row(wire.CommandDeleteStream, "", theStream, changes),
		row(wire.CommandUpdateStream, "that renames", schema.UpdateStreamRequest{Stream: shop, Name: "new"}, changes),
		row(wire.CommandPurgeStream, "", theStream, changes),
		row(wire.CommandGetTopic, "", theTopic, looks("orders")),
		row(wire.CommandGetTopics, "", theStream, looks("orders")),
		row(wire.CommandCreateTopic, "shop.new", create, changes),
		row(wire.CommandDeleteTopic, "", theTopic, changes),
		row(wire.CommandUpdateTopic, "that renames", update, changes),
		row(wire.CommandUpdateResource, "of the topic", schema.UpdateResourceRequest{Scope: galgo.ScopeTopic, Stream: shop, Topic: orders, Options: expiry}, changes),
		row(wire.CommandPurgeTopic, "", theTopic, changes),
		row(wire.CommandCreatePartitions, "", onePartition, changes),
		row(wire.CommandDeletePartitions, "", onePartition, changes),
		row(wire.CommandDeleteSegments, "", schema.DeleteSegmentsRequest{Stream: shop, Topic: orders, Segments: 1}, changes),
		{code: wire.CommandBundle, variant: "that deletes the topic", do: func(c *conn) Result {
			r := c.ask(wire.CommandBundle, schema.Bundle{{Operation: schema.OperationDeleteTopic, Body: theTopic.Append(nil)}}.Append(nil))
			for part := range schema.Parts([]byte(r.Response)) {
				r.Refused = part.Code == galgo.CodeUnauthorized
				if !r.Refused && part.Code != galgo.CodeOK {
					r.Failure = part.Code.Text()
				}
			}
			return r
		}},
		row(wire.CommandGetRetention, "", theTopic, harmless),
		row(wire.CommandFindTopic, "", theTopic, looks("orders")),
		row(wire.CommandCheckKeys, "", theTopic, harmless),
		row(wire.CommandFindSuspects, "", wire.SuspectsRequest{Stream: shop, Topic: orders}, harmless),
		row(wire.CommandMeasure, "", wire.MeasureRequest{Stream: shop, Topic: orders, Targets: []wire.MeasureTarget{{From: galgo.FromFirst(), CountTo: 4}}}, harmless),
		row(wire.CommandGetReplicas, "", theTopic, harmless),
		row(wire.CommandBarrier, "", wire.BarrierRequest{Stream: shop, Topic: orders, Partitions: []uint32{0}}, harmless),
	}
}

func sendRequest(d dialect) raw {
	target := wire.AppendSendTarget(nil, shop, orders, galgo.ToPartition(0), 1)
	if d != before011 {
		body, _ := batch.Append(target, []galgo.Message{{ID: galgo.MessageID{1}, Payload: []byte("a"), Timestamp: 1_600_000_000_000_000}})
		return body
	}
	index, message := make([]byte, 16), append(make([]byte, 64), 'a')
	le.PutUint32(index[4:], uint32(len(message)))
	le.PutUint32(message[52:], 1)
	return slices.Concat(target, index, message)
}

// storeRequest leaves out the last byte, the kind of acknowledgement, for the dialect that has none. So does deleteRequest.
func storeRequest(d dialect, consumer galgo.Consumer) raw {
	return withoutAck(d, wire.StoreOffsetRequest{Consumer: consumer, Stream: shop, Topic: orders, Partition: first, Offset: 3, Ack: galgo.AckQuorum})
}

func deleteRequest(d dialect, consumer galgo.Consumer) raw {
	return withoutAck(d, wire.DeleteOffsetRequest{Consumer: consumer, Stream: shop, Topic: orders, Partition: first, Ack: galgo.AckQuorum})
}

func withoutAck(d dialect, request encoder) raw {
	b := request.Append(nil)
	if d == before011 {
		return b[:len(b)-1]
	}
	return b
}

func messageCommands(w *World, d dialect) []command {
	route := wire.RouteRequest{Stream: shop, Topic: orders}
	// Root looks up the route that protocol 0.12 needs, so that a refusal is that of the command.
	locate := func(c *conn) {
		if d != v012 {
			return
		}
		root := w.dial(d, w.Root)
		defer root.close()
		root.login()
		found, _ := wire.DecodeRoute([]byte(root.ask(wire.CommandGetPartitionRoute, route.Append(nil)).Response))
		c.at = wire.PartitionContext{Incarnation: found.Incarnation, MetadataOp: found.MetadataOp}
	}
	routed := func(code wire.Command, variant string, request encoder, traits Traits) command {
		return command{code: code, variant: variant, Traits: traits, do: func(c *conn) Result {
			locate(c)
			defer func() { c.at = wire.PartitionContext{} }()
			return c.ask(code, request.Append(nil))
		}}
	}
	wait := wire.Wait{TimeLeft: 20_000_000, MinCount: 1, MaxBytes: 1 << 20}
	fetch := func(code wire.Command, variant string, commits bool, traits Traits) command {
		return command{code: code, variant: variant, Traits: traits, do: func(c *conn) Result {
			locate(c)
			target := wire.FetchTarget{Strategy: galgo.FromNext(), MaxBytes: wait.MaxBytes, Incarnation: c.at.Incarnation}
			c.at = wire.PartitionContext{}
			return c.ask(code, wire.FetchRequest{Consumer: export, Stream: shop, Topic: orders, Wait: wait, Count: 9, AutoCommit: commits, Targets: []wire.FetchTarget{target}}.Append(nil))
		}}
	}
	poll := wire.PollMessagesRequest{Consumer: export, Stream: shop, Topic: orders, Partition: first, Strategy: galgo.FromNext(), Count: 9}
	committing := poll
	committing.AutoCommit = true
	offset := wire.GetOffsetRequest{Consumer: export, Stream: shop, Topic: orders, Partition: first}
	const commits = "that commits for export"
	return []command{
		routed(wire.CommandSendMessages, "", sendRequest(d), changes),
		row(wire.CommandFlushUnsavedBuffer, "", wire.FlushRequest{Stream: shop, Topic: orders}, harmless),
		row(wire.CommandGetPartitionRoute, "", route, harmless),
		routed(wire.CommandPollMessages, "", poll, looks(Secret)),
		routed(wire.CommandPollMessages, commits, committing, showsSecret),
		routed(wire.CommandPollDeferred, "", wire.DeferredPollRequest{PollMessagesRequest: poll, Wait: wait}, looks(Secret)),
		routed(wire.CommandPollDeferred, commits, wire.DeferredPollRequest{PollMessagesRequest: committing, Wait: wait}, showsSecret),
		{code: wire.CommandPollOnPrimary, variant: commits, Traits: showsSecret, do: beside(func(c, second *conn) Result {
			second.login()
			second.ask(wire.CommandAttachSession, wire.SessionRef{Client: c.client, Session: c.session, Position: c.session}.Append(nil))
			return second.ask(wire.CommandPollOnPrimary, committing.Append(nil))
		})},
		row(wire.CommandGetPollRouting, commits, committing, harmless),
		fetch(wire.CommandFetchMessages, "", false, looks(Secret)),
		fetch(wire.CommandFetchMessages, commits, true, showsSecret),
		fetch(wire.CommandFetch, "", false, looks(Secret)),
		fetch(wire.CommandAwait, "", false, harmless),
		{code: wire.CommandFetchTopics, Traits: looks(Secret), do: func(c *conn) Result {
			topics := []wire.FetchedTopic{{Stream: shop, Topic: orders, Positions: []wire.FetchPosition{{}}}}
			return c.ask(wire.CommandFetchTopics, wire.FetchTopicsRequest{Consumer: export, Wait: wait, Topics: topics}.Append(nil))
		}},
		row(wire.CommandLocate, "", wire.LocateRequest{Consumer: export, Stream: shop, Topic: orders, Targets: []wire.LocateTarget{{Strategy: galgo.FromNext()}}}, harmless),
		routed(wire.CommandGetConsumerOffset, "export", offset, harmless),
		row(wire.CommandGetOffsetRouting, "export", offset, harmless),
		row(wire.CommandGetOffsets, "export", theTopic, looks(`"kind":"consumer"`)),
		row(wire.CommandGetOffsets, "billing", theTopic, looks("billing")),
		routed(wire.CommandStoreConsumerOffset, "export", storeRequest(d, export), changes),
		routed(wire.CommandStoreConsumerOffset, "of the shared consumer 1", storeRequest(d, galgo.Consumer{Kind: galgo.ConsumerSingle, ID: galgo.NumericID(1)}), changes),
		routed(wire.CommandDeleteConsumerOffset, "export", deleteRequest(d, export), changes),
	}
}

func groupCommands(d dialect) []command {
	commands := []command{row(wire.CommandCreateConsumerGroup, "with a new name", schema.CreateGroupRequest{Stream: shop, Topic: orders, Name: "new"}, changes)}
	for _, name := range namesIn("{group}") {
		group, member := schema.GroupRequest{Stream: shop, Topic: orders, Group: galgo.NamedID(name)}, galgo.Consumer{Kind: galgo.ConsumerGroup, ID: galgo.NamedID(name)}
		joined := func(code wire.Command, request encoder, traits Traits) command {
			return command{code: code, variant: name + " after a join", Traits: traits, do: func(c *conn) Result {
				r := c.ask(wire.CommandJoinConsumerGroup, group.Append(nil))
				if !r.OK() {
					return r
				}
				return c.ask(code, request.Append(nil))
			}}
		}
		asMember := Traits{AsMember: true}
		commands = append(commands,
			row(wire.CommandGetConsumerGroups, name, theTopic, looks(name)),
			row(wire.CommandGetConsumerGroup, name, group, looks(name)),
			row(wire.CommandGetUncommitted, name, group, harmless),
			row(wire.CommandDeleteConsumerGroup, name, group, changes),
			row(wire.CommandJoinConsumerGroup, name, group, asMember),
			joined(wire.CommandLeaveConsumerGroup, group, asMember),
			joined(wire.CommandSyncConsumerGroup, group, asMember),
			joined(wire.CommandRelease, wire.LocateRequest{Consumer: member, Stream: shop, Topic: orders, Targets: []wire.LocateTarget{{Strategy: galgo.FromNext()}}}, asMember))
		if d != v012 {
			commands = append(commands, joined(wire.CommandStoreConsumerOffset, storeRequest(d, member), asMember), joined(wire.CommandDeleteConsumerOffset, deleteRequest(d, member), changes))
		}
	}
	for _, name := range namesIn("{queue}") {
		receive := wire.ReceiveRequest{Topic: Topic, Queue: name, Max: 1, MaxBytes: 1 << 20, WaitMillis: 20_000}
		commands = append(commands, row(wire.CommandReceive, name, receive, Traits{Shows: Secret, AsMember: true}))
	}
	return commands
}

// adminCall is the request of an admin call, with wildcards as in a route.
type adminCall struct {
	name, body string
	Traits
}

func adminCommands(w *World) (commands []command) {
	for _, a := range slices.Concat(adminCallsOnTopics(), adminCallsOnTheCluster()) {
		i := slices.IndexFunc(adminapi.All(), func(c *adminapi.Call) bool { return c.Name == a.name })
		if i < 0 {
			w.t.Fatalf("the server has no admin call %s", a.name)
		}
		code := wire.Command(adminapi.All()[i].Command)
		for _, name := range namesIn(a.body) {
			commands = append(commands, command{code: code, variant: name, Traits: a.Traits, do: func(c *conn) Result {
				body := a.body
				if strings.Contains(a.body+a.Shows, "theirs") {
					_, number := w.OpenTransaction()
					body = strings.Replace(body, "{number}", fmt.Sprint(number), 1)
				}
				return c.ask(code, []byte(w.fill(body, name, c.user)))
			}})
		}
	}
	return commands
}

func asJSON(id galgo.Identifier) string {
	text, _ := json.Marshal(id)
	return string(text)
}

func adminCallsOnTopics() []adminCall {
	const (
		topic      = `{"topic":"` + Topic + `"`
		queue      = topic + `,"name":"{queue}"`
		job        = queue + `,"messages":[{"partition":0,"offset":1}]}`
		group      = `{"stream":"shop","topic":"orders","partition":0,"group":"{group}"`
		theSubject = `{"subject":"{subject}"`
	)
	move, _ := json.Marshal(adminapi.PartitionMove{Stream: shop, Topic: orders, Nodes: []string{"n"}})
	return []adminCall{
		{"topic.declare", `{"topic":"shop.new","partitions":1,"replication_factor":-1}`, changes},
		{"topic.alter_configs", topic + `,"configs":{"retention.ms":"3600000"}}`, changes},
		{"topic.change", topic + `,"configs":{"retention.ms":"2h"}}`, changes},
		{"topic.preview_change", topic + `,"configs":{"retention.ms":"3h"}}`, harmless},
		{"topic.keeping_unread", "{}", harmless},
		{"topic.has_read_denials", `{"stream":` + asJSON(shop) + `,"topic":` + asJSON(orders) + `}`, harmless},
		{"topic.hidden_keys", `{"stream":` + asJSON(shop) + `,"topic":` + asJSON(orders) + `}`, harmless},
		{"partition.trim", topic + `,"before":2}`, changes},
		{"partition.skip_lost", topic + "}", ends("has uploads")},
		{"partition.move", string(move), noCluster},
		{"consumer_group.list_whole", "{}", looks("billing")},
		{"consumer_group.get_whole", `"{group}"`, Traits{Harmless: true, Hidden: "not found"}},
		{"consumer_group.check_seek", `{"stream":` + asJSON(shop) + `,"topic":` + asJSON(orders) + `,"group":` + asJSON(galgo.NamedID("{group}")) + "}", harmless},
		{"reader.survey", "{}", looks("shop.orders")},
		{"consumer_group.delete_in_topics", `{"group":"{group}","topics":[{"stream":` + asJSON(shop) + `,"topic":` + asJSON(orders) + "}]}", changes},
		{"consumer_group.commit_start", group + "}", changes},
		{"transaction.list", "{}", looks("theirs")},
		{"transaction.abort", `{"id":"theirs","number":{number}}`, changes},
		{"transaction.transform", group + "}", harmless},

		{"queue.create", topic + `,"name":"new"}`, changes},
		{"queue.update", queue + `,"paused":true}`, changes},
		{"queue.list", "{}", looks("ship")},
		{"queue.get", queue + "}", harmless},
		{"queue.seek", queue + fmt.Sprintf(`,"to":{"Kind":%d},"force":true}`, galgo.PollLast), changes},
		{"queue.delete", queue + `,"force":true}`, changes},
		{"queue.dead_letters", queue + "}", looks(Secret)},
		{"queue.retry", queue + `,"all":true}`, changes},
		{"queue.discard", queue + `,"all":true}`, changes},
		{"queue.redrive", queue + "}", changes},
		{"queue.jobs", queue + `,"state":"dead"}`, looks(Secret)},
		{"queue.cancel", job, changes},
		{"queue.run", job, changes},

		{"schema.list", "{}", looks(subject)},
		{"schema.versions", theSubject + "}", harmless},
		{"schema.get", `{"id":{id}}`, harmless},
		{"schema.register", theSubject + "," + nextSchema[1:], changes},
		{"schema.check", theSubject + "," + nextSchema[1:], harmless},
		{"schema.delete", theSubject + "}", changes},
		{"schema.config", theSubject + "}", harmless},
		{"schema.configure", theSubject + `,"compatibility":"none"}`, changes},
		{"schema.of_topic", topic + "}", looks(subject)},
		{"schema.of_record", topic + `,"id":{id}}`, looks("int")},
	}
}

func adminCallsOnTheCluster() []adminCall {
	const mirror, node = `{"name":"m"}`, `{"name":"n"}`
	looksAt := func(t Traits) Traits { return Traits{Harmless: true, Ends: t.Ends} }
	return []adminCall{
		{"client.connections", "{}", harmless},
		{"audit.list", "{}", harmless},
		{"cluster.problems", "{}", harmless},
		{"personal_access_token.links", `{"user":"other"}`, harmless},
		{"acl.list", "{}", looks("User:other")},
		{"acl.add", addedACL, changes},
		{"acl.remove", removedACL, changes},
		{"acl.check", `{"user":"other","operation":"read","resource":"topic","name":"logs"}`, harmless},
		{"acl.report", "{}", harmless},
		{"acl.enforce", `{"enforced":true}`, changes},
		{"user.alter_permissions", `{"user":"other","grant":[{"rights":["read_servers"]}]}`, changes},
		{"role.grant", `{"user":"other","role":"monitor"}`, changes},
		{"role.revoke", `{"user":"other","role":"producer","topics":["logs"]}`, changes},

		{"node.list", "{}", looksAt(noCluster)},
		{"cluster.moves", "{}", looksAt(noCluster)},
		{"cluster.upgrade", "{}", changes},
		{"cluster.balance", `{"paused":false}`, noCluster},
		{"node.remove", node, noCluster},
		{"node.keep", node, noCluster},
		{"node.can_stop", node, looksAt(noCluster)},

		{"backup.status", "{}", harmless},
		{"backup.request", "{}", noStore},
		{"backup.pin", `{"backup":"1","pinned":true}`, noBackup},
		{"backup.init_store", "{}", noStore},
		{"restore.status", "{}", harmless},
		{"restore.start", partialRestore, noStore},
		{"restore.cancel", "{}", noRestore},
		{"restore.resume_retention", "{}", changes},

		{"mirror.list", "{}", harmless},
		{"mirror.create", mirror, noSource},
		{"mirror.update", mirror, noSource},
		{"mirror.status", mirror, looksAt(noMirror)},
		{"mirror.delete", mirror, noMirror},
		{"mirror.accept_loss", mirror, noMirror},
		{"mirror.promote", mirror, noMirror},
		{"mirror.verify", mirror, noMirror},
	}
}
